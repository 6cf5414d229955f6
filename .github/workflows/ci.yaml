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
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests build the last release from its commit
          persist-credentials: false
      - uses: actions/cache@v4
        with:
          path: .cache
          key: tools-${{ hashFiles('test/lab/tools/*.ts') }}
      - name: Install the keys of Debian, whose C library is in the image
        run: sudo apt-get update && sudo apt-get install --yes debian-archive-keyring
      # The tests with network namespaces need root.
      - name: Test
        run: |
          sudo git config --system --add safe.directory "$PWD"
          sudo env "PATH=$PATH" CI=true .ci/run
          sudo chown -R "$USER" .cache
