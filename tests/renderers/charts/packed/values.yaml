size: 40Mi
resources:
  requests:
    memory: 41Mi
