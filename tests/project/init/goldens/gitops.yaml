kubernetes: "1.36" # assumed; see `kubectl version`

# With `complete: true`, a PriorityClass that is not in Git is an error.
clusters:
  - name: branch # Flux entry point clusters/branch
    complete: false
    nodes:
      - nodes/branch.yaml
  - name: central # Argo CD entry point clusters/central/root.yaml
    complete: false
    nodes:
      - nodes/central.yaml
