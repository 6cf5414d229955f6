// Records the outages of links to other regions and to the cluster. The messages lost in an outage cannot be
// counted: without the link there is no interest, so they never reach this server.

import type { CloseReason } from "../../../connection/session/close.ts";
import type { Session } from "../../../connection/session/session.ts";
import { type Millis, NEVER } from "../../../lib/clock.ts";
import { regionOf } from "../../../lib/region-name.ts";
import { GatewayInbound } from "../../../router/gateway/inbound.ts";
import { GatewayOutbound } from "../../../router/gateway/outbound.ts";
import { HubSession } from "../../../router/leaf/hub-session.ts";
import type { AnyCore } from "../../../server/any-core.ts";
import { AcceptedSession } from "../../../tunnel/sockets/accepted-session.ts";
import { DialedSession } from "../../../tunnel/sockets/dialed-session.ts";
import { About, type IncidentLog } from "./incident-log.ts";
import { aboutOf, silentSince, useOf } from "./link-use.ts";
import { Redials } from "./redials.ts";

/** "held" means that the link is down but its messages are buffered, so nothing is lost if it resumes in
 *  time. */
type LinkState = "up" | "held" | "down";

interface Gap {
  readonly since: Millis;
  /** Number of consecutive checks that found the link down. One such check alone may have seen just a
   *  reconnect. */
  misses: number;
  isLoss: boolean;
}

/** The time that the server gets after its start to connect to the regions. After that, an unconnected region
 *  counts as an outage if a recent incident shows that it used to be connected. */
const FIRST_LINK_MILLIS: Millis = 10_000;

/** Close reasons that mean that the peer closed the socket. */
const BY_PEER: ReadonlySet<CloseReason> = new Set(["Client Closed", "Read Error", "Write Error"]);

export class LinkGaps {
  /** The regions that have been connected at some time. Only their outages count as losses. */
  readonly reached = new Set<string>();
  /** The current outages, keyed by the other end of the link (the incident's `about`). */
  readonly #gaps = new Map<string, Gap>();
  /**
   * The accounts that have been connected to the cluster at some time. Kept by name, because a reload may
   * replace their remotes.
   */
  #connected = new Set<string>();
  readonly #redials: Redials;

  constructor(
    private readonly core: AnyCore,
    private readonly log: IncidentLog,
  ) {
    this.#redials = new Redials(core, log);
  }

  /** Call it once a second. */
  check(now: Millis): void {
    this.#redials.check(now);
    const regions = this.#regionStates(now);
    const { about, accounts } = this.#downAccounts();
    const role = this.core.pair?.election.role ?? "active";
    for (const name of this.#gaps.keys())
      if (role === "standby" || (name !== about && !regions.has(name))) this.#gaps.delete(name);
    if (role !== "active") return;
    for (const [region, state] of regions) this.#update(region, state, [], now);
    this.#update(about, accounts.length === 0 ? "up" : "down", accounts, now);
  }

  #update(about: string, state: LinkState, accounts: readonly string[], now: Millis): void {
    const gap = this.#gaps.get(about) ?? { since: now, misses: 0, isLoss: false };
    gap.misses = state === "down" ? gap.misses + 1 : 0;
    gap.isLoss ||= gap.misses > 1;
    if (gap.isLoss) this.log.add({ about, cause: "no_link", gapSince: gap.since, at: now, accounts });
    if (state === "up") this.#gaps.delete(about);
    else this.#gaps.set(about, gap);
  }

  /** Returns the link state of each region that has been connected at some time. */
  #regionStates(now: Millis): Map<string, LinkState> {
    const { core, reached } = this;
    const states = core.regions.states();
    const lostBefore = now - core.startedAt < FIRST_LINK_MILLIS ? [] : this.log.recent;
    for (const { about } of lostBefore) reached.add(about);
    for (const [region, { state }] of states) if (state === "up") reached.add(region);
    for (const region of reached) if (!states.has(region)) reached.delete(region);
    const waiting = core.regions.connections.filter(({ session }) => silentSince(session) !== NEVER);
    const held = new Set(waiting.map(({ gateway }) => regionOf(gateway)));
    const stateOf = (region: string): LinkState => {
      if (states.get(region)!.state === "up") return "up";
      return held.has(region) ? "held" : "down";
    };
    return new Map([...reached].map((region) => [region, stateOf(region)]));
  }

  /** The accounts that have lost their connection to the cluster or to a hub. */
  #downAccounts(): { about: string; accounts: string[] } {
    const { leafs, regions } = this.core;
    const remotes = (leafs?.remotes.ofAccounts ?? []).filter(
      ({ state, everConnected, options }) =>
        state !== "disabled" && (everConnected || this.#connected.has(options.account)),
    );
    this.#connected = new Set(remotes.map(({ options }) => options.account));
    const down = remotes.filter(({ session }) => !session?.ready && !session?.isStandby);
    return {
      about: regions.options !== null ? About.Own : About.Hubs,
      accounts: down.map(({ options }) => options.account),
    };
  }

  /** Called when a connection has ended. The messages that were in flight on it may be lost. */
  ended(session: Session, now: Millis): void {
    if (session instanceof AcceptedSession) this.#tunneledEnded(session, now);
    else if (session instanceof DialedSession) this.#deliveryEnded(session, now);
    else if (!this.#interrupts(session)) return;
    else if (session instanceof GatewayOutbound) {
      const isListed = [...this.core.regions.remotes.keys()].map(regionOf).includes(aboutOf(session));
      if (session.confirmed && isListed) this.#disconnected(session, [], now);
    } else if (session instanceof GatewayInbound) {
      // If the peer is an Isthmus server, it records the end of its outbound connection itself.
      if (session.ready && !session.peer.hasReports)
        this.#redials.expect(aboutOf(session), session.serverId, now);
    } else if (session instanceof HubSession) {
      const { account } = session.options;
      const isListed = this.core.leafs!.remotes.ofAccounts.some(
        ({ options }) => options.account === account && !options.disabled,
      );
      if (session.wasReady && isListed) this.#disconnected(session, [account], now);
    }
  }

  /**
   * Whether the end of this session interrupts forwarding. A stop and a failover do not count, because
   * their losses are recorded separately.
   */
  #interrupts(session: Session): boolean {
    const { closing } = session;
    if (closing === "Server Shutdown" || useOf(this.core, session) !== "forwarding") return false;
    return closing !== "Standby" || this.core.pair?.election.role === "candidate";
  }

  #disconnected(session: Session, accounts: readonly string[], now: Millis): void {
    const about = aboutOf(session);
    const since = Math.min(now, silentSince(session));
    this.log.add({ about, cause: "disconnect", at: since, accounts });
    const gap = this.#gaps.get(about);
    // A tunnel has several connections to a region, so the end of one does not begin an outage.
    if (gap === undefined && this.core.isTunnel) return;
    this.#gaps.set(about, { since: Math.min(since, gap?.since ?? NEVER), misses: 0, isLoss: true });
  }

  /** Records a loss if a tunnel discarded output for its own cluster. The socket's buffer is discarded too,
   *  so the number of messages is unknown. During a failover we may be sending messages back to the tunnel
   *  that they came from. Nothing is recorded then, because that tunnel counts them as unconfirmed. */
  #deliveryEnded(dialed: DialedSession, now: Millis): void {
    if (dialed.side === "cluster" && dialed.lostBytes > 0 && !dialed.connection!.remoteEnd?.isReturning)
      this.log.add({ about: aboutOf(dialed), cause: "disconnect", at: now });
  }

  /** A tunneled connection has ended. The nats-server that dialed it drops its messages until it has
   *  reconnected. Nothing is lost if the connection ended because that server stopped. */
  #tunneledEnded(accepted: AcceptedSession, now: Millis): void {
    const { closing, connection, serverId, tunnel } = accepted;
    const { region: about, closedBy } = connection;
    if (!tunnel.regions.has(about) || closing === "Released") return;
    this.#redials.expect(about, serverId, now);
    if (closing === "Server Shutdown") this.log.add({ about, cause: "stop", at: now });
    else if (closedBy !== accepted || !BY_PEER.has(closing!)) this.#disconnected(connection.wan!, [], now);
  }
}
