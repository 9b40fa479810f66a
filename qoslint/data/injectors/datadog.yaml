# The Datadog Agent sidecar (provider fargate, no custom profiles) and the APM libraries. The
# Cluster Agent chooses the injection method and resources of the libraries per pod. Cluster-wide
# instrumentation also affects pods that do not opt in.
name: datadog
product: Datadog
versions: Cluster Agent 7.52 to 7.80
sources:
  - https://github.com/DataDog/datadog-agent/blob/main/pkg/clusteragent/admission/mutate/agent_sidecar/agent_sidecar.go
  - https://github.com/DataDog/datadog-agent/blob/main/pkg/clusteragent/admission/mutate/autoinstrumentation/annotation/annotation.go
  - https://github.com/DataDog/datadog-agent/blob/main/pkg/clusteragent/admission/mutate/autoinstrumentation/libraryinjection/resources.go
  - https://github.com/DataDog/helm-charts/blob/79f7c74f/charts/datadog/values.yaml
selection:
  - {inject: true, labels: [agent.datadoghq.com/sidecar=fargate]}
  - {inject: false, labels: [admission.datadoghq.com/enabled=false]}
  - {inject: true, annotations: [admission.datadoghq.com/java-lib.version]}
  - {inject: true, annotations: [admission.datadoghq.com/js-lib.version]}
  - {inject: true, annotations: [admission.datadoghq.com/python-lib.version]}
  - {inject: true, annotations: [admission.datadoghq.com/dotnet-lib.version]}
  - {inject: true, annotations: [admission.datadoghq.com/ruby-lib.version]}
  - {inject: true, annotations: [admission.datadoghq.com/php-lib.version]}
unsupported:
  - &library
    annotations: [admission.datadoghq.com/java-lib.version]
    labels: [admission.datadoghq.com/enabled!=false]
    reason: the Cluster Agent chooses how to inject the APM library
  - {<<: *library, annotations: [admission.datadoghq.com/js-lib.version]}
  - {<<: *library, annotations: [admission.datadoghq.com/python-lib.version]}
  - {<<: *library, annotations: [admission.datadoghq.com/dotnet-lib.version]}
  - {<<: *library, annotations: [admission.datadoghq.com/ruby-lib.version]}
  - {<<: *library, annotations: [admission.datadoghq.com/php-lib.version]}
containers:
  - name: datadog-agent-injected
    in: containers
    at: last
    merges: true
    when: [{labels: [agent.datadoghq.com/sidecar=fargate]}]
    resources:
      requests: {cpu: 200m, memory: 256Mi}
      limits: {cpu: 200m, memory: 256Mi}
