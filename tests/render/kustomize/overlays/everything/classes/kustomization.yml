resources: [classes.yaml]
