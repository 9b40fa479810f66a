"""The clusters of a project: objects, nodes, mutation and admission."""
