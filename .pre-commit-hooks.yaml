- id: qoslint
  name: qoslint
  description: Check how the staged changes affect the QoS class, admission, priority and eviction of pods.
  # No `files` pattern: pre-commit does not match deleted files, and deleting a LimitRange changes
  # pods. The hook exits early if no relevant file is staged. To stay offline, set `args: [--no-fetch]`.
  entry: qoslint check --staged --fetch --quiet
  language: python
  stages: [pre-commit, pre-push, manual]
  minimum_pre_commit_version: 3.2.0 # for these names of stages
  pass_filenames: false
  always_run: true
  require_serial: true
  verbose: true # warnings are shown, and only errors stop the commit
