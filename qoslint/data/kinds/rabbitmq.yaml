# RabbitMQ Cluster Operator: internal/resource/statefulset.go, and the defaults in
# api/v1beta1/rabbitmqcluster_types.go.
source: https://github.com/rabbitmq/cluster-operator
version: v2.22.3
kinds:
  - groups: [rabbitmq.com]
    kinds: [RabbitmqCluster]
    let:
      override: =spec.override.statefulSet.spec
      vault: =spec.secretBackend.vault
      # The CRD's default applies only if the whole field is unset.
      stock: {requests: {cpu: 1000m, memory: 2Gi}, limits: {cpu: 2000m, memory: 2Gi}}
      setup: {cpu: 20m, memory: 64Mi}
    roles:
      - replicas: =first(override.replicas, spec.replicas, 1)
        podName: =f'{metadata.name}-server'
        stateful: true
        metadata:
          $merge:
            - labels: {app.kubernetes.io/name: =metadata.name, app.kubernetes.io/component: rabbitmq,
                       app.kubernetes.io/part-of: rabbitmq}
            - =override.template.metadata
        spec:
          $merge:
            - affinity: =spec.affinity
              tolerations: =spec.tolerations
              initContainers:
                - {name: setup-container, resources: {requests: =setup, limits: =setup}}
              containers:
                - {name: rabbitmq, resources: "=first(spec.resources, stock)"}
                - $if: =vault.defaultUserPath and vault.defaultUserUpdaterImage != ''
                  name: default-user-credential-updater
                  resources: {requests: {cpu: 10m, memory: 512Ki}, limits: {cpu: 500m, memory: 128Mi}}
            - =override.template.spec
        sizedBy:
          - containers: [setup-container]
            field: spec.override.statefulSet.spec.template.spec.initContainers[name=setup-container].resources
          - containers: [default-user-credential-updater]
            field: spec.override.statefulSet.spec.template.spec.containers[name=default-user-credential-updater].resources
        partial:
          - $if: =vault
            unknown: sidecars
            reason: Vault injects an agent into the pods
