// Clusters of nats-servers with the accounts of some shapes, joined by sidecars or by their own gateways.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { credsAuthenticator, type NatsConnection } from "@nats-io/transport-node";
import type { JsonObject, Kind, Member } from "../../../lab/member.ts";
import { type AccountKeys, Operator } from "../../../lab/operator.ts";
import { Pair } from "../../../lab/scenarios/pair/pair.ts";
import type { ClusterSpec, LeafLink } from "../../../lab/topology/description.ts";
import { CABLED, socketOf } from "../../../lab/topology/sidecars.ts";
import { World } from "../../../lab/topology/world.ts";
import { until } from "../../../lab/wait.ts";
import type { Shape, ShapeImport } from "./shapes.ts";

export interface Layout {
  readonly kind: Kind;
  readonly regions: readonly string[];
  /** Sidecars in each region; with 0 the nats-servers have gateways. */
  readonly sidecars: 0 | 1 | 2;
  /** nats-servers in each region. */
  readonly servers: 1 | 2;
  readonly hasOperator: boolean;
}

const SMALLEST: Layout = {
  kind: "2.15",
  regions: ["east", "west"],
  sidecars: 1,
  servers: 1,
  hasOperator: false,
};

const INSPECTOR_PERMISSIONS = { publish: ["$SYS.REQ.SERVER.*.ACCOUNTZ"], subscribe: ["_ISTHMUS.>"] };

/** Account A of the first shape is A0. */
export function accountsOf(shapes: readonly Shape[], { crossing = false } = {}): string[] {
  return shapes.flatMap(({ imports, stays }, id) =>
    [...new Set(["A", ...imports.flatMap(({ from, by }) => [from, by])])]
      .filter((letter) => !crossing || letter !== stays)
      .map((letter) => letter + id),
  );
}

/** The `accounts` of a region's nats-servers, with passwords. */
export function accountsBlock(shapes: readonly Shape[], region: string): JsonObject {
  const users = [{ user: "inspector", password: "secret", permissions: INSPECTOR_PERMISSIONS }];
  const accounts = accountsOf(shapes).map((name) => {
    const { shape, id, exports, imports } = trafficOf(shapes, name, region);
    const account = {
      users: [{ user: `${name}-user`, password: `${name}-pass` }],
      exports: exports.map(({ type, subject, isStreamed }) => ({
        [type]: subject,
        response_type: isStreamed && "stream",
      })),
      imports: imports.map(({ type, from, subject, to, prefix }) => ({
        [type]: { account: from + id, subject },
        to,
        prefix,
      })),
      mappings: shape.mappings?.(region),
      jetstream: shape.mirror && "enabled",
    };
    return [name, account];
  });
  return { SYS: { users }, ...Object.fromEntries(accounts) };
}

export class Regions {
  world!: World;
  readonly #dir = mkdtempSync(join(tmpdir(), "isthmus-regions-"));
  readonly #credentials = new Map<string, string>();
  readonly #clients = new Map<string, Promise<NatsConnection>>();
  #lastLogin: Promise<NatsConnection> | undefined;

  private constructor(
    readonly layout: Layout,
    readonly shapes: readonly Shape[],
  ) {}

  /** Does not wait for connections. */
  static async start(shapes: readonly Shape[], changes: Partial<Layout> = {}): Promise<Regions> {
    const all = new Regions({ ...SMALLEST, ...changes }, shapes);
    const { regions, hasOperator } = all.layout;
    const tops = hasOperator
      ? await all.#signAccounts()
      : regions.map((region) => ({ accounts: accountsBlock(shapes, region), system_account: "SYS" }));
    all.world = await World.start({
      clusters: regions.flatMap((region, at) => all.#clustersOf(region, tops[at]!)),
      links: regions.flatMap((region) => all.#linksOf(region)),
    });
    return all;
  }

  async close(): Promise<void> {
    await this.world.close();
    for (const region of this.layout.regions)
      for (const name of this.#sidecarNames(region)) rmSync(socketOf(name), { force: true });
    rmSync(this.#dir, { recursive: true });
  }

  sidecars(region: string): Member[] {
    return this.#sidecarNames(region).map((name) => this.world.member(name));
  }

  /** The sidecars of a region, once they agree on the active one and lack nothing. */
  async pair(region: string): Promise<Pair> {
    const accounts = accountsOf(this.shapes);
    const pair = new Pair(this.world, { ...CABLED, accounts, east: this.#sidecarNames(region) });
    // While a busy machine starts hundreds of connections, the pair may change its roles more than once.
    await until("the pair has settled", () => pair.settled().then(() => true), 90_000);
    return pair;
  }

  /** The one client of an account in a region, at its last nats-server. */
  client(region: string, account: string): Promise<NatsConnection> {
    const key = `${region} ${account}`;
    if (!this.#clients.has(key)) {
      // One login after the other. With hundreds at once, this process signs its nonces too late for all.
      const logIn = () => until(`${key} logs in`, () => this.#connect(region, account), 40_000);
      this.#lastLogin = this.#lastLogin?.then(logIn) ?? logIn();
      this.#clients.set(key, this.#lastLogin);
    }
    return this.#clients.get(key)!;
  }

  async #connect(region: string, account: string): Promise<NatsConnection> {
    const file = this.#credentials.get(account);
    const index = this.layout.servers - 1;
    if (file === undefined) return this.world.client(region, { account, index });
    const authenticator = credsAuthenticator(await Bun.file(file).bytes());
    return this.world.client(region, { index, more: { authenticator } });
  }

  #sidecarNames(region: string): string[] {
    return Array.from({ length: this.layout.sidecars }, (_, at) => `${region}/${at + 1}`);
  }

  #clustersOf(region: string, top: JsonObject): ClusterSpec[] {
    const { kind, servers, sidecars, regions } = this.layout;
    const jetstream = this.shapes.some(({ mirror }) => mirror !== undefined);
    const cluster = { name: region, kind, servers, jetstream, top };
    // Gateways make one JetStream of all regions.
    if (sidecars === 0)
      return [{ ...cluster, domain: "west", gateways: regions.filter((other) => other !== region) }];
    const accounts = accountsOf(this.shapes, { crossing: true });
    const sidecar = (name: string): ClusterSpec => ({
      name,
      kind: "isthmus",
      accounts,
      gateways: regions.flatMap((each) => this.#sidecarNames(each)).filter((other) => other !== name),
      top: { admin: socketOf(name) },
    });
    return [{ ...cluster, domain: region }, ...this.#sidecarNames(region).map(sidecar)];
  }

  #linksOf(region: string): LeafLink[] {
    const loginOf = (account: string, login: string, remote: JsonObject = {}) => {
      const credentials = this.#credentials.get(account);
      return credentials === undefined ? { login, remote } : { remote: { ...remote, credentials } };
    };
    return this.#sidecarNames(region).flatMap((from) => [
      { from, to: region, ...loginOf("SYS", "inspector:secret", { inspect: true }) },
      ...accountsOf(this.shapes, { crossing: true }).map((account) => ({
        from,
        to: region,
        account,
        ...loginOf(account, `${account}-user:${account}-pass`),
      })),
    ]);
  }

  /** Returns the settings of each region's nats-servers. */
  async #signAccounts(): Promise<JsonObject[]> {
    const operator = await Operator.create(this.#dir);
    const { publish, subscribe } = INSPECTOR_PERMISSIONS;
    const permissions = { pub: { allow: publish }, sub: { allow: subscribe } };
    this.#credentials.set("SYS", await operator.credentialsFile(operator.system, "inspect", { permissions }));
    const { keys, tops } = await signedAccounts(operator, this.shapes, this.layout.regions);
    for (const [name, account] of keys)
      this.#credentials.set(name, await operator.credentialsFile(account, "user"));
    return tops;
  }
}

/** The same accounts as `accountsBlock`, under an operator. Returns their keys by name, which all regions
 *  share, and the settings of each region's nats-servers. */
export async function signedAccounts(
  operator: Operator,
  shapes: readonly Shape[],
  regions: readonly string[],
) {
  const keys = new Map<string, AccountKeys>();
  for (const name of accountsOf(shapes)) keys.set(name, await operator.account(name));
  const tops: JsonObject[] = [];
  // Signatures are dear, and most accounts are the same in all regions.
  const signed = new Map<string, JsonObject>();
  for (const region of regions) {
    for (const [name, account] of keys) {
      const claims = claimsOf(trafficOf(shapes, name, region), region, keys);
      if (!Bun.deepEquals(claims, signed.get(name))) await operator.renew(account, claims);
      signed.set(name, claims);
    }
    tops.push(operator.config());
  }
  return { keys, tops };
}

interface Traffic {
  readonly shape: Shape;
  readonly id: number;
  readonly exports: readonly ShapeImport[];
  readonly imports: readonly ShapeImport[];
}

/** A third region has the imports of west. */
function trafficOf(shapes: readonly Shape[], account: string, region: string): Traffic {
  const id = Number(account.slice(1));
  const shape = shapes[id]!;
  const here = shape.imports.filter(
    (each) => (each.in ?? region) === region || (each.in === "west" && region !== "east"),
  );
  const exports = here.filter(({ from }) => from === account[0]);
  return { shape, id, exports, imports: here.filter(({ by }) => by === account[0]) };
}

function claimsOf({ shape, id, exports, imports }: Traffic, region: string, keys: Map<string, AccountKeys>) {
  const mappings = Object.entries(shape.mappings?.(region) ?? {});
  const claims = {
    exports: exports.map(({ type, subject, isStreamed }) => ({
      type,
      subject,
      response_type: isStreamed && "Stream",
    })),
    imports: imports.map(({ type, from, subject, to, prefix }) => ({
      type,
      subject,
      account: keys.get(from + id)!.id,
      local_subject: prefix === undefined ? to : `${prefix}.${subject}`,
    })),
    mappings: Object.fromEntries(mappings.map(([from, subject]) => [from, [{ subject }]])),
    limits: {
      ...(shape.mirror && { mem_storage: -1, disk_storage: -1, streams: -1, consumer: -1 }),
      ...shape.limits?.(region),
    },
  };
  return JSON.parse(JSON.stringify(claims)) as JsonObject;
}
