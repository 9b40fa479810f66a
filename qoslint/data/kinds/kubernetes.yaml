# The built-in workload kinds. schemas/kinds.schema.json describes the format of this directory.
source: https://kubernetes.io/docs/reference/kubernetes-api/workload-resources/
kinds:
  - groups: [""]
    kinds: [Pod]
    pods: [{spec: spec, metadata: metadata, replicas: 1}]
  - groups: [""]
    kinds: [PodTemplate]
    # No built-in controller creates pods from it.
    pods: [{spec: template.spec}]
  - groups: [""]
    kinds: [ReplicationController]
    pods: [{spec: spec.template.spec, replicas: spec.replicas, default: 1}]
  - groups: [apps]
    kinds: [ReplicaSet, Deployment, StatefulSet]
    pods: [{spec: spec.template.spec, replicas: spec.replicas, default: 1}]
  - groups: [apps]
    kinds: [DaemonSet]
    pods: [{spec: spec.template.spec}]
  - groups: [batch]
    kinds: [Job]
    pods: [{spec: spec.template.spec, replicas: spec.parallelism, default: 1}]
  - groups: [batch]
    kinds: [CronJob]
    pods:
      - spec: spec.jobTemplate.spec.template.spec
        replicas: spec.jobTemplate.spec.parallelism
        default: 1
