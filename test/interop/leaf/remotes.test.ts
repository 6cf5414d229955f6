// Further options of remotes and leaf node listeners: reversed roles, disabled remotes, a minimum version, a
// proxy, and automatic compression. Its level depends on the round-trip time.

import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { HttpProxy } from "../../lab/faults/http-proxy.ts";
import type { JsonObject } from "../../lab/member.ts";
import { leafs } from "../../lab/monitoring/leafz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { acrossLeafs, type LeafPair, mixed, newest, startPair } from "../../lab/topology/leaf-sides.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { bodiesOf, carriesBothWays } from "../../lab/traffic/bodies.ts";
import { allReach, collect, publishNumbers, unique } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

let world: World | undefined;
let proxy: HttpProxy | undefined;
afterEach(async () => {
  await world?.close();
  world = undefined;
  proxy?.close();
  proxy = undefined;
});

acrossLeafs((pair) => {
  test("a dialing server with hub: true forwards messages between all its leaf nodes", async () => {
    // Here the dialing server is the hub; it is Isthmus if the pair says so.
    world = await World.up({
      clusters: [
        { name: "EDGE", kind: pair.spoke },
        { name: "OTHER", kind: pair.spoke },
        { name: "CENTRE", kind: pair.hub },
      ],
      links: ["EDGE", "OTHER"].map((to) => ({ from: "CENTRE", to, remote: { hub: true } })),
    });
    if (pair.spoke !== "2.9") {
      for (const { is_spoke } of await leafs(world.member("EDGE"))) expect(is_spoke).toBe(true);
    }
    const clients = await Promise.all(["EDGE", "OTHER", "CENTRE"].map((place) => world!.client(place)));
    const subject = unique("turned");
    const collectors = await Promise.all(clients.map((client) => collect(client, subject)));
    await allReach(...clients);
    for (const client of clients) await publishNumbers(client, subject, 100);
    await allReach(...clients);
    expect(collectors.map(({ count }) => count)).toEqual([300, 300, 300]);
  });
});

acrossLeafs(
  (pair) => {
    test("a disabled remote is not dialed, and the next one is", async () => {
      world = await World.start({
        clusters: [
          { name: "OFF", kind: pair.hub, tapped: true },
          { name: "ON", kind: pair.hub },
          { name: "SPOKE", kind: pair.spoke, accounts: ["ONE", "TWO"] },
        ],
        links: [
          { from: "SPOKE", to: "OFF", account: "ONE", remote: { disabled: true } },
          { from: "SPOKE", to: "ON", account: "TWO" },
        ],
      });
      await world.leafLinked({ from: "SPOKE", to: "ON", account: "TWO" });
      expect(world.tap("OFF").connections).toEqual([]);
      expect((await leafs(world.member("SPOKE"))).map(({ account }) => account)).toEqual(["TWO"]);
    });

    test("a leaf node connects through an HTTP proxy with a password", async () => {
      proxy = new HttpProxy("walker:s3cret");
      const door = { url: `http://127.0.0.1:${proxy.port}`, username: "walker", password: "s3cret" };
      await throughProxy(pair, door);
      expect(proxy.asked).toEqual([`127.0.0.1:${world!.member("HUB").ports.leaf}`]);
    });

    test("a connection that the proxy rejects is retried, and never made directly", async () => {
      proxy = new HttpProxy("walker:s3cret");
      world = await World.start({
        clusters: [
          { name: "HUB", kind: pair.hub, tapped: true },
          { name: "SPOKE", kind: pair.spoke },
        ],
        links: [{ from: "SPOKE", to: "HUB", remote: { proxy: { url: `http://127.0.0.1:${proxy.port}` } } }],
      });
      await until("the proxy is asked twice", () => proxy!.asked.length >= 2);
      expect(world.tap("HUB").connections).toEqual([]);
    });

    test("s2_auto selects the compression level by round-trip time", async () => {
      const auto = { compression: "s2_auto" };
      world = await World.start({
        clusters: [
          { name: "HUB", kind: pair.hub, tapped: true, leafnodes: auto },
          { name: "SPOKE", kind: pair.spoke },
        ],
        links: [{ from: "SPOKE", to: "HUB", remote: auto }],
      });
      await world.linked();
      // Nothing is compressed up to 10 ms, and the best level is used from 100 ms. The round-trip time is
      // twice this delay.
      world.tap("HUB").delay(120);
      world.tap("HUB").cut();
      await eventually(async () => {
        const [link] = await leafs(world!.member("SPOKE"));
        expect(link?.compression).toBe(pair.spoke === "isthmus" ? "s2_fast" : "s2_best");
      });
      world.tap("HUB").delay(0);
      await carriesBothWays(await world.client("HUB"), await world.client("SPOKE"), bodiesOf(300));
    });
  },
  (pair) => newest(pair) && mixed(pair),
);

for (const [hub, spoke, least] of [
  ["isthmus", "2.15", "2.99.0"],
  ["isthmus", "2.10", "2.11.0"],
  ["2.15", "2.10", "2.11.0"],
  ["2.15", "isthmus", "2.99.0"],
] as const) {
  describeWith(`a ${spoke} at a ${hub} that requires ${least}`, [hub, spoke], () => {
    test("is rejected with the reason", async () => {
      world = await World.start({
        clusters: [
          { name: "HUB", kind: hub, tapped: true, leafnodes: { min_version: least } },
          { name: "SPOKE", kind: spoke },
        ],
        links: [{ from: "SPOKE", to: "HUB" }],
      });
      const said = () =>
        world!
          .tap("HUB")
          .frames("back")
          .filter(({ verb }) => verb === "-ERR");
      await until("it is refused", () => said().length > 0);
      expect(said()[0]!.line).toBe(`-ERR 'connection rejected since minimum version required is "${least}"'`);
      // The spoke gets INFO before the refusal, so it may list the link for a moment.
      await eventually(async () => expect(await leafs(world!.member("SPOKE"))).toEqual([]));
    });
  });
}

async function throughProxy(pair: LeafPair, door: JsonObject): Promise<void> {
  world = await startPair(pair, { link: { remote: { proxy: door } } });
  await carriesBothWays(await world.client("HUB"), await world.client("SPOKE"), bodiesOf(300));
}
