// Tunnels on a congested link. `SIM_SEEDS=50` adds new seeds; `bun run sim tunnel-replay SEED` shows one.

import { expect, test } from "bun:test";
import { seeds } from "../support.ts";
import { TunnelDeployment } from "./deployment.ts";
import { type TunnelTrial, tunnelTrialOf } from "./trial.ts";

const FIRST_SEEDS = Array.from({ length: 30 }, (_, i) => i + 1);

test.each(seeds(FIRST_SEEDS))("a congested link only delays messages in seed %d", (seed) => {
  expect([...new TunnelDeployment(tunnelTrialOf(seed)).run().violations.values()]).toEqual([]);
});

/** The nats-servers of east reach their write deadline several times. */
const OVERLOADED: TunnelTrial = {
  ...tunnelTrialOf(1),
  servers: { east: 2, west: 1 },
  rate: 200,
  load: { east: 6, west: 0.1 },
  backlogBytes: 2 ** 20,
  writeDeadlineMillis: 1_000,
  faults: [{ kind: "cut", at: 500, millis: 0 }],
};

test.each([
  ["beside the servers", null, [true]],
  ["on dedicated hosts", { east: 2, west: 2 }, [true, false]],
])(
  "overloaded tunnels %s keep their promises through queues, resumptions and new dials",
  (_, dedicated, sameTunnel) => {
    const { servers, ledger, trace, violations } = new TunnelDeployment({ ...OVERLOADED, dedicated }).run();
    expect([...violations.values()]).toEqual([]);
    const isSameTunnel = servers.flatMap(({ history }) =>
      history.slice(1).map(({ tunnel }, i) => tunnel === history[i]!.tunnel),
    );
    expect(new Set(isSameTunnel)).toEqual(new Set(sameTunnel));
    expect(ledger.overtakenCount).toBeGreaterThan(100);
    expect(trace.tail(1, ["resumed after"])).not.toBeEmpty();
  },
);

test("a seed always runs the same way", () => {
  const run = (): string => new TunnelDeployment(tunnelTrialOf(3)).run().trace.tail(Number.POSITIVE_INFINITY);
  expect(run()).toBe(run());
});
