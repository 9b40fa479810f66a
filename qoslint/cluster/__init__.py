"""The clusters of a project. The modules here are the vocabulary that the subpackages share."""
