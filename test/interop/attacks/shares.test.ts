// A tenant tries to use up what all accounts of a box share. The other accounts and the administrator are not
// affected.

import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { countedAt } from "../../lab/monitoring/endpoints.ts";
import { askedAll, idOf, type ServerReply } from "../../lab/monitoring/system.ts";
import { guardProcesses } from "../../lab/process.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { DEADLINE_MILLIS, eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(120_000);
guardProcesses();

const CONNZ = "$SYS.REQ.ACCOUNT.PING.CONNZ";

describeWith("a box with a hostile tenant", ["isthmus", "2.15"], () => {
  let world: World;
  afterEach(() => world?.close());

  test.each(["BOX", "EAST"])(
    "answers the administrator and another account during a flood at %s",
    async (at) => {
      const common = { accounts: ["A", "B", "SYS"], top: { system_account: "SYS" } };
      world = await meshRegions(
        { name: "BOX", kind: "isthmus", ...common },
        { name: "EAST", kind: "2.15", ...common },
      );
      const [holder, flooder] = await world.clients(["BOX", at], { account: "A" });
      const other = await world.client("BOX", { account: "B" });
      const administrator = await world.client("EAST", { account: "SYS" });
      for (let i = 0; i < 500; i++) holder!.subscribe(`orders.${i}`);
      await holder!.flush();
      await until("both servers answer", async () => (await askedAll(flooder!, CONNZ, 2)).size === 2);
      const varz = `$SYS.REQ.SERVER.${await idOf(world, "BOX")}.VARZ`;
      // Only the box builds a response, so that the nats-server's work does not slow the test down.
      const body = JSON.stringify({ server_name: "BOX1", subscriptions: true });
      const flood = () => {
        for (let i = 0; i < 20; i++) flooder!.publish(CONNZ, body, { reply: "nobody" });
      };
      let isRefused = false;
      flooder!.subscribe("nobody", {
        callback: (_, message) => {
          isRefused ||= message.string().includes("too many requests");
        },
      });
      const timer = setInterval(flood, 10);
      try {
        await until("the box refuses the flood", () => isRefused);
        const options = { timeout: DEADLINE_MILLIS };
        for (let i = 0; i < 10; i++) {
          const answers = await Promise.all([
            administrator.request(varz, "", options),
            other.request(CONNZ, body, options),
          ]);
          for (const answer of answers) {
            const { server, data, error } = answer.json<ServerReply>();
            expect([server.name, error, typeof data]).toEqual(["BOX1", undefined, "object"]);
          }
        }
      } finally {
        clearInterval(timer);
      }
      await eventually(async () =>
        expect(await countedAt(world.members("BOX"), /^isthmus_system_refused_requests/)).toBeGreaterThan(0),
      );
    },
  );
});
