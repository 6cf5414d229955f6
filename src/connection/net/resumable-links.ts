// The registry of this process's resumable links. It starts a link on a session's connection, and reattaches
// a reconnecting peer to its session.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { EncoderPool } from "../../wan/compression/compression.ts";
import { ThreadLoad } from "../../wan/compression/thread-load.ts";
import {
  End,
  endFrame,
  FrameType,
  INITIAL_LIMITS,
  OPEN_BYTES,
  type Opening,
  readOpening,
} from "../../wan/frame.ts";
import { Link } from "../link/link.ts";
import { Kind } from "../session/kind.ts";
import type { ResumableRequest } from "../session/resumable-state.ts";
import type { Session } from "../session/session.ts";
import type { Driver } from "./driver.ts";
import { type ResumableEvents, ResumableTransport } from "./resumable-transport.ts";

type Accepting = Extract<ResumableRequest, { side: "acceptor" }>;
type Dialing = Extract<ResumableRequest, { side: "dialer" }>;

/** Maximum number of accepted links that are disconnected and wait to be resumed. Each keeps its session,
 *  which may hold the whole interest of a region. Above the limit, links are evicted; see excessOf(). */
const DISCONNECTED_COUNT_MAX = 1_000;
/** Maximum total bytes of unacknowledged and pending output in accepted links that are disconnected. It is
 *  checked at each tick. The largest link is left out of the total, so that a single link may be configured
 *  with larger buffers. */
const DISCONNECTED_BYTES_MAX = 128 * 1024 * 1024;

/** Maximum number of resumable links of leaf nodes. A hub already stops offering resumable links at half this
 *  number. This hard limit is still needed, because any number of connections may have received the offer
 *  before that. A leaf node that is refused dials again and gets a plain connection. */
const LEAF_LINKS_MAX = 1_000;

interface Entry {
  readonly transport: ResumableTransport;
  readonly session: Session;
  /** The Link that joins `transport` and `session`. */
  readonly link: Link;
  /** The peer's login; links with the same login are counted together for eviction. null if this server
   *  dialed the link. */
  readonly login: string | null;
}

export class ResumableLinks {
  /** By link id. */
  readonly #entries = new Map<string, Entry>();
  readonly #pool = new EncoderPool();
  readonly #load: ThreadLoad;

  constructor(private readonly driver: Driver) {
    this.#load = new ThreadLoad(driver.clock.now());
  }

  tick(now: Millis): void {
    const load = this.#load.at(now, this.driver.ticker.busyMillis);
    let isAnyDisconnected = false;
    for (const { transport } of this.#entries.values()) {
      transport.tick(now, load);
      isAnyDisconnected ||= transport.isDisconnected;
    }
    if (isAnyDisconnected) this.#limitDisconnected();
  }

  /** See ResumableTransport.idleUntil(). */
  idleUntil(now: Millis): Millis {
    let until = NEVER;
    for (const { transport } of this.#entries.values()) until = Math.min(until, transport.idleUntil(now));
    return until;
  }

  /** Starts the resumable link that the connection's session has requested. Call it only after all earlier
   *  output has been sent. */
  begin(link: Link): void {
    const session = link.session!;
    const request = session.resumable!.takeRequest()!;
    const input = link.takeHeldInput(session);
    if (request.side === "dialer") this.#dialed(link, session, request);
    else this.#awaitOpening(link, session, request);
    if (input.length > 0) link.data(input);
  }

  #dialed(link: Link, session: Session, request: Dialing): void {
    const { id, earlier } = request;
    if (earlier === null) return this.#add(link, session, id, "", request).begin(link);
    for (const entry of this.#entries.values()) {
      if (entry.session !== earlier) continue;
      this.#replace(link, session, entry);
      return entry.transport.ask(link);
    }
    session.close("Not Resumed", null, true);
  }

  /** Waits for the dialer's first frame, which identifies the link. */
  #awaitOpening(link: Link, session: Session, request: Accepting): void {
    let first: Uint8Array = new Uint8Array(0);
    link.divert("Opening", (chunk) => {
      first = Buffer.concat([first, chunk]);
      if (first[0] === FrameType.Open && first.length < OPEN_BYTES) return;
      link.endDiversion();
      const opening = readOpening(first);
      if (opening === null) return session.transportFault("a link that does not begin with its id");
      this.#opened(link, session, request, opening);
      if (first.length > OPEN_BYTES) link.data(first.subarray(OPEN_BYTES));
    });
  }

  #opened(link: Link, session: Session, request: Accepting, opening: Opening): void {
    const { owner } = request;
    const { id, exists, received } = opening;
    const entry = this.#entries.get(id);
    if (!exists && entry === undefined && received === 0 && this.#hasRoomFor(session, request)) {
      this.#add(link, session, id, owner, request).accepted(link, received);
      return;
    }
    if (exists && entry?.transport.owner === owner && entry.transport.accepted(link, received)) {
      this.#replace(link, session, entry);
      return;
    }
    link.transport.write(endFrame(End.Unknown), 0, 2);
    session.close("Not Resumed");
  }

  #hasRoomFor({ kind }: Session, { login, admits }: Accepting): boolean {
    if (admits !== undefined)
      return admits([...this.#entries.values()].filter((entry) => entry.login === login).length + 1);
    if (kind !== Kind.Leaf || this.#entries.size < LEAF_LINKS_MAX) return true;
    const leafs = [...this.#entries.values()].filter(({ session }) => session.kind === Kind.Leaf);
    return leafs.length < LEAF_LINKS_MAX;
  }

  /** Evicts disconnected links until their number and their bytes are within the limits. Only accepted links
   *  are evicted, because peers can open any number of them. The configuration already bounds the number of
   *  links that this server dials. */
  #limitDisconnected(): void {
    const disconnected = (): Entry[] =>
      [...this.#entries.values()].filter(
        ({ transport, login }) => transport.isDisconnected && login !== null,
      );
    for (const { transport } of excessOf(disconnected(), () => 1, DISCONNECTED_COUNT_MAX))
      transport.giveUp("too many links are waiting to resume");
    const largest = Math.max(0, ...disconnected().map(heldBytes));
    for (const { transport } of excessOf(disconnected(), heldBytes, DISCONNECTED_BYTES_MAX + largest))
      transport.giveUp("too much data is buffered for disconnected peers");
  }

  /** Ends the new connection's own `session`, which served only for the login. The connection now carries the
   *  resumed link of the earlier session. */
  #replace(link: Link, session: Session, { link: above, session: earlier }: Entry): void {
    const { clock } = this.driver;
    above.tls = link.tls;
    link.detach();
    this.driver.unbind(session);
    earlier.loggedInAgain(session);
    session.handedOver(clock.now());
  }

  /** Creates a resumable link between the connection and its session. The session moves to a new Link,
   *  `above`, whose transport is the resumable link. */
  #add(link: Link, session: Session, id: string, owner: string, request: ResumableRequest) {
    const { driver } = this;
    const { clock } = driver;
    const reserved = request.reserve?.();
    const events: ResumableEvents = {
      data: (bytes) => {
        above.dataPart(bytes);
        driver.received(above);
      },
      writable: () => {
        above.flush();
        driver.planTurn();
      },
      paused: (why) => {
        session.linkPaused(why, clock.now());
        driver.planTurn();
      },
      refused: (why) => {
        session.linkRefused(why, clock.now());
        driver.planTurn();
      },
      resumed: () => {
        session.linkResumed(clock.now());
        driver.planTurn();
      },
      overdue: (isOverdue) => session.linkOverdue(isOverdue),
      rttMillis: () => distanceOf(session, clock.now()),
      over: (reason, why) => {
        this.#entries.delete(id);
        reserved?.release?.();
        if (why !== "") {
          const fields = { ...session.fields, reason };
          driver.core.environment.log.warn(`${session.name} - Link abandoned: ${why}`, fields);
          session.lastError = why;
        }
        driver.linkClosed(above, reason);
      },
    };
    const settings = {
      limits: reserved ?? INITIAL_LIMITS,
      carries: request.carries,
      pool: this.#pool,
    };
    const transport = new ResumableTransport(id, owner, request.options, clock, events, settings);
    session.resumable!.began(transport);
    transport.keepsSilentSocket = request.keepsSilentSocket === true;
    transport.wireBytes = session.egress.wireBytes;
    transport.marks.acknowledged = session.sentMessages;
    const above = new Link(clock, transport);
    above.tls = link.tls;
    above.tlsPolicy = link.tlsPolicy;
    link.detach();
    const login = request.side === "acceptor" ? (request.login ?? owner) : null;
    this.#entries.set(id, { transport, session, link: above, login });
    driver.bind(above, session);
    session.resumableBegins(clock.now());
    return transport;
  }
}

/** Estimates the round-trip time of the network path alone. It uses the fastest PING, because load at either
 *  end delays the others, or the session's age until the first PONG. The kernel's minimum round-trip time
 *  serves as a lower bound, which reveals when a resumed link takes a longer path. That time alone would not
 *  do, because it is measured only as far as the first proxy. */
function distanceOf({ keepalive, progress, startedAt }: Session, now: Millis): Millis {
  return Math.max(keepalive.shortestMillis || now - startedAt, progress.tcp?.shortestRttMillis ?? 0);
}

/** A leaf node's backlog beyond `max_pending` is left out. `max_backlog` bounds it by dropping the newest
 *  messages, whereas an eviction would lose them all. */
function heldBytes({ transport, session }: Entry): number {
  const { pendingBytes, pendingMax } = session.egress;
  const countedBytes = session.kind === Kind.Leaf ? Math.min(pendingBytes, pendingMax) : pendingBytes;
  return transport.unconfirmedBytes + countedBytes;
}

/** Returns the links to evict so that the sizes of the remaining links add up to `max` at most. Each evicted
 *  link is taken from the login that then has the largest total size, so that one login cannot cause the
 *  eviction of other logins' links. Within a login, the largest link is evicted first; of links with equal
 *  size, the oldest. */
function excessOf(entries: readonly Entry[], sizeOf: (entry: Entry) => number, max: number): Entry[] {
  const sumOf = (some: readonly Entry[]): number => some.reduce((sum, entry) => sum + sizeOf(entry), 0);
  let over = sumOf(entries) - max;
  if (over <= 0) return [];
  const sorted = entries.toSorted((one, other) => sizeOf(other) - sizeOf(one));
  const byLogin = Map.groupBy(sorted, ({ login }) => login);
  const logins = [...byLogin.values()].map((own) => ({ own, size: sumOf(own) }));
  const excess: Entry[] = [];
  while (over > 0) {
    const most = logins.reduce((one, other) => (other.size > one.size ? other : one));
    const entry = most.own.shift()!;
    most.size -= sizeOf(entry);
    over -= sizeOf(entry);
    excess.push(entry);
  }
  return excess;
}
