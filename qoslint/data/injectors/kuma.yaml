# The pods that ask for Kuma's proxy. Its containers are not described, so such a pod is unknown.
# The pod overrides its namespace. Versions before 2.2 also read an annotation of the same name.
name: kuma
product: Kuma
versions: commit 2af6f36398
sources:
  - https://github.com/kumahq/kuma/blob/2af6f36398/pkg/plugins/runtime/k8s/webhooks/injector/precheck.go
  - https://github.com/kumahq/kuma/blob/2af6f36398/UPGRADE.md
selection: # needToInject
  - {inject: false, namespaces: [kube-system]}
  - {inject: false, containers: [kuma-sidecar]}
  - {inject: true, labels: [&enabled "kuma.io/sidecar-injection in (enabled,true,yes)"]}
  - {inject: false, labels: [kuma.io/sidecar-injection]}
  - {inject: true, annotations: [*enabled]}
  - {inject: true, namespaceLabels: [*enabled]}
  - {inject: false, annotations: [kuma.io/sidecar-injection]}
  - {inject: false, namespaceLabels: [kuma.io/sidecar-injection]}
  - {inject: true, namespaceAnnotations: [*enabled]}
containers: []
