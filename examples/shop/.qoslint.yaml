# The clusters that these files are deployed to, and their nodes.
kubernetes: "1.36"
clusters:
  - name: shop
    paths: [platform, apps, charts]
    complete: true # all PriorityClasses and LimitRanges of the cluster are in this repository
    nodes: [nodes/small.yaml, nodes/large.yaml]
