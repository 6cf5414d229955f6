// Holds this server's own subscriptions in the system account, publishes its messages there, and reports
// logins and disconnects. The monitoring layer supplies `events` and the handlers. Without them, the server
// subscribes to nothing.

import type { CloseReason } from "../connection/session/close.ts";
import type { SessionCore } from "../connection/session/core.ts";
import { InterestKind, Kind } from "../connection/session/kind.ts";
import type { Session } from "../connection/session/session.ts";
import { bytesOf } from "../lib/bytes.ts";
import type { Millis } from "../lib/clock.ts";
import { matches } from "../protocol/subject/match.ts";
import { ACCOUNT_PINGS, routingPrefixBytes, USER_INFO } from "../protocol/subject/reserved.ts";
import { isValidSubject } from "../protocol/subject/subject.ts";
import type { BacklogBound } from "../wan/queueing/backlog-bound.ts";
import type { Forwarder } from "./routing/forward.ts";
import { ServiceImport } from "./routing/imports/imports.ts";
import { INTEREST_ONLY, internalInterest } from "./routing/imports/internal-interest.ts";
import type { ServiceImportOptions } from "./routing/imports/options.ts";
import { THRESHOLD_MILLIS } from "./routing/imports/options.ts";
import type {
  Handler,
  InternalMessage,
  SystemSubscriptions,
} from "./routing/receivers/system-subscriptions.ts";
import type { Trace } from "./routing/trace/trace.ts";

/** Events about connections, for the code that publishes them in the system account. */
export interface SystemEvents {
  /** A client or leaf node logged in. */
  joined(session: Session, now: Millis): void;
  /** A connection has closed, whether or not it had logged in. `asked` is the user name that it gave; it is
   *  set only if joined() had not been called for the connection yet. */
  ended(session: Session, reason: CloseReason, asked: string, now: Millis): void;
  tick(now: Millis): void;
  /** Returns the text of a message trace. */
  traced(trace: Trace): string;
  /** All connections are about to close. */
  stopping(now: Millis): void;
}

/** A connection that is logging in; `account` is 0 until it has logged in. */
interface LoggingIn extends Session {
  readonly account: number;
}

/** A handler that only local clients and leaf nodes reach. */
interface LocalHandler {
  readonly pattern: Uint8Array;
  readonly handler: Handler;
}

const NOTHING = new Uint8Array(0);
const INTEREST_ONLY_TAG = 1;

/** Requests that every account may send about itself, and the system account subjects to which they are
 *  mapped. Source: nats-server 2.15, registerSystemImports. */
const SERVICES = [
  ...ACCOUNT_PINGS.map((to) => ({ to, as: "ACCOUNT", what: to.split(".").at(-1) })),
  { to: USER_INFO, as: "USER", what: "INFO" },
].map((each) => ({ ...each, local: bytesOf(each.to) }));

interface SystemCore extends Pick<SessionCore, "accounts" | "generations" | "interest" | "now"> {
  readonly forwarder: Pick<Forwarder, "importRouter">;
  readonly backlogBound: BacklogBound;
}

export class System implements SystemSubscriptions {
  events: SystemEvents | null = null;
  /** The other servers that publish their statistics, and by cluster the domains of those with JetStream.
   *  Their number is unknown without monitoring. */
  otherServers: {
    readonly count: number;
    readonly jetStreamDomains: ReadonlyMap<string, ReadonlySet<string>>;
  } = { count: Number.POSITIVE_INFINITY, jetStreamDomains: new Map() };
  /** The number of requests that were rejected or dropped because of an overload. */
  refusedRequests = 0;
  /** The handlers, indexed by the tag of their interest rows. Tag 0 is reserved for service responses, and
   *  tag 1 for advertise(). */
  readonly #handlers: (Handler | undefined)[] = [undefined, undefined];
  readonly #localHandlers: LocalHandler[] = [];
  /** The service imports for SERVICES, by requesting account. */
  readonly #services = new Map<number, readonly ServiceImport[]>();
  /** Connections that are logging in, with the user names that they gave, until their CONNECT is
   *  processed. */
  readonly #loggingIn = new Map<Session, string>();

  constructor(
    private readonly core: SystemCore,
    /** The id of the system account, which never changes while the server runs. */
    readonly account: number,
  ) {}

  // ---- called by monitoring ----

  /** Subscribes the handler to this pattern in the system account. Messages from any server reach it. */
  subscribe(pattern: string, handler: Handler): void {
    this.#add(pattern, this.#handlers.push(handler) - 1);
  }

  #add(pattern: string, tag: number): number {
    const row = internalInterest(this.account, bytesOf(pattern), InterestKind.Internal, tag);
    return this.core.interest.add(row);
  }

  /** Like subscribe, but sends no interest to other servers: only local clients and leaf nodes reach the
   *  handler. */
  subscribeHere(pattern: string, handler: Handler): void {
    this.#localHandlers.push({ pattern: bytesOf(pattern), handler });
    this.core.generations.bump(this.account);
  }

  /** Publishes to all subscribers in the system account, local and remote, except this server's own
   *  handlers. */
  publish(subject: string | Uint8Array, payload: string | Uint8Array, reply = ""): void {
    const { importRouter } = this.core.forwarder;
    importRouter.publish(this.account, asBytes(subject), bytesOf(reply), asBytes(payload), this.core.now());
  }

  /** Whether the subject has a subscriber other than this server. Checked before a payload is built. */
  isWanted(subject: string): boolean {
    return this.core.forwarder.importRouter.wants(this.account, bytesOf(subject));
  }

  /** Decides whether a tenant's request from another server stays unanswered, and counts it if so. Such a
   *  response, or even an error, travels in the system account. On a congested link, the responses would use
   *  up that account's backlog, and its own messages would be lost. */
  dropsRequest({ isImported, from, reply }: InternalMessage): boolean {
    const isLocal = (from?.kind === Kind.Client || from?.kind === Kind.Leaf) && from.account !== this.account;
    if (!isImported || isLocal) return false;
    const name = this.core.accounts.text(this.account);
    const isDropped = this.core.backlogBound.hasLargeBacklog(name) && this.#mayAddToBacklog(name, reply);
    if (isDropped) this.refusedRequests++;
    return isDropped;
  }

  /** False if a response to `reply` crosses only gateways and routes on which none of the system account's
   *  messages wait. Leaf nodes get no such exception, because there may be thousands, and each could then
   *  hold a large response. */
  #mayAddToBacklog(name: string, reply: Uint8Array): boolean {
    // The interest in these replies does not show where the response would go.
    if (!isValidSubject(reply, 0, reply.length) || routingPrefixBytes(reply, 0, reply.length) > 0)
      return true;
    const { leafs, routes, gateways } = this.core.forwarder.importRouter.receiversOf(this.account, reply);
    const queues = [...routes, ...gateways].map(({ session }) => session.egress.queue);
    return leafs.length > 0 || queues.some((queue) => (queue?.accounts.get(name)?.bytes ?? 0) > 0);
  }

  // ---- called by the core ----

  /** Adds interest whose only purpose is to be seen by other servers; messages that match it are ignored.
   *  Returns its row. */
  advertise(subject: string): number {
    return this.#add(subject, INTEREST_ONLY_TAG);
  }

  /** Advertises to an account's leaf nodes the requests that it may send to all servers, as nats-server does.
   *  Call it when a leaf node has connected, so that other accounts use no memory for this interest. */
  leafJoined(account: number): void {
    if (this.events === null || account === this.account) return;
    for (const subject of ACCOUNT_PINGS)
      this.core.interest.addOnce(
        internalInterest(account, bytesOf(subject), InterestKind.Service, INTEREST_ONLY),
      );
  }

  /** A connection is logging in. Its account is known only after its CONNECT is processed. */
  loggingIn(session: LoggingIn, asked = ""): void {
    if (this.events !== null) this.#loggingIn.set(session, asked);
  }

  ended(session: Session, reason: CloseReason, now: Millis): void {
    const asked = this.#loggingIn.get(session) ?? "";
    this.#reportLogins(now);
    this.#loggingIn.delete(session);
    this.events?.ended(session, reason, asked, now);
  }

  tick(now: Millis): void {
    this.#reportLogins(now);
    this.events?.tick(now);
  }

  #reportLogins(now: Millis): void {
    for (const session of this.#loggingIn.keys()) {
      // A session without an account is still logging in, or is being closed.
      if ((session as LoggingIn).account === 0) continue;
      this.#loggingIn.delete(session);
      this.events?.joined(session, now);
    }
  }

  // ---- called by forward ----

  traced(trace: Trace): void {
    const text = this.events?.traced(trace) ?? "";
    if (text === "") return;
    const { forwarder } = this.core;
    forwarder.importRouter.publish(trace.account, trace.destination, NOTHING, bytesOf(text), this.core.now());
  }

  handler(tag: number): Handler | undefined {
    return this.#handlers[tag];
  }

  localOnly(account: number, buf: Uint8Array, from: number, to: number): readonly Handler[] {
    const asked = account === this.account ? this.#localHandlers : [];
    return asked.filter(({ pattern }) => isFor(pattern, buf, from, to)).map(({ handler }) => handler);
  }

  service(account: number, buf: Uint8Array, from: number, to: number): ServiceImport | undefined {
    if (this.events === null) return undefined;
    const at = SERVICES.findIndex(({ local }) => isFor(local, buf, from, to));
    if (at < 0 || (account === this.account && SERVICES[at]!.as !== "USER")) return undefined;
    let services = this.#services.get(account);
    if (services === undefined) {
      services = SERVICES.map(
        (each) => new ServiceImport(account, this.account, this.#options(account, each)),
      );
      this.#services.set(account, services);
    }
    return services[at];
  }

  #options(account: number, { to, as, what }: (typeof SERVICES)[number]): ServiceImportOptions {
    return {
      account: this.core.accounts.text(this.account),
      subject: `$SYS.REQ.${as}.${this.core.accounts.text(account)}.${what}`,
      to,
      // Every server answers for itself, but only the user's own server knows the user.
      response: as === "USER" ? "single" : "stream",
      thresholdMillis: THRESHOLD_MILLIS,
      share: as === "USER",
    };
  }
}

function asBytes(text: string | Uint8Array): Uint8Array {
  return typeof text === "string" ? bytesOf(text) : text;
}

function isFor(pattern: Uint8Array, buf: Uint8Array, from: number, to: number): boolean {
  return matches(pattern, 0, pattern.length, buf, from, to);
}
