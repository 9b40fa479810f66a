name: web
runtime: yaml
resources:
  web:
    type: kubernetes:helm.sh/v3:Release
    properties:
      chart: charts/web
