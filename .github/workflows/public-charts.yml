# The tests use servers on loopback. This notices when a public server changes its behavior.
name: Public charts
on:
  schedule:
    - cron: "23 5 * * 1"
  workflow_dispatch:
permissions: {}
concurrency:
  group: public-charts
  cancel-in-progress: true
jobs:
  fetch:
    name: Fetch over OCI, HTTP and Git
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: read # to check it out
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
        with:
          python-version: "3.13"
      - name: Install qoslint
        run: python -m pip install .
      - name: Fetch and check the charts
        run: |
          mkdir "$RUNNER_TEMP/charts"
          cp .ci/public-charts.yaml "$RUNNER_TEMP/charts"
          cd "$RUNNER_TEMP/charts"
          qoslint check --fetch --require-complete --verbose .
