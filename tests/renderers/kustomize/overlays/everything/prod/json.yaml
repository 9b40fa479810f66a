- op: replace
  path: /spec/jobTemplate/spec/template/spec/containers/0/resources/limits/memory
  value: 512Mi
- op: add
  path: /spec/jobTemplate/spec/template/spec/priorityClassName
  value: high
