# No clusters are named here, so the directory names decide what belongs together.
kubernetes: "1.36"
