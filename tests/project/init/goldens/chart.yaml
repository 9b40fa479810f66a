# kubernetes: "1.36" # assumed; see `kubectl version`
# To fail a change that overfills a pool, give its profile a maxCount of nodes.
# nodes: [eks/m6i.2xlarge] # adds OOM scores and ranks per node

# With `complete: true`, a PriorityClass that is not in Git is an error.
clusters:
  - name: prod # paths or values files named prod
    complete: false
  - name: staging # paths or values files named staging
    complete: false

# An environment is deployed to the cluster of its name.
# Only these environments are checked, so add each new one.
# qoslint guessed the values files from their names, so compare them with the
# files that you pass to Helm.
charts:
  - path: web
    environments:
      prod: {values: [values-prod.yaml]}
      staging: {values: [values-staging.yaml]}
