name: CI
on:
  push:
    branches: [main]
  pull_request:
  merge_group:
  workflow_call: # from release.yml
permissions: {}
concurrency:
  group: ci-${{ github.ref }} # When called, github.workflow would name the group of the caller.
  cancel-in-progress: true
jobs:
  session:
    name: nox -s ${{ matrix.session }}
    runs-on: ubuntu-latest
    timeout-minutes: 30
    permissions:
      contents: read # to check it out
    strategy:
      fail-fast: false
      matrix:
        session:
          - lint
          - types
          - layers
          - frontend
          - workflows
          - newest
          - lowest
          - shard(servers)
          - shard(delivery)
          - shard(commands)
          - shard(rest)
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
        if: startsWith(matrix.session, 'shard')
        run: .ci/install-packages
      - name: Run the session
        env:
          SESSION: ${{ matrix.session }}
        run: nox -s "$SESSION"
  macos:
    name: Fast tests on macOS
    runs-on: macos-latest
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
        run: python -m pip install --upgrade pip && python -m pip install --editable '.[embedded]' --group test
      - name: Run the tests
        run: python -m pytest -q
  action:
    name: Use the action
    runs-on: ${{ matrix.system }}
    timeout-minutes: 15
    permissions:
      contents: read # to check it out
    strategy:
      fail-fast: false
      matrix:
        system: [ubuntu-latest, macos-latest]
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          fetch-depth: 2 # a pull request and its base
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
        with:
          python-version: "3.13"
      - name: Check an example with errors
        id: example
        uses: ./ # zizmor: ignore[self-repository] tests the checked-out Action
        env:
          QOSLINT_RENDERER_PATH: "" # Hide the runner's Helm, so that the Action downloads one.
        with:
          paths: examples/shop
          args: --require-complete # Fail if that download fails.
          since: none
          fail-on: never
          sarif: "false"
          annotations: "false"
      - name: Verify the outputs
        env:
          ERRORS: ${{ steps.example.outputs.errors }}
          STATUS: ${{ steps.example.outputs.exit-code }}
        run: test "$STATUS" -eq 0 && test "$ERRORS" -gt 0
      - name: Check changes to the examples
        uses: ./ # zizmor: ignore[self-repository] tests the checked-out Action
        with:
          paths: examples
          fail-on: never
          sarif: "false"
