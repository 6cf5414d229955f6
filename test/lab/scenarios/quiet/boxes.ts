// The deployment `boxes` of `bun run lab quiet`, which has the settings of docs/tutorials/gateway-box.md, and
// the changes of docs/how-to/boxes.md.
//
//   four edge servers ── leaf nodes ──▶ east1, east2 ◀══ gateways ══▶ west1, west2, west3 with JetStream

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { jetstreamManager } from "@nats-io/jetstream";
import { Authority } from "../../certificates.ts";
import type { JsonObject, Member } from "../../member.ts";
import { commandAt } from "../../monitoring/commands.ts";
import { monitor } from "../../monitoring/endpoints.ts";
import { loopback } from "../../ports.ts";
import { accountsOf, type ClusterSpec, loginOf } from "../../topology/description.ts";
import { socketOf, withUsers } from "../../topology/sidecars.ts";
import { type ClientOptions, World } from "../../topology/world.ts";
import { Flow } from "../../traffic/flow.ts";
import { hasMetaLeader } from "../../traffic/jetstream.ts";
import { until } from "../../wait.ts";
import type { Setup } from "./watch.ts";

/** The last two have no `server_name`, so they get a new name at each start. */
const EDGES = ["edge-1", "edge-2", "unnamed-1", "unnamed-2"];
const PINGS = { ping_interval: "2s" };
const DOMAIN = "hub";
const GATEWAY_LOGIN = { user: "gateway", password: "gateway-secret" };
const ORDER_MILLIS = 500;
/** A drain takes up to two minutes. */
const WAIT_MILLIS = 150_000;

export class Boxes implements AsyncDisposable {
  readonly world: World;
  readonly #authority: Authority;
  #orders: Timer | undefined;

  /** The edge servers use the first of the accounts. */
  constructor(private readonly accounts: readonly string[]) {
    const shared = { gateways: ["east", "west"], accounts, leafnodes: null, top: PINGS };
    const credentials = { east: Object.values(GATEWAY_LOGIN).join(":") };
    const clusters: ClusterSpec[] = [
      { ...shared, name: "east", kind: "isthmus", servers: 2, jetstream: "accounts" },
      { ...shared, name: "west", kind: "2.15", servers: 3, jetstream: true, domain: DOMAIN, credentials },
    ];
    this.world = new World({ clusters });
    this.#authority = new Authority(this.world.dir, "quiet");
  }

  async start(): Promise<void> {
    const { world } = this;
    for (const server of world.members()) await server.edit((config) => this.#configOf(server, config));
    for (const name of EDGES) this.#addEdge(name);
    await world.startAll();
    const account = this.accounts[0]!;
    const west = await world.client("west", { account, ...this.clientOptions("west") });
    await hasMetaLeader(world.members("west"), west);
    const { streams } = await jetstreamManager(west);
    const orders = { name: "ORDERS", subjects: ["orders.>"], num_replicas: 3, max_msgs: 100 };
    await until("the stream exists", () => streams.add(orders), WAIT_MILLIS);
    const edges = await Promise.all(EDGES.map((name) => world.client(name)));
    // A flow ends when its client closes.
    for (const edge of edges)
      new Flow(edge, [west], { everyMillis: 500, kind: "requests", inboxesMax: 20 }).start();
    this.#orders = setInterval(() => {
      for (const subject of ["orders.new", `$JS.${DOMAIN}.API.STREAM.INFO.ORDERS`])
        edges[0]!.request(subject).catch(() => {});
    }, ORDER_MILLIS);
  }

  /** A client knows all servers of its region, because each of them is restarted. */
  clientOptions(region: string): ClientOptions {
    const servers = this.world.members(region).map(({ clientUrl }) => clientUrl);
    const tls = { caFile: this.#authority.certificate };
    return { more: region === "east" ? { servers, tls } : { servers } };
  }

  get changes(): Pick<Setup, "steps" | "targets"> {
    const steps: Setup["steps"] = {
      "new account and user": (box) => this.#addAccountAndUser(box),
      "certificate renewal": (box) => this.#authority.renew(box.config["tls"] as JsonObject),
      "removal of both": (box) => reload(box, (config) => this.#withoutAdditions(config)),
      drain,
      "edge restart": (edge) => edge.restart(),
      upgrade: (box) => restart(box, "readyz"),
      "remote restart": (server) => restart(server, "healthz"),
    };
    const edges = EDGES.map((name) => this.world.member(name));
    return { steps, targets: { "edge restart": edges, "remote restart": this.world.members("west") } };
  }

  [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#orders);
    return this.world.close();
  }

  /** All listeners of a server share one certificate. */
  #configOf({ name, kind, ports }: Member, config: JsonObject): JsonObject {
    const tls = this.#authority.ownFiles(name);
    const gateway = { ...(config["gateway"] as JsonObject), authorization: GATEWAY_LOGIN, tls };
    if (kind !== "isthmus") return { ...config, gateway };
    const stateDir = join(this.world.dir, `${name}.state`);
    mkdirSync(stateDir);
    return {
      ...config,
      admin: socketOf(name),
      state_dir: stateDir,
      tls,
      jetstream: { enabled: false, domain: DOMAIN },
      leafnodes: { listen: loopback(ports.leaf), tls },
      cluster: { ...(config["cluster"] as JsonObject), tls },
      gateway: { ...gateway, tls: { ...tls, verify_cert_and_check_known_urls: true }, reject_unknown: true },
    };
  }

  #addEdge(name: string): void {
    const { user, pass } = loginOf(this.accounts[0]!);
    const urls = this.world
      .members("east")
      .map(({ ports }) => `tls://${user}:${pass}@${loopback(ports.leaf)}`);
    this.world.add(name, "2.15", {
      ...PINGS,
      server_name: name.startsWith("unnamed") ? undefined : name,
      leafnodes: { remotes: [{ urls, tls: { ca_file: this.#authority.certificate } }] },
    });
  }

  /** Each gets a client, which stays until its login is removed. */
  async #addAccountAndUser(box: Member): Promise<void> {
    const { user, pass: password } = loginOf("guest");
    await reload(box, (config) => {
      const accounts = { ...(config["accounts"] as JsonObject), ...accountsOf(["NEW"]) };
      return withUsers(this.accounts[0]!, { user, password })({ ...config, accounts });
    });
    const more = { ...this.clientOptions("east").more, servers: box.clientUrl, reconnect: false };
    for (const account of ["NEW", "guest"])
      (await this.world.client("east", { account, more })).subscribe("news", { callback: () => {} });
  }

  #withoutAdditions(config: JsonObject): JsonObject {
    const { NEW: _, ...accounts } = config["accounts"] as JsonObject;
    return withUsers(this.accounts[0]!)({ ...config, accounts });
  }
}

async function reload(box: Member, change: (config: JsonObject) => JsonObject): Promise<void> {
  const log = await box.reload(change);
  if (log.includes("Reload failed")) throw new Error(`${box.name}: ${log}`);
}

async function drain(box: Member): Promise<void> {
  const { code, err } = await commandAt(box, "drain");
  if (code !== 0) throw new Error(`${box.name} refuses the drain: ${err}`);
  await until(`${box.name} has stopped`, () => !box.running, WAIT_MILLIS);
  await restart(box, "readyz");
}

async function restart(server: Member, check: "readyz" | "healthz"): Promise<void> {
  await server.restart();
  await until(`${server.name} is ready`, () => monitor(server, check), WAIT_MILLIS);
}
