namePrefix: p-
helmCharts:
- name: web
  releaseName: shop
  namespace: shop
  valuesFile: values.yaml
  valuesInline:
    replicas: 4
patches:
- target: {kind: Deployment}
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/resources/requests
      value: {memory: 96Mi}
