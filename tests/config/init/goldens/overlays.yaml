# Settings of qoslint, as `qoslint init` proposes them. Behind each line stands why it is there;
# what is commented out is not known, and the line says how to find out.

# kubernetes: "1.36" # no file tells: `kubectl version` prints it as Server Version; 1.36 is assumed

clusters: # what each of them has, and what decides about its pods, is read together
  - name: prod # web/overlays/prod/kustomization.yaml makes Deployment shop/web, which is another one in other clusters
    paths: # what is applied to it
      - monitoring # monitoring/agent.yaml:1: Deployment monitoring/agent, in all clusters
      - web/overlays/prod # web/overlays/prod/kustomization.yaml makes Deployment shop/web
    complete: false # true if these files hold all PriorityClasses, LimitRanges and RuntimeClasses of it, which no file tells: one that is missing is then an error
  - name: staging # web/overlays/staging/kustomization.yaml makes Deployment shop/web, which is another one in other clusters
    paths: # what is applied to it
      - monitoring # monitoring/agent.yaml:1: Deployment monitoring/agent, in all clusters
      - web/overlays/staging # web/overlays/staging/kustomization.yaml makes Deployment shop/web
    complete: false # true if these files hold all PriorityClasses, LimitRanges and RuntimeClasses of it, which no file tells: one that is missing is then an error

# nodes: [{name: worker, capacity: {cpu: "4", memory: 16Gi}}] # no file tells what the nodes have, without which there are no scores: `kubectl get nodes -o json | qoslint nodes --from -` prints the profiles of a cluster
