# Common kinds that create pods but have no model. They are listed as unchecked even if they set no resources.
source: https://operatorhub.io
kinds:
  - {groups: [apps.emqx.io], kinds: [EMQX], builtBy: the EMQX operator}
  - {groups: [carto.run], kinds: [Workload], builtBy: Cartographer}
  - {groups: [datasciencecluster.opendatahub.io], kinds: [DataScienceCluster], builtBy: Open Data Hub}
  - {groups: [dynatrace.com], kinds: [DynaKube], builtBy: the Dynatrace operator}
  - {groups: [fluxcd.controlplane.io], kinds: [FluxInstance], builtBy: the Flux Operator}
  - {groups: [hco.kubevirt.io], kinds: [HyperConverged], builtBy: the HyperConverged operator}
  - {groups: [k8s.keycloak.org], kinds: [Keycloak], builtBy: the Keycloak operator}
  - {groups: [kiali.io], kinds: [Kiali], builtBy: the Kiali operator}
  - {groups: [logging.openshift.io], kinds: [ClusterLogging], builtBy: OpenShift Logging}
  - {groups: [loki.grafana.com], kinds: [LokiStack], builtBy: the Loki operator}
  - {groups: [maistra.io], kinds: [ServiceMeshControlPlane], builtBy: OpenShift Service Mesh}
  - {groups: [metallb.io], kinds: [MetalLB], builtBy: the MetalLB operator}
  - {groups: [nfd.openshift.io], kinds: [NodeFeatureDiscovery], builtBy: the NFD operator}
  - {groups: [nvidia.com], kinds: [ClusterPolicy, NVIDIADriver], builtBy: the NVIDIA GPU operator}
  - {groups: [observability.open-cluster-management.io], kinds: [MultiClusterObservability], builtBy: its operator}
  - {groups: [ocs.openshift.io], kinds: [StorageCluster], builtBy: OpenShift Data Foundation}
  - {groups: [operator.knative.dev], kinds: [KnativeServing, KnativeEventing], builtBy: the Knative operator}
  - {groups: [operator.open-cluster-management.io], kinds: [MultiClusterHub], builtBy: its operator}
  - {groups: [operator.serverless.openshift.io], kinds: [KnativeKafka], builtBy: OpenShift Serverless}
  - {groups: [postgres-operator.crunchydata.com], kinds: [PostgresCluster], builtBy: Crunchy PGO}
  - {groups: [sql.tanzu.vmware.com], kinds: [Postgres], builtBy: the Tanzu Postgres operator}
  - {groups: [tailscale.com], kinds: [ProxyGroup], builtBy: the Tailscale operator}
  - {groups: [tempo.grafana.com], kinds: [TempoStack], builtBy: the Tempo operator}
  - {groups: [triggers.tekton.dev], kinds: [EventListener], builtBy: Tekton Triggers}
  - {groups: [upgrade.cattle.io], kinds: [Plan], builtBy: the system upgrade controller}
