// The routes of the admin API and their handlers. Every response is JSON, except for a tap, which streams its
// response.

import { bytesOf } from "../lib/bytes.ts";
import type { Level } from "../lib/log.ts";
import { isValidSubject } from "../protocol/subject/subject.ts";
import type { TapOptions } from "../server/tap.ts";
import type { Dismissal } from "./api/shapes/superclusterz.ts";
import { Query } from "./query/query.ts";
import type { Sliced } from "./query/slices.ts";
import { SuperClusterBusyError, type SuperClusterMonitor } from "./super-cluster/super-cluster.ts";

/** The operations that the admin API can run on a server. */
export interface AdminActions {
  reload(): Promise<Outcome>;
  /** Returns what a reload would change. `text`, if given, replaces the configuration file. */
  plan(text?: string): Promise<Outcome>;
  reopen(): { readonly reopened: boolean } | Failure;
  /** Enters lame duck mode, and resolves to null or to the reason why no other server could take over. */
  drain(isForced: boolean): Promise<string | null>;
  stop(): void;
  /** The last lines of the log, oldest first. */
  log(): readonly string[];
  logLevel(): Level;
  setLogLevel(level: Level): void;
  /** The configuration in use, without secrets. */
  config(): object;
  /** Internal state, for diagnosis. */
  state(): Sliced<object>;
  /** Streams a copy of a connection's traffic as JSON lines, or returns why that is not possible. */
  tap(options: TapRequest): ReadableStream<Uint8Array> | Failure;
  /** Closes a connection and returns its name; null if no connection has this id. */
  kick(id: number): string | null;
  /** Lets the standby take over. Resolves to null on success, and otherwise to the reason for the failure.
   *  Unless it is forced, it fails if it would drop a backlog. */
  yieldRole(isForced: boolean): Promise<string | null>;
  /** The gateway name of our region's active server. */
  activeServer(): string;
  /** Makes a router's cluster forget an absent server. Returns null if there is none of this name or host. */
  dismissServer(name: string): Dismissal | null;
  /** null unless the server is a tunnel. */
  superCluster(): Pick<SuperClusterMonitor, "dismiss" | "retire"> | null;
}

export interface TapRequest extends TapOptions {
  readonly payload: boolean;
}

/** The result of a reload or a plan: the changes, the configuration's errors, or why it cannot be applied. */
export type Outcome =
  | { readonly changes: readonly { readonly effect: string }[] }
  | { readonly diagnostics: readonly object[] }
  | Failure;

export interface Failure {
  readonly why: string;
}

export type AdminResponse =
  | { readonly status: number; readonly body: object }
  | { readonly sliced: Sliced<object> }
  | { readonly stream: ReadableStream<Uint8Array> };

type Route = (
  actions: AdminActions,
  query: URLSearchParams,
  body: string,
) => AdminResponse | Promise<AdminResponse>;

const LEVELS: readonly Level[] = ["error", "warn", "info", "debug", "trace"];

const NO_TUNNEL = "only a tunnel can be retired";

const done = (body: object, status = 200): AdminResponse => ({ status, body });
const refused = (status: number, error: string): AdminResponse => ({ status, body: { error } });

/** The handlers, keyed by path and then by HTTP method. */
export const ADMIN_ROUTES: Readonly<Record<string, Readonly<Record<string, Route>>>> = {
  "/-/reload": { POST: async (actions) => outcomeResponse(await actions.reload()) },
  "/-/plan": {
    POST: async (actions, _query, body) => planResponse(await actions.plan(body === "" ? undefined : body)),
  },
  "/-/reopen": { POST: (actions) => reopenResponse(actions.reopen()) },
  "/-/lame-duck": {
    POST: async (actions, query) => {
      const why = await actions.drain(new Query(query).flag("force"));
      if (why === null) return done({ lame_duck: true }, 202);
      return refused(409, `no other server could take over: ${why}; use --force to drain anyway`);
    },
  },
  "/-/stop": {
    POST: (actions) => {
      actions.stop();
      return done({ stopping: true }, 202);
    },
  },
  "/-/log": { GET: (actions) => done({ lines: actions.log() }) },
  "/-/log-level": {
    GET: (actions) => done({ level: actions.logLevel() }),
    PUT: (actions, query, body) => setLevel(actions, query.get("level") ?? body.trim()),
  },
  "/-/config": { GET: (actions) => done(actions.config()) },
  "/-/state": { GET: (actions) => ({ sliced: actions.state() }) },
  "/-/tap": { GET: (actions, query) => handleTap(actions, new Query(query)) },
  "/-/kick": { POST: (actions, query) => handleKick(actions, query.get("cid") ?? "") },
  "/-/yield": { POST: (actions, query) => handleYield(actions, query) },
  "/-/dismiss": { POST: (actions, query) => handleDismiss(actions, query.get("name") ?? "") },
  "/-/retire": { POST: (actions) => actions.superCluster()?.retire().then(done) ?? refused(409, NO_TUNNEL) },
};

/** The status is 422 for an invalid configuration, and 409 for a valid one that cannot be applied while the
 *  server runs. */
function outcomeResponse(of: Outcome): AdminResponse {
  if ("changes" in of) return done(of);
  return "diagnostics" in of ? done(of, 422) : done({ error: of.why }, 409);
}

function planResponse(of: Outcome): AdminResponse {
  if (!("changes" in of)) return outcomeResponse(of);
  return done({ ...of, needs_restart: of.changes.some(({ effect }) => effect === "restart") });
}

function reopenResponse(of: ReturnType<AdminActions["reopen"]>): AdminResponse {
  return "why" in of ? refused(500, of.why) : done(of);
}

function setLevel(actions: AdminActions, written: string): AdminResponse {
  const level = LEVELS.find((known) => known === written);
  if (level === undefined) return refused(400, `level must be one of ${LEVELS.join(", ")}`);
  const before = actions.logLevel();
  actions.setLogLevel(level);
  return done({ level, before });
}

/** The default and the maximum for each of a tap's limits. */
const TAP = {
  limit: { fallback: 1_000, max: 1_000_000 },
  rate: { fallback: 100, max: 10_000 },
  seconds: { fallback: 60, max: 3_600 },
} as const;

function handleTap(actions: AdminActions, query: Query): AdminResponse {
  const number = (name: keyof typeof TAP): number => {
    const requested = query.uint(name);
    return requested === 0 ? TAP[name].fallback : Math.min(requested, TAP[name].max);
  };
  const [link, subject] = [query.text("link"), query.text("subject")];
  if (link === "")
    return refused(400, "link must be the name of a gateway, leaf node or client, or cid:N, gid:N or lid:N");
  const bytes = bytesOf(subject);
  if (subject !== "" && !isValidSubject(bytes, 0, bytes.length))
    return refused(400, `invalid subject: ${subject}`);
  const stream = actions.tap({
    link,
    account: query.text("account") === "" ? null : query.text("account"),
    subject: subject === "" ? null : subject,
    limit: number("limit"),
    ratePerSecond: number("rate"),
    millis: number("seconds") * 1_000,
    payload: query.flag("payload"),
  });
  return "why" in stream ? refused(404, stream.why) : { stream };
}

async function handleYield(actions: AdminActions, query: URLSearchParams): Promise<AdminResponse> {
  if (query.has("account")) return refused(400, "a server yields all accounts together; leave out account");
  const refusal = await actions.yieldRole(new Query(query).flag("force"));
  return refusal === null ? done({ active: actions.activeServer() }) : refused(409, refusal);
}

async function handleDismiss(actions: AdminActions, name: string): Promise<AdminResponse> {
  const superCluster = actions.superCluster();
  if (superCluster === null) {
    const dismissal = actions.dismissServer(name);
    return dismissal === null
      ? refused(404, `no missing server has the name or host "${name}" here; ask a box that reports it`)
      : done(dismissal);
  }
  try {
    const dismissal = await superCluster.dismiss(name);
    if (dismissal !== null) return done(dismissal);
  } catch (error) {
    if (error instanceof SuperClusterBusyError) return refused(429, "too many requests");
    throw error;
  }
  const hint = "a configured region must be removed from the configuration instead";
  return refused(404, `no missing region, missing server or server in bypass is named "${name}"; ${hint}`);
}

function handleKick(actions: AdminActions, cid: string): AdminResponse {
  if (!/^[1-9]\d{0,15}$/.test(cid))
    return refused(400, "cid must be the number of a connection, see /connz, /gatewayz and /leafz");
  const name = actions.kick(Number(cid));
  return name === null ? refused(404, `connection ${cid} not found`) : done({ cid: Number(cid), name });
}
