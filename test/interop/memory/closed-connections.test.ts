// A closed connection leaves its entry in /connz?state=closed on the heap, and nothing else.
//
//   EAST ── leaf nodes ── east/1, east/2 ══ gateways ══ north1, north2 ─┬─ leaf node ── edge
//                                      SOUTH ══╝ ╚═ routes ═╝           └─ WebSocket ── DEPOT

import { expect, test } from "bun:test";
import { join } from "node:path";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { ISTHMUS_COMMAND, type Member, whyNoIsthmus } from "../../lab/member.ts";
import { monitor, problemsAt } from "../../lab/monitoring/endpoints.ts";
import { RawLink } from "../../lab/raw/raw-link.ts";
import { describeUnless } from "../../lab/skip.ts";
import { whyMissing } from "../../lab/tools/nats-server.ts";
import type { Description } from "../../lab/topology/description.ts";
import { socketOf } from "../../lab/topology/sidecars.ts";
import { World } from "../../lab/topology/world.ts";
import { sum } from "../../lab/traffic/delivery.ts";
import { until } from "../../lab/wait.ts";

const WITHIN_MILLIS = 60_000;
/** Closed sessions are released within this time. A census takes too long to repeat it meanwhile. */
const RELEASE_MILLIS = 5_500;
const ACCOUNT = "APP";
const PLACES = ["EAST", "SOUTH", "north", "edge", "DEPOT"];
/** Between them, they have every kind of connection. */
const COUNTED = ["east/1", "north1", "north2"];
/** Each session has an egress, and each socket a link. */
const CLASSES = ["Egress", "Link", "ResumableTransport", "X509Certificate"];

describeUnless(whyMissing("2.15") ?? whyNoCertificates() ?? whyNoIsthmus(), "closed connections", () => {
  test(
    "of every kind leave no session and no socket on the heap",
    async () => {
      await using world = await World.start(description);
      const isthmuses = world.members().filter(({ kind }) => kind === "isthmus");
      const counted = isthmuses.filter(({ name }) => COUNTED.includes(name));
      const preload = `BUN_OPTIONS=--preload=${join(import.meta.dir, "census.ts")}`;
      for (const server of counted) server.command = ["env", preload, ...ISTHMUS_COMMAND];
      await world.startAll(isthmuses);
      await connected(isthmuses);
      const before = await census(counted);
      for (let round = 0; round < 3; round++) {
        await exchangeMessages(world, round);
        await Promise.all(counted.map(failLogins));
        if (round === 0) await yieldRole();
        for (const server of counted) await kickAll(server);
        await connected(isthmuses);
      }
      const hasReturned = async (): Promise<boolean> => {
        const after = await census(counted);
        expect(CLASSES.filter((name) => after[name]! > before[name]!)).toEqual([]);
        return true;
      };
      await until("only open connections are on the heap", hasReturned, WITHIN_MILLIS);
    },
    5 * WITHIN_MILLIS,
  );
});

function description(dir: string): Description {
  const tls = new Authority(dir, "all").tls("server");
  const regions = ["east", "north", "SOUTH"];
  const gateways = (own: string) => ({ gateways: regions.filter((name) => name !== own), gateway: { tls } });
  const isthmus = (name: string) =>
    ({ name, kind: "isthmus", stopped: true, top: (at: number) => ({ admin: adminOf(name, at) }) }) as const;
  const clusters: Description["clusters"] = [
    { name: "EAST", kind: "2.15", leafnodes: { tls } },
    { name: "SOUTH", kind: "2.15", gateways: ["east/1", "east/2", "north"], gateway: { tls } },
    { name: "DEPOT", kind: "2.15" },
    ...["east/1", "east/2"].map((name) => ({ ...isthmus(name), ...gateways(name) })),
    { ...isthmus("north"), ...gateways("north"), servers: 2, websocket: { no_tls: true } },
    isthmus("edge"),
  ];
  const link = { account: ACCOUNT, to: "north" };
  return {
    clusters: clusters.map((spec) => ({ ...spec, accounts: [ACCOUNT] })),
    links: [
      ...["east/1", "east/2"].map((from) => ({ from, to: "EAST", account: ACCOUNT, remote: { tls } })),
      { ...link, from: "edge" },
      { ...link, from: "DEPOT", scheme: "ws" },
    ],
  };
}

function adminOf(cluster: string, at: number): string {
  return socketOf(cluster === "north" ? `north${at + 1}` : cluster);
}

function connected(servers: readonly Member[]): Promise<unknown> {
  const isWell = async (): Promise<boolean> => {
    await Bun.sleep(200);
    const problems = (await Promise.all(servers.map(problemsAt))).flat();
    expect(problems.filter(({ kind }) => kind !== "yields damped")).toEqual([]);
    const hubs = servers.filter(({ name }) => name.startsWith("north"));
    const lists = await Promise.all(hubs.map((hub) => monitor<{ leafs: unknown[] }>(hub, "leafz")));
    return lists.flatMap(({ leafs }) => leafs).length === 2;
  };
  return until("all are connected", isWell, WITHIN_MILLIS);
}

/** Each place sends requests to each other one. Repeated subjects get into the caches of both paths, and no
 *  later round replaces their entries. */
async function exchangeMessages(world: World, round: number): Promise<void> {
  const clients = await world.clients(PLACES, { account: ACCOUNT });
  for (const [at, client] of clients.entries())
    client.subscribe(`service.${round}.${at}`, { callback: (_, message) => void message.respond() });
  const requests = clients.flatMap((client) =>
    clients.map(async (_, at) => {
      const request = () => client.request(`service.${round}.${at}`, "", { timeout: 1_000 });
      for (let count = 0; count < 4; count++) await until("a response arrives", request, WITHIN_MILLIS);
    }),
  );
  await Promise.all(requests);
  await world.closeClients();
}

/** On the gateway port, the TLS handshake fails. */
async function failLogins({ ports }: Member): Promise<void> {
  for (const port of [ports.client, ports.gateway, ports.leaf ?? ports.client]) {
    const link = await RawLink.dial(port);
    link.send('CONNECT {"user":"nobody","pass":"wrong"}\r\nPING\r\n');
    await until("the login is refused", () => link.closed, WITHIN_MILLIS);
  }
}

/** A yield refers to the connections that it waits for, which close afterwards. The standby refuses to
 *  yield, so both servers are asked. */
function yieldRole(): Promise<unknown> {
  const yields = async (name: string): Promise<boolean> =>
    (await fetch("http://isthmus/-/yield", { unix: socketOf(name), method: "POST" })).ok;
  const eitherYields = async () => (await yields("east/1")) || (await yields("east/2"));
  return until("the active sidecar yields", eitherYields, WITHIN_MILLIS);
}

async function kickAll(server: Member): Promise<void> {
  const responses = await Promise.all(["gatewayz", "leafz", "routez"].map((path) => monitor(server, path)));
  for (const [, id] of JSON.stringify(responses).matchAll(/"(?:cid|rid|id)":(\d+)/g))
    await fetch(`http://isthmus/-/kick?cid=${id}`, { unix: socketOf(server.name), method: "POST" });
}

/** The objects of all servers together: a peer may reconnect to another server of the cluster. */
async function census(servers: readonly Member[]): Promise<Record<string, number>> {
  await Bun.sleep(RELEASE_MILLIS);
  const counting = servers.map(async (server): Promise<Record<string, number>> => {
    const log = server.logFromNow();
    server.process.signal("SIGWINCH");
    const printed = () => /census: (.*)\n/.exec(log())?.[1];
    return JSON.parse(await until(`${server.name} has counted its objects`, printed, WITHIN_MILLIS));
  });
  const all = await Promise.all(counting);
  return Object.fromEntries(CLASSES.map((name) => [name, sum(all.map((counts) => counts[name] ?? 0))]));
}
