# kubernetes: "1.36" # assumed; see `kubectl version`
# To fail a change that overfills a pool, give its profile a maxCount of nodes.

# With `complete: true`, a PriorityClass that is not in Git is an error.
# The paths are guessed. To correct a guess, move a path to another cluster.
clusters:
  - name: branch # Flux entry point clusters/branch
    complete: false
    nodes:
      - nodes/branch.yaml
  - name: central # Argo CD entry point clusters/central/root.yaml
    paths:
      - clusters/central
    complete: false
    nodes:
      - nodes/central.yaml
