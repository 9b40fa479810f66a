# kubernetes: "1.36" # assumed; see `kubectl version`
# To fail a change that overfills a pool, give its profile a maxCount of nodes.
# nodes: [eks/m6i.2xlarge] # adds OOM scores and ranks per node

# With `complete: true`, a PriorityClass that is not in Git is an error.
clusters:
  - name: eu # destination of Application argocd/web-eu
    complete: false
  - name: "us.example:6443" # destination of Application argocd/web-us
    complete: false
  - name: standalone # no cluster is stated
    # paths: # nothing in Git deploys these; move them to their cluster, or exclude them
    #   - tools
    complete: false
