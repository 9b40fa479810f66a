# Database and search engine operators.
source: https://operatorhub.io
kinds:
  - groups: [solr.apache.org]
    kinds: [SolrCloud]
    builtBy: the Solr operator
    resources:
      - spec.customSolrKubeOptions.podOptions.resources
      - spec.customSolrKubeOptions.podOptions.sidecarContainers[].resources
      - spec.customSolrKubeOptions.podOptions.initContainers[].resources
    priorityClass: [spec.customSolrKubeOptions.podOptions.priorityClassName]
  - groups: [zookeeper.pravega.io]
    kinds: [ZookeeperCluster]
    # spec.containers are added to the operator's own; spec is not a PodSpec.
    builtBy: the ZooKeeper operator
    resources: [spec.pod.resources, "spec.containers[].resources"]
  - groups: [opensearch.opster.io, opensearch.org]
    kinds: [OpenSearchCluster]
    builtBy: the OpenSearch operator
    resources:
      - spec.nodePools[].resources
      - spec.dashboards.resources
      - spec.bootstrap.resources
      - spec.initHelper.resources
    priorityClass: ["spec.nodePools[].priorityClassName"]
