// Two pairs that share one file, beside a cluster in operator mode. The other region, south, has
// nats-server's gateways. The tests build on each other.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { connect, credsAuthenticator } from "@nats-io/transport-node";
import { commandFor, type JsonObject, type Member } from "../../lab/member.ts";
import { Operator } from "../../lab/operator.ts";
import { freePort, freePortForTwoPairs, loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { Flow } from "../../lab/traffic/flow.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";
import { commandLine } from "../../support/command-line.ts";

setDefaultTimeout(90_000);
guardProcesses();

const WITHIN_MILLIS = 30_000;
const [EAST, SOUTH, LEAF, SOUTH_GATEWAY] = [loopback(), loopback(), loopback(), loopback()];
const [FIRST, SECOND] = [freePortForTwoPairs(), freePort()];
const urlOf = (port: number) => `nats://${loopback(port)}`;

let world: World;
let a: Member;
let b: Member;
/** The accounts are named by their public keys, because south's gateways know them by these. */
let shop: string;
let billing: string;
let app: string;

async function startClusters(): Promise<void> {
  const operator = await Operator.create(world.dir);
  const [exporter, importer, other] = [
    await operator.account("SHOP"),
    await operator.account("BILLING"),
    await operator.account("APP"),
  ];
  [shop, billing, app] = [exporter.id, importer.id, other.id];
  await operator.renew(exporter, { exports: [{ type: "stream", subject: "orders.*" }] });
  await operator.renew(importer, { imports: [{ type: "stream", subject: "orders.*", account: shop }] });
  const files = {
    [`creds/${shop}`]: exporter,
    [`creds/${billing}`]: importer,
    [`creds/${app}`]: other,
    inspect: operator.system,
  };
  for (const [name, account] of Object.entries(files))
    cpSync(await operator.credentialsFile(account, "user"), join(world.dir, `${name}.creds`));
  const gateways = [
    { name: "east/1", url: urlOf(FIRST) },
    { name: "east@b/1", url: urlOf(FIRST + 10) },
  ];
  const run = (name: string, more: object) =>
    world.run(name, "2.15", JSON.stringify({ ...operator.config(), ...more }, null, 2));
  await run("east", { listen: EAST, leafnodes: { listen: LEAF } });
  await run("south", { listen: SOUTH, gateway: { name: "south", listen: SOUTH_GATEWAY, gateways } });
}

function configOf(name: string, port: number, pairs: JsonObject, ...more: JsonObject[]): JsonObject {
  const accounts = { [shop]: { export: { deny: ["orders.secret"] } }, [billing]: {}, [app]: {} };
  const gateways = [
    { name: "east", urls: [urlOf(FIRST), urlOf(SECOND)] },
    { name: "south", url: `nats://${SOUTH_GATEWAY}`, undivided: true, accounts },
  ];
  const remotes = [
    { credentials: `${world.dir}/creds/` },
    { credentials: `${world.dir}/inspect.creds`, inspect: true },
    ...more,
  ];
  return {
    admin: join(world.dir, `${port}.sock`),
    accounts: { [shop]: { limits: { max_payload: 1000 } }, [billing]: { limits: { max_payload: 1000 } } },
    gateway: { name, listen: loopback(port), reject_unknown: true, gateways },
    leafnodes: { remotes: remotes.map((remote) => ({ url: `nats-leaf://${LEAF}`, ...remote })) },
    pairs,
  };
}

/** Connects a client of the account to east, and another to south. */
function clientsOf(account: string) {
  const authenticator = credsAuthenticator(readFileSync(join(world.dir, `creds/${account}.creds`)));
  const client = (servers: string) => connect({ servers, authenticator, reconnect: false });
  return Promise.all([client(EAST), client(SOUTH)]);
}

const command = (...words: string[]) => commandLine([...words, "--admin", join(world.dir, `${FIRST}.sock`)]);
const statusOf = async (pair: string) => (await command("status", "--json", "--pair", pair)).stdout;
const reports = (pair: string, text: string) =>
  eventually(async () => expect(await statusOf(pair)).toContain(text), WITHIN_MILLIS);

describeWith("two pairs with one file, in operator mode", ["isthmus", "2.15"], () => {
  beforeAll(async () => {
    world = new World();
    await startClusters();
    const config = JSON.stringify(configOf("east/1", FIRST, { b: [billing, app] }));
    [a, b] = [world.add("a", "isthmus", config), world.add("b", "isthmus", config)];
    b.command = [...commandFor("isthmus"), "--pair", "b"];
    await world.startAll([a, b]);
  });
  afterAll(() => world?.close());

  test("a command reaches only the pair that it names", async () => {
    expect((await command("reload")).stderr).toContain("select another pair with --pair b");
    expect(await command("reload", "--pair", "b")).toMatchObject({ exitCode: 0, stderr: "" });
    await eventually(() => expect(b.log).toMatch(/POST \/-\/reload/), WITHIN_MILLIS);
    expect((await command("yield", "--pair", "c")).stderr).toContain("@c.sock cannot be reached");
  });

  test("a stream that is imported from another pair crosses once, and under the exporter's rules", async () => {
    const [exporters, importers] = [await clientsOf(shop), await clientsOf(billing)];
    const [publisher, subscriber] = [exporters[0], importers[1]];
    /** Waits until both pairs have forwarded all earlier interest and messages. */
    const settle = async () => {
      await Promise.all([publisher.flush(), subscriber.flush()]);
      await reaches(...exporters);
      await reaches(...importers);
    };
    const received: string[] = [];
    subscriber.subscribe("orders.*", { callback: (_, { subject }) => void received.push(subject) });
    await settle();
    publisher.publish("orders.secret");
    publisher.publish("orders.public");
    await settle();
    expect(received).toEqual(["orders.public"]);
    await Promise.all([...exporters, ...importers].map((client) => client.close()));
  });

  test("an imported stream stays in its region while the exporter's pair is stopped", async () => {
    const [exporters, importers] = [await clientsOf(shop), await clientsOf(billing)];
    await a.stop();
    // The pattern is wider than the import, so the cluster sends pair b the imported copy.
    const subscriptions = importers.map((client) => client.subscribe("orders.>"));
    await importers[0].flush();
    await reaches(...importers);
    exporters[0].publish("orders.public");
    await exporters[0].flush();
    await reaches(...importers);
    await importers[0].flush();
    const [east, south] = subscriptions.map((subscription) => subscription.getReceived());
    await Promise.all([a.start(), ...[...exporters, ...importers].map((client) => client.close())]);
    expect({ east, south }).toEqual({ east: 1, south: 0 });
  });

  test("a stream import between pairs is reported by name, until deny_imports covers its subjects", async () => {
    await reports("b", `from account ${shop} in pair a`);
    const denying = {
      account: billing,
      credentials: `${world.dir}/creds/${billing}.creds`,
      deny_imports: ["orders.*"],
    };
    const from = b.log.length;
    await b.reload(() => configOf("east/1", FIRST, { b: [billing, app] }, denying));
    await eventually(
      () => expect(b.log.slice(from)).toMatch(new RegExp(`connection created for account "${billing}"`)),
      WITHIN_MILLIS,
    );
    await eventually(
      async () => expect(await statusOf("b")).not.toContain("import between pairs"),
      WITHIN_MILLIS,
    );
  });

  test("an account reaches south through pair b, and without duplicates while that pair is removed", async () => {
    const [east, south] = await clientsOf(app);
    const flows = [Flow.steady(east, south), Flow.steady(south, east)];
    const allFlow = () => Promise.all(flows.map((flow) => flow.flows(10, WITHIN_MILLIS)));
    await allFlow();
    await a.reload(() => configOf("east/1", FIRST, {}));
    await reports("a", "account in two pairs");
    await allFlow();
    await b.stop();
    await allFlow();
    for (const flow of flows) expect(await flow.stop()).toMatchObject({ duplicated: 0, reordered: 0 });
  });

  test("a sidecar that divides the accounts among pairs differently is reported until both agree", async () => {
    await world.run("second", "isthmus", JSON.stringify(configOf("east/2", SECOND, { b: [app] })));
    await reports("a", "east/1 divides the accounts differently");
    await a.reload(() => configOf("east/1", FIRST, { b: [app] }));
    await eventually(async () => expect(await statusOf("a")).not.toContain("pairs differ"), WITHIN_MILLIS);
  });
});
