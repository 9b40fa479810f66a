namespace: shop
namePrefix: p-
resources:
- ../base
components:
- ../sidecar
commonAnnotations:
  owner: shop
images:
- name: registry.example/web
  newTag: "7"
replicas:
- name: web
  count: 3
patches:
- path: web.yaml
- path: json.yaml
  target: {kind: CronJob, name: nightly}
- target: {kind: CronJob, name: hourly}
  patch: |-
    - op: test
      path: /spec/jobTemplate/spec/template/spec/containers/0/resources/limits/cpu
      value: 200m
    - op: replace
      path: /spec/jobTemplate/spec/template/spec/containers/0/resources/limits/cpu
      value: 250m
    - op: add
      path: /spec/jobTemplate/spec/template/spec/containers/0/resources/requests
      value:
        # Twice the half.
        cpu: 250m
        memory: 256Mi
- target: {kind: CronJob, name: hourly}
  patch: '[{"op": "add", "path": "/spec/suspend", "value": true}]'
- patch: >-
    {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": "web"},

    "spec": {"minAvailable": 2}}
transformers:
- |-
  apiVersion: builtin
  kind: PatchTransformer
  metadata: {name: bare}
  target: {kind: Deployment}
  patch: |-
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      template:
        spec:
          containers:
          - name: bare
            resources:
              limits:
                memory: 96Mi
replacements:
- path: heap.yaml
