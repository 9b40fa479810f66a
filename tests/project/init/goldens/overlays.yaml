# kubernetes: "1.36" # assumed; see `kubectl version`
# To fail a change that overfills a pool, give its profile a maxCount of nodes.
# nodes: [eks/m6i.2xlarge] # adds OOM scores and ranks per node

# With `complete: true`, a PriorityClass that is not in Git is an error.
# The paths are guessed. To correct a guess, move a path to another cluster.
clusters:
  - name: default # no cluster is stated
    paths:
      - monitoring
    complete: false
  - name: prod # paths or values files named prod
    paths:
      - web/overlays/prod
    complete: false
  - name: staging # paths or values files named staging
    paths:
      - web/overlays/staging
    complete: false
  - name: standalone # not a cluster: it checks all other paths
    complete: false
