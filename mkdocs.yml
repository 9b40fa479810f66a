site_name: qoslint
site_description: Static linter for Kubernetes QoS classes, admission, eviction order and OOM scores.
use_directory_urls: false
theme:
  name: material
  font: false
  features: [content.code.copy, navigation.footer]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}
extra_css: [style.css]
hooks: [docs/generate.py]
exclude_docs: |
  *.py
  __pycache__/
not_in_nav: /rules/*
validation: {omitted_files: warn, anchors: warn}
markdown_extensions:
  - pymdownx.superfences
  - toc: {permalink: true}
nav:
  - Getting started: index.md
  - terms.md
  - troubleshooting.md
  - limits.md
  - Concepts:
      - concepts/qos.md
      - concepts/eviction.md
      - concepts/oom.md
  - Using qoslint:
      - guides/check.md
      - guides/command-line.md
      - guides/explain.md
      - guides/simulate.md
      - guides/right-sizing.md
      - guides/configuration.md
      - guides/ci.md
  - Sources:
      - guides/helm.md
      - guides/kustomize.md
      - guides/gitops.md
      - guides/other-tools.md
      - guides/remote-sources.md
  - Clusters:
      - guides/clusters.md
      - guides/nodes.md
      - guides/operators.md
      - guides/policies.md
  - Extending:
      - guides/custom-rules.md
      - guides/python.md
  - Reference:
      - reference/rules.md
      - reference/cli.md
      - reference/configuration.md
      - reference/findings.md
      - reference/verdicts.md
      - reference/selection.md
      - reference/ci.md
      - reference/sizing.md
      - reference/eviction.md
      - reference/rendering.md
      - reference/downloads.md
      - reference/gitops-rules.md
      - reference/cluster-rules.md
      - reference/other-tools.md
      - reference/operators.md
      - reference/plugin-api.md
      - reference/python-api.md
  - Project:
      - versions.md
      - architecture.md
      - verification.md
      - performance.md
