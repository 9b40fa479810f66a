# kubernetes: "1.36" # assumed; see `kubectl version`
# To fail a change that overfills a pool, give its profile a maxCount of nodes.
# nodes: [eks/m6i.2xlarge] # adds OOM scores and ranks per node

# With `complete: true`, a PriorityClass that is not in Git is an error.
# The paths are guessed. To correct a guess, move a path to another cluster.
clusters:
  - name: eu # Argo CD entry point clusters/eu/root.yaml
    paths:
      - clusters/eu
    complete: false
  - name: us # Argo CD entry point clusters/us/root.yaml
    paths:
      - clusters/us
    complete: false
  - name: standalone # not a cluster: it checks all other paths
    complete: false
