defaultNamespace: shop
helm:
  chart: ../charts/web
  releaseName: bundle
  valuesFiles:
    - ../charts/web/values-prod.yaml
targetCustomizations:
  - name: edge
    clusterSelector:
      matchLabels:
        site: edge
    helm:
      values:
        resources:
          limits:
            cpu: 1
