// Dials a region for a connection whose peer is failing: that peer, which alone can resume the link, and the
// other ones, at which the connection could continue. A peer counts as unreachable only if it fails while
// another one answers. Otherwise the network may be at fault, and a move would lose what a resumption saves.
// Even then it is not given up sooner than a plain gateway would give it up; see plain-gateway.ts.

import { isDeepStrictEqual } from "node:util";
import { loginFor } from "../../accounts/passwords.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import type { DialFailure } from "../../sessions/common/close.ts";
import type { ServerUrl } from "../../sessions/dialing/server-url.ts";
import { urlKey } from "../../sessions/gateway-common/options.ts";
import type { Destination } from "../dialing/destination.ts";
import { Dial } from "../dialing/dial.ts";
import type { GreetedSession } from "../sockets/dialed-session.ts";
import type { FailoverState } from "./states.ts";

/** The interval of the rounds. They overlap, so that a lost SYN or a silent URL delays nothing. A server in
 *  lame duck mode may be the only one for minutes, so that search slows down. */
const ROUND_MILLIS = { urgent: 250, slow: 2_000 } as const;
const URGENT_MILLIS: Millis = 5_000;

/** A URL is dialed again if its last dial has had no result for this long. A connection whose handshake has
 *  lost a packet can be open at our end only, and would hold up the search until its timeout. */
const PENDING_MILLIS: Millis = 1_000;

/** How many other URLs a round dials, and how many dials to the peer may be pending. */
const OTHERS_PER_ROUND = 2;
const PEER_DIALS_MAX = 4;

/** One URL may be that of a load balancer. So a peer is given up only when this many dials have missed it,
 *  and a region with a single URL counts as down only when this many have failed. All but the first are made
 *  at once. */
const BALANCED_DIALS = 8;

/** A silent peer gets this much longer to answer than another one has needed. */
const GRACE_MILLIS: Millis = 800;

/** An acceptor waits 2 s for a login, by default. */
const CANDIDATE_MILLIS: Millis = 1_000;

/** If a resumption ends without a result, the rounds begin again after this time. */
const RESUMPTION_MILLIS: Millis = 15_000;

/** The failover for which a search runs. */
interface SearchOwner {
  readonly state: FailoverState;
  readonly isRedialingPeer: boolean;
  mayLeavePeer(now: Millis): boolean;
  accepts(candidate: GreetedSession): boolean;
  on(event: "Unreachable" | "Found", now: Millis, cause?: string): void;
  dialFailed(now: Millis): void;
}

export class PeerSearch {
  /** When the next round begins. */
  deadline: Millis = NEVER;
  /** The first failure of a dial that needs an operator, or else the last one; null if none has failed. */
  failure: DialFailure | null = null;
  /** Whether another peer has answered, which shows that the network works. */
  hasOtherAnswered = false;
  readonly #peerDials = new Set<Dial>();
  /** The pending dials to other URLs, each with the time at which it began. */
  readonly #otherDials = new Map<Dial, Millis>();
  /** By `urlKey`: how many dials in a row have failed other than by a timeout, and how the last one
   *  failed. */
  readonly #failedDials = new Map<string, { readonly count: number; readonly isRefused: boolean }>();
  /** The URLs that the next rounds dial. */
  #untried: ServerUrl[] = [];
  #candidate: { readonly session: GreetedSession; readonly at: Millis } | null = null;
  /** The first and the last answer of other peers, in a series without a gap. */
  #answers: { readonly firstAt: Millis; readonly lastAt: Millis } | null = null;
  /** The dials that have missed the peer, from the first one that another process has answered. */
  #misses = 0;

  /** Begins the first round. */
  constructor(
    private readonly destination: Destination,
    private readonly session: GreetedSession,
    private readonly failover: SearchOwner,
    private readonly startedAt: Millis,
  ) {
    this.#beginRound(startedAt);
  }

  tick(now: Millis): void {
    if (now >= this.deadline) this.#beginRound(now);
  }

  /** A resumption has failed, or the peer is given up. */
  retry(now: Millis): void {
    this.deadline = Math.min(this.deadline, now + ROUND_MILLIS.urgent);
  }

  stop(): void {
    for (const dial of [...this.#peerDials, ...this.#otherDials.keys()]) dial.cancel();
    this.#peerDials.clear();
    this.#otherDials.clear();
    this.#candidate?.session.reset("Client Closed");
    this.#candidate = this.#answers = null;
    this.#misses = 0;
    this.#failedDials.clear();
    this.deadline = NEVER;
  }

  /** Returns the socket of the peer that has answered last, if it can still take a login. */
  takeCandidate(now: Millis): GreetedSession | null {
    const candidate = this.#candidate;
    if (candidate === null || candidate.session.closing !== null) return null;
    if (now - candidate.at > CANDIDATE_MILLIS) return null;
    this.#candidate = null;
    return candidate.session;
  }

  /** How the latest dials to the region have ended. refused: every URL has refused. failed: every URL has
   *  failed in some way other than a timeout. open: a URL has answered, or may still answer. */
  get outcome(): "refused" | "failed" | "open" {
    const urls = this.#usable(this.destination.urls);
    const countMin = urls.length === 1 ? BALANCED_DIALS : 1;
    const failures = urls.map((url) => this.#failedDials.get(urlKey(url)));
    if (failures.some((each) => each === undefined || each.count < countMin)) return "open";
    return failures.every((each) => each?.isRefused) ? "refused" : "failed";
  }

  #beginRound(now: Millis): void {
    const { isRedialingPeer, state } = this.failover;
    const isSlow = state === "Leaving" && now - this.startedAt >= URGENT_MILLIS;
    this.deadline = now + ROUND_MILLIS[isSlow ? "slow" : "urgent"];
    if (isRedialingPeer && this.#peerDials.size < PEER_DIALS_MAX) this.#dialPeer(now);
    if (this.hasOtherAnswered && this.#mustWait(now)) return;
    if (this.#untried.length === 0) this.#untried = this.#otherUrls(now);
    this.#dialUntried(OTHERS_PER_ROUND, now);
  }

  #dialUntried(count: number, now: Millis): void {
    const recent = [...this.#otherDials].filter(([, dialedAt]) => now - dialedAt < PENDING_MILLIS);
    const pending = new Set(recent.map(([{ url }]) => urlKey(url)));
    for (const url of this.#untried.splice(0, count))
      if (!pending.has(urlKey(url))) this.#dialOther(url, now);
  }

  #mustWait(now: Millis): boolean {
    return this.failover.isRedialingPeer && !this.failover.mayLeavePeer(now);
  }

  /** Once the peer is given up, its URL may lead to its next process, or to another server. */
  #otherUrls(now: Millis): ServerUrl[] {
    const { url } = this.session.dial;
    const others = this.#usable(this.destination.inOrder(now)).filter((each) => urlKey(each) !== urlKey(url));
    return this.failover.isRedialingPeer ? others : [...others, url];
  }

  /** A URL that was learned by gossip has no login, so it is dialed with our own. That would be refused if
   *  the region has a different one, as the URL of the present peer shows. */
  #usable(urls: readonly ServerUrl[]): readonly ServerUrl[] {
    const { dial, tunnel } = this.session;
    const accepted = loginFor(dial.url, tunnel.options);
    return urls.filter(
      (url) => url.user !== null || isDeepStrictEqual(loginFor(url, tunnel.options), accepted),
    );
  }

  #dialPeer(dialedAt: Millis): void {
    const { dial: first, resumeLine } = this.session;
    const greeted = (next: GreetedSession, now: Millis): void => {
      this.#peerDials.delete(dial);
      this.#failedDials.delete(urlKey(first.url));
      this.#peerUrlAnswered(next, now);
    };
    const failed = (failure: DialFailure, now: Millis): void => {
      this.#peerDials.delete(dial);
      this.#dialFailed(first.url, failure, now);
      if (failure.kind === "timeout") return;
      // A refusal proves something only after another peer has shown that the network works.
      const isProof = dialedAt >= (this.#answers?.firstAt ?? NEVER);
      if (isProof && this.#candidate !== null) this.#peerIsUnreachable(this.#candidate.session, now);
      else if (this.#misses > 0) this.#missed(now);
    };
    const dial = new Dial(this.destination, first.url, { greeted, failed }, resumeLine);
    this.#peerDials.add(dial);
  }

  #peerUrlAnswered(next: GreetedSession, now: Millis): void {
    const { session, failover } = this;
    if (session.hasPeerOf(next) && failover.isRedialingPeer) return this.#peerAnswered(next, now);
    next.reset("Client Closed");
    const why = `another process, "${next.peerName}", answers at ${urlKey(next.dial.url)}`;
    // Behind a load balancer the peer may be well, unless it has restarted.
    if (next.peerName === session.peerName) failover.on("Unreachable", now, why);
    else if (failover.isRedialingPeer && failover.mayLeavePeer(now)) this.#missed(now);
  }

  /** A load balancer has not led to the peer. */
  #missed(now: Millis): void {
    const { session, failover } = this;
    if (++this.#misses === 1) for (let i = 1; i < BALANCED_DIALS; i++) this.#dialPeer(now);
    if (this.#misses !== BALANCED_DIALS) return;
    failover.on("Unreachable", now, `only other processes answer at ${urlKey(session.dial.url)}`);
    if (failover.state === "Failed" && session.closing === null) this.#beginRound(now);
  }

  #peerAnswered(next: GreetedSession, now: Millis): void {
    const { session } = this;
    if (session.resumeLine === null) {
      next.reset("Client Closed");
      return session.provenAlive(now);
    }
    this.stop();
    this.deadline = now + RESUMPTION_MILLIS;
    if (next.dial.firstLine === null) next.egress.text(session.resumeLine);
    next.continueLink(session);
  }

  #dialOther(url: ServerUrl, dialedAt: Millis): void {
    const { session, failover } = this;
    const greeted = (next: GreetedSession, now: Millis): void => {
      this.#otherDials.delete(dial);
      this.#failedDials.delete(urlKey(url));
      if (session.hasPeerOf(next) && failover.isRedialingPeer) return this.#peerAnswered(next, now);
      this.hasOtherAnswered = true;
      if (failover.accepts(next) && !this.#mustWait(now)) this.#found(next, now - dialedAt, now);
      else next.reset("Client Closed");
    };
    const failed = (failure: DialFailure, now: Millis): void => {
      this.#otherDials.delete(dial);
      this.#dialFailed(url, failure, now);
    };
    const dial = new Dial(this.destination, url, { greeted, failed });
    this.#otherDials.set(dial, dialedAt);
  }

  #dialFailed(url: ServerUrl, failure: DialFailure, now: Millis): void {
    const kept = this.failure?.reason;
    if (kept !== "Wrong Gateway" && kept !== "TLS Handshake Failure") this.failure = failure;
    if (failure.kind === "timeout") return void this.#failedDials.delete(urlKey(url));
    const count = (this.#failedDials.get(urlKey(url))?.count ?? 0) + 1;
    this.#failedDials.set(urlKey(url), { count, isRefused: failure.kind === "refused" });
    // Once the peer is lost, the nats-server must learn soon if the whole region is down, so this does not
    // wait for the next round.
    if (count === 1 && this.#usable(this.destination.urls).length === 1 && this.failover.mayLeavePeer(now))
      for (let i = 1; i < BALANCED_DIALS; i++) this.#dialOther(url, now);
    else if (count === 1) this.#dialUntried(OTHERS_PER_ROUND, now);
    this.failover.dialFailed(now);
  }

  #found(session: GreetedSession, dialMillis: Millis, now: Millis): void {
    this.#candidate?.session.reset("Client Closed");
    this.#candidate = { session, at: now };
    if (!this.failover.isRedialingPeer) return this.failover.on("Found", now);
    const timeoutMillis = GRACE_MILLIS + dialMillis;
    const earlier = this.#answers;
    const isSeries = earlier !== null && now - earlier.lastAt <= 2 * timeoutMillis;
    this.#answers = { firstAt: isSeries ? earlier.firstAt : now, lastAt: now };
    if (!isSeries) this.#dialPeer(now);
    else if (now - earlier.firstAt >= timeoutMillis) this.#peerIsUnreachable(session, now);
  }

  #peerIsUnreachable(candidate: GreetedSession, now: Millis): void {
    const { url } = this.session.dial;
    this.destination.avoid(url, now);
    const why = `${urlKey(url)} does not answer, but "${candidate.peerName}" does`;
    this.failover.on("Unreachable", now, why);
  }
}

/** Dials the session's peer once, and resumes the link on the new socket if that is still needed by then. */
export function replaceSocket(destination: Destination, session: GreetedSession, isNeeded: () => boolean): void {
  const greeted = (next: GreetedSession): void => {
    if (isNeeded() && session.hasPeerOf(next)) next.continueLink(session);
    else next.reset("Client Closed");
  };
  new Dial(destination, session.dial.url, { greeted, failed() {} }, session.resumeLine);
}
