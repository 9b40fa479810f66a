apiVersion: skaffold/v4beta11
kind: Config
manifests:
  helm:
    releases:
      - name: web
        chartPath: charts/web
        namespace: shop
        valuesFiles:
          - charts/web/values-prod.yaml
        setValues:
          resources.limits.memory: 4Gi
