apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata: {name: charts}
spec:
  url: https://charts.example
---
# It renders the Git source through which it is deployed itself.
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: instance}
spec:
  chart:
    spec:
      chart: instance
      version: 1.0.0
      sourceRef: {kind: HelmRepository, name: charts}
  values:
    url: https://github.com/example/repo.git
