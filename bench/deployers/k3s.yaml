apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata:
  name: cache
spec:
  repo: https://charts.example
  chart: web
  targetNamespace: shop
  set:
    resources.requests.memory: 2Gi
  valuesContent: |
    replicas: 1
