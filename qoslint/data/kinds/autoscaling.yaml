# Autoscalers that change the requests of other workloads.
source: https://github.com/kubernetes/autoscaler
kinds:
  - groups: [autoscaling.k8s.io]
    kinds: [VerticalPodAutoscaler]
    targets: [spec.targetRef]
