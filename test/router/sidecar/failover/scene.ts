// One server beside a cluster, in virtual time. The test plays the hub, the region B and the server A/2.

import type { Millis } from "../../../../src/lib/clock.ts";
import { hash6 } from "../../../../src/lib/digest.ts";
import { loginCluster } from "../../../../src/lib/region-name.ts";
import { HEARTBEAT_FIELD } from "../../../../src/protocol/gateway-writer.ts";
import type { GatewayInbound } from "../../../../src/router/gateway/inbound.ts";
import type { GatewayOutbound } from "../../../../src/router/gateway/outbound.ts";
import type { LeafSession } from "../../../../src/router/leaf/session.ts";
import {
  type Heartbeat,
  type HeartbeatState,
  heartbeatLine,
} from "../../../../src/router/sidecar/failover/heartbeat.ts";
import {
  type Presence,
  presenceSubject,
  readPresence,
} from "../../../../src/router/sidecar/failover/presence.ts";
import type { Peer } from "../../../support/peer.ts";
import { complete, leafInfoOf, SERVER_ID, start, TestServer, url } from "../../../support/test-server.ts";

const STANDBY: HeartbeatState = {
  role: "standby",
  term: 0,
  cause: "start",
  peer: "",
  isYielding: false,
  reaches: ["B"],
  missing: [],
  accountsUp: 1,
  accountsDown: 0,
  name: "two",
  cluster: "A/2(y)",
  rules: "",
  key: "key of two",
  probes: [],
};

export const PRESENCE: Presence = {
  name: "two",
  cluster: "A/2(y)",
  hub: "Neast",
  term: 1,
  regions: [hash6("A"), hash6("B")],
  nonce: "n",
  repliesTo: "",
};

export const presenceOf = (more: Partial<Presence> = {}, key = STANDBY.key): string =>
  presenceSubject({ ...PRESENCE, ...more }, key);

/** Interest without that of servers. */
export const interestIn = (lines: readonly string[]): string[] =>
  lines.filter((line) => /^[LR]S[+-] /.test(line) && !/\$LDS|_GR_|\$GR/.test(line)).sort();

export const presencesIn = (lines: readonly string[]): Presence[] =>
  lines.flatMap((line) => (line.startsWith("LS+ ") ? (readPresence(line.slice(4)) ?? []) : []));

const STEP_MILLIS = 50;

export class Scene {
  readonly server: TestServer;
  /** Region B wants `there` and serves the group `jobs q`. The cluster wants `here`. */
  readonly fromRegion: Peer<GatewayInbound>;
  readonly toRegion: Peer<GatewayOutbound>;
  hub: Peer<LeafSession>;
  link: Peer<GatewayInbound> | null = null;
  /** What the heartbeats of A/2 say; null: it is silent. */
  says: Partial<Heartbeat> | null = null;
  /** Makes the presence subscription that answers a probe at the cluster; null: none does. */
  replies: ((nonce: string) => string) | null = null;
  /** The last heartbeat of the server, and the last answer that it got. */
  heartbeat: Heartbeat | null = null;
  reply: string | null = null;

  /** `listed`: more interest in the hub's list. The login of a second account waits for accept(). */
  constructor(gateway = "A/1", listed: readonly string[] = [], accounts: readonly string[] = ["$G"]) {
    const self = { serverId: SERVER_ID, serverName: "one", version: "2.15.2", maxPayload: 1_048_576 };
    const listener = { host: "one", port: 7222, url: "one:7222", authRequired: false, tlsRequired: false };
    const hub = {
      scheme: "nats",
      host: "east",
      port: 7422,
      path: "",
      user: "u",
      password: "secret",
    } as const;
    this.server = new TestServer({
      gateway: {
        identity: { ...self, ...listener, gateway },
        remotes: [
          { name: "B", urls: [url("b")] },
          { name: "A/2", urls: [url("two")] },
        ],
      },
      leaf: {
        identity: { ...self, cluster: gateway, loginCluster: loginCluster(gateway, "x") },
        remotes: accounts.map((account, index) => ({ index, account, urls: [hub], reconnectMillis: 100 })),
      },
    });
    this.fromRegion = this.server.inbound("B");
    this.toRegion = this.server.outbound("B");
    this.toRegion.send(start("B", "$G"), "RS+ $G there", "RS+ $G jobs q 1", complete("B", "$G"));
    this.hub = this.accept(listed);
  }

  /** A/2 is its standby. */
  static active(): Scene {
    return new Scene().meet({});
  }

  /** A/2 is active. */
  static standby(listed: readonly string[] = [presenceOf()]): Scene {
    return new Scene("A/1", listed).meet({ role: "active", term: 1 });
  }

  meet(says: Partial<Heartbeat>): this {
    this.link = this.server.inbound("A/2");
    this.says = says;
    return this.pass(300);
  }

  get pair() {
    return this.server.core.pair!;
  }

  get role(): string {
    return this.pair.status.role;
  }

  /** Accepts the next login at the hub. */
  accept(listed: readonly string[] = []): Peer<LeafSession> {
    const hub = this.server.rawHub(this.server.leafDials.shift()!);
    const info = { domain: "east" };
    hub.send(leafInfoOf("east", info));
    const list = ["here", ...listed].map((subject) => `LS+ ${subject}`);
    hub.send(leafInfoOf("east", { ...info, connect_info: true }), ...list);
    return hub;
  }

  /** Accepts all logins that wait, and returns their names. */
  logins(): string[] {
    return [...this.server.leafDials].map(() => {
      const { name, cluster } = JSON.parse(this.accept().received()[0]!.slice("CONNECT ".length));
      return `${name} ${cluster}`;
    });
  }

  /** Forgets what the hub and the region have received. */
  forget(): this {
    for (const peer of [this.hub, this.fromRegion, this.toRegion]) peer.received();
    return this;
  }

  pass(millis: Millis): this {
    for (let passed = 0; passed < millis; passed += STEP_MILLIS) {
      if (this.replies !== null) this.#reply(this.replies);
      this.server.wait(STEP_MILLIS);
      this.#heartbeat();
    }
    return this;
  }

  #heartbeat(): void {
    const { link, says, server } = this;
    const line = link?.received().findLast((each) => each.includes(HEARTBEAT_FIELD));
    if (line !== undefined) this.heartbeat = JSON.parse(line.slice("INFO ".length))[HEARTBEAT_FIELD];
    // The peer's clock is an hour ahead.
    const times = { time: server.now + 3_600_000, echo: this.heartbeat?.time ?? null };
    if (says !== null) link?.sendRaw(heartbeatLine({ ...STANDBY, ...times, ...says }));
  }

  #reply(make: (nonce: string) => string): void {
    for (const { nonce } of presencesIn(this.hub.received()).filter(({ term }) => term === null)) {
      const before = this.reply;
      this.reply = make(nonce);
      this.hub.send(`LS+ ${this.reply}`, ...(before === null ? [] : [`LS- ${before}`]));
    }
  }
}
