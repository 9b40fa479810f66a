# VolSync: internal/controller/mover/*/mover.go and UpdatePodTemplateSpecFromMoverConfig.
# The Kopia mover is from the fork perfectra1n/volsync.
source: https://github.com/backube/volsync
version: commit 5ca54dab
kinds:
  - groups: [volsync.backube]
    kinds: [ReplicationSource, ReplicationDestination]
    let:
      containers: {restic: restic, rclone: rclone, rsync: rsync, rsyncTLS: rsync-tls, syncthing: syncthing, kopia: kopia}
      mover: =[name for name in keys(containers) if has(spec[name])][0]
      defaults: {syncthing: {limits: {memory: 1Gi}}}
    roles:
      - for: =spec[mover]
        # Syncthing runs in a Deployment, and the other movers in Jobs.
        replicas: =1 if mover == 'syncthing' and not spec.paused else None
        metadata: {labels: =item.moverPodLabels}
        spec:
          restartPolicy: ='Always' if mover == 'syncthing' else 'Never'
          affinity: =item.moverAffinity
          containers:
            - name: =containers[mover]
              resources: =first(item.moverResources, defaults[mover])
      - for: =spec.external
        spec: {}
        partial: an external provider moves the data
