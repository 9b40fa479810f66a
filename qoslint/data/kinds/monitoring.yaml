# Grafana and OpenTelemetry.
source: https://operatorhub.io
kinds:
  - groups: [monitoring.grafana.com]
    kinds: [GrafanaAgent]
    builtBy: the Grafana Agent operator
    resources: [spec.resources, "spec.containers[].resources", "spec.initContainers[].resources"]
    priorityClass: [spec.priorityClassName]
  - groups: [grafana.integreatly.org]
    kinds: [Grafana]
    # spec.deployment.spec.template.spec is a patch of the operator's Deployment, not a template.
    builtBy: the Grafana operator
    resources: ["spec.deployment.spec.template.spec.containers[].resources"]
    priorityClass: [spec.deployment.spec.template.spec.priorityClassName]
  - groups: [opentelemetry.io]
    kinds: [OpenTelemetryCollector]
    builtBy: the OpenTelemetry operator
    resources:
      - spec.resources
      - spec.additionalContainers[].resources
      - spec.initContainers[].resources
      - spec.targetAllocator.resources
    priorityClass: [spec.priorityClassName]
  - groups: [opentelemetry.io]
    kinds: [TargetAllocator]
    builtBy: the OpenTelemetry operator
    resources:
      - spec.resources
      - spec.additionalContainers[].resources
      - spec.initContainers[].resources
    priorityClass: [spec.priorityClassName]
  - groups: [metrics.k8s.io]
    kinds: [PodMetrics]
    # Its `containers` are usage measurements.
  - groups: [opentelemetry.io]
    kinds: [Instrumentation]
    # Sizes injected init containers.
    resources: [spec.*.resources, spec.*.resourceRequirements]
