# One job and one alert category for each cluster.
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
          names=$(qoslint clusters --names --fetch --cache-dir "$RUNNER_TEMP/qoslint-cache" -o json | jq -c .)
          echo "names=$names" >> "$GITHUB_OUTPUT"
      - uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: renders-shared
          path: ${{ runner.temp }}/qoslint-cache/*.json
          if-no-files-found: ignore
          overwrite: true
          retention-days: 1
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
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          pattern: renders-shared # Unlike a name, a pattern may match nothing.
          merge-multiple: true
          path: ${{ runner.temp }}/qoslint-cache
      - uses: OWNER/qoslint@v0.1.0
        with:
          category: qoslint-${{ matrix.cluster }}
          args: |
            --cluster=${{ matrix.cluster }}
      - uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        if: ${{ !cancelled() }}
        with:
          name: renders-${{ strategy.job-index }}
          path: ${{ runner.temp }}/qoslint-cache/*.json
          if-no-files-found: ignore
          overwrite: true
          retention-days: 1
  not-deployed:
    name: Check the rest
    needs: check # to reuse its renders
    if: ${{ !cancelled() }}
    runs-on: ubuntu-latest
    permissions:
      contents: read # to check it out
      security-events: write # to upload the findings
      actions: read # the same in private repositories
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          pattern: renders-*
          merge-multiple: true
          path: ${{ runner.temp }}/qoslint-cache
      - uses: OWNER/qoslint@v0.1.0
        with:
          category: qoslint-not-deployed
          args: --cluster=not-deployed
