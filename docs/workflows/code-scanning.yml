# Upload findings to code scanning, and list changed pods in annotations and the job summary.
# Pull requests are checked with the configuration and baseline of their base.
# In a repository without code scanning, set `sarif: false`, or each run shows an upload error.
name: qoslint
on:
  push:
    branches: [main]
  pull_request:
permissions: {}
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  qoslint:
    name: qoslint
    runs-on: ubuntu-latest
    permissions:
      contents: read # to check it out
      security-events: write # to upload the findings
      actions: read # the same in private repositories
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          fetch-depth: 2 # a pull request and its base
      - uses: OWNER/qoslint@v0.1.0
