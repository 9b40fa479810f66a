# Meshes, policies, and workload kinds of other controllers.
source: https://github.com/cncf
kinds:
  - groups: [sailoperator.io]
    kinds: [Istio, IstioRevision]
    builtBy: the Sail operator
    resources:
      - spec.values.global.proxy.resources
      - spec.values.global.proxy_init.resources
      - spec.values.pilot.resources
    priorityClass: [spec.values.global.priorityClassName]
  - groups: [vault.banzaicloud.com]
    kinds: [Vault]
    builtBy: the Vault operator
    pods:
      - spec: spec.vaultPodSpec
        metadata: null
        replicas: spec.size
        default: 1
        partial: the Vault operator merges the spec into its own pod
      - spec: spec.vaultConfigurerPodSpec
        metadata: null
        replicas: 1
        partial: the Vault operator merges the spec into its own pod
    resources: [spec.vaultContainerSpec.resources]
  - groups: [zalando.org]
    kinds: [Stack]
    pods: [{spec: spec.podTemplate.spec, replicas: spec.replicas, default: 1}]
  - groups: [zalando.org]
    kinds: [StackSet]
    pods:
      - spec: spec.stackTemplate.spec.podTemplate.spec
        replicas: spec.stackTemplate.spec.replicas
        default: 1
  - groups: [keda.sh]
    kinds: [ScaledJob]
    pods: [{spec: spec.jobTargetRef.template.spec}]
  - groups: [apps.kruise.io]
    kinds: [CloneSet, StatefulSet]
    pods: [{spec: spec.template.spec, replicas: spec.replicas, default: 1}]
  - groups: [apps.kruise.io]
    kinds: [DaemonSet, BroadcastJob]
    pods: [{spec: spec.template.spec}]
  - groups: [apps.kruise.io]
    kinds: [UnitedDeployment]
    pods:
      - spec: spec.template.statefulSetTemplate.spec.template.spec
        replicas: spec.replicas
      - spec: spec.template.advancedStatefulSetTemplate.spec.template.spec
        replicas: spec.replicas
      - spec: spec.template.cloneSetTemplate.spec.template.spec
        replicas: spec.replicas
      - spec: spec.template.deploymentTemplate.spec.template.spec
        replicas: spec.replicas
  - groups: [apps.kruise.io]
    kinds: [AdvancedCronJob]
    pods:
      - spec: spec.template.jobTemplate.spec.template.spec
        replicas: spec.template.jobTemplate.spec.parallelism
        default: 1
      - spec: spec.template.broadcastJobTemplate.spec.template.spec
  - groups: [apps.kruise.io]
    kinds: [SidecarSet]
    # Injects containers into matching pods.
    resources: ["spec.containers[].resources", "spec.initContainers[].resources"]
  - groups: [kyverno.io]
    kinds: [ClusterPolicy, Policy]
    # Their patterns and patches only resemble pods.
  # These install charts or packages that are not rendered, so they are listed as unchecked.
  - {groups: [application.giantswarm.io], kinds: [App], builtBy: the Giant Swarm app operator}
  - {groups: [kappctrl.k14s.io], kinds: [App], builtBy: kapp-controller}
  - {groups: [packaging.carvel.dev], kinds: [PackageInstall], builtBy: kapp-controller}
  - {groups: [helm.crossplane.io, helm.m.crossplane.io], kinds: [Release], builtBy: Crossplane}
  - {groups: [addons.cluster.x-k8s.io], kinds: [HelmChartProxy], builtBy: Cluster API}
  - {groups: [config.projectsveltos.io], kinds: [ClusterProfile, Profile], builtBy: Sveltos}
  - {groups: [helm.k0sproject.io], kinds: [Chart], builtBy: k0s}
