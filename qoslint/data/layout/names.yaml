# What the name of a directory or file suggests about the files in it. These are conventions, so
# every conclusion from this table is a guess. schemas/names.schema.json describes the keys.

- role: example
  reason: its path suggests an example
  directories: [demos, doc, docs, example, examples, sample, samples, skeleton]
  ambiguous: [demo, hack, tutorials]
  words: [example, examples, sample, samples]
  stems: [values.template, values.tmpl, values.tpl]

# `legacy` is not listed, because such a directory is often still deployed.
- role: retired
  reason: its path suggests that it is no longer used
  directories: [archive, archived, archives, decommissioned, deprecated, disabled, obsolete, old, retired, unused]

# Outside a chart. Some projects deploy such a directory, so only entry points are doubted in it.
- role: template
  reason: its path suggests a template
  directories: [template, templates]

- role: test
  reason: its path suggests a test fixture
  directories: [testdata, tests, fixtures, __fixtures__, test-fixtures, .chainsaw-test, .kyverno-test]
  ambiguous: [e2e, test]
  except: [templates/tests]

- role: installed
  reason: a package manager fills its directory
  directories: [node_modules, .venv, .terraform, tilt_modules, cue.mod]

- role: vendored
  reason: its path suggests a copy of another project
  directories: [vendor, vendored, third-party, third_party, upstream]
