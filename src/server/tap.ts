// A tap shows a live copy of selected connections' traffic. It limits the rate and number of events and its
// own duration, and reports how many events it has dropped.

import type { Session } from "../connection/session/session.ts";
import { bytesOf } from "../lib/bytes.ts";
import type { Millis } from "../lib/clock.ts";
import { regionOf } from "../lib/region-name.ts";
import { collides } from "../protocol/subject/match.ts";
import { ClientSession } from "../router/client/session.ts";
import { GatewayInbound } from "../router/gateway/inbound.ts";
import { GatewayOutbound } from "../router/gateway/outbound.ts";
import { LeafSession } from "../router/leaf/session.ts";
import type { PeerCore } from "../router/peers/core.ts";
import { AcceptedSession } from "../tunnel/sockets/accepted-session.ts";
import { DialedSession } from "../tunnel/sockets/dialed-session.ts";
import { readEvent, type TapEvent, writtenEvents } from "./tap-events.ts";

type TapCore = Pick<PeerCore, "sessions" | "accounts" | "now">;

/** The maximum number of connections in one tap. It is needed because many clients may have the same name. */
const LINKS_MAX = 16;

const SECOND_MILLIS = 1_000;

export interface TapOptions {
  /** The connections to tap: `cid:5`, `gid:5`, `lid:5`, or the name of a region, gateway, leaf node or
   *  client. In a tunnel it can also be the name of a nats-server. */
  readonly link: string;
  /** The account to show, or null for all accounts. */
  readonly account: string | null;
  /** The subject pattern to show. null shows all subjects, and also the lines that have no subject. */
  readonly subject: string | null;
  /** Maximum number of events, in total and per second. */
  readonly limit: number;
  readonly ratePerSecond: number;
  readonly millis: Millis;
}

export type TapEnd = "limit" | "time" | "links closed" | "stopped";

export interface TapSink {
  /** Shows an event. Returns false if the reader cannot keep up, in which case the event counts as
   *  dropped. */
  event(link: string, at: Millis, event: TapEvent): boolean;
  dropped(count: number): void;
  ended(why: TapEnd, shown: number, dropped: number): void;
}

export class Tap {
  /** The connections' names, as events show them. */
  readonly links: readonly string[];
  readonly #sessions: readonly Session[];
  readonly #pattern: Uint8Array | null;
  readonly #until: Millis;
  #secondAt: Millis;
  #inSecond = 0;
  #shown = 0;
  #dropped = 0;
  #unreported = 0;
  #isOver = false;

  /** Starts a tap. Returns null if no connection matches, or all matching ones are already tapped. */
  static open(core: TapCore, options: TapOptions, sink: TapSink): Tap | null {
    const sessions = linksOf(core, options.link);
    return sessions.length === 0 ? null : new Tap(core, sessions, options, sink);
  }

  private constructor(
    private readonly core: TapCore,
    sessions: readonly Session[],
    private readonly options: TapOptions,
    private readonly sink: TapSink,
  ) {
    this.#sessions = sessions;
    this.#secondAt = core.now();
    this.#until = core.now() + options.millis;
    this.#pattern = options.subject === null ? null : bytesOf(options.subject);
    this.links = sessions.map(nameOf);
    for (const session of sessions) this.#observe(session);
  }

  /** Must be called a few times a second. */
  tick(now: Millis): void {
    if (this.#isOver) return;
    this.#reportDropped();
    if (now >= this.#until) this.end("time");
    else if (this.#sessions.every(({ closing }) => closing !== null)) this.end("links closed");
  }

  end(why: TapEnd): void {
    if (this.#isOver) return;
    this.#isOver = true;
    for (const session of this.#sessions) session.observe(null);
    this.#reportDropped();
    this.sink.ended(why, this.#shown, this.#dropped);
  }

  #observe(session: Session): void {
    const name = nameOf(session);
    const own = (): string => accountOf(this.core, session);
    session.observe({
      read: (op, frame) => {
        if (!this.#mayShow()) return;
        const event = readEvent(session, op, frame, own());
        if (event !== null) this.#show(name, event);
      },
      written: (lines) => {
        if (!this.#mayShow()) return;
        for (const event of writtenEvents(session, lines, own())) this.#show(name, event);
      },
    });
  }

  /** Whether to parse this traffic. Without a filter, traffic over the rate limit is dropped unparsed. With
   *  one, we must parse it to see whether it counts. */
  #mayShow(): boolean {
    if (this.#isOver) return false;
    if (this.options.account !== null || this.#pattern !== null || this.#hasRoom()) return true;
    this.#drop();
    return false;
  }

  #hasRoom(): boolean {
    const now = this.core.now();
    if (now - this.#secondAt >= SECOND_MILLIS) {
      this.#secondAt = now;
      this.#inSecond = 0;
    }
    return this.#inSecond < this.options.ratePerSecond;
  }

  #show(link: string, event: TapEvent): void {
    if (this.#isOver || !this.#isWanted(event)) return;
    if (!this.#hasRoom() || !this.sink.event(link, this.core.now(), event)) return this.#drop();
    this.#inSecond++;
    this.#shown++;
    if (this.#shown >= this.options.limit) this.end("limit");
  }

  #isWanted({ account, subject }: TapEvent): boolean {
    if (this.options.account !== null && account !== this.options.account) return false;
    if (this.#pattern === null) return true;
    const bytes = bytesOf(subject);
    return bytes.length > 0 && collides(this.#pattern, 0, this.#pattern.length, bytes, 0, bytes.length);
  }

  #drop(): void {
    this.#dropped++;
    this.#unreported++;
  }

  #reportDropped(): void {
    if (this.#unreported > 0) this.sink.dropped(this.#unreported);
    this.#unreported = 0;
  }
}

function linksOf(core: TapCore, wanted: string): Session[] {
  const [, label, id] = /^(?:([cgl]id):)?(\d+)$/.exec(wanted) ?? [];
  const open = [...core.sessions.values()].filter(
    ({ closing, isObserved }) => closing === null && !isObserved,
  );
  if (id !== undefined) {
    return open.filter((each) => each.id === Number(id) && (label === undefined || label === each.label));
  }
  return open
    .filter((session) => [ownName(session), regionName(session)].includes(wanted))
    .slice(0, LINKS_MAX);
}

function ownName(session: Session): string {
  if (isTunneled(session)) return session.serverName;
  if (session instanceof ClientSession) return session.clientName;
  if (session instanceof LeafSession) return session.peer.serverName;
  return session instanceof GatewayInbound || session instanceof GatewayOutbound ? session.gateway : "";
}

function regionName(session: Session): string | null {
  if (isTunneled(session)) return session.region;
  const isGateway = session instanceof GatewayInbound || session instanceof GatewayOutbound;
  return isGateway ? regionOf(session.gateway) : null;
}

/** Whether the session is a socket of a ready tunneled connection. A probe's socket is not. */
function isTunneled(session: Session): session is AcceptedSession | DialedSession {
  return (
    (session instanceof AcceptedSession || session instanceof DialedSession) &&
    session.connection?.ready === true
  );
}

function nameOf(session: Session): string {
  if (isTunneled(session)) {
    const { direction, accepted, dialed } = session.connection!;
    return `${session.label}:${session.id} ${direction} ${accepted.serverName} to ${dialed!.serverName}`;
  }
  const way =
    session instanceof GatewayInbound ? " inbound" : session instanceof GatewayOutbound ? " outbound" : "";
  return `${session.label}:${session.id}${way} ${ownName(session)}`.trimEnd();
}

function accountOf(core: TapCore, session: Session): string {
  const hasOwn = session instanceof ClientSession || session instanceof LeafSession;
  return hasOwn && session.account !== 0 ? core.accounts.text(session.account) : "";
}
