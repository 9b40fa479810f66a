# Several directories, each with its own configuration, baseline and alert category.
# In a repository without code scanning, set `sarif: false`, or each run shows an upload error.
name: qoslint
on:
  push:
    branches: [main]
  pull_request:
  merge_group:
permissions: {}
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  qoslint:
    name: qoslint of ${{ matrix.directory }}
    runs-on: ubuntu-latest
    permissions:
      contents: read # to check it out
      security-events: write # to upload the findings
      actions: read # the same in private repositories
    strategy:
      fail-fast: false
      matrix:
        directory: [payments, search]
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          fetch-depth: 0 # the base of a merge group may be far back
      - uses: OWNER/qoslint@v0.1.0
        with:
          working-directory: ${{ matrix.directory }}
          baseline: qoslint-baseline.json # qoslint check --write-baseline qoslint-baseline.json
          category: qoslint-${{ matrix.directory }}
