"""The model of a project: manifests, nodes, clusters and pod admission."""
