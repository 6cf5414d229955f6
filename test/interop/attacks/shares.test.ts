// A tenant tries to use up what all accounts of a box share. The other accounts and the administrator are not
// affected.

import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { freeze } from "../../lab/faults/faults.ts";
import { countedAt, metricsAt, monitor } from "../../lab/monitoring/endpoints.ts";
import { askedAll, idOf, type ServerReply } from "../../lab/monitoring/system.ts";
import { guardProcesses } from "../../lab/process.ts";
import { dialAsSpoke } from "../../lab/raw/raw-leaf.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import { loginOf } from "../../lab/topology/description.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { collect, reaches } from "../../lab/traffic/messages.ts";
import { DEADLINE_MILLIS, eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(120_000);
guardProcesses();

const CONNZ = "$SYS.REQ.ACCOUNT.PING.CONNZ";
/** A ninth of this `max_backlog` holds 2,000 messages of 10 kB, but an equal share of 26 links does not. */
const LIMITS = { top: { max_backlog: "256MB" }, leafnodes: { write_deadline: "10m" } };

const bodyOf = (id: number): string => String(id).padEnd(10_000);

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

  test.each([25, 100])("loses nothing of another account beside %d slow leaf nodes", async (count) => {
    const accounts = ["A", "B"];
    world = await World.up({
      clusters: [
        { name: "BOX", kind: "isthmus", accounts, gateways: ["EAST"], ...LIMITS },
        { name: "EAST", kind: "2.15", accounts, gateways: ["BOX"], leafnodes: null },
        { name: "EDGE", kind: "2.15", accounts },
      ],
      links: [{ from: "EDGE", to: "BOX", account: "B", remote: { compression: "off" } }],
    });
    const box = world.member("BOX");
    const [sender, receiver] = await world.clients(["EAST", "EDGE"], { account: "B" });
    const received = await collect(receiver!, "orders");
    await reaches(sender!, receiver!);
    const slow = [];
    for (let i = 0; i < count; i++) {
      const leaf = await dialAsSpoke(box.ports.leaf!, { ...loginOf("A"), name: `a${i}`, cluster: `a${i}` });
      leaf.send("LS+ feed\r\n");
      await leaf.barrier();
      leaf.pause();
      slow.push(leaf);
    }
    const flooder = await world.client("BOX", { account: "A" });
    const dropped = (account: string) =>
      countedAt([box], new RegExp(`^isthmus_leaf_dropped_messages_total.*account="${account}"`));
    await until("the slow leaf nodes have used up their share", async () => {
      for (let i = 0; i < 10_000 / count; i++) flooder.publish("feed", bodyOf(i));
      await flooder.flush();
      return (await dropped("A")) > 0;
    });
    const resume = freeze(world.member("EDGE"));
    for (let i = 0; i < 2_000; i++) sender!.publish("orders", bodyOf(i));
    await reaches(sender!, await world.client("BOX", { account: "B" }));
    resume();
    await reaches(sender!, receiver!);
    expect(received.texts.map(Number)).toEqual([...Array(2_000).keys()]);
    for (const leaf of slow) leaf.close();
  });

  test("keeps its monitoring responses small beside leaf nodes with long names", async () => {
    world = await World.up({
      clusters: [
        { name: "BOX", kind: "isthmus", accounts: ["A", "B"] },
        { name: "EDGE", kind: "2.15", accounts: ["B"] },
      ],
      links: [{ from: "EDGE", to: "BOX", account: "B" }],
    });
    const box = world.member("BOX");
    const hostile = [];
    for (let i = 0; i < 50; i++) {
      const name = `${"\x7f".repeat(16_000)}${i}`;
      hostile.push(await dialAsSpoke(box.ports.leaf!, { ...loginOf("A"), name, cluster: `a${i}` }));
    }
    await eventually(async () => {
      const scrape = await metricsAt(box);
      const series = new Set(scrape.match(/^isthmus_leaf_links\{.*\} 1$/gm));
      expect([series.size, scrape.includes('leaf="EDGE"')]).toEqual([51, true]);
      // The names alone have 800,000 characters.
      expect(scrape.length).toBeLessThan(500_000);
      for (const path of ["leafz", "connz"])
        expect(JSON.stringify(await monitor(box, path)).length).toBeLessThan(100_000);
    });
    for (const leaf of hostile) leaf.close();
  });
});
