# The Application that deploys this chart.
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: {{ .Release.Name }}, namespace: argocd}
spec:
  destination: {name: in-cluster, namespace: argocd}
  source:
    repoURL: https://github.com/example/repo.git
    path: charts/self
