// A pair with more accounts than it logs in to at a time. `bun run lab pair --accounts 1000` measures the
// gaps.

import { expect, setDefaultTimeout, test } from "bun:test";
import { LOGINS_MAX } from "../../../src/router/leaf/login-queue.ts";
import { freeze } from "../../lab/faults/faults.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { usePair } from "../../lab/scenarios/pair/suite.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

describeWith("a pair with many accounts beside three nats-servers", ["2.15"], () => {
  const accounts = Array.from({ length: 4 * LOGINS_MAX }, (_, i) => `A${i}`);
  const pair = usePair({ hubs: 3, accounts });

  test("replaces a frozen server with one login in each account, not with one at each nats-server", async () => {
    const { active, standby } = pair();
    const opened = async () =>
      (await monitor<{ total_connections: number }>(standby, "varz")).total_connections;
    const carriesAll = async () => {
      const { leafs } = await monitor<{ leafs: unknown[] }>(standby, "leafz");
      return leafs.length === accounts.length;
    };
    const before = await opened();
    freeze(active);
    await until("the standby forwards all accounts", carriesAll, 30_000);
    expect((await opened()) - before).toBeWithin(accounts.length, 2 * accounts.length);
  });
});
