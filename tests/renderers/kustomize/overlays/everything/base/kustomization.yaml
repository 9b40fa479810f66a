resources:
- app.yaml
- jobs.yaml
- ../classes
configMapGenerator:
- name: settings
  literals:
  - level=info
labels:
- pairs:
    team: shop
