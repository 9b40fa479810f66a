# One job and one alert category for each cluster.
# In a repository without code scanning, set `sarif: false`, or each run shows an upload error.
name: qoslint per cluster
on:
  push:
    branches: [main]
permissions: {}
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  clusters:
    name: List the clusters
    runs-on: ubuntu-latest
    permissions:
      contents: read # to check it out
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: pipx install git+https://github.com/OWNER/qoslint@v0.1.0
      - id: list
        shell: bash
        run: |
          names=$(qoslint clusters --names --fetch -o json | jq -c .)
          echo "names=$names" >> "$GITHUB_OUTPUT"
  check:
    name: Check ${{ matrix.cluster }}
    needs: clusters
    runs-on: ubuntu-latest
    permissions:
      contents: read # to check it out
      security-events: write # to upload the findings
      actions: read # the same in private repositories
    strategy:
      fail-fast: false
      matrix:
        cluster: ${{ fromJSON(needs.clusters.outputs.names) }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: OWNER/qoslint@v0.1.0
        with:
          category: qoslint-${{ matrix.cluster }}
          args: |
            --cluster=${{ matrix.cluster }}
