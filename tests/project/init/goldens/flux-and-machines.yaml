# kubernetes: "1.36" # assumed; see `kubectl version`
# To fail a change that overfills a pool, give its profile a maxCount of nodes.
nodes:
  - infra/shared.yaml

# With `complete: true`, a PriorityClass that is not in Git is an error.
clusters:
  - name: dev # Flux entry point clusters/dev
    complete: false
    kubernetes: "1.35" # from infra/dev/talconfig.yaml
  - name: prod # Flux entry point clusters/prod
    complete: false
    kubernetes: "1.34" # from infra/prod.yaml
    nodes:
      - eks/m5.large # from infra/prod.yaml
      - infra/shared.yaml
    context:
      - exported/prod.yaml
