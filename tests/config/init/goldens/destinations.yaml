# Settings of qoslint, as `qoslint init` proposes them. Behind each line stands why it is there;
# what is commented out is not known, and the line says how to find out.

# kubernetes: "1.36" # no file tells: `kubectl version` prints it as Server Version; 1.36 is assumed

remotes: # what is taken from such an address is read here
  "https://git.example/shop/deploy": . # argo/eu/web.yaml:6: all that Application argocd/web-eu and others name there is here

clusters: # what each of them has, and what decides about its pods, is read together
  - name: eu # argo/eu/web.yaml:7: Application argocd/web-eu goes to eu
    paths: [argo/eu] # argo/eu/web.yaml:7: Application argocd/web-eu goes to eu
    complete: false # true if these files hold all PriorityClasses, LimitRanges and RuntimeClasses of it, which no file tells: one that is missing is then an error
  - name: us.example # argo/us.yaml:7: Application argocd/web-us goes to us.example
    paths: [argo/us.yaml] # argo/us.yaml:7: Application argocd/web-us goes to us.example
    complete: false # true if these files hold all PriorityClasses, LimitRanges and RuntimeClasses of it, which no file tells: one that is missing is then an error
  - name: others # nothing that was found applies these; take them out if nothing does
    paths: [tools] # tools/debug.yaml:1: Deployment shop/debug
    complete: false # true if these files hold all PriorityClasses, LimitRanges and RuntimeClasses of it, which no file tells: one that is missing is then an error

# nodes: [{name: worker, capacity: {cpu: "4", memory: 16Gi}}] # no file tells what the nodes have, without which there are no scores: `kubectl get nodes -o json | qoslint nodes --from -` prints the profiles of a cluster
