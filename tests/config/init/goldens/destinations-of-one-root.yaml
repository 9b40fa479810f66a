# Settings of qoslint, as `qoslint init` proposes them. Behind each line stands why it is there;
# what is commented out is not known, and the line says how to find out.

# kubernetes: "1.36" # no file tells: `kubectl version` prints it as Server Version; 1.36 is assumed

remotes: # what is taken from such an address is read here
  "https://git.example/shop/deploy": . # argo/root.yaml:6: all that Application argocd/root and others name there is here

# clusters: [{name: prod, paths: ["."]}] # argo/apps/web-eu.yaml:7: Application argocd/web-eu goes to eu, and argo/apps/web-us.yaml:7: Application argocd/web-us goes to us, both by one file; paths cannot tell the clusters apart

# nodes: [{name: worker, capacity: {cpu: "4", memory: 16Gi}}] # no file tells what the nodes have, without which there are no scores: `kubectl get nodes -o json | qoslint nodes --from -` prints the profiles of a cluster
