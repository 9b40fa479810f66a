# Settings of qoslint, as `qoslint init` proposes them. Behind each line stands why it is there;
# what is commented out is not known, and the line says how to find out.

# kubernetes: "1.36" # no file tells: `kubectl version` prints it as Server Version; 1.36 is assumed

clusters: # what each of them has, and what decides about its pods, is read together
  - name: prod # api/Chart.yaml makes Deployment api, which is another one in other clusters
    paths: ["."] # old/Chart.yaml makes Deployment old, in all clusters
    complete: false # true if these files hold all PriorityClasses, LimitRanges and RuntimeClasses of it, which no file tells: one that is missing is then an error
  - name: staging # api/Chart.yaml makes Deployment api, which is another one in other clusters
    paths: ["."] # old/Chart.yaml makes Deployment old, in all clusters
    complete: false # true if these files hold all PriorityClasses, LimitRanges and RuntimeClasses of it, which no file tells: one that is missing is then an error

# nodes: [{name: worker, capacity: {cpu: "4", memory: 16Gi}}] # no file tells what the nodes have, without which there are no scores: `kubectl get nodes -o json | qoslint nodes --from -` prints the profiles of a cluster

charts: # nothing here deploys these charts, whose values tell what for
  - path: api # api/env/prod.yaml, api/env/staging.yaml: values for prod and staging
    environments: # each is rendered and checked
      prod: {values: [env/prod.yaml]} # api/env/prod.yaml is called so
      staging: {values: [env/staging.yaml]} # api/env/staging.yaml is called so
  # - path: old # old/values-prod.yaml, old/values-staging.yaml: values for prod and staging; but with those for prod it does not render here
  #   valuesPattern: "values-*.yaml" # the * is the name of the environment
  # - path: web # web/values-prod.yaml: values for prod; if nothing but that is deployed, say so
  #   environments: # each is rendered and checked
  #     prod: {values: [values-prod.yaml]} # web/values-prod.yaml is called so
