apiVersion: v2
name: everything
description: A chart that uses all that charts can do.
version: 1.2.3
appVersion: "4.5"
kubeVersion: ">=1.25.0-0 <2.0.0"
dependencies:
  - name: store
    version: 0.x
    alias: cache
    condition: cache.enabled
  - name: store
    version: ^0.3.0
    alias: queue
    condition: queue.enabled, global.queues
    tags: [messaging]
    import-values:
      - child: exports.limits
        parent: imported
  - name: store
    version: ">=0.1.0"
    alias: disabled
    condition: disabled.enabled
  - name: library
    version: 1.0.0
  - name: packed
    version: ~2.1
