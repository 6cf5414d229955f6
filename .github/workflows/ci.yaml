# Runs all checks and the full suite, in four parallel jobs. The release calls it too.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        part: [unit, full --shard=1/3, full --shard=2/3, full --shard=3/3]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests build the last release from its commit
          persist-credentials: false
      - uses: actions/cache@v4
        if: matrix.part != 'unit' # it builds no tools, and would save an empty cache
        with:
          path: .cache
          key: tools-${{ hashFiles('test/lab/tools/*.ts', 'test/lab/tools/services/*') }}
      - uses: actions/setup-node@v5
        with: { node-version: 26, package-manager-cache: false }
      - uses: actions/setup-go@v6
        with: { go-version: "1.27", cache: false }
      - uses: actions/setup-python@v6
        with: { python-version: "3.15" }
      - uses: mamba-org/setup-micromamba@v2 # downloads the tools that the image lacks from conda-forge
      # Root installs packages, and makes the network namespaces of the tests.
      - name: Test
        run: |
          sudo git config --system --add safe.directory "$PWD"
          sudo env "PATH=$PATH" CI=true .ci/run ${{ matrix.part }}
          sudo chown -R "$USER" .
