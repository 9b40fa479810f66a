# Dragonfly Operator: internal/resources/resources.go.
source: https://github.com/dragonflydb/dragonfly-operator
version: v1.6.1
kinds:
  - groups: [dragonflydb.io]
    kinds: [Dragonfly]
    roles:
      - replicas: =first(spec.replicas, 0)
        podName: =metadata.name
        stateful: true
        metadata:
          $merge:
            - labels: {app: =metadata.name, app.kubernetes.io/name: dragonfly, app.kubernetes.io/part-of: dragonfly}
            - {labels: =spec.labels, annotations: =spec.annotations}
            - =spec.podMetadata
        spec:
          priorityClassName: =spec.priorityClassName
          nodeSelector: =spec.nodeSelector
          affinity: =spec.affinity
          tolerations: =spec.tolerations
          initContainers: =spec.initContainers
          containers:
            # An additional container of the same name replaces the operator's.
            - $if: =not named(spec.additionalContainers, 'dragonfly')
              name: dragonfly
              resources: =spec.resources
            - =spec.additionalContainers
