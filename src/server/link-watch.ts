// Keeps the health of each link of a router or a tunnel. It looks at every link once a second, and is told of
// each close, so it also notices an interruption that is over before the next look.

import { type CloseReason, type LinkFault, reasonOfError } from "../connection/session/close.ts";
import { aliveAt } from "../connection/session/keepalive.ts";
import type { Session } from "../connection/session/session.ts";
import { type Millis, NEVER } from "../lib/clock.ts";
import type { NameTable } from "../lib/intern.ts";
import { peerText } from "../protocol/route-peers.ts";
import { HEALTH_MILLIS, HealthRecord } from "./link-health.ts";
import { followsOtherSocket, type LinkName, linkNameOf } from "./link-names.ts";

const CHECK_MILLIS: Millis = 1_000;

/** A check that is this late follows a stall of our own, so the peers' answers may still be unread. */
const LATE_MILLIS: Millis = 500;

/** An open connection that has not answered for this long is reported. */
const SILENT_MILLIS: Millis = 20_000;

/** The keepalive needs 90 s to close a silent route, and six minutes for a leaf node connection. So these get
 *  further PINGs, which never close them: after `quietMillis` without input, and due within `answerMillis`.
 *  Gateways need none, because their keepalive takes at most 45 s. */
const PINGS: Partial<Record<LinkName["kind"], { quietMillis: Millis; answerMillis: Millis }>> = {
  route: { quietMillis: 0, answerMillis: 1_000 },
  hub: { quietMillis: 20_000, answerMillis: 5_000 },
  edge: { quietMillis: 20_000, answerMillis: 5_000 },
};

/** An owner's further links are not measured, because a peer can invent any number of ids. */
const LINKS_PER_OWNER_MAX = 10_000;

/** These closes are no fault of the link. */
const PLANNED: readonly CloseReason[] = [
  "Server Shutdown",
  "Configuration Changed",
  "Standby",
  "Duplicate Route",
  "Released",
  "Kicked",
];

const NO_ANSWER: LinkFault = { reason: "Stale Connection", why: "no answer" };

export interface MeasuredLink {
  name: LinkName;
  readonly health: HealthRecord;
  /** When it last had a session, and when a check last found it up. */
  seenAt: Millis;
  upAt: Millis;
  /** Whether it is connected, but has not answered for SILENT_MILLIS. */
  isSilent: boolean;
}

interface WatchedSession {
  readonly link: MeasuredLink;
  /** The latest of our own PINGs, and the first since the peer was last heard. */
  pingedAt: Millis;
  unansweredSince: Millis;
  isSilent: boolean;
}

export interface WatchedCore {
  readonly accounts: NameTable;
  /** Absent in a tunnel, which has no edge servers. */
  readonly knownServers?: { readonly reportsEdges: boolean };
  /** The sessions that may lead to other servers. */
  readonly serverSessions: Iterable<Session>;
  /** Called when a peer has left our PINGs unanswered for SILENT_MILLIS, and when it answers again. */
  silenceChanged?(session: Session, isSilent: boolean): void;
}

export class LinkWatch {
  /** The links by kind and owner, and then by key. */
  readonly #links = new Map<string, Map<string, MeasuredLink>>();
  readonly #sessions = new WeakMap<Session, WatchedSession>();
  #checkedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(private readonly core: WatchedCore) {}

  /** The links that have had a session in the last minute. */
  get all(): MeasuredLink[] {
    return [...this.#links.values()].flatMap((links) => [...links.values()]);
  }

  /** The links that keep failing and returning. */
  unstable(now: Millis): MeasuredLink[] {
    const reportsEdges = this.core.knownServers?.reportsEdges === true;
    return this.all.filter(
      ({ name, health }) => (reportsEdges || name.kind !== "edge") && health.isUnstable(now),
    );
  }

  tick(now: Millis): void {
    if (now - this.#checkedAt < CHECK_MILLIS) return;
    // A link with several connections, such as a pool of routes, is up only if all of them are.
    const faults = new Map<MeasuredLink, LinkFault>();
    const open = new Set<MeasuredLink>();
    for (const session of this.core.serverSessions) {
      const watched = session.closing === null ? this.#watched(session, now) : undefined;
      if (watched === undefined) continue;
      const { link } = watched;
      const fault = this.#check(session, watched, now);
      link.seenAt = now;
      open.add(link);
      if (fault !== null) faults.set(link, fault);
    }
    for (const [owner, links] of this.#links) {
      for (const [key, link] of links) {
        const fault = faults.get(link);
        if (fault !== undefined) link.health.down(fault, now);
        else if (open.has(link)) {
          link.upAt = now;
          link.health.up(now);
        } else if (now - link.seenAt >= HEALTH_MILLIS) links.delete(key);
        link.isSilent = fault === NO_ANSWER && now - link.health.downSince >= SILENT_MILLIS;
      }
      if (links.size === 0) this.#links.delete(owner);
    }
    this.#checkedAt = now;
  }

  ended(session: Session, reason: CloseReason, now: Millis): void {
    if (PLANNED.includes(reason) || session.isReplaced || followsOtherSocket(session)) return;
    const isBrief = !this.#sessions.has(session);
    const link = this.#watched(session, now)?.link;
    if (link === undefined) return;
    // The session has logged in and ended between two checks. If it began before the present interruption, it
    // belongs to the pool that was interrupted.
    if (isBrief && session.startedAt >= link.health.downSince) link.health.up(now);
    link.health.down({ reason, why: peerText(session.lastError) }, now);
    link.seenAt = now;
    link.isSilent = false;
  }

  /** Returns why the session does not work now, or null if it does. */
  #check(session: Session, watched: WatchedSession, now: Millis): LinkFault | null {
    const { lastBreak, disconnectedAt, progress } = session;
    const { health } = watched.link;
    const broken = lastBreak && {
      reason: reasonOfError(lastBreak.why) ?? "Read Error",
      why: peerText(lastBreak.why),
    };
    if (disconnectedAt !== NEVER) return broken ?? { reason: "Read Error", why: "" };
    if (lastBreak !== null && lastBreak.at >= this.#checkedAt) health.down(broken!, lastBreak.at);
    return this.#isOverdue(session, watched, now) || progress.stalledSince !== NEVER ? NO_ANSWER : null;
  }

  /** Sends a PING if one is due, and returns whether an earlier one should have been answered by now. Any
   *  input counts as an answer, because the PONG may wait behind messages. */
  #isOverdue(session: Session, watched: WatchedSession, now: Millis): boolean {
    const pings = PINGS[watched.link.name.kind];
    if (pings === undefined) return false;
    if (aliveAt(session, now) >= watched.unansweredSince) watched.unansweredSince = NEVER;
    const waitedMillis = now - watched.unansweredSince;
    if (watched.isSilent !== waitedMillis >= SILENT_MILLIS) {
      watched.isSilent = !watched.isSilent;
      this.core.silenceChanged?.(session, watched.isSilent);
    }
    // A server that has paused its input still sends PINGs, so that its peer does not take it for silent.
    if (now - Math.max(session.lastActivity, watched.pingedAt) >= pings.quietMillis) {
      session.ping();
      watched.pingedAt = now;
      watched.unansweredSince = Math.min(watched.unansweredSince, now);
    }
    const isLate = now - this.#checkedAt >= CHECK_MILLIS + LATE_MILLIS;
    return waitedMillis >= pings.answerMillis && (!isLate || watched.link.health.downSince !== NEVER);
  }

  #watched(session: Session, now: Millis): WatchedSession | undefined {
    const known = this.#sessions.get(session);
    const name = known === undefined ? linkNameOf(session, this.core.accounts) : null;
    if (name === null) return known;
    const links = this.#links.getOrInsert(`${name.kind}\n${name.owner}`, new Map());
    if (links.size >= LINKS_PER_OWNER_MAX && !links.has(name.key)) return undefined;
    const never = Number.NEGATIVE_INFINITY;
    const added = { name, health: new HealthRecord(), seenAt: now, upAt: never, isSilent: false };
    const link = Object.assign(links.getOrInsert(name.key, added), { name });
    const watched = { link, pingedAt: never, unansweredSince: NEVER, isSilent: false };
    this.#sessions.set(session, watched);
    return watched;
  }
}
