# CloudNativePG: pkg/specs/{pods,containers}.go, pkg/specs/pgbouncer/deployments.go and
# pkg/reconciler/persistentvolumeclaim/build.go.
source: https://github.com/cloudnative-pg/cloudnative-pg
version: v1.30.0
kinds:
  - groups: [postgresql.cnpg.io]
    kinds: [Cluster]
    let:
      plugins: =[p for p in spec.plugins if p.enabled != False]
      barman: =named(plugins, 'barman-cloud.cloudnative-pg.io')
      store: =lookup('ObjectStore.barmancloud.cnpg.io', barman.parameters.barmanObjectName)
    roles:
      - replicas: =0 if metadata.annotations['cnpg.io/hibernation'] == 'on' else first(required(spec).instances, 1)
        podName: =metadata.name
        stateful: true
        metadata:
          $merge:
            - =spec.inheritedMetadata
            - labels: {cnpg.io/cluster: =metadata.name, cnpg.io/podRole: instance}
        spec:
          priorityClassName: =spec.priorityClassName
          nodeSelector: =spec.affinity.nodeSelector
          tolerations: =spec.affinity.tolerations
          affinity:
            nodeAffinity: =spec.affinity.nodeAffinity
            # CreateAffinitySection. A preferred term keeps no pod off a node, so it is left out.
            podAntiAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - $if: =spec.affinity.podAntiAffinityType == 'required' and spec.affinity.enablePodAntiAffinity != False
                  topologyKey: =spec.affinity.topologyKey or 'kubernetes.io/hostname'
                  labelSelector:
                    matchLabels: {cnpg.io/cluster: =metadata.name, cnpg.io/podRole: instance}
                - =spec.affinity.additionalPodAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution
          initContainers:
            - {name: bootstrap-controller, resources: =spec.resources}
            - $if: =store
              name: plugin-barman-cloud
              restartPolicy: Always
              resources: =store.spec.instanceSidecarConfiguration.resources
          containers:
            - {name: postgres, resources: =spec.resources}
        # Without resizeInUseVolumes, the existing claims keep a size that Git does not show.
        volumeClaimTemplates:
          - $if: =has(spec.storage)
            claimName: =f'{metadata.name}-*'
            spec:
              storageClassName: =first(spec.storage.storageClass, spec.storage.pvcTemplate.storageClassName)
              volumeAttributesClassName: =spec.storage.pvcTemplate.volumeAttributesClassName
              resources:
                requests:
                  storage: >-
                    =None if spec.storage.resizeInUseVolumes == False
                    else spec.storage.size if has(spec.storage.size) and spec.storage.size != ''
                    else spec.storage.pvcTemplate.resources.requests.storage
          - $if: =has(spec.walStorage)
            claimName: =f'{metadata.name}-*-wal'
            spec:
              storageClassName: =first(spec.walStorage.storageClass, spec.walStorage.pvcTemplate.storageClassName)
              volumeAttributesClassName: =spec.walStorage.pvcTemplate.volumeAttributesClassName
              resources:
                requests:
                  storage: >-
                    =None if spec.walStorage.resizeInUseVolumes == False
                    else spec.walStorage.size if has(spec.walStorage.size) and spec.walStorage.size != ''
                    else spec.walStorage.pvcTemplate.resources.requests.storage
        sizedBy:
          - containers: [plugin-barman-cloud]
            field: spec.instanceSidecarConfiguration.resources
            owner: =f'ObjectStore {store.metadata.name}'
            object: =store
        partial:
          - $if: =barman and not store
            unknown: sidecars
            reason: the backup sidecar is sized by `spec.instanceSidecarConfiguration.resources` of an ObjectStore that was not found
            remedy: Have the ObjectStore in Git, with the Cluster's `namespace`.
          - $if: =[p for p in plugins if p != barman] or spec.replica and [c.plugin for c in spec.externalClusters]
            unknown: sidecars
            reason: a CloudNativePG plugin may add a sidecar
          - $if: =metadata.annotations['cnpg.io/podPatch']
            unknown: resources
            reason: the cnpg.io/podPatch annotation changes the pods
  - groups: [postgresql.cnpg.io]
    kinds: [Pooler]
    let:
      pod: =spec.template.spec
    roles:
      - replicas: =first(required(spec).instances, 1)
        podName: =metadata.name
        metadata:
          $merge: [=spec.template.metadata, {labels: {cnpg.io/poolerName: =metadata.name}}]
        spec:
          $merge:
            - initContainers:
                - name: bootstrap-controller
                  resources: =named(pod.initContainers, 'bootstrap-controller').resources or pod.resources
              containers: [{name: pgbouncer}]
            - =pod
        sizedBy:
          - $if: =not named(pod.containers, 'pgbouncer')
            containers: [pgbouncer]
            field: spec.template.spec.containers[name=pgbouncer].resources
  - groups: [barmancloud.cnpg.io]
    kinds: [ObjectStore]
    resources: [spec.instanceSidecarConfiguration.resources]
