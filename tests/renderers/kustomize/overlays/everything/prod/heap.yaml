- source: {kind: ConfigMap, name: sizes, fieldPath: data.heap}
  targets:
  - select: {kind: Deployment, name: web}
    fieldPaths:
    - spec.template.spec.containers.[name=web].env.[name=HEAP].value
- source: {kind: ConfigMap, name: sizes, fieldPath: data.tier}
  targets:
  - select: {kind: Deployment, name: web}
    fieldPaths:
    - spec.template.metadata.annotations.tier
