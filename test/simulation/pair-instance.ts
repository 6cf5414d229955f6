// One of several appliances beside a cluster, in virtual time, with its connections to the regions.

import type { GatewayInbound } from "../../src/sessions/gateway/inbound.ts";
import type { GatewayOutbound } from "../../src/sessions/gateway/outbound.ts";
import { loginCluster } from "../../src/sessions/leaf/options.ts";
import type { Peer } from "../support/peer.ts";
import { complete, start, TestServer, url } from "../support/test-server.ts";

/** Number of servers of the cluster. */
export const SERVERS = 3;
export const REGIONS = ["R1", "R2"] as const;

export interface Region {
  readonly name: string;
  readonly sends: Peer<GatewayInbound>;
  readonly receives: Peer<GatewayOutbound>;
  /** Subjects and queue groups, after the account. */
  readonly interest: Set<string>;
}

export class Instance {
  server: TestServer;
  regions: Region[] = [];
  isFrozen = false;
  /** Which bytes do not pass between it and the cluster: those to it, those from it, or none do. */
  unplugged: "to" | "from" | "both" | null = null;
  isDead = false;
  /** What happens when it goes on or is plugged in again. */
  late: (() => void)[] = [];
  /** Since when it has been connecting. */
  dialsSince = Number.POSITIVE_INFINITY;
  /** How far its clock is behind. */
  behindMillis = 0;
  #starts = 0;

  constructor(
    readonly name: string,
    private readonly accounts: readonly string[],
    private readonly serverName: string,
  ) {
    this.server = this.#start();
  }

  #start(): TestServer {
    const identity = {
      serverId: `N${this.name}`,
      serverName: this.serverName,
      version: "2.15.2",
      maxPayload: 1_048_576,
    };
    const at = {
      host: "127.0.0.1",
      port: 7222,
      url: "127.0.0.1:7222",
      authRequired: false,
      tlsRequired: false,
    };
    const urls = Array.from({ length: SERVERS }, (_, i) => `h${i}`).map(
      (host) => ({ scheme: "nats", host, port: 7422, path: "", user: "leaf", password: "secret" }) as const,
    );
    const server = new TestServer({
      seed: 100 * this.name.charCodeAt(this.name.length - 1) + ++this.#starts,
      accounts: { names: [...new Set(["$G", ...this.accounts])], users: [], noAuthUser: null },
      client: { serverId: identity.serverId, serverName: this.serverName },
      gateway: {
        identity: { ...identity, ...at, gateway: this.name },
        remotes: REGIONS.map((name) => ({ name, urls: [url(name)] })),
      },
      leaf: {
        identity: {
          ...identity,
          cluster: this.name,
          loginCluster: loginCluster(this.name, this.serverName),
        },
        remotes: this.accounts.map((account) => ({ urls, account })),
      },
    });
    this.regions = REGIONS.map((name) => joinRegion(server, name, this.accounts));
    return server;
  }

  /** It gets nothing from the cluster. */
  get isDeaf(): boolean {
    return this.isFrozen || this.unplugged === "to" || this.unplugged === "both";
  }

  restart(now: number, behindMillis = 0): void {
    this.server = this.#start();
    this.behindMillis = behindMillis;
    this.server.now = now - behindMillis;
    this.isDead = this.isFrozen = false;
    this.unplugged = null;
    this.late = [];
  }
}

export function joinRegion(server: TestServer, name: string, accounts: readonly string[]): Region {
  const sends = server.inbound(name, { gateway_iom: true });
  const receives = server.outbound(name, { gateway_iom: true });
  for (const account of accounts)
    receives.send(start(name, account), `RS+ ${account} out`, complete(name, account));
  return { name, sends, receives, interest: new Set() };
}
