# Flink, Ray, and sets of jobs and pods.
#
# Flink's sizes are not Kubernetes quantities: `memory: 512m` means 512 MiB.
source: https://github.com/kubernetes-sigs
kinds:
  - groups: [flink.apache.org]
    kinds: [FlinkDeployment]
    builtBy: the Flink operator
    pods:
      - spec: spec.podTemplate.spec
        partial: Flink merges the template into its own and sets the main container's resources
      - spec: spec.jobManager.podTemplate.spec
        replicas: spec.jobManager.replicas
        default: 1
        partial: Flink merges the template into its own and sets the main container's resources
      - spec: spec.taskManager.podTemplate.spec
        replicas: spec.taskManager.replicas
        partial: Flink merges the template into its own and sets the main container's resources
    # The operator accepts both notations in spec.taskManager.resource.memory.
    jvmSizes: [spec.flinkConfiguration.*]
  - groups: [ray.io]
    kinds: [RayCluster]
    pods:
      - spec: spec.headGroupSpec.template.spec
        replicas: 1
        partial:
          - {unknown: sidecars, reason: KubeRay adds a container when the autoscaler is enabled}
      - spec: spec.workerGroupSpecs[].template.spec
        replicas: spec.workerGroupSpecs[].replicas
        partial:
          - {unknown: sidecars, reason: KubeRay adds an init container that waits for the head}
    resources: [spec.autoscalerOptions.resources]
  - groups: [ray.io]
    kinds: [RayJob]
    pods:
      - spec: spec.rayClusterSpec.headGroupSpec.template.spec
        replicas: 1
        partial:
          - {unknown: sidecars, reason: KubeRay adds a container when the autoscaler is enabled}
      - spec: spec.rayClusterSpec.workerGroupSpecs[].template.spec
        replicas: spec.rayClusterSpec.workerGroupSpecs[].replicas
        partial:
          - {unknown: sidecars, reason: KubeRay adds an init container that waits for the head}
      - spec: spec.submitterPodTemplate.spec
        replicas: 1
    resources: [spec.rayClusterSpec.autoscalerOptions.resources]
  - groups: [ray.io]
    kinds: [RayService]
    pods:
      - spec: spec.rayClusterConfig.headGroupSpec.template.spec
        replicas: 1
        partial:
          - {unknown: sidecars, reason: KubeRay adds a container when the autoscaler is enabled}
      - spec: spec.rayClusterConfig.workerGroupSpecs[].template.spec
        replicas: spec.rayClusterConfig.workerGroupSpecs[].replicas
        partial:
          - {unknown: sidecars, reason: KubeRay adds an init container that waits for the head}
    resources: [spec.rayClusterConfig.autoscalerOptions.resources]
  - groups: [jobset.x-k8s.io]
    kinds: [JobSet]
    pods:
      - spec: spec.replicatedJobs[].template.spec.template.spec
        replicas:
          - spec.replicatedJobs[].replicas
          - spec.replicatedJobs[].template.spec.parallelism
        default: 1
  - groups: [batch.volcano.sh]
    kinds: [Job]
    pods: [{spec: "spec.tasks[].template.spec", replicas: "spec.tasks[].replicas", default: 1}]
    # The priority of the PodGroup.
    priorityClass: [spec.priorityClassName]
  - groups: [leaderworkerset.x-k8s.io]
    kinds: [LeaderWorkerSet]
    pods:
      - spec: spec.leaderWorkerTemplate.leaderTemplate.spec
        replicas: spec.replicas
        default: 1
      - spec: spec.leaderWorkerTemplate.workerTemplate.spec
