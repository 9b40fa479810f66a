bases:
  - defaults.yaml
helmfiles:
  - path: helmfile.d/*.yaml
repositories:
  - name: example
    url: https://charts.example
templates:
  prod:
    namespace: shop
    values:
      - charts/web/values-prod.yaml
releases:
  - name: web
    chart: ./charts/web
    installed: true
    missingFileHandler: Error
    inherit:
      - template: prod
    values:
      - resources:
          requests:
            cpu: 100m
    set:
      - name: resources.limits.cpu
        value: 1
      - name: args
        values: [a, b]
    setString:
      - name: defaults
        file: defaults.yaml
  - name: db
    chart: example/db
    version: 1.0.0
    kubeContext: prod
