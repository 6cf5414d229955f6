# Runs all checks and the full suite. The release calls it too.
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
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests build the last release from its commit
          persist-credentials: false
      - uses: actions/cache@v4
        with:
          path: .cache
          key: tools-${{ hashFiles('test/lab/tools/*.ts') }}
      - uses: mamba-org/setup-micromamba@v2 # downloads the tools that the image lacks from conda-forge
      # Root installs packages, and makes the network namespaces of the tests.
      - name: Test
        run: |
          sudo git config --system --add safe.directory "$PWD"
          sudo env "PATH=$PATH" CI=true .ci/run
          sudo chown -R "$USER" .cache
