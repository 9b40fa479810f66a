- id: qoslint
  name: qoslint
  description: Check how the staged changes affect the QoS class, admission, priority and eviction of pods.
  # No `files` pattern: pre-commit does not match deleted files, and deleting a LimitRange changes
  # pods. The hook exits early if no relevant file is staged. To stay offline, set `args: [--no-fetch]`.
  entry: qoslint check --staged --fetch --format concise
  language: python
  pass_filenames: false
  always_run: true
  require_serial: true
  verbose: true # warnings are shown, and only errors stop the commit
- id: qoslint-files
  name: qoslint (changed files only)
  description: Check only the changed files. Faster, but misses their effect on pods in other files.
  entry: qoslint check --fetch --format concise --allow-empty --force-exclude --context .
  args: [--] # Put your own arguments first, as in `args: [--fail-on, warning, --]`
  language: python
  # Manifests, configuration files, and inputs of charts and kustomizations.
  files: (?i)(\.(ya?ml|json|toml|tpl|tgz|lock|env|properties|conf|ini|sh|txt)|(^|/)(kustomization|\.env[^/]*))$
  require_serial: true
