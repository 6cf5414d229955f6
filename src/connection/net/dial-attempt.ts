// One attempt to connect to another server: the name lookup, the TCP connection to each address in turn, and
// the TLS handshake. It ends exactly once, either with a connection or with a failure.

import { isIP } from "node:net";
import type { Socket } from "bun";
import { after, type Millis } from "../../lib/clock.ts";
import { LOOKUP_MILLIS } from "../../lib/limits.ts";
import { authority, dialFault, type SystemError } from "../../lib/system-error.ts";
import type { Outage } from "../dialing/outage.ts";
import { Link } from "../link/link.ts";
import type { CloseReason, DialFailure, DownReason } from "../session/close.ts";
import { CLOSED_IN_HANDSHAKE, type ServerNames, type TlsContext } from "../tls/context.ts";
import type { Driver } from "./driver.ts";
import { socketHandlers } from "./socket-handlers.ts";
import { startTls } from "./start-tls.ts";

/** The settings for a connection that uses TLS from its first byte. */
export interface DialTls {
  readonly context: TlsContext;
  readonly names: ServerNames;
}

/** The region, hub or route that is dialed. */
interface Dialed {
  readonly outage: Outage;
  /** Addresses that have led to this server itself. */
  readonly ownAddresses?: ReadonlySet<string>;
}

interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/** Reports that an address does not accept the connection. If `kind` is absent, it is derived from the error
 *  code. */
export type OnUnreachable = (cause: SystemError | string, kind?: DialFailure["kind"]) => void;

const KINDS = new Map<string | undefined, DialFailure["kind"]>([
  ["ECONNREFUSED", "refused"],
  ["ETIMEDOUT", "timeout"],
  // A name lookup reports its timeout with this code.
  ["ETIMEOUT", "timeout"],
]);

function kindOf(cause: SystemError | string): DialFailure["kind"] {
  return typeof cause === "string" ? "other" : (KINDS.get(cause.code) ?? "other");
}

export class DialAttempt {
  #isOver = false;
  #cancelTimer = (): void => {};
  /** The socket to close if the attempt fails. */
  socket: { terminate(): void } | null = null;

  /** `onFailure` reports a failed attempt to the core. */
  constructor(
    private readonly driver: Driver,
    private readonly remote: Dialed,
    private readonly onFailure: (failure: DialFailure) => void,
  ) {}

  /** Opens a TCP connection and calls `opened`, after the handshake if there is TLS. A host that does not
   *  answer fails the attempt after `timeoutMillis`. The TLS handshake gets `timeoutMillis` plus the TLS
   *  timeout, so that the peer times out first. The peer's error says more about the cause than our own
   *  timeout would. */
  connect(
    endpoint: Endpoint,
    tls: DialTls | null,
    timeoutMillis: Millis,
    opened: (socket: Socket<Link>) => void,
  ): void {
    const ready = (socket: Socket<Link>): void => {
      if (this.#isOver) return;
      socket.setNoDelay(true);
      opened(socket);
    };
    const closed = (reason: CloseReason, why = CLOSED_IN_HANDSHAKE): void =>
      this.fail(why, "other", reason === "TLS Handshake Failure" ? reason : "Dial Failed");
    const secure = (socket: Socket<Link>, { context, names }: DialTls): void => {
      const millis = timeoutMillis + context.timeoutMillis;
      // This timer starts first, so a handshake without an answer is reported as an unreachable host.
      this.expireAfter(millis, this.onUnreachableAt(endpoint));
      const failed = (why: string): void => this.failHandshake(why);
      startTls(this.driver, socket, { context, names, timeoutMillis: millis, done: ready, failed, closed });
    };
    this.tryAddresses(endpoint, timeoutMillis, (hostname, onUnreachable) => {
      // If there is no route to the host, Bun calls connectError before connect() returns. Our caller cannot
      // handle a failure that early, so that call is ignored, and the rejected promise reports the failure.
      let hasReturned = false;
      const connecting = this.driver.sockets.connect({
        hostname,
        port: endpoint.port,
        socket: {
          ...socketHandlers(this.driver, closed),
          open: (socket) => {
            const link = new Link(this.driver.clock, socket);
            socket.data = link;
            this.socket = { terminate: () => link.transport.terminate() };
            // Bun.connect cannot be aborted: this is the first moment at which a late socket can be closed.
            if (this.#isOver) socket.terminate();
            else if (tls === null) ready(socket);
            else secure(socket, tls);
          },
          connectError: (_socket, error) => {
            if (hasReturned) onUnreachable(error);
          },
        },
      });
      hasReturned = true;
      connecting.catch((error) => onUnreachable(error));
    });
  }

  /** Resolves the host name without a cache, and tries its addresses one after the other. `timeoutMillis`
   *  covers all addresses together, and starts after the lookup. */
  tryAddresses(
    { host, port }: Endpoint,
    timeoutMillis: Millis,
    open: (address: string, onUnreachable: OnUnreachable) => void,
  ): void {
    const endpoint = authority(host, port);
    const onUnreachable = this.onUnreachableAt({ host, port });
    const begin = (addresses: readonly string[]): void => {
      if (this.#isOver) return;
      this.expireAfter(timeoutMillis, onUnreachable);
      const others = addresses.filter((address) => this.remote.ownAddresses?.has(address) !== true);
      const left = rotated(others.length > 0 ? others : addresses, endpoint, this.remote.outage);
      let haveAllRefused = true;
      const next = (cause: SystemError | string, kind: DialFailure["kind"]): void => {
        if (this.#isOver) return;
        const { done, value } = left.next();
        if (done === true)
          return onUnreachable(cause, kind === "refused" && !haveAllRefused ? "other" : kind);
        // Bun reports a failure twice. Ignore the second report, which would otherwise start another address.
        let hasFailed = false;
        open(value, (why, whyKind = kindOf(why)) => {
          if (hasFailed) return;
          hasFailed = true;
          haveAllRefused &&= whyKind === "refused";
          next(why, whyKind);
        });
      };
      next("no such host", "other");
    };
    const { lookup } = this.driver.sockets;
    if (lookup === null || isIP(host) !== 0) return begin([host]);
    this.expireAfter(LOOKUP_MILLIS, () => onUnreachable("i/o timeout of the name server", "timeout"));
    lookup(host).then(begin).catch(onUnreachable);
  }

  /** Returns a function that fails the attempt with a text that names `endpoint`. */
  onUnreachableAt({ host, port }: Endpoint): OnUnreachable {
    return (cause, kind = kindOf(cause)) => this.fail(dialFault(authority(host, port), cause), kind);
  }

  /** Replaces the time limit. `late` is called after `millis`, unless the attempt has ended by then. */
  expireAfter(
    millis: Millis,
    late: (why: string, kind: "timeout") => void = (why, kind) => this.fail(why, kind),
  ): void {
    this.#cancelTimer();
    this.#cancelTimer = after(this.driver.clock, millis, () => late("i/o timeout", "timeout"));
  }

  /** Marks the attempt as successful. Returns false if it has already ended. */
  succeed(): boolean {
    if (this.#isOver) return false;
    this.#isOver = true;
    this.#cancelTimer();
    return true;
  }

  failHandshake(cause: string): void {
    this.fail(`TLS handshake error: ${cause}`, "other", "TLS Handshake Failure");
  }

  fail(why: string, kind: DialFailure["kind"] = "other", reason: DownReason = "Dial Failed"): void {
    if (!this.succeed()) return;
    this.socket?.terminate();
    this.onFailure({ reason, kind, why });
    this.driver.turn();
  }
}

/** Maximum number of host names remembered for one remote, which may announce any number of names. When the
 *  limit is exceeded, all of its names are forgotten. */
const NAMES_MAX = 1_000;

/** Yields the addresses of `endpoint` in the order in which to try them, and records each in `outage`. The
 *  first attempt uses the system's order. After a success, the next attempt begins with the same address.
 *  After a failure it begins with the following one, so that an address that accepts connections and then
 *  closes them cannot keep us from trying the others. */
function* rotated(addresses: readonly string[], endpoint: string, outage: Outage): Generator<string> {
  const { lastAddresses, attempts } = outage;
  if (lastAddresses.size > NAMES_MAX) lastAddresses.clear();
  // Sort for a stable order, because name servers shuffle their answers.
  const all = lastAddresses.has(endpoint) ? addresses.toSorted() : addresses;
  const last = all.indexOf(lastAddresses.get(endpoint) ?? "");
  const first = last < 0 ? 0 : last + Math.min(1, attempts);
  for (let i = 0; i < all.length; i++) {
    const address = all[(first + i) % all.length]!;
    if (all.length > 1) lastAddresses.set(endpoint, address);
    yield address;
  }
}
