# A rejection makes qoslint trace each release to its values.
resources:
  requests:
    memory: 2Gi
