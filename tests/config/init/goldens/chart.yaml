# Settings of qoslint, as `qoslint init` proposes them. Behind each line stands why it is there;
# what is commented out is not known, and the line says how to find out.

# kubernetes: "1.36" # no file tells: `kubectl version` prints it as Server Version; 1.36 is assumed

clusters: # what each of them has, and what decides about its pods, is read together
  - name: prod # web/Chart.yaml makes Deployment web, which is another one in other clusters
    paths: ["."] # web/Chart.yaml makes Deployment web
    complete: false # true if these files hold all PriorityClasses, LimitRanges and RuntimeClasses of it, which no file tells: one that is missing is then an error
  - name: staging # web/Chart.yaml makes Deployment web, which is another one in other clusters
    paths: ["."] # web/Chart.yaml makes Deployment web
    complete: false # true if these files hold all PriorityClasses, LimitRanges and RuntimeClasses of it, which no file tells: one that is missing is then an error

# nodes: [{name: worker, capacity: {cpu: "4", memory: 16Gi}}] # no file tells what the nodes have, without which there are no scores: `kubectl get nodes -o json | qoslint nodes --from -` prints the profiles of a cluster

charts: # nothing here deploys these charts, whose values tell what for
  - path: web # web/values-prod.yaml, web/values-staging.yaml: values for prod and staging
    valuesPattern: "values-*.yaml" # the * is the name of the environment
