# Marks the project root, where qoslint-snapshot.yaml is found.
{}
