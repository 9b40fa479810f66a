# Defaults, overridden by values-ENVIRONMENT.yaml.
image: registry.example/shop/web:3.8
replicas: 1
priorityClassName: ""
resources:
  requests: {cpu: 100m, memory: 256Mi}
  limits: {memory: 256Mi}
exporter:
  resources:
    requests: {memory: 32Mi}
    limits: {memory: 32Mi}
cache:
  resources: {}
