// Isthmus enters lame duck mode in a cluster, while an account has all the connections that it may have.

import { expect, setDefaultTimeout, test } from "bun:test";
import { guardProcesses } from "../../lab/process.ts";
import { accountsOf } from "../../lab/topology/description.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const CLIENTS = 4;

describeWith("a nats-server beside Isthmus in lame duck mode", ["isthmus", "2.15"], () => {
  test("accepts a reconnecting client even before it learns that the client has left Isthmus", async () => {
    const { APP, SYS } = accountsOf(["APP", "SYS"]) as Record<string, object>;
    const accounts = { SYS: { ...SYS }, APP: { ...APP, limits: { max_connections: CLIENTS } } };
    const top = { accounts, system_account: "SYS", lame_duck_grace_period: "100s" };
    const cluster = { name: "M", kind: ["isthmus", "2.15"], servers: 2, top } as const;
    const world = await World.start({ clusters: [cluster], links: [] });
    try {
      const events: string[] = [];
      const system = await world.client("M", { account: "SYS", index: 1 });
      for (const subject of [
        "$SYS.ACCOUNT.APP.*.CONNS",
        "$SYS.ACCOUNT.APP.DISCONNECT",
        "$SYS.SERVER.*.LAMEDUCK",
      ])
        system.subscribe(subject, {
          callback: (_, event) => void events.push(event.subject + event.string()),
        });
      await system.flush();
      const heard = (text: string) => until(text, () => events.some((event) => event.includes(text)), 40_000);
      const connect = (index: number) =>
        world.client("M", { account: "APP", index, more: { reconnect: false } });
      const clients = await Promise.all(Array.from({ length: CLIENTS }, () => connect(0)));
      await heard(`"conns":${CLIENTS}`);
      world.members("M")[0]!.process.signal("SIGUSR2");
      await heard("LAMEDUCK");
      await clients[0]!.close();
      await heard("DISCONNECT");
      // The others still have their old connections.
      for (const _ of clients) expect((await connect(1)).isClosed()).toBe(false);
    } finally {
      await Promise.all(world.members().map((member) => member.kill()));
      await world.close();
    }
  });
});
