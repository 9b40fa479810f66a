# Istio with the proxy as a regular container: the default up to 1.26, or with
# ENABLE_NATIVE_SIDECARS=false. See also istio-native. Any proxy resource annotation removes all
# default resources, including those of the init container. With the CNI plugin, a validation
# container with the same resources replaces the init container.
name: istio
product: Istio
versions: 1.24 to 1.32
sources:
  - https://github.com/istio/istio/blob/86c9f01f/pkg/kube/inject/inject.go
  - https://github.com/istio/istio/blob/86c9f01f/pkg/kube/inject/webhook.go
  - https://github.com/istio/istio/blob/86c9f01f/manifests/charts/istio-control/istio-discovery/files/injection-template.yaml
  - https://github.com/istio/istio/blob/86c9f01f/manifests/charts/istio-control/istio-discovery/templates/mutatingwebhook.yaml
  - https://github.com/istio/istio/blob/86c9f01f/manifests/charts/istio-control/istio-discovery/values.yaml
ownConfigMaps: # A revision adds its name to both.
  istio-sidecar-injector*: [config, values]
  values*: [merged-values, original-values]
selection:
  - {inject: false, hostNetwork: true}
  - {inject: false, namespaces: [kube-system, kube-public, kube-node-lease, local-path-storage]}
  - {inject: false, labels: [sidecar.istio.io/inject=false]}
  - {inject: false, labels: ["!sidecar.istio.io/inject"], annotations: [sidecar.istio.io/inject=false]}
  - {inject: true, namespaceLabels: [istio-injection=enabled]}
  - {inject: false, namespaceLabels: [istio-injection]}
  - {inject: true, namespaceLabels: [istio.io/rev]}
  - {inject: true, labels: [istio.io/rev]}
  - {inject: true, labels: [sidecar.istio.io/inject=true]}
unsupported:
  - annotations: [inject.istio.io/templates, inject.istio.io/templates!=sidecar]
    reason: inject.istio.io/templates selects a custom template
containers:
  - name: istio-init
    in: initContainers
    at: last
    merges: true
    when:
      - annotations: ["!sidecar.istio.io/nativeSidecar", sidecar.istio.io/interceptionMode!=NONE]
      - annotations: ["sidecar.istio.io/nativeSidecar in (false,)", sidecar.istio.io/interceptionMode!=NONE]
    resources: &resources
      requests: {cpu: 100m, memory: 128Mi}
      limits: {cpu: "2", memory: 1Gi}
    annotations: &annotations
      sidecar.istio.io/proxyCPU: requests.cpu
      sidecar.istio.io/proxyCPULimit: limits.cpu
      sidecar.istio.io/proxyMemory: requests.memory
      sidecar.istio.io/proxyMemoryLimit: limits.memory
    drops: all
    values: &values
      - {group: install.istio.io, kind: IstioOperator, resources: spec.values.global.proxy.resources}
      - {group: sailoperator.io, kind: Istio, resources: spec.values.global.proxy.resources}
      - {chart: istiod, resources: global.proxy.resources}
      - {configMap: istio-sidecar-injector, resources: global.proxy.resources}
  - name: istio-proxy
    in: containers
    at: last
    merges: true
    when:
      - annotations: ["!sidecar.istio.io/nativeSidecar"]
      - annotations: ["sidecar.istio.io/nativeSidecar in (false,)"]
    resources: *resources
    annotations: *annotations
    drops: all
    values: *values
  - name: istio-init
    in: initContainers
    at: first
    merges: true
    when:
      - annotations:
          - sidecar.istio.io/nativeSidecar
          - "sidecar.istio.io/nativeSidecar notin (false,)"
          - sidecar.istio.io/interceptionMode!=NONE
    resources: *resources
    annotations: *annotations
    drops: all
    values: *values
  - name: istio-proxy
    in: initContainers
    at: first
    restartPolicy: Always
    merges: true
    when:
      - annotations: [sidecar.istio.io/nativeSidecar, "sidecar.istio.io/nativeSidecar notin (false,)"]
    resources: *resources
    annotations: *annotations
    drops: all
    values: *values
