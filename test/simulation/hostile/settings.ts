// The servers of each deployment, and their configuration files. East is the region under attack, and eu and
// ap are honest regions with clients of their own.
//
//   box, cluster, spoke   edge.east ──▶ box1.east, box2.east ═══ eu, ap
//   sidecars              hub1.east, hub2.east ◀── gw1.east, gw2.east ═══ eu, ap
//   tunnels               edge.east ──▶ nats.east ──▶ gw.east ═══ gw.eu ──▶ eu

import { TUNNEL_PORT } from "../../tunnel/tunneled.ts";
import { GATEWAY_PORT, LEAF_PORT, ROUTE_PORT } from "../server.ts";
import type { ServerPlan } from "../server-plan.ts";
import { ACCOUNTS, accountsBlock, OPEN_ACCOUNT, type Policy, policyOf, TENANT_ACCOUNT } from "./accounts.ts";
import { HOSTILE } from "./checker.ts";
import { keyOf, operatorBlock } from "./operator.ts";
import type { Layout } from "./trial.ts";

const MIB = 1024 * 1024;

/** Smaller than the defaults, so that a few megabytes of input reach them. */
export const LIMITS = {
  payloadBytes: MIB,
  controlLineBytes: 4_096,
  pendingBytes: 16 * MIB,
  backlogBytes: 48 * MIB,
  regionBytes: 64 * MIB,
} as const;

export const ROUTE_LOGIN = { user: "route", password: "route" } as const;

export const EDGE = "edge.east";

/** The tunnel that is in front of each stand-in for a nats-server. */
const TUNNELS: Readonly<Record<string, string>> = { "nats.east": "gw.east", eu: "gw.eu" };

export function plansOf({ deployment, hasPair, hasTwoHubs, hasAp, hasEdge, isPlain }: Layout): ServerPlan[] {
  const numbers = (hasTwo: boolean): number[] => (hasTwo ? [1, 2] : [1]);
  const region = (name: string, host = name): ServerPlan => ({ host, region: name, gateway: name });
  const box = (host: string): ServerPlan => ({ ...region("east", host), cluster: "east" });
  const east = {
    box: () => [box("box1.east")],
    spoke: () => [box("box1.east")],
    cluster: () => [box("box1.east"), box("box2.east")],
    sidecars: () => [
      ...numbers(hasTwoHubs).map((i) => ({ host: `hub${i}.east`, region: "east", cluster: "nats-east" })),
      ...numbers(hasPair).map((i) => ({
        ...region("east", `gw${i}.east`),
        gateway: `east/${i}`,
        hub: "nats-east",
      })),
    ],
    tunnels: () => [{ ...box("nats.east"), isPlain: true }, region("east", "gw.east"), region("eu", "gw.eu")],
  };
  return [
    ...east[deployment](),
    ...(hasEdge ? [{ host: EDGE, region: "east", hub: "east" }] : []),
    { ...region("eu"), isPlain: isPlain || deployment === "tunnels" },
    ...(hasAp ? [region("ap")] : []),
  ];
}

export function isTunnel({ host }: ServerPlan): boolean {
  return Object.values(TUNNELS).includes(host);
}

export function isSidecar({ gateway, hub }: ServerPlan): boolean {
  return gateway !== undefined && hub !== undefined;
}

/** Whether the server's connections to its hubs carry plain lines, which the checker can read. */
export function hasPlainLeafLinks(plan: ServerPlan, { hasCompression, isPlain }: Layout): boolean {
  return isSidecar(plan) || (isPlain && !hasCompression);
}

/** Whether other regions connect to this server. */
export function isAtBorder(plan: ServerPlan, { deployment }: Layout): boolean {
  return deployment === "tunnels" ? isTunnel(plan) : plan.gateway !== undefined;
}

/** The password with which one region logs in at another. */
export function passwordOf(from: string, to: string): string {
  return `${from}-at-${to}`;
}

/** The configuration file of one server. */
export class Settings {
  readonly #policy: Policy;

  constructor(
    private readonly plan: ServerPlan,
    private readonly all: readonly ServerPlan[],
    private readonly layout: Layout,
    private readonly revision: number,
  ) {
    this.#policy = policyOf(layout, revision);
  }

  toJSON(): object {
    const { host, cluster, gateway } = this.plan;
    const common = { server_name: host, max_backlog: LIMITS.backlogBytes };
    if (isTunnel(this.plan)) return { ...common, gateway: this.#gateway() };
    const routes = this.all.filter((other) => other.cluster === cluster && other.host !== host);
    const urls = routes.map(
      (other) => `nats://${ROUTE_LOGIN.user}:${ROUTE_LOGIN.password}@${other.host}:${ROUTE_PORT}`,
    );
    return {
      ...common,
      host,
      max_payload: LIMITS.payloadBytes,
      max_control_line: LIMITS.controlLineBytes,
      max_pending: LIMITS.pendingBytes,
      ...this.#accounts(),
      ...(cluster !== undefined && {
        cluster: { name: cluster, ...listener(host, ROUTE_PORT), authorization: ROUTE_LOGIN, routes: urls },
      }),
      ...(gateway !== undefined && { gateway: this.#gateway() }),
      ...(this.plan.region === "east" && { leafnodes: this.#leafnodes() }),
    };
  }

  /** Imports and mappings belong to the cluster, so a sidecar has none. Every account is preloaded in eu. */
  #accounts(): object {
    const { plan, layout, revision } = this;
    const policy = isSidecar(plan) ? { ...this.#policy, shares: [], mappings: [] } : this.#policy;
    if (layout.resolver === null) return { accounts: accountsBlock(policy) };
    const looksUp = plan.cluster === "east" && layout.resolver !== "memory";
    const resolvers = {
      cache: { type: "cache", dir: "accounts", ttl: "1s" },
      full: { type: "full", dir: "accounts", interval: "1s" },
    };
    const type = looksUp
      ? layout.resolver
      : plan.host === "eu" && layout.resolver !== "memory"
        ? "full"
        : null;
    return {
      ...operatorBlock(policy, revision, !looksUp),
      resolver: type === null ? "MEMORY" : resolvers[type as keyof typeof resolvers],
    };
  }

  #leafnodes(): object {
    const { plan, layout } = this;
    const compression = layout.hasCompression && !isSidecar(plan) ? "s2_fast" : "off";
    const link =
      plan.host === EDGE && hasPlainLeafLinks(plan, layout) ? { resume: false, compression: "off" } : {};
    const hubs = this.all.filter(({ cluster }) => cluster !== undefined && cluster === plan.hub);
    const remote = (account: string, hosts: readonly string[]) => {
      const login = layout.resolver === null ? `${account}:${account}@` : "";
      const urls = hosts.map((host) => `nats-leaf://${login}${host}:${LEAF_PORT}`);
      return { account: layout.resolver === null ? account : keyOf(account), urls, compression };
    };
    const hasHostileHub = layout.roles.includes("hub") && hubs.length > 0;
    const honest = ACCOUNTS.filter((name) => !(name === TENANT_ACCOUNT && hasHostileHub && isSidecar(plan)));
    const remotes: object[] = honest.map((name) =>
      remote(
        name,
        hubs.map(({ host }) => host),
      ),
    );
    if (hasHostileHub) {
      const deny = this.#policy.permission?.deny ?? [];
      const own = { compression: "s2_auto", deny_imports: deny, deny_exports: deny };
      remotes.push({ ...remote(TENANT_ACCOUNT, [HOSTILE]), ...own });
    }
    return {
      ...listener(plan.host, LEAF_PORT),
      reconnect: "50ms",
      link,
      ...(hubs.length > 0 && { remotes }),
    };
  }

  #gateway(): object {
    const { host, region, gateway, isPlain } = this.plan;
    const names = new Set(this.all.map((each) => each.region));
    if (this.layout.roles.includes("region")) names.add(HOSTILE);
    const link = {
      compression: this.layout.hasCompression ? "auto" : "off",
      ...(isPlain && { resume: false }),
    };
    const behind = Object.keys(TUNNELS).find((each) => TUNNELS[each] === host);
    return {
      name: gateway,
      ...listener(host, GATEWAY_PORT),
      ...(behind !== undefined && { tunnel: { urls: [`nats://${behind}:${GATEWAY_PORT}`] } }),
      gateways: [...names]
        .filter((name) => name !== region || behind === undefined)
        .map((name) => this.#entry(name)),
      link,
      reject_unknown: true,
    };
  }

  /** Each region has its own login, which is another one at each region. */
  #entry(name: string): object {
    const { plan, layout } = this;
    const login = `${plan.region}:${passwordOf(plan.region, name)}@`;
    const authorization = { user: name, password: passwordOf(name, plan.region) };
    const tunnelPort = name === HOSTILE ? TUNNEL_PORT + 1 : TUNNEL_PORT;
    if (layout.deployment === "tunnels" && !isTunnel(plan)) {
      const address =
        name === plan.region ? `${plan.host}:${GATEWAY_PORT}` : `${TUNNELS[plan.host]}:${tunnelPort}`;
      return { name, authorization, urls: [`nats://${login}${address}`] };
    }
    const servers = this.all.filter((each) => each.region === name && isAtBorder(each, layout));
    const hosts = name === HOSTILE ? [HOSTILE] : servers.map(({ host }) => host);
    return {
      name,
      authorization,
      urls: hosts.map((host) => `nats://${isTunnel(plan) ? "" : login}${host}:${GATEWAY_PORT}`),
      ...(isTunnel(plan) && { tunnel_port: tunnelPort }),
      ...(name === HOSTILE && { budget: { memory: LIMITS.regionBytes } }),
      ...(name !== plan.region && this.#rules(name)),
    };
  }

  /** A tunnel refuses `allow` lists, and in operator mode a region's rules apply to all accounts. */
  #rules(name: string): object {
    const { regionRules, tenantRules } = this.#policy;
    const { resolver, hasRules } = this.layout;
    if (isTunnel(this.plan)) return name === HOSTILE ? { accounts: { [TENANT_ACCOUNT]: {} } } : {};
    if (name === HOSTILE)
      return resolver === null ? { accounts: { [OPEN_ACCOUNT]: regionRules } } : regionRules;
    if (!hasRules || resolver !== null) return {};
    const open = Object.fromEntries(ACCOUNTS.map((account) => [account, {}]));
    return { accounts: { ...open, [TENANT_ACCOUNT]: tenantRules } };
  }
}

function listener(host: string, port: number) {
  return { listen: `${host}:${port}`, advertise: `${host}:${port}` };
}
