# The OpenTelemetry operator. Sidecar resources come from an OpenTelemetryCollector, and init
# container resources from an Instrumentation. If the object is not in the repository, the result is
# unknown.
name: opentelemetry
product: OpenTelemetry operator
versions: 0.140 to 0.158
sources:
  - https://github.com/open-telemetry/opentelemetry-operator/blob/be894441/pkg/sidecar/annotation.go
  - https://github.com/open-telemetry/opentelemetry-operator/blob/be894441/pkg/sidecar/pod.go
  - https://github.com/open-telemetry/opentelemetry-operator/blob/be894441/internal/instrumentation/annotation.go
  - https://github.com/open-telemetry/opentelemetry-operator/blob/be894441/internal/instrumentation/sdk.go
  - https://github.com/open-telemetry/opentelemetry-operator/blob/be894441/internal/webhook/instrumentation_webhook.go
inherits:
  - sidecar.opentelemetry.io/inject
  - instrumentation.opentelemetry.io/inject-java
  - instrumentation.opentelemetry.io/inject-nodejs
  - instrumentation.opentelemetry.io/inject-python
  - instrumentation.opentelemetry.io/inject-dotnet
  - instrumentation.opentelemetry.io/inject-go
  - instrumentation.opentelemetry.io/inject-apache-httpd
  - instrumentation.opentelemetry.io/inject-nginx
selection:
  - {inject: true, annotations: &sidecar [sidecar.opentelemetry.io/inject, "sidecar.opentelemetry.io/inject notin (false,False,FALSE,)"]}
  - {inject: true, annotations: &java [instrumentation.opentelemetry.io/inject-java, "instrumentation.opentelemetry.io/inject-java notin (false,False,FALSE,)"]}
  - {inject: true, annotations: &nodejs [instrumentation.opentelemetry.io/inject-nodejs, "instrumentation.opentelemetry.io/inject-nodejs notin (false,False,FALSE,)"]}
  - {inject: true, annotations: &python [instrumentation.opentelemetry.io/inject-python, "instrumentation.opentelemetry.io/inject-python notin (false,False,FALSE,)"]}
  - {inject: true, annotations: &dotnet [instrumentation.opentelemetry.io/inject-dotnet, "instrumentation.opentelemetry.io/inject-dotnet notin (false,False,FALSE,)"]}
  - {inject: true, annotations: &go [instrumentation.opentelemetry.io/inject-go, "instrumentation.opentelemetry.io/inject-go notin (false,False,FALSE,)"]}
  - {inject: true, annotations: &httpd [instrumentation.opentelemetry.io/inject-apache-httpd, "instrumentation.opentelemetry.io/inject-apache-httpd notin (false,False,FALSE,)"]}
  - {inject: true, annotations: &nginx [instrumentation.opentelemetry.io/inject-nginx, "instrumentation.opentelemetry.io/inject-nginx notin (false,False,FALSE,)"]}
unsupported:
  - {annotations: *go, reason: instrumentation of Go is off unless the operator turns it on}
  - {annotations: *nginx, reason: instrumentation of nginx is off unless the operator turns it on}
  - {annotations: *httpd, reason: the operator adds two init containers for the Apache server}
containers:
  - name: otc-container
    in: initContainers
    at: last
    restartPolicy: Always
    when: [{annotations: *sidecar}]
    values:
      - group: opentelemetry.io
        kind: OpenTelemetryCollector
        where: {spec.mode: sidecar}
        sameNamespace: true
        namedBy: sidecar.opentelemetry.io/inject
        required: true
        resources: spec.resources
  - name: opentelemetry-auto-instrumentation-java
    in: initContainers
    at: last
    when: [{annotations: *java}]
    resources: &small {requests: {cpu: 50m, memory: 64Mi}, limits: {cpu: 500m, memory: 256Mi}}
    values:
      - &instrumentation
        group: opentelemetry.io
        kind: Instrumentation
        sameNamespace: true
        required: true
        drops: list
        namedBy: instrumentation.opentelemetry.io/inject-java
        resources: spec.java.resources
  - name: opentelemetry-auto-instrumentation-nodejs
    in: initContainers
    at: last
    when: [{annotations: *nodejs}]
    resources: &large {requests: {cpu: 50m, memory: 128Mi}, limits: {cpu: 500m, memory: 256Mi}}
    values: [{<<: *instrumentation, resources: spec.nodejs.resources, namedBy: instrumentation.opentelemetry.io/inject-nodejs}]
  - name: opentelemetry-auto-instrumentation-python
    in: initContainers
    at: last
    when: [{annotations: *python}]
    resources: *small
    values: [{<<: *instrumentation, resources: spec.python.resources, namedBy: instrumentation.opentelemetry.io/inject-python}]
  - name: opentelemetry-auto-instrumentation-dotnet
    in: initContainers
    at: last
    when: [{annotations: *dotnet}]
    resources: *large
    values: [{<<: *instrumentation, resources: spec.dotnet.resources, namedBy: instrumentation.opentelemetry.io/inject-dotnet}]
