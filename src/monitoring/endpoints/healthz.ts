// /healthz, /livez and /readyz: whether the server accepts connections, and whether it is ready. Problems are
// listed in the details but do not make the server unhealthy: a restart would not help.

import type { Healthz } from "../api/shapes/servers.ts";
import { declared, flag, text } from "../query/options.ts";
import { type JsonObject, omitEmpty } from "../query/response.ts";
import type { MonitorSource } from "../query/source.ts";
import { problemsOfServer } from "../status/problems/problems.ts";
import { whyInactive } from "./region.ts";

export interface Health {
  readonly status: number;
  readonly body: Healthz & JsonObject;
}

export const HEALTHZ_OPTIONS = declared(
  {
    // There is no JetStream, so all options except `details` are validated and then ignored.
    enabled: flag("js-enabled", "js-enabled"),
    enabledOnly: flag("js-enabled-only", "js-enabled-only"),
    serverOnly: flag("js-server-only", "js-server-only"),
    metaOnly: flag("js-meta-only", "js-meta-only"),
    account: text("account", "account"),
    stream: text("stream", "stream"),
    consumer: text("consumer", "consumer"),
    details: flag("details", "details"),
  },
  "Healthz",
);

export function healthz(source: MonitorSource, { details }: { readonly details: boolean }): Health {
  const notReady = source.notReady();
  const error = notReady ?? source.core.nameConflict;
  const more = details && notReady === null ? detailsOf(source) : {};
  if (error === null) return { status: 200, body: { status: "ok", ...more } };
  // nats-server 2.15 responds in this format in lame duck mode.
  const why = details ? { errors: [{ type: "CONNECTION", error }] } : { error };
  return { status: 500, body: { status: "error", ...why, ...more } };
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

/** /readyz responds with 503 and the reason until the server is ready, and again during shutdown. */
export function readyz(
  source: MonitorSource,
  { active = false, now = false, anyRules = false } = {},
): Health {
  const { core } = source;
  const error =
    whyNotReady(source, anyRules) ??
    (now ? core.readiness.missing() : null) ??
    (active ? whyInactive(core) : null);
  if (error === null) return { status: 200, body: { status: "ok", ...roleFields(source) } };
  return { status: 503, body: { status: "unavailable", error, ...roleFields(source) } };
}
