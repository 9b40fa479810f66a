# The input of .github/workflows/public-charts.yml.
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: oci, namespace: argocd}
spec:
  destination: {name: in-cluster, namespace: oci}
  source:
    repoURL: ghcr.io/stefanprodan/charts
    chart: podinfo
    targetRevision: 6.7.1
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: http, namespace: argocd}
spec:
  destination: {name: in-cluster, namespace: http}
  source:
    repoURL: https://kubernetes-sigs.github.io/metrics-server
    chart: metrics-server
    targetRevision: 3.12.2
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: git, namespace: argocd}
spec:
  destination: {name: in-cluster, namespace: git}
  source:
    repoURL: https://github.com/stefanprodan/podinfo
    path: charts/podinfo
    targetRevision: 6.7.1
