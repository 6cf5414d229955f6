// Members of a cluster in which nats-servers have several routes to each other server, which is their
// default: a response of a region finds the server whose client asked, before interest in it is known.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { LinkTap } from "../../lab/faults/link-tap.ts";
import type { JsonObject, Kind } from "../../lab/member.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { RawLink } from "../../lab/raw/raw-link.ts";
import { ACCOUNT, startRouted } from "../../lab/topology/clusters.ts";
import { accountsOf, loginOf } from "../../lab/topology/description.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { allReach, collect } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const COUNT = 300;
const KINDS: readonly Kind[] = ["2.15", "2.10"];
const DEDICATED = "TWO";
const SYSTEM = { accounts: accountsOf([ACCOUNT, DEDICATED, "SYS"]), system_account: "SYS" };
/** Routes are slower than the way to the region and back. */
const SLOW = { delayMillis: 100, bytesPerSecond: Number.POSITIVE_INFINITY };

for (const kind of KINDS) {
  describeWith(`a nats-server ${kind} between two appliances, beside a region`, ["isthmus", kind], () => {
    let world: World;
    let taps: LinkTap[];
    beforeAll(async () => {
      // The first server dials the nats-server, which dials the second one.
      const routes = [freePort(), freePort(), freePort()];
      taps = routes.map((port) => new LinkTap(port, SLOW));
      const cluster = (at: number): JsonObject => ({
        listen: `127.0.0.1:${routes[at]}`,
        accounts: [DEDICATED],
        routes: at === 2 ? [] : [`nats-route://127.0.0.1:${taps[at + 1]!.port}`],
      });
      const [home, far] = [freePort(), freePort()];
      const gateway = (name: string, port: number, to: string, at: number): JsonObject => ({
        ...SYSTEM,
        gateway: {
          name,
          listen: `127.0.0.1:${port}`,
          gateways: [{ name: to, url: `nats://127.0.0.1:${at}` }],
        },
      });
      // The region connects to the nats-server, which gets all responses.
      const top = (at: number): JsonObject => gateway("M", at === 1 ? home : freePort(), "R", far);
      world = await startRouted(
        { name: "M", kind: ["isthmus", kind, "isthmus"], top, cluster },
        { name: "R", kind: [kind], top: () => gateway("R", far, "M", home) },
      );
    });
    afterAll(async () => {
      await world?.close();
      for (const tap of taps) tap.close();
    });

    test.each([ACCOUNT, DEDICATED])("no request of a new client of account %s is lost", async (account) => {
      const all = await Promise.all(
        ["M", "R"].flatMap((name) =>
          world.members(name).map((_, index) => world.client(name, { index, account })),
        ),
      );
      all.at(-1)!.subscribe("ask", { callback: (_, message) => void message.respond("yes") });
      await allReach(...all);
      const ports = [0, 2].map((index) => world.member("M", index).ports.client);
      const links = await Promise.all(
        Array.from({ length: COUNT }, (_, i) => RawLink.dial(ports[i % ports.length]!)),
      );
      const connect = `CONNECT ${JSON.stringify({ verbose: false, ...loginOf(account) })}`;
      for (const [i, link] of links.entries())
        link.send(`${connect}\r\nSUB _INBOX.${i}.a 1\r\nPUB ask _INBOX.${i}.a 0\r\n\r\n`);
      const isAnswered = ({ frames }: RawLink) => frames.some(({ verb }) => verb === "MSG");
      await until("all requests are answered", () => links.every(isAnswered), 30_000);
      for (const link of links) link.close();
    });

    test("an account that gets a dedicated route by a reload receives each message once, and the log gives advice", async () => {
      const own = (config: JsonObject): JsonObject => ({
        ...config,
        cluster: { ...(config["cluster"] as JsonObject), accounts: [DEDICATED, ACCOUNT] },
      });
      const all = await Promise.all([0, 1, 2].map((index) => world.client("M", { index, account: ACCOUNT })));
      const heard = await Promise.all(all.map((client) => collect(client, "moved")));
      const [first, real, last] = world.members("M");
      for (const member of [first!, last!]) await member.reload(own);
      await eventually(() =>
        expect(first!.log).toContain("set the same cluster.accounts and system_account on both servers"),
      );
      await real!.reload(own);
      let round = 0;
      // The routes may be opened again after the first ones.
      await until("each client gets each message of a round once", async () => {
        const text = `${++round}`;
        for (const client of all) client.publish("moved", text);
        await allReach(...all);
        return heard.every(({ texts }) => texts.filter((each) => each === text).length === all.length);
      });
    });
  });
}

describeWith("an account in cluster.accounts of only the server that is dialed", ["isthmus", "2.15"], () => {
  test("is named in the log, whichever server that is", async () => {
    const cluster = (name: string, kinds: readonly Kind[], having: readonly number[]) => ({
      name,
      kind: kinds,
      top: () => SYSTEM,
      seeds: (at: number) => (at === 0 ? [] : [0]),
      cluster: (at: number) => (having.includes(at) ? { accounts: [DEDICATED] } : {}),
    });
    const world = await startRouted(
      cluster("SAME", ["2.15", "isthmus"], [0, 1]),
      cluster("OURS", ["isthmus", "2.15"], [0]),
      cluster("THEIRS", ["2.15", "2.15", "isthmus"], [0, 1]),
    );
    try {
      const lost = `Messages of account "${DEDICATED}" are lost`;
      const members = [world.member("OURS", 0), world.member("THEIRS", 2)];
      await eventually(
        () => expect(members.map(({ log }) => log)).toEqual(members.map(() => expect.stringContaining(lost))),
        15_000,
      );
      expect(world.member("SAME", 1).log).not.toContain("are lost");
    } finally {
      await world.close();
    }
  });
});
