# The generally available kinds that kube-apiserver serves by default, under the first version
# that serves them. Helm charts see them in .Capabilities.APIVersions, and objects of other types in
# these groups are rejected. Kinds that were already served by Kubernetes 1.25 are listed under "1.0".
# Source: kubernetes/typed in kubernetes/client-go, v0.25.0 to v0.36.0. For 1.37,
# APILifecycleIntroduced in kubernetes/api.
"1.0":
  v1: [Binding, ComponentStatus, ConfigMap, Endpoints, Event, LimitRange, Namespace, Node,
       PersistentVolume, PersistentVolumeClaim, Pod, PodTemplate, ReplicationController,
       ResourceQuota, Secret, Service, ServiceAccount]
  admissionregistration.k8s.io/v1: [MutatingWebhookConfiguration, ValidatingWebhookConfiguration]
  apiextensions.k8s.io/v1: [CustomResourceDefinition]
  apiregistration.k8s.io/v1: [APIService]
  apps/v1: [ControllerRevision, DaemonSet, Deployment, ReplicaSet, StatefulSet]
  authentication.k8s.io/v1: [TokenReview]
  authorization.k8s.io/v1: [LocalSubjectAccessReview, SelfSubjectAccessReview,
                            SelfSubjectRulesReview, SubjectAccessReview]
  autoscaling/v1: [HorizontalPodAutoscaler]
  autoscaling/v2: [HorizontalPodAutoscaler]
  batch/v1: [CronJob, Job]
  certificates.k8s.io/v1: [CertificateSigningRequest]
  coordination.k8s.io/v1: [Lease]
  discovery.k8s.io/v1: [EndpointSlice]
  events.k8s.io/v1: [Event]
  networking.k8s.io/v1: [Ingress, IngressClass, NetworkPolicy]
  node.k8s.io/v1: [RuntimeClass]
  policy/v1: [PodDisruptionBudget]
  rbac.authorization.k8s.io/v1: [ClusterRole, ClusterRoleBinding, Role, RoleBinding]
  scheduling.k8s.io/v1: [PriorityClass]
  storage.k8s.io/v1: [CSIDriver, CSINode, CSIStorageCapacity, StorageClass, VolumeAttachment]
"1.28":
  authentication.k8s.io/v1: [SelfSubjectReview]
"1.29":
  flowcontrol.apiserver.k8s.io/v1: [FlowSchema, PriorityLevelConfiguration]
"1.30":
  admissionregistration.k8s.io/v1: [ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding]
"1.33":
  networking.k8s.io/v1: [IPAddress, ServiceCIDR]
"1.34":
  resource.k8s.io/v1: [DeviceClass, ResourceClaim, ResourceClaimTemplate, ResourceSlice]
  storage.k8s.io/v1: [VolumeAttributesClass]
"1.36":
  admissionregistration.k8s.io/v1: [MutatingAdmissionPolicy, MutatingAdmissionPolicyBinding]
"1.37":
  certificates.k8s.io/v1: [ClusterTrustBundle, PodCertificateRequest]
  resource.k8s.io/v1: [DeviceTaintRule]
  storagemigration.k8s.io/v1: [StorageVersionMigration]
