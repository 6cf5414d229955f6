// Finds the next socket for a resumable link whose socket has failed. Only the peer's process can continue
// the link, so that peer's URL is dialed repeatedly. If these dials fail while another tunnel of the region
// answers, the network must be working, so the peer's process is gone. The connection then ends at once, and
// the nats-server dials anew.

import { type Millis, NEVER } from "../lib/clock.ts";
import { type DialFailure, reasonOfError } from "../sessions/common/close.ts";
import type { LinkWords } from "../sessions/dialing/resumable-remotes.ts";
import { urlKey } from "../sessions/gateway/options.ts";
import { Dial } from "./dial.ts";
import type { DialedSession } from "./dialed-session.ts";

/** Pause between two rounds. */
const PAUSE_MILLIS: Millis = 150;

/** One attempt to resume. It dials the link's own URL and one other URL at the same moment, so that both see
 *  the same network conditions. */
interface Round {
  readonly dials: Dial[];
  /** How the link's own URL has failed; null while it has not. */
  own: "refused" | "silent" | null;
  /** The tunnel that answered in the previous round, in which the link's own URL failed; otherwise null. */
  readonly answeredBefore: string | null;
  /** The result of dialing the other URL: the tunnel's name if it answered; false if the dial failed or there
   *  is no other URL; null while the dial is pending. */
  other: string | false | null;
}

export class Resumption {
  /** When the next round begins. */
  deadline: Millis = NEVER;
  #round: Round | null = null;
  #rounds = 0;

  /** `connectLine`: the CONNECT that asks a tunnel to continue a link. */
  constructor(
    private readonly session: DialedSession,
    private readonly connectLine: string,
  ) {}

  /** The link has lost its socket, or the peer has refused the next one. */
  lost(why: string, wasConnected: boolean, now: Millis): void {
    if (reasonOfError(why) === "Authentication Failure") return this.#giveUp(why);
    if (!wasConnected) {
      this.deadline = now + PAUSE_MILLIS;
      return;
    }
    this.session.dial.destination.paused(this.session, this.#words, why, now);
    this.#beginRound();
  }

  resumed(now: Millis): void {
    this.session.dial.destination.resumed(this.session, this.#words, now);
    this.cancel();
  }

  get #words(): LinkWords {
    const { name, words } = this.session.dial.destination;
    return { connection: `Connection to ${words}`, peer: name };
  }

  tick(now: Millis): void {
    if (now >= this.deadline) this.#beginRound();
  }

  cancel(): void {
    for (const dial of this.#round?.dials ?? []) dial.cancel();
    this.#round = null;
    this.deadline = NEVER;
  }

  #beginRound(answeredBefore: string | null = null): void {
    this.cancel();
    const { destination, url } = this.session.dial;
    const others = destination.urls.filter((each) => urlKey(each) !== urlKey(url));
    const other = others[this.#rounds++ % Math.max(1, others.length)];
    const round: Round = { dials: [], own: null, answeredBefore, other: other === undefined ? false : null };
    this.#round = round;
    for (const each of other === undefined ? [url] : [url, other]) {
      const isOwn = each === url;
      const failed = ({ why }: DialFailure, now: Millis): void => {
        if (isOwn) round.own = why.endsWith("timeout") ? "silent" : "refused";
        else round.other = false;
        this.#review(round, now);
      };
      const greeted = (next: DialedSession, now: Millis): void => this.#answered(round, next, isOwn, now);
      round.dials.push(new Dial(destination, each, { greeted, failed }, this.connectLine));
    }
  }

  #answered(round: Round, next: DialedSession, isOwn: boolean, now: Millis): void {
    if (next.peerId === this.session.peerId) {
      this.cancel();
      // A fallback: if this socket ends before the link has taken it over, nothing else starts a new round.
      this.deadline = now + 100 * PAUSE_MILLIS;
      return next.continueLink(this.session);
    }
    next.close("Client Closed");
    const name = next.peerTunnel?.name ?? next.serverName;
    if (isOwn) return this.#giveUp(`another process, "${name}", answers at ${urlKey(next.dial.url)}`);
    round.other = name;
    this.#review(round, now);
  }

  #review({ own, answeredBefore, other }: Round, now: Millis): void {
    // This refusal came right after another tunnel had answered, so the network works.
    if (own === "refused" && answeredBefore !== null) return this.#peerIsGone(answeredBefore, now);
    if (own === null || other === null) return;
    if (other === false) {
      this.deadline = now + PAUSE_MILLIS;
      return;
    }
    // One failure must not end the link. The network may have returned between the two dials, or a single SYN
    // may have been lost: a dial times out before TCP retransmits it.
    if (answeredBefore === null) return this.#beginRound(other);
    this.#peerIsGone(other, now);
  }

  /** `other`: the name of the tunnel that has answered. */
  #peerIsGone(other: string, now: Millis): void {
    const { destination, url } = this.session.dial;
    destination.avoid(url, now);
    this.#giveUp(`${urlKey(url)} does not answer, but "${other}" does`);
  }

  #giveUp(why: string): void {
    this.session.lastError = why;
    this.session.close("Not Resumed", null, true);
  }
}
