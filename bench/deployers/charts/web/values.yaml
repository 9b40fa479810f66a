resources:
  requests:
    memory: 128Mi
  limits:
    memory: 256Mi
