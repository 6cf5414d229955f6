// Runs each configuration example of the overview "Gateways and leaf nodes", with nats-servers as its peers.
// The files in ./overview are verbatim copies. A test fills in only addresses, files and missing accounts,
// and checks what the overview says about the example. Each test also runs with a nats-server in place of
// Isthmus, which confirms the expectations.

import { beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { credsAuthenticator, type NatsConnection } from "@nats-io/transport-node";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { LinkTap } from "../../lab/faults/link-tap.ts";
import {
  commandFor,
  describeKind,
  type JsonObject,
  type Kind,
  type Member,
  whyAbsent,
  whyNoIsthmus,
} from "../../lab/member.ts";
import { gatewayz, inbound } from "../../lab/monitoring/gatewayz.ts";
import { leafs } from "../../lab/monitoring/leafz.ts";
import { Operator } from "../../lab/operator.ts";
import { freePort, freePorts, loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { useWorld } from "../../lab/topology/sides.ts";
import type { Keys, World } from "../../lab/topology/world.ts";
import { allReach, collect, reaches, unique } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

const EXAMPLES_DIR = join(import.meta.dir, "overview");

/** The address of the hub in most examples. */
const HUB = "hub.example.com:7422";

interface Filling {
  /** What replaces each address and file name of the example. */
  readonly values: Readonly<Record<string, string>>;
  /** The accounts that the example names but does not define. Each gets a user with the same name. */
  readonly accounts?: readonly string[];
  readonly name?: string;
  readonly environment?: readonly string[];
}

/** What a test of one example works with. */
interface Trial {
  readonly world: World;
  /** What runs the example. */
  readonly kind: Kind;
  readonly authority: Authority;
  /** Starts a server with the example. Its name is "example" by default. */
  start(filling: Filling): Promise<Member>;
}

/** Returns the example with its values replaced. Throws if an address would still leave this machine. */
function filledIn(example: string, { values, accounts = [] }: Filling): string {
  let text = readFileSync(join(EXAMPLES_DIR, `${example}.conf`), "utf8");
  for (const [written, value] of Object.entries(values)) {
    if (!text.includes(written)) throw new Error(`${example}.conf does not contain ${written}`);
    text = text.replaceAll(written, value);
  }
  if (/example\.com|0\.0\.0\.0/.test(text)) throw new Error(`an address is not filled in: ${text}`);
  return accounts.length === 0 ? text : `${text}accounts: ${JSON.stringify(accountsOf(...accounts))}\n`;
}

function accountsOf(...names: readonly string[]): JsonObject {
  return Object.fromEntries(names.map((name) => [name, { users: [{ user: name, password: "secret" }] }]));
}

/** Starts a server with a text in nats-server's syntax. Isthmus recognizes it by the file's extension. */
async function startExample(world: World, kind: Kind, text: string, filling: Filling): Promise<Member> {
  const { name = "example", environment = [] } = filling;
  const ports = freePorts();
  const listeners = `listen: "${loopback(ports.client)}"\nhttp: "${loopback(ports.monitor)}"\n`;
  const config = `server_name: ${name}-server\n${listeners}${text}`;
  const member = world.add(name, kind, config, ports);
  member.startFile = join(world.dir, `${name}.conf`);
  await Bun.write(member.startFile, config);
  member.command = ["env", ...environment, ...commandFor(kind)];
  await member.start();
  return member;
}

function clientOf(world: World, server: string, account: string): Promise<NatsConnection> {
  return world.client(server, { more: { user: account, pass: "secret" } });
}

/** Starts a nats-server that accepts leaf nodes, and returns its address for them. */
async function startHub(world: World, leafnodes: JsonObject = {}, keys: Keys = {}): Promise<string> {
  const listen = loopback();
  await world.run("hub", "2.15", { leafnodes: { listen, ...leafnodes }, ...keys });
  return listen;
}

/** Starts a nats-server as a cluster of its own, with a gateway. */
function startRegion(world: World, name: string, gateway: JsonObject): Promise<Member> {
  return world.run(name, "2.15", { server_name: `${name}-1`, gateway: { name, ...gateway } });
}

function dialing(name: string, address: string): JsonObject {
  return { gateways: [{ name, url: `nats://${address}` }] };
}

/** Checks that a message does not get from one client to another. `relay` must reach `to`, and be reached by
 *  `from`, over the connections that the message would take, so that the message cannot be merely late. */
async function expectApart(from: NatsConnection, relay: NatsConnection, to: NatsConnection): Promise<void> {
  const subject = unique("apart");
  const [atRelay, atEnd] = [await collect(relay, subject), await collect(to, subject)];
  await reaches(relay, to);
  await reaches(from, relay);
  from.publish(subject);
  await atRelay.has(1);
  await reaches(relay, to);
  expect(atEnd.count).toBe(0);
}

function certificateFiles(tls: JsonObject, holder: string): Record<string, string> {
  return {
    [`./certs/${holder}-cert.pem`]: String(tls["cert_file"]),
    [`./certs/${holder}-key.pem`]: String(tls["key_file"]),
    "./certs/ca.pem": String(tls["ca_file"]),
  };
}

/** An operator with an account for a leaf node, and the file with that leaf node's credentials. */
async function operated(world: World) {
  const operator = await Operator.create(world.dir);
  const account = await operator.account("AT_HUB");
  const credentials = new TextEncoder().encode(await operator.credentials(account, "client"));
  return {
    keys: operator.config(),
    account,
    file: await operator.credentialsFile(account, "leaf"),
    clientAt: (hub: string) =>
      world.client(hub, { more: { authenticator: credsAuthenticator(credentials) } }),
  };
}

async function gatewayConnectsRegions({ world, start }: Trial): Promise<void> {
  const [east, europe] = [loopback(), loopback()];
  await startRegion(world, "us-east", { listen: east });
  await startRegion(world, "eu-west", { listen: europe });
  const values = {
    "0.0.0.0:7222": loopback(),
    // Nothing listens at the first URL, so the second one must be used.
    "gateway1.us-east.example.com:7222": loopback(),
    "gateway2.us-east.example.com:7222": east,
    "gateway1.eu-west.example.com:7222": europe,
  };
  const west = await start({ values });
  const [here, ...others] = await world.clients(["example", "us-east", "eu-west"]);
  for (const other of others) await allReach(here!, other);
  const sent = async () => (await gatewayz(west)).outbound_gateways!["us-east"]!.connection!.out_bytes;
  const before = await sent();
  here!.publish(unique("unwanted"), new Uint8Array(100_000));
  await reaches(here!, others[0]!);
  expect((await sent()) - before).toBeLessThan(100_000);
}

async function gatewayRequiresCertificates({ world, start, authority }: Trial): Promise<void> {
  const [west, east] = [loopback(), loopback()];
  await startRegion(world, "us-east", { listen: east, tls: authority.tls("east") });
  const example = await start({
    values: {
      "0.0.0.0:7222": west,
      "[...]": `[{name: "us-east", url: "nats://${east}"}]`,
      ...certificateFiles(authority.tls("west"), "gateway"),
    },
  });
  await allReach(...(await world.clients(["example", "us-east"])));
  const foreign = { ...new Authority(world.dir, "foreign").tls("stranger"), ca_file: authority.certificate };
  for (const [name, keys] of Object.entries({ plain: {}, stranger: { tls: foreign } })) {
    const logged = example.logFromNow();
    const refused = await startRegion(world, name, {
      listen: loopback(),
      ...dialing("us-west", west),
      ...keys,
    });
    await eventually(() => expect(logged()).toMatch(/TLS .*handshake/i));
    expect(await inbound(example, name)).toEqual([]);
    await refused.stop();
  }
}

async function gatewayRejectsUnknown({ world, start }: Trial): Promise<void> {
  const port = freePort();
  const balancer = new LinkTap(port);
  using _ = { [Symbol.dispose]: () => balancer.close() };
  const [europe, asia] = [loopback(), loopback()];
  await startRegion(world, "production-eu", { listen: europe });
  await startRegion(world, "production-ap", { listen: asia });
  const example = await start({
    values: {
      "0.0.0.0:7222": loopback(port),
      "gateway.prod-us.example.com:7222": loopback(balancer.port),
      "gw1.prod-eu.example.com:7222": europe,
      "gw1.prod-ap.example.com:7222": asia,
    },
  });
  const [here, ...others] = await world.clients(["example", "production-eu", "production-ap"]);
  for (const other of others) await allReach(here!, other);
  // The regions know no other address of the example than the one that it advertises.
  const { outbound_gateways } = await gatewayz(world.member("production-eu"));
  expect(outbound_gateways?.["production-us"]?.connection).toMatchObject({ port: balancer.port });
  const gateway = { listen: loopback(), ...dialing("production-us", loopback(port)) };
  const unknown = await startRegion(world, "staging", gateway);
  await eventually(() => expect(unknown.log).toMatch(/Connection to gateway "production-us" rejected/));
  expect(await inbound(example, "staging")).toEqual([]);
}

async function hubBindsUsersToAccounts({ world, start }: Trial): Promise<void> {
  const listen = loopback();
  const hub = await start({ values: { "0.0.0.0:7422": listen }, accounts: ["ACCOUNT1", "ACCOUNT2"] });
  const spoke = (name: string, login: string) =>
    world.run(name, "2.15", { leafnodes: { remotes: [{ url: `nats-leaf://${login}@${listen}` }] } });
  await spoke("one", "leaf1:password1");
  await spoke("two", "leaf2:password2");
  const [one, two] = await world.clients(["one", "two"]);
  const atHub = [await clientOf(world, "example", "ACCOUNT1"), await clientOf(world, "example", "ACCOUNT2")];
  const subject = unique("first");
  const atOther = await collect(two!, subject);
  await allReach(two!, atHub[1]!);
  one!.publish(subject);
  await allReach(one!, atHub[0]!);
  await reaches(atHub[1]!, two!);
  expect(atOther.count).toBe(0);
  const intruder = await spoke("intruder", "leaf1:password2");
  await eventually(() => expect(intruder.log).toMatch(/Authorization Violation/));
  const accounts = (await leafs(hub)).map(({ account }) => account);
  expect(accounts.sort()).toEqual(["ACCOUNT1", "ACCOUNT2"]);
}

async function spokeLogsIn({ world, start }: Trial): Promise<void> {
  const users = [{ user: "leaf1", password: "password1", account: "ACCOUNT1" }];
  const hub = await startHub(world, { authorization: { users } }, { accounts: accountsOf("ACCOUNT1") });
  // The overview's web page took the password and the host for an e-mail address, and hid them.
  await start({ values: { "[email\u00a0protected]:7422": `password1@${hub}` }, accounts: ["LOCAL_ACCOUNT"] });
  await allReach(await clientOf(world, "example", "LOCAL_ACCOUNT"), await clientOf(world, "hub", "ACCOUNT1"));
}

async function credentialsBindAccounts({ world, start }: Trial): Promise<void> {
  const { keys, account, file, clientAt } = await operated(world);
  const hub = await startHub(world, {}, keys);
  await start({ values: { [HUB]: hub, "./leaf.creds": file }, accounts: ["EDGE_USERS"] });
  await allReach(await clientOf(world, "example", "EDGE_USERS"), await clientAt("hub"));
  expect(await leafs(world.member("hub"))).toMatchObject([{ account: account.id }]);
}

async function spokeUsesTls({ world, start, authority }: Trial): Promise<void> {
  const files = certificateFiles(authority.tls("leaf"), "leaf");
  const hub = await startHub(world, { tls: { ...authority.tls("hub"), verify: true } });
  const spoke = await start({ values: { [HUB]: hub, ...files } });
  await allReach(...(await world.clients(["example", "hub"])));
  await world.member("hub").stop();
  const logged = spoke.logFromNow();
  const tls = new Authority(world.dir, "foreign").tls("impostor");
  const impostor = await world.run("impostor", "2.15", { leafnodes: { listen: hub, tls } });
  await eventually(() => expect(logged()).toMatch(/certificate/));
  expect(await leafs(impostor)).toEqual([]);
}

async function spokeUsesWebSocket({ world, start, authority }: Trial): Promise<void> {
  const listen = loopback();
  await startHub(world, {}, { websocket: { listen, tls: authority.tls("hub") } });
  // The example has no ca_file, so the authority must be among those of the system.
  const environment = [`SSL_CERT_FILE=${authority.certificate}`];
  await start({ values: { "hub.example.com": listen }, environment });
  await allReach(...(await world.clients(["example", "hub"])));
}

async function spokeCompresses({ world, start }: Trial): Promise<void> {
  const spoke = await start({ values: { [HUB]: await startHub(world, { compression: "s2_fast" }) } });
  await allReach(...(await world.clients(["example", "hub"])));
  // s2_auto chooses its level by the round-trip time, which depends on how busy this machine is.
  expect(await leafs(spoke)).toMatchObject([{ compression: expect.stringMatching(/^s2_/) }]);
  expect(await leafs(world.member("hub"))).toMatchObject([{ compression: "s2_fast" }]);
}

async function spokeIsIsolated({ world, kind, start }: Trial): Promise<void> {
  // nats-server knows the key only by its other name.
  const spelling = kind === "isthmus" ? {} : { "isolated:": "request_isolation:" };
  for (const hubKind of ["2.15", "isthmus"] as const) {
    const listen = loopback();
    await world.run("hub", hubKind, { leafnodes: { listen } });
    await world.run("other", "2.15", { leafnodes: { remotes: [{ url: `nats://${listen}` }] } });
    const spoke = await start({ values: { [HUB]: listen, ...spelling } });
    await start({ values: { [HUB]: listen, ...spelling }, name: "second" });
    const [here, hub, other, second] = await world.clients(["example", "hub", "other", "second"]);
    for (const client of [here!, other!, second!]) await allReach(client, hub!);
    await expectApart(other!, hub!, here!);
    await expectApart(second!, hub!, here!);
    await expectApart(here!, hub!, second!);
    await collect(other!, "of.other");
    await reaches(hub!, other!);
    await collect(hub!, "of.hub");
    await reaches(here!, hub!);
    const interest = (await leafs(spoke, "?subs=1"))[0]!.subscriptions_list;
    expect(interest).toContain("of.hub");
    expect(interest).not.toContain("of.other");
    await world.clear();
  }
}

async function spokeFailsOver({ world, start }: Trial): Promise<void> {
  const { keys, file, clientAt } = await operated(world);
  const values: Record<string, string> = { "/etc/nats/leaf.creds": file };
  const hubs: Member[] = [];
  for (const name of ["hub1", "hub2", "hub3"]) {
    const listen = loopback();
    values[`${name}.example.com:7422`] = listen;
    hubs.push(await world.run(name, "2.15", { ...keys, leafnodes: { listen } }));
  }
  const spoke = await start({ values, accounts: ["EDGE"] });
  const edge = await clientOf(world, "example", "EDGE");
  const orders = await collect(edge, "orders");
  for (let count = 1; count <= hubs.length; count++) {
    const hub = await until("the spoke has a running hub", async () => {
      const [link] = await leafs(spoke);
      return hubs.find(({ name, running }) => running && name === link?.name);
    });
    const client = await clientAt(hub.name);
    await allReach(client, edge);
    client.publish("orders");
    await orders.has(count);
    await hub.kill();
  }
}

const CLAIMS: readonly (readonly [example: string, claim: string, check: (trial: Trial) => Promise<void>])[] =
  [
    ["gateway", "messages cross to both regions, and only if there is interest", gatewayConnectsRegions],
    ["gateway-tls", "a region needs a certificate from the authority", gatewayRequiresCertificates],
    [
      "gateway-remotes",
      "regions dial the advertised address, and others are rejected",
      gatewayRejectsUnknown,
    ],
    ["hub", "each user joins its own account, and a wrong password is refused", hubBindsUsersToAccounts],
    ["spoke", "the local account is connected to the account of the user", spokeLogsIn],
    ["account-binding", "messages appear in the account of the credentials", credentialsBindAccounts],
    ["leaf-tls", "the spoke presents its certificate and verifies the hub's", spokeUsesTls],
    ["websocket", "the spoke connects over a secure WebSocket", spokeUsesWebSocket],
    ["compression", "S2 compression is negotiated", spokeCompresses],
    ["isolation", "the spoke gets neither interest nor messages from other spokes", spokeIsIsolated],
    ["leaf-credentials", "the spoke fails over to each hub and restores its subscriptions", spokeFailsOver],
  ];

test("every example has a test", () => {
  expect(CLAIMS.map(([example]) => `${example}.conf`).sort()).toEqual(readdirSync(EXAMPLES_DIR).sort());
});

for (const kind of ["2.15", "isthmus"] as const) {
  const why = whyNoCertificates() ?? whyAbsent("2.15") ?? whyNoIsthmus();
  describeUnless(why, `${describeKind(kind)} with the example`, () => {
    const world = useWorld("each");
    let authority: Authority;
    beforeAll(() => {
      authority = new Authority(world.dir, "authority");
    });

    test.each([...CLAIMS])("%s: %s", async (example, _claim, check) => {
      const start = (filling: Filling) => startExample(world, kind, filledIn(example, filling), filling);
      await check({ world, kind, authority, start });
    });
  });
}
