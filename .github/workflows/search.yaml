# Searches for new bugs every week, with new seeds of the simulations and of `lab compare`.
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

  compare:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: npx -y bun@1.5.0 install --frozen-lockfile
      - name: Build the newest nats-server
        run: GOTOOLCHAIN=auto GOBIN="$RUNNER_TEMP" go install github.com/nats-io/nats-server/v2@latest
      # Each region is a network namespace, which needs root.
      - name: Compare tunnels with plain gateways
        run: sudo env "PATH=$PATH" "NATS_SERVER=$RUNNER_TEMP/nats-server" npm run lab -- compare --seeds 30
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs
          path: bench/out/compare
