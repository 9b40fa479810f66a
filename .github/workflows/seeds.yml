# CI compares only a sample of the generated inputs with the real programs. This compares them all.
name: All seeds
on:
  schedule:
    - cron: "41 4 * * 1"
  workflow_dispatch:
permissions: {}
concurrency:
  group: seeds
  cancel-in-progress: true
jobs:
  seeds:
    name: nox -s seeds
    runs-on: ubuntu-latest
    timeout-minutes: 30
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
        run: python -m pip install --upgrade pip && python -m pip install --editable '.[embedded]' --group ci
      - name: Install the programs of the slow tier
        run: .ci/install-packages
      - name: Run the session
        run: nox -s seeds
