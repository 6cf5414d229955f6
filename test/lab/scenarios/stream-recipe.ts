// The lists, consumers and streams of docs/how-to/jetstream.md, as the page has them, and the region east
// that uses them.

import type { NatsConnection } from "@nats-io/transport-node";
import { parse } from "yaml";
import type { JsonObject } from "../member.ts";
import { routesLinked } from "../monitoring/routez.ts";
import { blocksOf, readPage, sectionOf } from "../page.ts";
import { loopback as at, freePort } from "../ports.ts";
import { loginOf } from "../topology/description.ts";
import type { World } from "../topology/world.ts";
import { until } from "../wait.ts";

export const ACCOUNT = "SHOP";

const PAGE = readPage("docs/how-to/jetstream.md");

type Lists = { allow: string[]; deny?: string[] };
type Directions = Record<"import" | "export", Lists>;

/** The account's rules in the first YAML block behind this heading. */
function rulesBehind<Rules>(heading: string): Rules {
  const { text } = blocksOf(sectionOf(PAGE, heading)).find(({ marks }) => marks[0] === "yaml")!;
  return parse(text).gateway.gateways[0].accounts[ACCOUNT];
}

export const TRUSTING = rulesBehind<Lists>("Let only streams cross");
export const OFFERING = rulesBehind<Directions>("It reads or mirrors your stream");
export const READING = rulesBehind<Directions>("You read or copy its stream");

function joined(way: keyof Directions): Lists {
  const both = [OFFERING[way], READING[way]];
  return { allow: both.flatMap(({ allow }) => allow), deny: both.flatMap(({ deny = [] }) => deny) };
}
export const BOTH: Directions = { import: joined("import"), export: joined("export") };

/** A JSON file of the page, as text. */
export function fileOf(name: string): string {
  return blocksOf(PAGE).find(({ marks }) => marks.includes(`file=${name}`))!.text;
}

export interface Region {
  readonly name: string;
  /** The port of its sidecar's gateway listener. */
  readonly port: number;
  /** The number of its nats-servers; 1 if absent. */
  readonly servers?: number;
}

/** Starts nats-servers with JetStream and their sidecar, and returns a client of the last nats-server. The
 *  sidecar is connected to the first. `rules` are those for the other region. */
export async function runRegion(
  world: World,
  { name, port, servers = 1 }: Region,
  other: Region,
  rules: JsonObject,
  flags: JsonObject = { js_api_reply_v2: true },
): Promise<NatsConnection> {
  const leaf = at(freePort());
  const { user, pass: password } = loginOf(ACCOUNT);
  const addresses = Array.from({ length: servers }, () => at(freePort()));
  const routes = addresses.map((address) => `nats://${address}`);
  const members = addresses.map((listen, i) =>
    world.add(`${name}-${i + 1}`, "2.15", {
      cluster: servers === 1 ? undefined : { name: name.toUpperCase(), listen, routes },
      leafnodes: { listen: i === 0 ? leaf : at(freePort()), no_advertise: true },
      jetstream: { domain: name, store_dir: `${world.dir}/${name}-${port}-${i}` },
      feature_flags: flags,
      accounts: { [ACCOUNT]: { users: [{ user, password }], jetstream: "enabled" }, SYS: {} },
      system_account: "SYS",
    }),
  );
  await world.startAll(members);
  await routesLinked(members);
  const entry = { name: other.name, urls: [`nats://${at(other.port)}`], accounts: { [ACCOUNT]: rules } };
  await world.run(`${name}-sidecar`, "isthmus", {
    accounts: [ACCOUNT],
    gateway: { name, listen: at(port), gateways: [entry] },
    leafnodes: { remotes: [{ urls: [`nats-leaf://${user}:${password}@${leaf}`], account: ACCOUNT }] },
  });
  const client = await world.client(`${name}-${servers}`, { account: ACCOUNT });
  const hasLeader = async () => {
    const response = await client.request("$JS.API.STREAM.NAMES", "", { timeout: 500 });
    return response.json<{ error?: object }>().error === undefined;
  };
  await until(`JetStream of ${name} has a leader`, hasLeader, 40_000);
  return client;
}

/** Sends a request to the JetStream API of the client's own region; throws its error. */
async function request(client: NatsConnection, subject: string, body: object): Promise<void> {
  const response = await client.request(`$JS.API.${subject}`, JSON.stringify(body), { timeout: 10_000 });
  const { error } = response.json<{ error?: { description: string } }>();
  if (error !== undefined) throw new Error(`${subject}: ${error.description}`);
}

export function addStream(client: NatsConnection, config: JsonObject): Promise<void> {
  return request(client, `STREAM.CREATE.${config["name"]}`, config);
}

export function addConsumer(client: NatsConnection, stream: string, config: JsonObject): Promise<void> {
  return request(client, `CONSUMER.CREATE.${stream}.${config["durable_name"]}`, {
    stream_name: stream,
    config,
  });
}
