// A region with its own login and narrow rules lies to a sidecar about names and addresses.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@nats-io/transport-node";
import { REGION_NAMES_MAX } from "../../../src/lib/limits.ts";
import { type JsonObject, Member } from "../../lab/member.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { dialAsGateway, infoLine, RawAcceptor } from "../../lab/raw/raw-gateway.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const at = (port: number): string => `127.0.0.1:${port}`;

describeWith("a sidecar with a hostile region", ["2.15"], () => {
  const members = new Map<string, Member>();
  const gateways = { east: freePort(), eu: freePort() };
  let dir: string;
  let us: RawAcceptor;
  let thief: RawAcceptor;

  async function start(name: string, config: JsonObject): Promise<void> {
    const ports = { client: freePort(), monitor: freePort(), gateway: 0 };
    const all = { server_name: name, listen: at(ports.client), http: at(ports.monitor), ...config };
    members.set(name, new Member(name, name === "sidecar" ? "isthmus" : "2.15", ports, all, dir));
    await members.get(name)!.start();
  }

  async function expectEuReached(): Promise<void> {
    const client = (name: string) => connect({ servers: at(members.get(name)!.ports.client) });
    const [from, to] = await Promise.all([client("hub"), client("eu")]);
    await allReach(from, to).finally(() => Promise.all([from.close(), to.close()]));
  }

  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), "isthmus-names-"));
    [us, thief] = [new RawAcceptor({ gateway: "us" }), new RawAcceptor({ gateway: "eu" })];
    const leaf = at(freePort());
    const entry = (name: string, port: number) => ({
      name,
      urls: [`nats://${at(port)}`],
      authorization: { user: name, password: name },
    });
    const east = { name: "east/1", url: `nats://eu:eu@${at(gateways.east)}` };
    await start("hub", { leafnodes: { listen: leaf } });
    await start("eu", { gateway: { name: "eu", listen: at(gateways.eu), gateways: [east] } });
    await start("sidecar", {
      gateway: {
        name: "east/1",
        listen: at(gateways.east),
        reject_unknown: true,
        gateways: [entry("eu", gateways.eu), { ...entry("us", us.port), allow: ["public.>"] }],
      },
      leafnodes: { remotes: [{ urls: [`nats-leaf://${leaf}`] }] },
    });
  });
  afterAll(async () => {
    for (const each of [us, thief]) each.close();
    await Promise.all([...members.values()].map((member) => member.stop()));
    rmSync(dir, { recursive: true, force: true });
  });

  test("does not dial the address that it gossips for a region that restarts", async () => {
    const [link, eu, sidecar] = [await us.dialed(), members.get("eu")!, members.get("sidecar")!];
    await expectEuReached();
    await eu.kill();
    await until("eu is lost", () => sidecar.log.includes('Remote: "eu"'));
    link.send(infoLine({ gateway: "eu", urls: [at(thief.port)] }, { gateway_cmd: 1 }));
    await link.barrier();
    // A whole round of dials begins after the gossip.
    await Bun.sleep(2_500);
    expect(thief.links).toHaveLength(0);
    await eu.start();
    await expectEuReached();
  });

  test("refuses most of the names that it invents, and serves the other region", async () => {
    const closed = freePort();
    const urls = Array.from({ length: 500 }, (_, i) => `127.9.${i >> 8}.${i & 255}:${closed}`);
    const dial = (i: number) =>
      dialAsGateway(gateways.east, { gateway: `us/${i}`, user: "us", pass: "us", urls });
    const links = await Promise.all(Array.from({ length: 50 }, (_, i) => dial(i)));
    await until("most are closed", () => links.filter((link) => !link.closed).length < REGION_NAMES_MAX);
    await expectEuReached();
    expect(members.get("sidecar")!.log.match(/region "us" already has/g)).toHaveLength(1);
    for (const link of links) link.close();
  });
});
