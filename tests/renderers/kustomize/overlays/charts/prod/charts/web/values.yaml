replicas: 1
cpu: 250m
resources: {}
