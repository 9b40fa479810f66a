# What a user sees first.
replicas: 2
image: registry.example.com/everything:4.5

web:
  resources:
    requests:
      cpu: 100m
      memory: 128Mi
    limits:
      memory: 256Mi

# Given to two containers alike.
helpers: &helpers
  requests: {cpu: 10m, memory: 16Mi}

logger:
  resources: *helpers

worker:
  memory: 512Mi
  cpu: 1

sidecars:
  - name: proxy
    memory: 64Mi
  - name: metrics
    memory: 32Mi

cron:
  enabled: true
  schedule: "*/5 * * * *"
  resources: {}

nightly: |
  limits:
    memory: 90Mi

indented:
  resources:
    limits: {cpu: 300m}

cache:
  enabled: true
  resources:
    limits: {memory: 1Gi}

queue:
  resources:
    limits: {memory: 2Gi}

disabled:
  enabled: false

tags:
  messaging: true

global:
  tier: gold

packed:
  size: 48Mi

config:
  key: value
bytes: 1073741824
