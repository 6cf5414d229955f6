// /healthz, /livez and /readyz: whether the server accepts connections, and whether it is ready. Problems are
// listed in the details but do not make the server unhealthy: a restart would not help.

import { dateOf } from "../../lib/clock.ts";
import { dateText } from "../../lib/go-time.ts";
import { leafUrlKey } from "../../router/leaf/leaf-url.ts";
import type { Healthz } from "../api/shapes/servers.ts";
import { declared, flag, type OptionValue, text } from "../query/options.ts";
import { type JsonObject, omitEmpty } from "../query/response.ts";
import type { MonitorSource } from "../query/source.ts";
import { problemsOfServer } from "../status/problems/problems.ts";
import { remoteState } from "../status/remote-state.ts";
import { whyInactive } from "./region.ts";

export interface Health {
  readonly status: number;
  readonly body: Healthz & JsonObject;
}

export const HEALTHZ_OPTIONS = declared(
  {
    // The options for JetStream are only validated, as by a nats-server without JetStream.
    enabled: flag("js-enabled", "js-enabled"),
    enabledOnly: flag("js-enabled-only", "js-enabled-only"),
    serverOnly: flag("js-server-only", "js-server-only"),
    metaOnly: flag("js-meta-only", "js-meta-only"),
    leafRemotesConnected: flag("leaf-remotes-connected", "leaf-remotes-connected"),
    operatorsValid: flag("operators-valid", "operators-valid"),
    account: text("account", "account"),
    stream: text("stream", "stream"),
    consumer: text("consumer", "consumer"),
    details: flag("details", "details"),
  },
  "Healthz",
);

type HealthzOptions = OptionValue<typeof HEALTHZ_OPTIONS>;

/** The outcome of a check. If it has errors, they are of this `type`, and the body's status is `word`. */
interface Check {
  readonly status: number;
  readonly word: "error" | "unavailable";
  readonly type: "BAD_REQUEST" | "CONNECTION";
  readonly errors: readonly string[];
}

/** Responds with the first check that fails: with its first error, or with all of them if `details` is set.
 *  Source: nats-server 2.15.4, healthz in monitor.go. */
export function healthz(source: MonitorSource, options: HealthzOptions): Health {
  const more = options.details && source.notReady() === null ? detailsOf(source) : {};
  const failure = checksOf(source, options).find(({ errors }) => errors.length > 0);
  if (failure === undefined) return { status: 200, body: { status: "ok", ...more } };
  const { status, word, type, errors } = failure;
  if (!options.details) return { status, body: { status: word, error: errors[0]! } };
  return { status, body: { status: "error", errors: errors.map((error) => ({ type, error })), ...more } };
}

/** Runs the checks in nats-server's order. */
function checksOf(source: MonitorSource, options: HealthzOptions): Check[] {
  const notReady = source.notReady() ?? source.core.nameConflict;
  const unavailable = { status: 503, word: "unavailable", type: "CONNECTION" } as const;
  return [
    { status: 400, word: "error", type: "BAD_REQUEST", errors: missingOptions(options) },
    { status: 500, word: "error", type: "CONNECTION", errors: notReady === null ? [] : [notReady] },
    { ...unavailable, errors: options.leafRemotesConnected ? disconnectedRemotes(source) : [] },
    { ...unavailable, errors: options.operatorsValid ? invalidOperators(source) : [] },
  ];
}

function missingOptions({ account, stream, consumer }: HealthzOptions): string[] {
  if (account === "" && stream !== "") return ['"account" must not be empty when checking stream health'];
  if (stream === "" && consumer !== "") return ['"stream" must not be empty when checking consumer health'];
  return [];
}

/** A standby's connections count as connected. Unlike nats-server, this omits the logins from the URLs,
 *  because a user name may be a token. */
function disconnectedRemotes({ core }: MonitorSource): string[] {
  return (core.leafs?.remotes.all ?? [])
    .filter((remote) => !["connected", "standby", "disabled"].includes(remoteState(remote)))
    .map(({ options: { account, inspect, urls } }) => {
      const purpose = inspect === true ? "inspect" : `account ${JSON.stringify(account)}`;
      const list = urls.map((url) => `"${url.scheme}://${leafUrlKey(url)}${url.path}"`).join(" ");
      return `leafnode remote for ${purpose} (urls=[${list}]) is not connected`;
    })
    .sort();
}

/** Fails only if no trusted operator is valid. It then names the operator that expired last, or else the one
 *  that becomes valid first. */
function invalidOperators(source: MonitorSource): string[] {
  const operators = source.running().configuration.accounts.operator?.trust.operators ?? [];
  const nowSeconds = Math.floor(dateOf(source.core.environment.clock) / 1_000);
  const expired = operators.filter(({ expires }) => expires > 0 && expires <= nowSeconds);
  const early = operators.filter((each) => !expired.includes(each) && each.notBefore > nowSeconds);
  if (expired.length + early.length < operators.length) return [];
  const errorOf = (subject: string, what: string, seconds: number): string =>
    `trusted operator "${subject}" JWT ${what} ${dateText(seconds * 1_000)}`;
  const [last] = expired.sort((one, other) => other.expires - one.expires);
  if (last !== undefined) return [errorOf(last.subject, "expired at", last.expires)];
  const [first] = early.sort((one, other) => one.notBefore - other.notBefore);
  return first === undefined ? [] : [errorOf(first.subject, "is not valid before", first.notBefore)];
}

function detailsOf(source: MonitorSource): JsonObject {
  return omitEmpty({ ...roleFields(source), problems: problemsOfServer(source) });
}

/** This server's role in its pair of sidecars. Empty unless our gateway name has the form `region/server`. */
function roleFields({ core: { pair } }: MonitorSource): JsonObject {
  if (pair === null) return {};
  const { name, role, active } = pair.status;
  return { region: { name, role, active } };
}

/** /livez always succeeds. A process that hangs fails the probe by not responding. */
export function livez(): Health {
  return { status: 200, body: { status: "ok" } };
}

export const READYZ_OPTIONS = declared({
  /** Also fail if the server is not active. This is for a load balancer in front of clients and leaf
   *  nodes. */
  active: flag("active"),
  /** Also fail if the server was ready once, but does not meet the conditions now. Used by `healthcheck`. */
  now: flag("now"),
  /**
   * Do not fail because a standby's rules differ from the active server's. In a rolling update, the standby
   * gets the new rules first.
   */
  anyRules: flag("any_rules"),
});

/** Returns why the server is not ready, or null if it is. It is not ready while a listener does not accept
 *  connections, or while the core's `readiness` gives a reason. */
export function whyNotReady(source: MonitorSource, anyRules = false): string | null {
  const { core } = source;
  const why = source.notReady() ?? core.readiness.whyNot();
  return why ?? (anyRules || core.isTunnel ? null : core.readiness.otherRules());
}

/** The links to other servers do not show that clients or leaf nodes would refuse our certificate. */
function expiredCertificate({ core, running }: MonitorSource): string | null {
  const date = dateOf(core.environment.clock);
  const expired = Object.entries(running().notAfter).find(([, at]) => at != null && at <= date);
  return expired === undefined ? null : `the ${expired[0]} certificate has expired`;
}

/** /readyz responds with 503 and the reason until the server is ready, and again during shutdown. */
export function readyz(
  source: MonitorSource,
  { active = false, now = false, anyRules = false } = {},
): Health {
  const { core } = source;
  const error =
    whyNotReady(source, anyRules) ??
    (now ? (expiredCertificate(source) ?? core.readiness.missing()) : null) ??
    (active ? whyInactive(core) : null);
  if (error === null) return { status: 200, body: { status: "ok", ...roleFields(source) } };
  return { status: 503, body: { status: "unavailable", error, ...roleFields(source) } };
}
