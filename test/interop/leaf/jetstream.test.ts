// JetStream of a nats-server, used by clients behind a server: over a leaf node connection, and over two
// appliances and their gateways.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { errors, type NatsConnection } from "@nats-io/transport-node";
import type { JsonObject } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { alongPaths, HUB_PATHS, SIDECAR_PATHS, startPath } from "../../lab/topology/leaf-paths.ts";
import { acrossLeafs, startPair } from "../../lab/topology/leaf-sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { DistantBucket, DistantStream } from "../../lab/traffic/jetstream.ts";
import { allReach, unique } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const COUNT = 200;
const NUMBERS = Array.from({ length: COUNT }, (_, i) => String(i));

let store: string;
beforeAll(() => {
  store = mkdtempSync(join(tmpdir(), "isthmus-jetstream-"));
});
afterAll(() => rmSync(store, { recursive: true, force: true }));

/** JetStream with a domain, for the top level of a nats-server. */
function domain(name: string): JsonObject {
  return { jetstream: { domain: name, store_dir: join(store, unique(name)) } };
}

acrossLeafs(
  (pair) => {
    const home = pair.hub === "isthmus" ? "SPOKE" : "HUB";
    const away = pair.hub === "isthmus" ? "HUB" : "SPOKE";
    let world: World;
    beforeAll(async () => {
      const top = domain("home");
      world = await startPair(pair, home === "HUB" ? { hub: { top } } : { spoke: { top } });
    });
    afterEach(() => world?.closeClients());
    afterAll(() => world?.close());

    distantUse(async () => [await world.client(home), await world.client(away)]);

    test("a JetStream request without a domain is not answered by the other side", async () => {
      const client = await world.client(away);
      await allReach(client, await world.client(home));
      const refusal = await client.request("$JS.API.INFO", "", { timeout: 3_000 }).catch((e: unknown) => e);
      expect(refusal instanceof errors.RequestError && refusal.isNoResponders()).toBe(true);
    });
  },
  (pair) => pair.hub !== pair.spoke,
);

// The single server at B has JetStream.
alongPaths([HUB_PATHS[0]!, ...SIDECAR_PATHS.slice(0, 3)], (path) => {
  let world: World;
  beforeAll(async () => {
    world = await startPath(path, { B: { top: domain("home") } });
  });
  afterEach(() => world?.closeClients());
  afterAll(() => world?.close());

  for (const place of ["R", "L", "A"] as const) {
    distantUse(async () => [await world.client("B"), await world.client(place, { index: 2 })], place);
  }
});

function distantUse(
  clients: () => Promise<[home: NatsConnection, away: NatsConnection]>,
  place = "the other end",
): void {
  const name = () => unique("S").replace(".", "_");

  test(`a stream can be created, filled and read by pull and push consumers from ${place}`, async () => {
    const [home, away] = await clients();
    await allReach(home, away);
    const stream = await DistantStream.create(away, "home", name());
    await allReach(home, away);
    expect(await stream.publish(COUNT)).toEqual(NUMBERS.map((number) => Number(number) + 1));
    expect(await stream.pull("puller", COUNT)).toEqual(NUMBERS);
    expect(await stream.pushed("pushed", unique("push"), COUNT)).toEqual(NUMBERS);
    for (const consumer of ["puller", "pushed"])
      await until(`${consumer} owes nothing`, async () => {
        const { unacknowledged, pending } = await stream.owed(consumer);
        return unacknowledged === 0 && pending === 0;
      });
  });

  test(`keys and values can be stored and read from ${place}`, async () => {
    const [home, away] = await clients();
    await allReach(home, away);
    const bucket = await DistantBucket.create(away, "home", name());
    await allReach(home, away);
    expect(await bucket.get("colour")).toBeUndefined();
    await bucket.put("colour", "red");
    await bucket.put("size", "42");
    await bucket.put("colour", "blue");
    expect([await bucket.get("colour"), await bucket.get("size")]).toEqual(["blue", "42"]);
  });
}
