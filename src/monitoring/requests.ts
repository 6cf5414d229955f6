// The table of monitoring requests, over HTTP and in the system account. Source: nats-server 2.15, monitor.go
// and events.go.

import { jsonOf } from "../lib/json.ts";
import { printable } from "../lib/printable.ts";
import type { Accstatz } from "./api/shapes/clients.ts";
import { ACCOUNTZ_OPTIONS, accountDetail, accountz } from "./endpoints/accountz.ts";
import { ACCSTATZ_OPTIONS, accstatz } from "./endpoints/accstatz.ts";
import { CONNZ_OPTIONS, connz } from "./endpoints/connz.ts";
import { EXPLAINZ_OPTIONS, explainz } from "./endpoints/explainz.ts";
import { GATEWAYZ_OPTIONS, gatewayz } from "./endpoints/gatewayz.ts";
import { HEALTHZ_OPTIONS, type Health, healthz, livez, READYZ_OPTIONS, readyz } from "./endpoints/healthz.ts";
import { eventz, HISTORYZ_OPTIONS, historyz } from "./endpoints/history.ts";
import { LEAFZ_OPTIONS, leafz } from "./endpoints/leafz.ts";
import { ROUTEZ_OPTIONS, routez } from "./endpoints/routez.ts";
import { statusz } from "./endpoints/statusz.ts";
import { SUBSZ_OPTIONS, sublistStats, subsz } from "./endpoints/subsz.ts";
import {
  SUPER_CLUSTER_TRAFFIC_OPTIONS,
  SUPERCLUSTERZ_OPTIONS,
  superClusterTraffic,
} from "./endpoints/superclusterz.ts";
import { TRAFFICZ_OPTIONS, trafficz } from "./endpoints/trafficz.ts";
import {
  debugVars,
  IPQUEUESZ_OPTIONS,
  JSZ_OPTIONS,
  jsz,
  NO_RAFT,
  PROFILEZ_OPTIONS,
  profilez,
  STACKS,
} from "./endpoints/unsupported.ts";
import { varz } from "./endpoints/varz.ts";
import { metrics } from "./metrics/metrics.ts";
import { METRICS_TYPE } from "./metrics/text.ts";
import { declared, type GivenOptions, NO_OPTIONS, type Option } from "./query/options.ts";
import { type BodyShape, RequestError } from "./query/request-body.ts";
import { head } from "./query/response.ts";
import { jsonInSlices } from "./query/response-text.ts";
import type { Sliced } from "./query/slices.ts";
import { isOfRouter, type MonitorListener, type MonitorSource, type RouterSource } from "./query/source.ts";
import type { SuperClusterMonitor } from "./super-cluster/super-cluster.ts";
import { DASHBOARD_PATH } from "./ui.ts";

/** The paths and subjects at which an endpoint can be queried. */
interface RequestNames {
  /** Over HTTP, without the base path. */
  readonly path?: string;
  /** The text of the endpoint's link on the index page. */
  readonly title?: string;
  /** An orchestrator restarts the server when a probe fails, so probes are never rejected or delayed. */
  readonly isProbe?: boolean;
  /** True for an endpoint that only a tunnel has. It queries other tunnels, so its result is a promise. */
  readonly queriesSuperCluster?: boolean;
  /** The subject suffix after `$SYS.REQ.SERVER.<id>.` and `$SYS.REQ.SERVER.PING.`. */
  readonly server?: string;
  /** The subject suffix after `$SYS.REQ.ACCOUNT.`; `*` stands for an account. */
  readonly account?: string;
}

/** How a request arrived. */
interface RequestContext {
  readonly listener: MonitorListener;
  /** The account in the subject; "" if the request has none. */
  readonly account: string;
}

export interface MonitorRequest extends RequestNames {
  readonly body: BodyShape;
  /** Returns a JSON object or an HttpResponse. For a request in the system account, null means that nothing
   *  is sent. Throws QueryError or RequestError. */
  answer(source: MonitorSource, given: GivenOptions, context: RequestContext): Sliced<object | null>;
}

/**
 * An HTTP response with its own body, content type and status. Other responses are indented JSON with status
 * 200.
 */
export class HttpResponse {
  constructor(
    readonly body: string | Uint8Array<ArrayBuffer>,
    readonly type: string,
    readonly status = 200,
  ) {}
}

const HTML = "text/html; charset=utf-8";
const TEXT = "text/plain; charset=utf-8";
export const JSON_TYPE = "application/json";

const NO_CONNECTIONS = { num_connections: 0, total: 0, connections: [] };
const NO_LEAFS = { leafnodes: 0, leafs: [], remotes: [] };

export const REQUESTS: readonly MonitorRequest[] = [
  endpoint({ path: "/" }, NO_OPTIONS, (_source, _options, { listener }) => indexPage(listener.basePath)),
  endpoint({ path: "/statusz", title: "Regions and problems" }, NO_OPTIONS, statusz),
  superClusterEndpoint("/superclusterz", SUPERCLUSTERZ_OPTIONS, (monitor, { price }) =>
    monitor.status(price),
  ),
  superClusterEndpoint("/superclusterz/traffic", SUPER_CLUSTER_TRAFFIC_OPTIONS, superClusterTraffic),
  endpoint(
    { path: "/varz", title: "General", server: "VARZ" },
    declared({}, "Varz"),
    (source, _, { listener }) => varz(source, listener),
  ),
  endpoint({ path: "/gatewayz", title: "Gateways", server: "GATEWAYZ" }, GATEWAYZ_OPTIONS, gatewayz),
  endpoint(
    { path: "/connz", title: "Connections", server: "CONNZ" },
    CONNZ_OPTIONS,
    routerOnly(connz, NO_CONNECTIONS),
  ),
  endpoint(
    { path: "/subsz", title: "Subscriptions", server: "SUBSZ" },
    SUBSZ_OPTIONS,
    routerOnly(subsz, sublistStats(0)),
  ),
  endpoint(
    { path: "/accountz", title: "Accounts", server: "ACCOUNTZ" },
    ACCOUNTZ_OPTIONS,
    routerOnly(accountz, { accounts: [] }),
  ),
  endpoint({ path: "/accstatz", title: "Account statistics" }, ACCSTATZ_OPTIONS, accstatz),
  endpoint({ server: "ACCSTATZ", account: "PING.STATZ" }, ACCSTATZ_OPTIONS, accstatzUnlessEmpty),
  endpoint(
    { path: "/routez", title: "Routes", server: "ROUTEZ" },
    ROUTEZ_OPTIONS,
    routerOnly(routez, { num_routes: 0, routes: [] }),
  ),
  endpoint(
    { path: "/leafz", title: "Leaf nodes", server: "LEAFZ" },
    LEAFZ_OPTIONS,
    routerOnly(leafz, NO_LEAFS),
  ),
  endpoint({ path: "/eventz", title: "Events" }, NO_OPTIONS, eventz),
  // The JSON is not indented, because that would put each number on its own line.
  endpoint({ path: "/historyz", title: "Recent traffic" }, HISTORYZ_OPTIONS, function* (source, options) {
    return new HttpResponse(yield* jsonInSlices(historyz(source, options), 0), JSON_TYPE);
  }),
  endpoint({ path: "/trafficz", title: "Traffic by subject" }, TRAFFICZ_OPTIONS, trafficz),
  endpoint({ path: "/explainz", title: "Who receives a subject" }, EXPLAINZ_OPTIONS, explainz),

  // The following endpoints belong to JetStream or the Go runtime, so their responses are empty.
  endpoint({ path: "/jsz", title: "JetStream", server: "JSZ" }, JSZ_OPTIONS, jsz),
  endpoint({ path: "/raftz", title: "Raft" }, NO_OPTIONS, () => new HttpResponse(NO_RAFT, TEXT, 404)),
  endpoint({ server: "RAFTZ" }, NO_OPTIONS, () => ({})),
  endpoint({ path: "/ipqueuesz", title: "Queues", server: "IPQUEUESZ" }, IPQUEUESZ_OPTIONS, () => ({})),
  // The body is text, but nats-server sends this content type.
  endpoint({ path: "/stacksz", title: "Stacks" }, NO_OPTIONS, () => new HttpResponse(STACKS, JSON_TYPE)),
  endpoint({ path: "/debug/vars", title: "Variables", server: "EXPVARZ" }, NO_OPTIONS, debugVars),
  endpoint({ server: "PROFILEZ" }, PROFILEZ_OPTIONS, (_source, { name }) => profilez(name)),

  probe({ path: "/healthz", title: "Health" }, HEALTHZ_OPTIONS, healthz),
  probe({ path: "/livez", title: "Alive" }, NO_OPTIONS, livez),
  probe({ path: "/readyz", title: "Ready" }, READYZ_OPTIONS, readyz),
  endpoint({ server: "HEALTHZ" }, HEALTHZ_OPTIONS, (source, options) => {
    const { status, body } = healthz(source, options);
    return { ...body, status_code: status };
  }),
  endpoint({ path: "/metrics", title: "Metrics" }, NO_OPTIONS, function* (source, _, { listener }) {
    return new HttpResponse(yield* metrics(source, listener), METRICS_TYPE);
  }),

  accountEndpoint("CONNZ", CONNZ_OPTIONS, connz),
  accountEndpoint("LEAFZ", LEAFZ_OPTIONS, leafz),
  accountEndpoint("SUBSZ", SUBSZ_OPTIONS, (source, options) => subsz(source, { ...options, subs: true })),
  accountEndpoint("INFO", NO_OPTIONS, ({ core }, { account }) => accountDetail(core, account)),
  // `PING.STATZ` also matches this subject, but is answered by its own entry in this table.
  accountEndpoint("STATZ", ACCSTATZ_OPTIONS, (source, { account, unused }) =>
    account === "PING" ? null : accstatzUnlessEmpty(source, { unused, accounts: [account] }),
  ),
  accountEndpoint("JSZ", JSZ_OPTIONS, () => {
    throw new RequestError(500, "jetstream not enabled");
  }),
];

/** `path` must not include the base path. */
export function requestAt(path: string): MonitorRequest | undefined {
  const name = path === "/subscriptionsz" ? "/subsz" : path;
  return REQUESTS.find((request) => request.path === name);
}

/** Builds a response. It is a generator if the response has a long list, and otherwise a plain function. */
type Show<T, Source = MonitorSource> = (
  source: Source,
  options: T,
  context: RequestContext,
) => Sliced<object | null> | object | null;

function endpoint<T>(
  names: RequestNames,
  options: Option<T> & BodyShape,
  show: Show<NoInfer<T>>,
): MonitorRequest {
  return {
    ...names,
    body: options,
    *answer(source, given, context) {
      const shown = show(source, options.read(given), context);
      return shown instanceof Iterator ? yield* shown as Sliced<object | null> : shown;
    },
  };
}

/** Wraps an endpoint that only a router has. A tunnel responds with the fields of `empty`, so that tools need
 *  not know which kind of server they query. */
function routerOnly<T>(show: Show<T, RouterSource>, empty: object): Show<T> {
  return (source, options, context) =>
    isOfRouter(source) ? show(source, options, context) : { ...head(source), ...empty };
}

function superClusterEndpoint<T>(
  path: string,
  options: Option<T> & BodyShape,
  ask: (superCluster: SuperClusterMonitor, options: T) => Promise<object>,
): MonitorRequest {
  return endpoint({ path, queriesSuperCluster: true }, options, ({ superCluster }, read) =>
    ask(superCluster!, read),
  );
}

function probe<T>(
  names: RequestNames,
  options: Option<T> & BodyShape,
  check: (source: MonitorSource, options: T) => Health,
): MonitorRequest {
  return endpoint({ ...names, isProbe: true }, options, (source, read) => {
    const { status, body } = check(source, read);
    return new HttpResponse(printable(jsonOf(body)), JSON_TYPE, status);
  });
}

/** Declares a request about one account. The account in the subject overrides any account in the body,
 *  because a user may only ask about its own account. */
function accountEndpoint<T>(
  name: string,
  options: Option<T> & BodyShape,
  show: Show<NoInfer<T> & { readonly account: string }, RouterSource>,
): MonitorRequest {
  return endpoint({ account: `*.${name}` }, options, (source, read, context) =>
    isOfRouter(source) ? show(source, { ...read, account: context.account }, context) : null,
  );
}

/**
 * Returns null, so that the server does not respond, if none of the requested accounts is in use here. With
 * `unused`, it always responds.
 */
function* accstatzUnlessEmpty(
  source: MonitorSource,
  options: { readonly unused: boolean; readonly accounts: readonly string[] },
): Sliced<Accstatz | null> {
  const shown = yield* accstatz(source, options);
  return shown.account_statz.length > 0 || options.unused ? shown : null;
}

/** The base path is validated with the configuration; it is escaped here as a second defence. */
function indexPage(basePath: string): HttpResponse {
  const titled = [{ path: DASHBOARD_PATH, title: "Dashboard" }, ...REQUESTS].filter(({ title }) => title);
  const links = titled.map(
    ({ path, title }) => `<li><a href="${Bun.escapeHTML(basePath + path)}">${title}</a></li>`,
  );
  const page = `<!doctype html><html lang="en"><head><meta charset="utf-8"><title>Monitoring</title>
<link rel="icon" href="${Bun.escapeHTML(`${basePath}${DASHBOARD_PATH}icon.svg`)}" type="image/svg+xml"></head>
<body><ul>
${links.join("\n")}
</ul></body></html>
`;
  return new HttpResponse(page, HTML);
}
