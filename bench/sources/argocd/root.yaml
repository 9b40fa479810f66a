apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: self, namespace: argocd}
spec:
  destination: {name: in-cluster, namespace: argocd}
  source:
    repoURL: https://github.com/example/repo.git
    path: charts/self
