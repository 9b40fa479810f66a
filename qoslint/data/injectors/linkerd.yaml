# The Linkerd proxy: a native sidecar by default, or a regular container up to 2.19. linkerd-init
# (linkerd-network-validator with the CNI plugin) has the proxy's resources. There are no default
# resources. Pods inherit the annotations of their namespace.
name: linkerd
product: Linkerd
versions: "2.20"
sources:
  - https://github.com/linkerd/linkerd2/blob/b24cd405/pkg/inject/inject.go
  - https://github.com/linkerd/linkerd2/blob/b24cd405/pkg/inject/report.go
  - https://github.com/linkerd/linkerd2/blob/b24cd405/pkg/healthcheck/sidecar.go
  - https://github.com/linkerd/linkerd2/blob/b24cd405/charts/patch/templates/patch.json
  - https://github.com/linkerd/linkerd2/blob/b24cd405/charts/partials/templates/_resources.tpl
  - https://github.com/linkerd/linkerd2/blob/b24cd405/charts/linkerd-control-plane/values.yaml
inherits:
  - linkerd.io/inject
  - config.linkerd.io/proxy-enable-native-sidecar
  - config.alpha.linkerd.io/proxy-enable-native-sidecar
  - config.linkerd.io/proxy-await
  - config.linkerd.io/proxy-cpu-request
  - config.linkerd.io/proxy-cpu-limit
  - config.linkerd.io/proxy-memory-request
  - config.linkerd.io/proxy-memory-limit
  - config.linkerd.io/proxy-ephemeral-storage-request
  - config.linkerd.io/proxy-ephemeral-storage-limit
selection:
  - {inject: false, hostNetwork: true}
  - {inject: false, namespaces: [kube-system, cert-manager]}
  - {inject: false, namespaceLabels: [config.linkerd.io/admission-webhooks=disabled]}
  - {inject: false, labels: [linkerd.io/control-plane-component]}
  - {inject: false, labels: [linkerd.io/cni-resource]}
  - {inject: false, containers: [linkerd-proxy, istio-proxy, linkerd-init, istio-init]}
  - inject: false
    namespaceAnnotations: [linkerd.io/inject, "linkerd.io/inject notin (enabled,ingress,disabled,)"]
  - {inject: true, annotations: ["linkerd.io/inject in (enabled,ingress)"]}
unreadable: ignored
containers:
  - name: linkerd-init
    in: initContainers
    at: first
    when: &native
      - annotations: ["config.linkerd.io/proxy-enable-native-sidecar in (1,t,T,TRUE,true,True)"]
      - annotations:
          - "!config.linkerd.io/proxy-enable-native-sidecar"
          - "config.beta.linkerd.io/proxy-enable-native-sidecar in (1,t,T,TRUE,true,True)"
      - annotations:
          - "!config.linkerd.io/proxy-enable-native-sidecar"
          - "!config.beta.linkerd.io/proxy-enable-native-sidecar"
          - "config.alpha.linkerd.io/proxy-enable-native-sidecar notin (0,f,F,FALSE,false,False)"
    annotations: &annotations
      config.linkerd.io/proxy-cpu-request: requests.cpu
      config.linkerd.io/proxy-cpu-limit: limits.cpu
      config.linkerd.io/proxy-memory-request: requests.memory
      config.linkerd.io/proxy-memory-limit: limits.memory
      config.linkerd.io/proxy-ephemeral-storage-request: requests.ephemeral-storage
      config.linkerd.io/proxy-ephemeral-storage-limit: limits.ephemeral-storage
    values: &values
      - chart: linkerd-control-plane
        resources: proxy.resources
        fields: &fields
          cpu.request: requests.cpu
          cpu.limit: limits.cpu
          memory.request: requests.memory
          memory.limit: limits.memory
          ephemeral-storage.request: requests.ephemeral-storage
          ephemeral-storage.limit: limits.ephemeral-storage
      - {configMap: linkerd-config, resources: proxy.resources, fields: *fields}
  - name: linkerd-proxy
    in: initContainers
    at: first
    restartPolicy: Always
    when: *native
    annotations: *annotations
    values: *values
  - name: linkerd-init
    in: initContainers
    at: last
    when: &container
      - annotations: ["config.linkerd.io/proxy-enable-native-sidecar in (0,f,F,FALSE,false,False)"]
      - annotations:
          - "!config.linkerd.io/proxy-enable-native-sidecar"
          - "config.beta.linkerd.io/proxy-enable-native-sidecar in (0,f,F,FALSE,false,False)"
      - annotations:
          - "!config.linkerd.io/proxy-enable-native-sidecar"
          - "!config.beta.linkerd.io/proxy-enable-native-sidecar"
          - "config.alpha.linkerd.io/proxy-enable-native-sidecar in (0,f,F,FALSE,false,False)"
    annotations: *annotations
    values: *values
  - name: linkerd-proxy
    in: containers
    at: first
    when: *container
    annotations: *annotations
    values: *values
  - name: linkerd-debug
    in: containers
    at: last
    when:
      - annotations: ["config.linkerd.io/enable-debug-sidecar in (1,t,T,TRUE,true,True)"]
