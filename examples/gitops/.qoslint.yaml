# The clusters that these files are deployed to, and their nodes.
kubernetes: "1.36"
remotes:
  https://git.example/shop/deploy: . # the URL of this repository
clusters:
  - name: central # by Argo CD
    paths: [clusters/central]
    nodes: [nodes/central.yaml]
  - name: branch # by Flux
    paths: [clusters/branch]
    nodes: [nodes/branch.yaml]
