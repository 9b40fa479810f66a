# The root Application. It is applied by hand and deploys the others.
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: root
  namespace: argocd
spec:
  project: default
  source:
    repoURL: https://git.example/shop/deploy.git
    targetRevision: main
    path: clusters/central/apps
  destination: {server: https://kubernetes.default.svc, namespace: argocd}
