# Searches for new bugs every week, with new seeds of the simulations, `sim hostile`, `lab meaning` and
# `lab compare`, and with the newest Bun.
name: Search

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  simulation:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: npx -y bun@1.5.0 install --frozen-lockfile
      - run: npm test sim

  hostile:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: npx -y bun@1.5.0 install --frozen-lockfile
      - run: npm run sim -- hostile --minutes 60

  newest-bun:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # Outside the repository, because its node_modules has the tested version.
      - name: Install the newest Bun
        run: |
          npm install --prefix "$RUNNER_TEMP/newest" bun@latest
          echo "$RUNNER_TEMP/newest/node_modules/.bin" >>"$GITHUB_PATH"
      - run: bun install --frozen-lockfile
      - run: bun test
      - uses: actions/setup-go@v6
        with: { go-version: "1.27", cache: false }
      - name: Test sockets and TLS with a real nats-server
        run: |
          bun test/lab/tools/fetch.ts 2.15
          bun test/run.ts test/interop/sockets test/interop/tls test/interop/memory

  meaning:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: npx -y bun@1.5.0 install --frozen-lockfile
      - name: Build the newest nats-server
        run: GOTOOLCHAIN=auto GOBIN="$RUNNER_TEMP" go install github.com/nats-io/nats-server/v2@latest
      - name: Compare boxes, hubs, spokes and sidecars with nats-server
        run: NATS_SERVER="$RUNNER_TEMP/nats-server" npm run lab -- meaning --seeds 200

  compare:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        deployment: [tunnels, box, sidecars, pairs]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: npx -y bun@1.5.0 install --frozen-lockfile
      - name: Build the newest nats-server
        run: GOTOOLCHAIN=auto GOBIN="$RUNNER_TEMP" go install github.com/nats-io/nats-server/v2@latest
      # Each region is a network namespace, which needs root.
      - name: Compare Isthmus with nats-server under congestion and faults
        run: >-
          sudo env "PATH=$PATH" "NATS_SERVER=$RUNNER_TEMP/nats-server"
          npm run lab -- compare --deployment ${{ matrix.deployment }} --seeds 30
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs-${{ matrix.deployment }}
          path: bench/out/compare
