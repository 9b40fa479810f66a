# Percona Operator for MySQL: pkg/pxc/statefulset.go, pkg/pxc/app/{statefulset,binlogcollector}, and
# CheckNSetDefaults in pkg/apis/pxc/v1/pxc_types.go.
source: https://github.com/percona/percona-xtradb-cluster-operator
version: v1.19.0
kinds:
  - groups: [pxc.percona.com]
    kinds: [PerconaXtraDBCluster]
    # The jobs of a backup.
    resources: [spec.backup.storages.*.resources]
    priorityClass: [spec.backup.storages.*.priorityClassName]
    let:
      stockInit: {limits: {cpu: 50m, memory: 50M}}
      init: =first(spec.initContainer.resources, stockInit)
      part: =spec[item]
      isDatabase: =item == 'pxc'
      hasLogs: =isDatabase and spec.logcollector.enabled
      own:
        - {name: =item, resources: =part.resources}
        - {$if: =not isDatabase, name: pxc-monit, resources: =part.sidecarResources}
        - $if: =item == 'proxysql' and not part.scheduler.enabled
          name: proxysql-monit
          resources: =part.sidecarResources
        - {$if: =spec.pmm.enabled, name: pmm-client, resources: =spec.pmm.resources}
        - {$if: =hasLogs, name: logs, resources: =spec.logcollector.resources}
        - {$if: =hasLogs, name: logrotate, resources: =spec.logcollector.resources}
      storage: =spec.backup.storages[spec.backup.pitr.storageName]
    roles:
      - for: =['pxc', 'haproxy', 'proxysql']
        if: =has(part) if isDatabase else part.enabled
        name: =item
        podName: =f'{metadata.name}-{item}'
        stateful: =isDatabase
        replicas: =0 if spec.pause else part.size
        metadata:
          annotations: =part.annotations
          labels:
            $merge:
              - =part.labels
              - {app.kubernetes.io/name: percona-xtradb-cluster, app.kubernetes.io/instance: =metadata.name,
                 app.kubernetes.io/component: =item}
        spec:
          priorityClassName: =part.priorityClassName
          runtimeClassName: =part.runtimeClassName
          nodeSelector: =part.nodeSelector
          affinity: =part.affinity.advanced
          tolerations: =part.tolerations
          initContainers:
            - {name: pxc-init, resources: =init}
            - {$if: =not isDatabase, name: "=f'{item}-init'", resources: =init}
          containers: =[own, [c for c in part.sidecars if not named(own, c.name)]]
        partial:
          - $if: =[v for v in ['1.7.', '1.8.', '1.9.', '1.10.', '1.11.', '1.12.', '1.13.'] if startswith(spec.crVersion, v)]
            unknown: resources
            reason: a crVersion before 1.14 has other defaults, which are not modeled
          - $if: =isDatabase and spec.backup and search('Deployment.apps', 'XtrabackupSidecar=true')
            unknown: sidecars
            reason: the operator's feature gate XtrabackupSidecar adds a container
          - $if: =spec.pmm.enabled
            unknown: sidecars
            containers: [pmm-client]
            assumeDefaults: true
            reason: pmm-client is added only if the cluster's Secret has the credentials for PMM
      - name: pitr
        for: =spec.backup.pitr
        if: =item.enabled
        podName: =f'{metadata.name}-pitr'
        replicas: =0 if spec.pause else 1
        spec:
          priorityClassName: =storage.priorityClassName
          nodeSelector: =storage.nodeSelector
          affinity: =storage.affinity
          tolerations: =storage.tolerations
          initContainers: [{name: pitr-init, resources: =init}]
          containers: [{name: pitr, resources: =item.resources}]
