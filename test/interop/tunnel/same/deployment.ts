// Three regions of two nats-servers, with TLS, one JetStream and tunnels. They have the accounts of all
// shapes of imports, and those of the other tests.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { credsAuthenticator, type NatsConnection } from "@nats-io/transport-node";
import { HAS_STAND_IN, type JsonObject, type Kind, type Member } from "../../../lab/member.ts";
import { Operator } from "../../../lab/operator.ts";
import { freePorts, loopback } from "../../../lab/ports.ts";
import { findNatsCli, nats } from "../../../lab/tools/nats-cli.ts";
import { accountsOf, loginOf } from "../../../lab/topology/description.ts";
import { SuperCluster } from "../../../lab/topology/super-cluster.ts";
import { hasMetaLeader } from "../../../lab/traffic/jetstream.ts";
import { until } from "../../../lab/wait.ts";
import type { Measurable } from "../../sidecar/imports/measure.ts";
import { accountsBlock, signedAccounts } from "../../sidecar/imports/regions.ts";
import { SHAPES } from "../../sidecar/imports/shapes.ts";

export const REGIONS = ["east", "west", "north"] as const;

/** The limit for any one step. Six servers elect their leaders on a busy machine. */
export const WAIT_MILLIS = 60_000;

export interface Setup {
  readonly kind: Kind;
  readonly hasOperator: boolean;
}

/** `cluster_traffic: owner` and message tracing came with 2.11. */
export function isBefore211({ kind }: Setup): boolean {
  return kind === "2.10";
}

interface Accounts {
  /** The settings of the nats-servers, for each of REGIONS. */
  readonly tops: readonly JsonObject[];
  /** As the lines of gateways name it. */
  readonly systemAccount: string;
  /** By account: the file of its user. Empty with passwords. */
  readonly credentials: ReadonlyMap<string, string>;
}

export class Deployment implements Measurable {
  readonly shapes = SHAPES;
  readonly layout = { regions: REGIONS, sidecars: 0 } as const;
  readonly cluster: SuperCluster;
  readonly #clients = new Map<string, Promise<NatsConnection>>();
  #lastLogin: Promise<unknown> = Promise.resolve();

  private constructor(
    readonly setup: Setup,
    readonly dir: string,
    private readonly accounts: Accounts,
  ) {
    this.cluster = new SuperCluster({
      regions: REGIONS,
      kind: setup.kind,
      servers: 2,
      // With a stand-in the gateways are plain, which shows that the tests expect what gateways do.
      tunnels: HAS_STAND_IN ? 0 : setup.hasOperator ? "beside" : (region) => (region === "east" ? 2 : 1),
      isSecure: true,
      jetstream: true,
      // As across a WAN; a link as short as these would not compress by itself.
      gateway: { link: { compression: 3 } },
      systemAccount: accounts.systemAccount,
      top: (region, index, { leaf }) => ({
        ...accounts.tops[(REGIONS as readonly string[]).indexOf(region)],
        leafnodes: { listen: loopback(leaf) },
        // One shape names the domain.
        jetstream: {
          store_dir: join(dir, `${region}-${index}`),
          max_mem: 1e9,
          max_file: 4e9,
          domain: "west",
        },
      }),
    });
  }

  /** Starts nothing. Account APP has JetStream. So has OWNER, which replicates its streams itself. */
  static async create(setup: Setup): Promise<Deployment> {
    const dir = mkdtempSync(join(tmpdir(), "isthmus-same-"));
    const owner = isBefore211(setup) ? {} : { cluster_traffic: "owner" };
    return new Deployment(setup, dir, setup.hasOperator ? await signed(dir, owner) : withPasswords(owner));
  }

  async start(): Promise<void> {
    await this.cluster.start();
    await this.cluster.linked(WAIT_MILLIS);
    // A server's first API call can lose its response, as interest-races.test.ts shows. Each server
    // therefore makes its first call here, long before a test depends on a response.
    for (const { name } of this.cluster.servers()) {
      const client = await until(`APP logs in at ${name}`, () => this.connect(name), WAIT_MILLIS);
      await hasMetaLeader(this.cluster.servers(), client);
      await client.close();
    }
  }

  async close(): Promise<void> {
    await this.cluster[Symbol.asyncDispose]();
    rmSync(this.dir, { recursive: true });
  }

  sidecars(): Member[] {
    return [];
  }

  /** The one client of an account in a region, at its second nats-server. */
  client(region: string, account = "APP"): Promise<NatsConnection> {
    return this.#clients.getOrInsertComputed(`${region} ${account}`, () => {
      // One login after the other. With hundreds at once, this process signs its nonces too late for all.
      const logIn = () =>
        until(`${account} logs in`, () => this.connect(`${region}-2`, account), WAIT_MILLIS);
      const client = this.#lastLogin.then(logIn);
      this.#lastLogin = client;
      return client;
    });
  }

  /** A client of APP in each of REGIONS. */
  clients(): Promise<[NatsConnection, NatsConnection, NatsConnection]> {
    return Promise.all([this.client("east"), this.client("west"), this.client("north")]);
  }

  /** Connects a new client to the nats-server with this name. */
  async connect(server: string, account = "APP"): Promise<NatsConnection> {
    const file = this.accounts.credentials.get(account);
    if (file === undefined) return this.cluster.world.client(server, { account });
    const authenticator = credsAuthenticator(await Bun.file(file).bytes());
    return this.cluster.world.client(server, { more: { authenticator } });
  }

  /** Starts a nats-server that is a leaf node of APP in this region, and returns a client of it. */
  async leafClient(region: string): Promise<NatsConnection> {
    const { world } = this.cluster;
    const credentials = this.accounts.credentials.get("APP");
    const { user, pass } = loginOf("APP");
    const hub = loopback(this.cluster.servers(region)[0]!.ports.leaf);
    const remote =
      credentials === undefined
        ? { url: `nats://${user}:${pass}@${hub}` }
        : { url: `nats://${hub}`, credentials };
    await world.run(`leaf.${region}`, this.setup.kind, { leafnodes: { remotes: [remote] } }, freePorts());
    return world.client(`leaf.${region}`);
  }

  /** Runs the nats tool at the first server of a region, and returns its output. Throws if it fails. */
  async tool(region: string, account: string, ...args: string[]): Promise<string> {
    const file = this.accounts.credentials.get(account);
    const { user, pass } = loginOf(account);
    const login = file === undefined ? ["--user", user, "--password", pass] : ["--creds", file];
    const url = this.cluster.servers(region)[0]!.clientUrl;
    const all = [...login, "--timeout=20s", ...args];
    const { code, out, err } = await nats(findNatsCli()!, url, all, WAIT_MILLIS);
    if (code !== 0) throw new Error(`nats ${args.join(" ")} ended with ${code}:\n${out}\n${err}`);
    return out;
  }
}

function withPasswords(owner: JsonObject): Accounts {
  const own = (name: string, jetstream: JsonObject) => ({
    [name]: { ...(accountsOf([name])[name] as JsonObject), jetstream },
  });
  const others = { ...accountsOf(["SYS"]), ...own("APP", {}), ...own("OWNER", owner) };
  const tops = REGIONS.map((region) => ({ accounts: { ...accountsBlock(SHAPES, region), ...others } }));
  return { tops, systemAccount: "SYS", credentials: new Map() };
}

async function signed(dir: string, owner: JsonObject): Promise<Accounts> {
  const operator = await Operator.create(dir);
  const limits = { mem_storage: -1, disk_storage: -1, streams: -1, consumer: -1 };
  const others = [
    operator.system,
    await operator.renew(await operator.account("APP"), { limits }),
    await operator.renew(await operator.account("OWNER"), { limits, ...owner }),
  ];
  const { keys, tops } = await signedAccounts(operator, SHAPES, REGIONS);
  const credentials = new Map<string, string>();
  for (const account of [...others, ...keys.values()])
    credentials.set(account.name, await operator.credentialsFile(account, "user"));
  return { tops, systemAccount: operator.system.id, credentials };
}
