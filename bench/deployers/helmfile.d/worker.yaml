releases:
  - name: worker
    chart: ../charts/web
    valuesPathPrefix: ../charts/web/
    values:
      - values-prod.yaml
