name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  linux:
    name: ${{ matrix.stage }}
    runs-on: ubuntu-latest
    timeout-minutes: 75
    strategy:
      fail-fast: false
      matrix:
        stage: [test, lint, lowest, slow, programs, external]
    container:
      image: python:3.11-bookworm # the examples with real servers use Debian 12's packages
      options: --privileged --init # for ptrace and namespaces, and to reap detached nodes
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the compatibility tests read earlier releases
      - run: git config --global --add safe.directory "$PWD"
      - uses: mamba-org/setup-micromamba@v2 # for Go, the other Pythons and the servers
        with:
          init-shell: none
      - run: .ci/run ${{ matrix.stage }}

  smoke:
    name: smoke test on ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 15
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.12"
      - run: python -m pip install --only-binary ":all:" -c constraints.txt ".[plot,testing]"
      - name: Run the smoke test outside the checkout
        run: |
          cp tests/platforms/smoke.py "$RUNNER_TEMP"
          cd "$RUNNER_TEMP"
          python -m pytest -q smoke.py
