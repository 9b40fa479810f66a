"""The inputs and helpers that the tests of this directory share."""

APPLICATION = """
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: NAME, namespace: argocd}
spec:
  destination: {name: in-cluster, namespace: shop}
  source: {repoURL: "https://NAME.example", chart: NAME, targetRevision: 1.0.0}
"""
