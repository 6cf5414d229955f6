// Looks for a peer on behalf of a failing connection. It dials both the current peer, which alone can resume
// the link, and the region's other servers, to which the connection could fail over.
//
// The current peer counts as unreachable only if it fails while another one answers. Otherwise the network
// may be at fault, and failing over would lose messages that resuming would save. Even then, the peer is not
// abandoned sooner than a plain gateway would abandon it; see plain-gateway.ts.

import { isDeepStrictEqual } from "node:util";
import { loginFor } from "../../access/accounts/passwords.ts";
import type { ServerUrl } from "../../connection/dialing/server-url.ts";
import { urlKey } from "../../connection/gateway/options.ts";
import type { DialFailure } from "../../connection/session/close.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { BALANCED_DIALS, type DialOutcome, FailedDials } from "../../wan/resumption/failed-dials.ts";
import type { Destination } from "../dialing/destination.ts";
import { Dial } from "../dialing/dial.ts";
import type { GreetedSession } from "../sockets/dialed-session.ts";
import type { TunnelFailover } from "./failover.ts";

/** The interval between rounds of dials. Rounds overlap, so that a lost SYN or a silent URL causes no delay.
 *  A search for the replacement of a server in lame duck mode may find none for minutes, so it uses the slow
 *  interval after URGENT_MILLIS. */
const ROUND_MILLIS = { urgent: 250, slow: 2_000 } as const;
const URGENT_MILLIS: Millis = 5_000;

/** A URL is dialed again if its last dial has had no result for this long. If the TCP handshake loses a
 *  packet, the socket may be open at our end only, and would otherwise hold up the search until it times
 *  out. */
const PENDING_MILLIS: Millis = 1_000;

/** How many other URLs are dialed per round, and how many dials to the current peer may be in progress. */
const OTHERS_PER_ROUND = 2;
const PEER_DIALS_MAX = 4;

/** The current peer gets this much more time to answer than another peer needed. */
const GRACE_MILLIS: Millis = 800;

/** How long the socket to a possible new peer remains usable. By default, that peer waits 2 s for our
 *  CONNECT. */
const CANDIDATE_MILLIS: Millis = 1_000;

/** If an attempt to resume the link has no result within this time, the search starts again. */
const RESUMPTION_MILLIS: Millis = 15_000;

export class PeerSearch {
  /** When the next round begins. */
  deadline: Millis = NEVER;
  /** The dial failure to report: the first one that needs an operator's attention, or else the latest. It is
   *  null if no dial has failed. */
  failure: DialFailure | null = null;
  /** Whether another peer has answered, which shows that the network works. */
  hasOtherAnswered = false;
  readonly #peerDials = new Set<Dial>();
  /** The dials to other URLs that are in progress, with their start times. */
  readonly #otherDials = new Map<Dial, Millis>();
  readonly #failedDials = new FailedDials();
  /** The URLs that are left for the next rounds. */
  #untried: ServerUrl[] = [];
  /** The most recent acceptable failover target, and when it answered. */
  #candidate: { readonly session: GreetedSession; readonly at: Millis } | null = null;
  /** The times of the first and the latest answer in an unbroken series of answers from other peers. The
   *  network is known to have worked in between. */
  #answers: { readonly firstAt: Millis; readonly lastAt: Millis } | null = null;
  /** The number of dials to the current peer's URL that did not reach that peer. Counting starts when a
   *  different process answers there. */
  #misses = 0;

  /** Begins the first round. */
  constructor(
    private readonly destination: Destination,
    private readonly session: GreetedSession,
    private readonly failover: TunnelFailover,
    private readonly startedAt: Millis,
  ) {
    this.#beginRound(startedAt);
  }

  tick(now: Millis): void {
    if (now >= this.deadline) this.#beginRound(now);
  }

  /** Starts another round soon. Call it when resuming has failed, or when the peer has been abandoned. */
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

  /** Returns the session of the peer that answered most recently, which the caller then owns. Returns null if
   *  there is none, or if it is too old to log in on. */
  takeCandidate(now: Millis): GreetedSession | null {
    const candidate = this.#candidate;
    if (candidate === null || candidate.session.closing !== null) return null;
    if (now - candidate.at > CANDIDATE_MILLIS) return null;
    this.#candidate = null;
    return candidate.session;
  }

  /** Summarizes the latest dials to the region's URLs. */
  get outcome(): DialOutcome {
    const urls = this.#usable(this.destination.urls);
    return this.#failedDials.outcome(urls.map(urlKey), urls.length === 1);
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

  /** Returns the URLs to try for a failover. Once the peer has been abandoned, they include its URL, which
   *  may now lead to a restarted process or to another server. */
  #otherUrls(now: Millis): ServerUrl[] {
    const { url } = this.session.dial;
    const others = this.#usable(this.destination.inOrder(now)).filter((each) => urlKey(each) !== urlKey(url));
    return this.failover.isRedialingPeer ? others : [...others, url];
  }

  /** Removes the URLs at which our login would be refused. A URL from gossip has no credentials, so we would
   *  log in there with our own. If the current peer's URL has different credentials, the region evidently
   *  expects those instead. */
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
      this.#failedDials.answered(urlKey(first.url));
      this.#peerUrlAnswered(next, now);
    };
    const failed = (failure: DialFailure, now: Millis): void => {
      this.#peerDials.delete(dial);
      this.#dialFailed(first.url, failure, now);
      if (failure.kind === "timeout") return;
      // A failed dial shows that the peer is down only if the network worked, that is, if another peer had
      // already answered when the dial began.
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
    // A new process with the peer's name means that the peer has restarted. With another name, a load
    // balancer may have chosen a different server while the peer is still healthy.
    if (next.peerName === session.peerName) failover.on("Unreachable", now, why);
    else if (failover.isRedialingPeer && failover.mayLeavePeer(now)) this.#missed(now);
  }

  /** Counts a dial that a load balancer did not route to the current peer. The peer is abandoned after
   *  BALANCED_DIALS of them, and all after the first are made in parallel. */
  #missed(now: Millis): void {
    const { session, failover } = this;
    if (++this.#misses === 1) for (let i = 1; i < BALANCED_DIALS; i++) this.#dialPeer(now);
    if (this.#misses !== BALANCED_DIALS) return;
    failover.on("Unreachable", now, `only other processes answer at ${urlKey(session.dial.url)}`);
    if (failover.state === "Failed" && session.closing === null) this.#beginRound(now);
  }

  /** Resumes the link on the new socket. Without a resumable link, the answer only proves that the peer is
   *  alive, unless the old socket must be replaced. */
  #peerAnswered(next: GreetedSession, now: Millis): void {
    const { session, failover } = this;
    if (failover.needsNewSocket(now)) {
      this.#keepCandidate(next, now);
      return failover.on("Unreachable", now, "the old socket is stuck, but a new one works");
    }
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
      this.#failedDials.answered(urlKey(url));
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
    const count = this.#failedDials.failed(urlKey(url), failure.kind);
    if (count === 0) return;
    // Once the peer is lost, the nats-server must learn quickly whether the whole region is down, so the next
    // dials do not wait for the next round.
    if (count === 1 && this.#usable(this.destination.urls).length === 1 && this.failover.mayLeavePeer(now))
      for (let i = 1; i < BALANCED_DIALS; i++) this.#dialOther(url, now);
    else if (count === 1) this.#dialUntried(OTHERS_PER_ROUND, now);
    this.failover.dialFailed(now);
  }

  /** Keeps another peer as the candidate. If the current peer stays silent while others keep answering, it is
   *  declared unreachable. */
  #found(session: GreetedSession, dialMillis: Millis, now: Millis): void {
    this.#keepCandidate(session, now);
    if (!this.failover.isRedialingPeer) return this.failover.on("Found", now);
    const timeoutMillis = GRACE_MILLIS + dialMillis;
    const earlier = this.#answers;
    const isSeries = earlier !== null && now - earlier.lastAt <= 2 * timeoutMillis;
    this.#answers = { firstAt: isSeries ? earlier.firstAt : now, lastAt: now };
    if (!isSeries) this.#dialPeer(now);
    else if (now - earlier.firstAt >= timeoutMillis) this.#peerIsUnreachable(session, now);
  }

  #keepCandidate(session: GreetedSession, now: Millis): void {
    this.#candidate?.session.reset("Client Closed");
    this.#candidate = { session, at: now };
  }

  #peerIsUnreachable(candidate: GreetedSession, now: Millis): void {
    const { url } = this.session.dial;
    this.destination.avoid(url, now);
    const why = `${urlKey(url)} does not answer, but "${candidate.peerName}" does`;
    this.failover.on("Unreachable", now, why);
  }
}

/** Replaces a socket that may be stalled, without holding messages. Dials the session's peer once, and
 *  resumes the link on the new socket if `isNeeded` still returns true. */
export function replaceSocket(
  destination: Destination,
  session: GreetedSession,
  isNeeded: () => boolean,
): void {
  const greeted = (next: GreetedSession): void => {
    if (isNeeded() && session.hasPeerOf(next)) next.continueLink(session);
    else next.reset("Client Closed");
  };
  new Dial(destination, session.dial.url, { greeted, failed() {} }, session.resumeLine);
}
