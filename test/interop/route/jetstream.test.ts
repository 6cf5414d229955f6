// Isthmus in a cluster of nats-servers with JetStream, without accounts and without gateways.

import { afterAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { guardProcesses } from "../../lab/process.ts";
import { startRouted } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { DistantStream } from "../../lab/traffic/jetstream.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const ISTHMUS = 3;

describeWith("a cluster with JetStream and no gateway", ["isthmus", "2.15"], () => {
  const store = mkdtempSync(join(tmpdir(), "isthmus-jetstream-"));
  let world: World;
  let client: NatsConnection;
  afterAll(async () => {
    await client?.close();
    await world?.close();
    rmSync(store, { recursive: true, force: true });
  });

  test("a client of Isthmus creates, fills and reads a stream", async () => {
    world = await startRouted({
      name: "C",
      kind: ["2.15", "2.15", "2.15", "isthmus"],
      seeds: () => [0, 1, 2],
      top: (at) => ({
        accounts: {},
        ...(at === ISTHMUS ? {} : { jetstream: { store_dir: join(store, String(at)) } }),
      }),
    });
    client = await connect({ servers: `127.0.0.1:${world.member("C", ISTHMUS).ports.client}` });
    const hasLeader = async (): Promise<boolean> => {
      const answer = await client.request("$JS.API.INFO", "", { timeout: 500 }).catch(() => null);
      return answer !== null && !("error" in answer.json<object>());
    };
    await until("JetStream answers a client of Isthmus", hasLeader, 20_000);

    const stream = await DistantStream.create(client, undefined, "ORDERS");
    // The interest in the subjects of the stream takes another connection than the response.
    for (const home of await world.clients(["C"])) await reaches(client, home);
    expect(await stream.publish(3)).toEqual([1, 2, 3]);
    expect(await stream.pull("puller", 3, { probeFrom: client })).toEqual(["0", "1", "2"]);
    expect(await stream.pushed("pushed", "push", 3)).toEqual(["0", "1", "2"]);
  });
});
