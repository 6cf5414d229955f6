// What the work before a login costs a box's other users, and how long honest logins take when there are many
// of them or much input behind one. The results are in docs/develop/benchmarks-box.md.

import { Authority, makeChain, whyNoCertificates } from "../../test/lab/certificates.ts";
import { LinkTap } from "../../test/lab/faults/link-tap.ts";
import type { JsonObject } from "../../test/lab/member.ts";
import { freePorts, loopback } from "../../test/lab/ports.ts";
import { edgeStorm } from "../../test/lab/raw/edge-storm.ts";
import { connectRaw } from "../../test/lab/raw/raw-client.ts";
import { strangers } from "../../test/lab/raw/strangers.ts";
import { World } from "../../test/lab/topology/world.ts";
import { allReach, numbers, reaches, serve } from "../../test/lab/traffic/messages.ts";
import { progress } from "../lib/progress.ts";
import { type Ratio, ratioOf, ratiosTable } from "../lib/ratios.ts";
import { leaveOutIf, type Report, type SuiteOptions, selected } from "../lib/report.ts";
import { both, isthmus, type System, start, tunedNatsServer } from "../lib/systems.ts";

const ATTACK_SECONDS = 5;
const EDGES = 1_000;
const SUBSCRIPTIONS = 100_000;

interface Files {
  readonly box: Readonly<Record<"rsa:2048" | "rsa:4096", JsonObject>>;
  readonly edge: JsonObject;
  readonly chainOf: (length: number) => JsonObject;
}

interface Case {
  readonly name: string;
  /** Returns a time in milliseconds. */
  measure(world: World, system: System, files: Files): Promise<number>;
}

const CASES: readonly Case[] = [
  // A chain of 30 is just within the limit on the bytes of a handshake.
  ...[99, 30].map((length) => ({
    name: `longest request beside 20 strangers per second with ${length} certificates`,
    measure: (world: World, system: System, files: Files) => longestRequest(world, system, files, length),
  })),
  ...(["rsa:2048", "rsa:4096"] as const).map((key) => ({
    name: `1,000 edge servers log in at once, at a box with an RSA key of ${key.slice(-4)} bits`,
    measure: (world: World, system: System, files: Files) => storm(world, system, files.box[key], files.edge),
  })),
  { name: "a route with a hashed password and 100,000 subscriptions reconnects", measure: reconnect },
];

export async function run(options: SuiteOptions): Promise<Report> {
  leaveOutIf(whyNoCertificates());
  const systems = { nats: tunedNatsServer(), isthmus: isthmus(options.isthmus[0], options.env) };
  await using scratch = new World();
  const authority = new Authority(scratch.dir, "ours");
  const boxTls = (holder: string, key: string) => ({
    ...authority.tls(holder, { key }),
    verify: true,
    timeout: 2,
  });
  const files: Files = {
    box: { "rsa:2048": boxTls("box", "rsa:2048"), "rsa:4096": boxTls("strong-box", "rsa:4096") },
    edge: authority.tls("edge"),
    chainOf: makeChain(scratch.dir, 99, "P-521"),
  };
  const rows: Ratio[] = [];
  for (const { name, measure } of selected(CASES, options.only)) {
    const millis = both<number[]>(() => []);
    for (let round = 1; round <= (options.quick ? 1 : 3); round++)
      for (const system of ["nats", "isthmus"] as const) {
        progress(`logins: ${name}, round ${round}`);
        await using world = new World();
        millis[system].push(await measure(world, systems[system], files));
      }
    rows.push(ratioOf(name, "ms", "lower", millis.nats, millis.isthmus));
  }
  return { text: ratiosTable(rows, options.markdown), figures: rows, failures: [] };
}

async function longestRequest(world: World, system: System, files: Files, length: number): Promise<number> {
  const ports = freePorts();
  const gateway = { name: "A", listen: loopback(ports.gateway), tls: files.box["rsa:2048"] };
  await start(world, "BOX", system, { gateway }, ports);
  const [client, service] = [await world.client("BOX"), await world.client("BOX")];
  await serve(service, "service");
  let isOver = false;
  const attack = strangers(ports.gateway, files.chainOf(length), 20, ATTACK_SECONDS).finally(() => {
    isOver = true;
  });
  let longest = 0;
  while (!isOver) {
    const from = performance.now();
    await client.request("service", "", { timeout: 30_000 });
    longest = Math.max(longest, performance.now() - from);
    await Bun.sleep(2);
  }
  await attack;
  return longest;
}

async function storm(world: World, system: System, box: JsonObject, edge: JsonObject): Promise<number> {
  const ports = freePorts();
  const leafnodes = {
    listen: loopback(ports.leaf),
    tls: { ...box, handshake_first: true },
    compression: "off",
    isolate_leafnode_interest: true,
  };
  await start(world, "BOX", system, { leafnodes }, ports);
  const from = performance.now();
  using _ = await edgeStorm(ports.leaf, edge, EDGES);
  return performance.now() - from;
}

/** Measures from a reset of the route until a new subscription at each server gets the other's messages. */
async function reconnect(world: World, system: System): Promise<number> {
  const password = Bun.password.hashSync("secret", { algorithm: "bcrypt", cost: 11 }).replace("$2b$", "$2a$");
  const ports = [freePorts(), freePorts()] as const;
  const tap = new LinkTap(ports[0].route);
  using _ = { [Symbol.dispose]: () => tap.close() };
  tap.dialerAt = () => "";
  for (const [side, own] of ports.entries()) {
    const routes = side === 0 ? [] : [`nats-route://route:secret@${loopback(tap.port)}`];
    const cluster = { name: "C", listen: loopback(own.route), authorization: { user: "route", password } };
    await start(world, `BOX${side}`, system, { cluster: { ...cluster, routes } }, own);
    const { link } = await connectRaw(own.client);
    const lines = numbers(SUBSCRIPTIONS).map((i) => `SUB orders.of.side${side}.number${i} ${i}\r\n`);
    link.send(lines.join(""));
    await link.barrier();
  }
  const clients = await world.clients();
  await allReach(...clients);
  const from = performance.now();
  tap.cut();
  await Promise.all([reaches(clients[0]!, clients[1]!), reaches(clients[1]!, clients[0]!)]);
  return performance.now() - from;
}
