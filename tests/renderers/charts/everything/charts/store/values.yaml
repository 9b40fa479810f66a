resources:
  requests:
    memory: 100Mi
  limits:
    memory: 200Mi

exports:
  limits:
    memory: 77Mi
