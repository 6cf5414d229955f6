// Takes part in the system account as a nats-server does: it responds to requests, publishes events, and
// tracks the other servers. Source: nats-server 2.15, events.go.

import { Kind } from "../../connection/session/kind.ts";
import { textOf, truncatedText } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { timeText } from "../../lib/go-time.ts";
import { jsonOf } from "../../lib/json.ts";
import { TENANT_RESPONSE_BYTES_MAX } from "../../lib/limits.ts";
import type { Handler, InternalMessage } from "../../router/routing/receivers/system-subscriptions.ts";
import { inBody, NO_OPTIONS } from "../query/options.ts";
import { QueryError } from "../query/query.ts";
import { isSelected, RequestError, readValues } from "../query/request-body.ts";
import type { JsonObject } from "../query/response.ts";
import { jsonInSlices } from "../query/response-text.ts";
import { inOneStep, type Sliced } from "../query/slices.ts";
import type { MonitorListener, RouterSource } from "../query/source.ts";
import { TimeBudget } from "../query/time-budget.ts";
import { type MonitorRequest, REQUESTS } from "../requests.ts";
import { kick, lameDuck, reload } from "./commands.ts";
import { ConnectionEvents } from "./events.ts";
import { countSubscribers, requestedAccount, userInfo } from "./lookups.ts";
import type { SystemOptions } from "./options.ts";
import { OtherServers } from "./other-servers.ts";
import { OwnServer } from "./own-server.ts";
import { Statsz } from "./statsz.ts";

/** A reload returns a promise, because the server may first hand its role to the standby. */
type RunCommand = (payload: Uint8Array) => void | Promise<void>;

/** The service in the system account. It starts to subscribe and publish in its constructor. */
export class SystemService {
  readonly #server: OwnServer;
  readonly #others: OtherServers;
  readonly #statsz: Statsz;
  readonly #events: ConnectionEvents;

  constructor(private readonly options: SystemOptions) {
    const { source } = options;
    const { core } = source;
    this.#server = new OwnServer(source);
    this.#others = new OtherServers(this.#server.id);
    this.#statsz = new Statsz(options, this.#server, this.#others);
    this.#events = new ConnectionEvents(options, this.#server);
    for (const request of REQUESTS) this.#subscribeEndpoint(request);
    this.#subscribeServerRequests();
    this.#subscribeAccountRequests();
    this.#subscribeServerEvents();
    core.system.otherServers = this.#others;
    core.system.events = {
      joined: (session, now) => this.#events.joined(session, now),
      ended: (session, reason, requestedUser, now) => this.#events.ended(session, reason, requestedUser, now),
      tick: (now) => this.#tick(now),
      stopping: () => this.#announce("SHUTDOWN"),
      traced: (trace) =>
        jsonOf(trace.document(this.#server.head(), (at) => timeText(core.environment.clock, at))),
    };
  }

  /** Announces that the server enters lame duck mode. */
  lameDuck(): void {
    this.#events.lameDuck();
    this.#announce("LAMEDUCK");
  }

  #tick(now: Millis): void {
    this.#others.tick(now);
    this.#statsz.tick(now);
    this.#events.tick(now);
  }

  #announce(what: "SHUTDOWN" | "LAMEDUCK"): void {
    const subject = `$SYS.SERVER.${this.#server.id}.${what}`;
    const { system } = this.options.source.core;
    if (system.isWanted(subject)) system.publish(subject, jsonOf(this.#server.head()));
  }

  // ---- requests ----

  /** Subscribes to `$SYS.REQ.SERVER.<id>.<name>` and to `$SYS.REQ.SERVER.PING.<name>`, which all servers
   *  answer. */
  #subscribeServerRequest(name: string, handler: Handler): void {
    const { system } = this.options.source.core;
    system.subscribe(`$SYS.REQ.SERVER.${this.#server.id}.${name}`, handler);
    system.subscribe(`$SYS.REQ.SERVER.PING.${name}`, handler);
  }

  #subscribeEndpoint(request: MonitorRequest): void {
    const { server, account } = request;
    if (server !== undefined)
      this.#subscribeServerRequest(server, (message) => this.#answer(message, request, ""));
    if (account === undefined) return;
    this.options.source.core.system.subscribe(`$SYS.REQ.ACCOUNT.${account}`, (message) =>
      this.#answer(message, request, requestedAccount(message.subject)),
    );
  }

  #subscribeServerRequests(): void {
    const { source } = this.options;
    const { system } = source.core;
    const { id, self } = this.#server;
    this.#subscribeServerRequest("IDZ", ({ reply }) => {
      if (reply.length > 0) system.publish(reply, jsonOf({ name: self.name, host: self.host, id }));
    });
    const statsz: Handler = (message) => this.#answerStatsz(message);
    this.#subscribeServerRequest("STATSZ", statsz);
    system.subscribe("$SYS.REQ.SERVER.PING", statsz);
    const command = (name: string, run: RunCommand): void =>
      system.subscribe(`$SYS.REQ.SERVER.${id}.${name}`, (message) => void this.#runCommand(message, run));
    command("KICK", (payload) => kick(source.core, payload));
    command("LDM", (payload) => lameDuck(source.core, payload));
    command("RELOAD", () => reload(source.core));
  }

  #subscribeAccountRequests(): void {
    const { source } = this.options;
    const { core } = source;
    const { system } = core;
    system.subscribe("$SYS.REQ.ACCOUNT.*.CONNS", (message) =>
      this.#defer(message, () => this.#events.answerCount(requestedAccount(message.subject), message.reply)),
    );
    system.subscribe("$SYS.REQ.ACCOUNT.NSUBS", (message) =>
      this.#defer(message, function* () {
        const count = yield* countSubscribers(core, message.payload);
        if (count !== null && message.reply.length > 0) system.publish(message.reply, jsonOf(count));
      }),
    );
    // This request is not deferred. If the client is in the system account, other servers respond too, and
    // the client takes the first response.
    system.subscribeHere("$SYS.REQ.USER.*.INFO", (message) => {
      // A leaf node answers its own clients.
      if (message.from?.kind === Kind.Leaf) return;
      try {
        if (message.reply.length > 0) this.#respond(message, { data: userInfo(core, message) });
      } catch (error) {
        this.#failed(message, error);
      }
    });
  }

  #answerStatsz(message: InternalMessage): void {
    // Without a reply subject, the statistics are published on their usual subject.
    if (message.reply.length === 0) return this.#statsz.publish(true);
    const { system } = this.options.source.core;
    const answer = (): void => {
      if (isSelected(readValues(message.payload, NO_OPTIONS), this.#server.self))
        system.publish(message.reply, this.#statsz.text());
    };
    this.#defer(message, () => inOneStep(answer));
  }

  #answer(message: InternalMessage, request: MonitorRequest, account: string): void {
    if (message.reply.length === 0) return;
    this.#defer(message, () => this.#endpointResponse(message, request, account));
  }

  *#endpointResponse(message: InternalMessage, request: MonitorRequest, account: string): Sliced<void> {
    const values = readValues(message.payload, request.body);
    if (!isSelected(values, this.#server.self)) return;
    const context = { listener: this.options.listener(), account };
    const data = yield* request.answer(this.options.source, inBody(values), context);
    if (data === null) return;
    const bytesMax = message.isImported ? TENANT_RESPONSE_BYTES_MAX : undefined;
    const text = yield* jsonInSlices({ server: this.#server.head(), data }, 0, bytesMax);
    this.options.source.core.system.publish(message.reply, text);
  }

  async #runCommand(message: InternalMessage, run: RunCommand): Promise<void> {
    try {
      const { payload, subject } = message;
      if (payload.length > 0 && !isSelected(readValues(payload, NO_OPTIONS), this.#server.self)) return;
      const what = `${subject.split(".").at(-1)} ${truncatedText(textOf(payload))}`.trimEnd();
      this.options.source.core.environment.log.info(
        `System account request ${what} from ${senderOf(message)}`,
      );
      const running = run(payload);
      if (running !== undefined) await running;
      if (message.reply.length > 0) this.#respond(message, {});
    } catch (error) {
      this.#failed(message, error);
    }
    this.options.source.core.environment.wakeIn?.(0);
  }

  /** A tenant is known by the account that its import has put into the subject, which it cannot forge. */
  #defer(message: InternalMessage, work: () => Sliced<void>): void {
    const { system } = this.options.source.core;
    const tenant = message.isImported ? requestedAccount(message.subject) : undefined;
    if (system.dropsRequest(message) || this.options.defer(() => this.#try(message, work), tenant)) return;
    system.refusedRequests++;
    this.#failed(message, new RequestError(503, "too many requests"));
  }

  *#try(message: InternalMessage, work: () => Sliced<void>): Sliced<void> {
    try {
      if (!this.options.source.core.system.dropsRequest(message)) yield* work();
    } catch (error) {
      this.#failed(message, error);
    }
  }

  #failed(message: InternalMessage, error: unknown): void {
    if (message.reply.length === 0) return;
    if (error instanceof RequestError) {
      const { status: code, message: description } = error;
      return this.#respond(message, { error: { code, description } });
    }
    if (error instanceof QueryError) {
      return this.#respond(message, { data: null, error: { code: 500, description: error.message } });
    }
    const why = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.options.source.core.environment.log.error(`System request ${message.subject} failed: ${why}`);
    this.#respond(message, { error: { code: 500, description: "internal error" } });
  }

  #respond({ reply }: InternalMessage, answer: JsonObject): void {
    const { system } = this.options.source.core;
    system.publish(reply, jsonOf({ server: this.#server.head(), ...answer }));
  }

  // ---- other servers ----

  #subscribeServerEvents(): void {
    const { core } = this.options.source;
    const onStatistics: Handler = ({ payload }) => {
      // If the server is new, send it our statistics, and the accounts for which it must send all its
      // interest.
      if (!this.#others.record(payload, core.now())) return;
      this.#statsz.publish(false);
      this.#events.publishLeafConnects();
    };
    core.system.subscribe("$SYS.SERVER.*.STATSZ", onStatistics);
    core.system.subscribe("$SYS.SERVER.*.SHUTDOWN", ({ subject }) =>
      this.#others.remove(subject.split(".")[2]!),
    );
    core.system.subscribe("$SYS.ACCOUNT.*.LEAFNODE.CONNECT", ({ subject }) => {
      const account = core.accounts.idOf(subject.split(".")[2] ?? "");
      if (core.hasAccount(account)) core.gateways?.leafJoined(account);
    });
  }
}

/**
 * Describes the sender of a request for the log. The user is known only if the client is connected to this
 * server.
 */
function senderOf({ from }: InternalMessage): string {
  switch (from?.kind) {
    case Kind.Client:
      return `user "${from.user}" (${from.name})`;
    case Kind.GatewayInbound:
      return `region "${from.gateway}"`;
    case Kind.Leaf:
      return `leaf node "${from.peer.serverName}"`;
    case Kind.Route:
      return `server "${from.peer.serverName}"`;
    default:
      return "an unknown user";
  }
}

/** Starts the service, with or without HTTP monitoring. */
export function startSystemAccount(
  source: RouterSource,
  listener: () => MonitorListener,
  planTurn: () => void,
): SystemService {
  const [own, ofTenants] = [new TimeBudget(), new TimeBudget()];
  const defer: SystemOptions["defer"] = (work, tenant) =>
    (tenant === undefined ? own : ofTenants).run(function* () {
      yield* work();
      planTurn();
      return true;
    }, tenant) !== null;
  return new SystemService({ source, listener, defer });
}
