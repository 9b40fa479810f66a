# The built-in workload kinds. schemas/kinds.schema.json describes the format of this directory.
source: https://kubernetes.io/docs/reference/kubernetes-api/workload-resources/
kinds:
  - groups: [""]
    kinds: [Pod]
    served: [v1]
    pods: [{spec: spec, metadata: metadata, replicas: 1}]
  - groups: [""]
    kinds: [PodTemplate]
    served: [v1]
    # No built-in controller creates pods from it.
    pods: [{spec: template.spec}]
  - groups: [""]
    kinds: [ReplicationController]
    served: [v1]
    pods: [{spec: spec.template.spec, replicas: spec.replicas, default: 1}]
  - groups: [apps]
    kinds: [ReplicaSet, Deployment, StatefulSet]
    served: [v1]
    pods: [{spec: spec.template.spec, replicas: spec.replicas, default: 1}]
  - groups: [apps]
    kinds: [DaemonSet]
    served: [v1]
    pods: [{spec: spec.template.spec}]
  - groups: [extensions]
    kinds: [ReplicaSet, Deployment]
    served: []
    pods: [{spec: spec.template.spec, replicas: spec.replicas, default: 1}]
  - groups: [extensions]
    kinds: [DaemonSet]
    served: []
    pods: [{spec: spec.template.spec}]
  - groups: [batch]
    kinds: [Job]
    served: [v1]
    pods: [{spec: spec.template.spec, replicas: spec.parallelism, default: 1}]
  - groups: [batch]
    kinds: [CronJob]
    served: [v1]
    pods:
      - spec: spec.jobTemplate.spec.template.spec
        replicas: spec.jobTemplate.spec.parallelism
        default: 1
  - groups: [batch]
    kinds: [ScheduledJob]
    served: []
    pods:
      - spec: spec.jobTemplate.spec.template.spec
        replicas: spec.jobTemplate.spec.parallelism
        default: 1
