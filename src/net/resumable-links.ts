// All resumable links of this process: begins them on the connections of sessions, and gives the next
// connection of a link to the session that the link belongs to.

import type { Millis } from "../lib/clock.ts";
import { Kind } from "../sessions/common/kind.ts";
import type { ResumableRequest } from "../sessions/common/resumable.ts";
import type { Session } from "../sessions/common/session.ts";
import type { Driver } from "./driver.ts";
import { Link } from "./link/link.ts";
import { End, endFrame, Frame, OPEN_BYTES, type Opening, readOpening } from "./resumable/frame.ts";
import { ResumableTransport } from "./resumable/resumable-transport.ts";
import { ThreadLoad } from "./resumable/thread-load.ts";

type Accepting = Extract<ResumableRequest, { side: "acceptor" }>;
type Dialing = Extract<ResumableRequest, { side: "dialer" }>;

/** Maximum number of accepted links that wait for their next connection. Each may hold the whole interest
 *  of a region. */
const DISCONNECTED_COUNT_MAX = 1_000;
/** Maximum bytes that they hold together. The largest does not count, so that a single one can use all that
 *  the configuration allows it. Checked at each tick. */
const DISCONNECTED_BYTES_MAX = 128 * 1024 * 1024;

/** Maximum number of links of leaf nodes. A hub stops offering them at half as many, but any number of
 *  connections may have the offer by then. A refused leaf node dials again and gets a plain connection. */
const LEAF_LINKS_MAX = 1_000;

interface Entry {
  readonly transport: ResumableTransport;
  readonly session: Session;
  /** Between the two. */
  readonly link: Link;
  /** See ResumableRequest; null if this server dialed. */
  readonly login: string | null;
}

export class ResumableLinks {
  /** By link id. */
  readonly #entries = new Map<string, Entry>();
  readonly #load: ThreadLoad;

  constructor(private readonly driver: Driver) {
    this.#load = new ThreadLoad(driver.clock);
  }

  tick(now: Millis): void {
    let isAnyDisconnected = false;
    for (const { transport } of this.#entries.values()) {
      transport.tick(now, this.#load.at(now));
      isAnyDisconnected ||= transport.isDisconnected;
    }
    if (isAnyDisconnected) this.#limitDisconnected();
  }

  /** The session of this connection requested a link, and everything before it is sent. */
  begin(link: Link): void {
    const session = link.session!;
    const resumable = session.resumable!;
    const request = resumable.request!;
    resumable.request = null;
    const input = session.release();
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

  /** The dialer's first frame says which link it is. */
  #awaitOpening(link: Link, session: Session, request: Accepting): void {
    let first: Uint8Array = new Uint8Array(0);
    link.input = (chunk) => {
      first = Buffer.concat([first, chunk]);
      if (first[0] === Frame.Open && first.length < OPEN_BYTES) return;
      link.input = null;
      const opening = readOpening(first);
      if (opening === null) return session.transportFault("a link that does not begin with its id");
      this.#opened(link, session, request, opening);
      if (first.length > OPEN_BYTES) link.data(first.subarray(OPEN_BYTES));
    };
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

  /** Peers choose how many links this server accepts. The configuration limits those that it dials. */
  #limitDisconnected(): void {
    const disconnected = (): Entry[] =>
      [...this.#entries.values()].filter(
        ({ transport, login }) => transport.isDisconnected && login !== null,
      );
    for (const { transport } of excessOf(disconnected(), () => 1, DISCONNECTED_COUNT_MAX))
      transport.giveUp("too many others wait");
    const largest = Math.max(0, ...disconnected().map(heldBytes));
    for (const { transport } of excessOf(disconnected(), heldBytes, DISCONNECTED_BYTES_MAX + largest))
      transport.giveUp("too many bytes wait for peers that are disconnected");
  }

  /** The connection belongs to the link of an earlier session now. */
  #replace(link: Link, session: Session, { link: above, session: earlier }: Entry): void {
    const { clock } = this.driver;
    above.tls = link.tls;
    link.session = null;
    this.driver.unbind(session);
    session.isReplaced = true;
    earlier.loggedInAgain(session);
    session.lost("Client Closed", clock.now());
  }

  /** Puts a new link between the connection and its session. */
  #add(link: Link, session: Session, id: string, owner: string, request: ResumableRequest) {
    const { driver } = this;
    const { clock } = driver;
    const transport = new ResumableTransport(id, owner, request.options, clock, {
      data: (bytes) => {
        above.dataPart(bytes);
        driver.received(above, bytes.length);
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
      rttMillis: () => session.keepalive.distanceMillis || clock.now() - session.startedAt,
      over: (reason, why) => {
        this.#entries.delete(id);
        if (why !== "") {
          const fields = { ...session.fields, reason };
          driver.core.world.log.warn(`${session.name} - Link given up: ${why}`, fields);
          session.lastError = why;
        }
        driver.linkClosed(above, reason);
      },
    });
    session.resumable!.sent = transport;
    transport.wireBytes = session.egress.wireBytes;
    const above = new Link(clock, transport);
    above.tls = link.tls;
    above.tlsPolicy = link.tlsPolicy;
    link.session = null;
    const login = request.side === "acceptor" ? (request.login ?? owner) : null;
    this.#entries.set(id, { transport, session, link: above, login });
    driver.bind(above, session);
    session.resumableBegins(clock.now());
    return transport;
  }
}

function heldBytes({ transport, session }: Entry): number {
  return transport.unconfirmedBytes + session.egress.pendingBytes;
}

/** Returns the links that must go so that the sizes of the others add up to `max` at most. The login that
 *  holds most loses first, so it cannot push out the links of others: its largest, then its oldest. */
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
