// A region that only dials out, with the configuration of docs/how-to/regions.md.
//
//   EAST ◄── east/1, east/2 ◄══ firewall ══ west ──► WEST1, WEST2

import { afterAll, beforeAll, expect, test } from "bun:test";
import { parse } from "yaml";
import type { Gatewayz } from "../../../src/monitoring/api/shapes/gatewayz.ts";
import { kill } from "../../lab/faults/faults.ts";
import { dialOutOnly, renumber } from "../../lab/faults/packet-faults.ts";
import type { JsonObject, Member } from "../../lab/member.ts";
import { monitor, problemsAt } from "../../lab/monitoring/endpoints.ts";
import { blocksOf, readPage, sectionOf } from "../../lab/page.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import type { ClusterSpec, Description } from "../../lab/topology/description.ts";
import { withRemotes } from "../../lab/topology/sidecars.ts";
import { type Sites, WanWorld, whyNoWanWorld } from "../../lab/topology/wan-world.ts";
import { Flow } from "../../lab/traffic/flow.ts";
import { allReach, reaches } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";
import type { Site } from "../../lab/wan/wan.ts";

guardProcesses();
const missing = whyNoWanWorld();

const PAIR = ["east/1", "east/2"];
const account = "APP";

let regions: WanWorld;
let sidecar: Member;
/** The page's file for west. */
let documented: JsonObject;

/** A block of the page, with the laboratory's passwords and certificates. */
function blockAt(mark: string, tls: JsonObject): string {
  const { text } = blocksOf(sectionOf(readPage("docs/how-to/regions.md"), "Networks and firewalls")).find(
    ({ marks }) => marks.includes(mark),
  )!;
  return text
    .replaceAll("$WEST_PASSWORD", "west-pass")
    .replaceAll("user: isthmus-APP, password: $APP_PASSWORD", "user: APP-user, password: APP-pass")
    .replaceAll("tls/tls.crt", `${tls["cert_file"]}`)
    .replaceAll("tls/tls.key", `${tls["key_file"]}`)
    .replaceAll("tls/ca.crt", `${tls["ca_file"]}`);
}

function topology({ east, west }: Sites, tls: (site: Site) => JsonObject): Description {
  const westTls = tls(west);
  documented = parse(blockAt("at=gw-1.west", westTls));
  // The two servers share a site, so each keeps a port of its own.
  const { listen: _, ...leafnodes } = parse(blockAt("at=gw-1.east,gw-2.east", tls(east))).leafnodes;
  const cluster = { kind: "2.15", accounts: [account], jetstream: true } as const;
  const peer = { kind: "isthmus", site: east, accounts: [account], gateways: ["east"], leafnodes } as const;
  const clusters: ClusterSpec[] = [
    { ...cluster, name: "EAST", site: east, domain: "east" },
    {
      ...cluster,
      name: "WEST",
      site: west,
      domain: "west",
      servers: 2,
      cluster: { name: "west" },
      leafnodes: { tls: westTls },
    },
    ...PAIR.map((name) => ({ ...peer, name })),
    { name: "west", kind: "isthmus", site: west, leafnodes: null, stopped: true },
  ];
  return { clusters, links: PAIR.map((from) => ({ from, to: "EAST", account })) };
}

/** Replaces the page's hosts and ports by those of the laboratory. */
function withAddresses(config: JsonObject): JsonObject {
  const { world } = regions;
  const address = (_: string, index: string, region: "east" | "west"): string => {
    const server = region === "east" ? world.member(`east/${index}`) : world.member("WEST", +index - 1);
    return `${regions[region].hostName}:${server.ports.leaf}`;
  };
  return JSON.parse(JSON.stringify(config).replaceAll(/\w+-(\d)\.(\w+)\.example\.com:7422/g, address));
}

/** A client of east, and one at each server of west, once they reach each other. */
async function clients() {
  const [east, ...west] = await regions.world.clients(["EAST", "WEST"], { account });
  await Promise.all(west.flatMap((each) => [reaches(east!, each, 30_000), reaches(each, east!, 30_000)]));
  return { east: east!, west };
}

async function reported(...kinds: string[]): Promise<void> {
  await eventually(
    async () => expect((await problemsAt(sidecar)).map(({ kind }) => kind)).toEqual(kinds),
    20_000,
  );
}

describeUnless(missing, "a region that only dials out", () => {
  beforeAll(async () => {
    regions = await WanWorld.start({ describe: topology, prepare: ({ west }) => dialOutOnly(west) });
    sidecar = regions.world.member("west");
    documented = { ...sidecar.config, ...withAddresses(documented) };
    await sidecar.reconfigured(() => documented);
  }, 60_000);
  afterAll(() => regions?.[Symbol.asyncDispose](), 30_000);

  test("exchanges messages, queue messages and requests at each of its servers, and cannot be dialed", async () => {
    const { east, west } = await clients();
    const ways = west.flatMap((each) => [[east, each] as const, [each, east] as const]);
    const flows = [...ways, [west[0]!, west[1]!] as const].flatMap(([from, to]) =>
      (["messages", "queue group", "requests"] as const).map((kind) => new Flow(from, [to], { kind })),
    );
    await allReach(east, ...west);
    for (const flow of flows) for (let i = 0; i < 20; i++) flow.send();
    await Promise.all(flows.map((flow) => flow.intact()));
    await reported();
    for (const { monitorUrl } of [sidecar, ...PAIR.map((name) => regions.world.member(name))])
      await eventually(
        async () => expect((await fetch(`${monitorUrl}/readyz?now=1`)).status).toBe(200),
        15_000,
      );
    const dial = `: >/dev/tcp/${regions.west.hostName}/${regions.world.member("WEST").ports.leaf}`;
    regions.west.run("timeout", "0.5", "bash", "-c", dial);
    expect(() => regions.east.run("timeout", "0.5", "bash", "-c", dial)).toThrow();
  }, 60_000);

  test("reaches the JetStream of the other region, which reaches its own", async () => {
    const { east, west } = await clients();
    for (const [client, domain] of [[east, "west"] as const, [west[1]!, "east"] as const]) {
      const info = () => client.request(`$JS.${domain}.API.INFO`).then((m) => m.json<JsonObject>());
      await eventually(async () => expect(await info()).toMatchObject({ domain }), 20_000);
    }
  }, 60_000);

  test("loses no message when its NAT gets a new address", async () => {
    const flows = await regions.flows({ everyMillis: 20 });
    const log = sidecar.logFromNow();
    renumber(regions.west);
    await Promise.all(flows.map((flow) => flow.flows(10, 30_000)));
    await Promise.all(flows.map((flow) => flow.intact()));
    await eventually(() => expect(log()).toMatch(/resumed/i));
  }, 60_000);

  test("follows a failover in the other region", async () => {
    const { world } = regions;
    const { region } = await monitor<Gatewayz>(world.member(PAIR[0]!), "gatewayz");
    await kill(world.member(region!.active));
    await clients();
  }, 60_000);

  test("reports a server of its cluster that has no remote, and remotes without hub: true", async () => {
    await sidecar.reload(withRemotes((remotes) => remotes.slice(0, 2)));
    await reported("cluster partly reached");
    await sidecar.reload(withRemotes((remotes) => remotes.map((remote) => ({ ...remote, hub: false }))));
    await reported("hubs not joined");
    await sidecar.reload(() => documented);
    await reported();
  }, 60_000);
});
