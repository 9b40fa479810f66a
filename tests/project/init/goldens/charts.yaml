# kubernetes: "1.36" # assumed; see `kubectl version`
# To fail a change that overfills a pool, give its profile a maxCount of nodes.
# nodes: [eks/m6i.2xlarge] # adds OOM scores and ranks per node

# With `complete: true`, a PriorityClass that is not in Git is an error.
# The paths are guessed. To correct a guess, move a path to another cluster.
clusters:
  - name: default # no cluster is stated
    paths:
      - platform
    complete: false
  - name: prod # paths or values files named prod
    complete: false
  - name: small # paths or values files named small
    complete: false
  - name: staging # paths or values files named staging
    complete: false

# An environment is deployed to the cluster of its name.
# Only these environments are checked, so add each new one.
# qoslint guessed the values files from their names, so compare them with the
# files that you pass to Helm.
charts:
  - path: api
    environments:
      prod: {values: [env/prod.yaml]}
      staging: {values: [env/staging.yaml]}
  - path: old
    environments:
      # prod: {values: [values-prod.yaml]} # it does not render
      staging: {values: [values-staging.yaml]}
  - path: web
    environments:
      prod: {values: [values-prod.yaml]}
      small: {values: [values-small.yaml]}
