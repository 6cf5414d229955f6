// The table of monitoring requests, over HTTP and in the system account. Source: nats-server 2.15, monitor.go
// and events.go.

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
  superclusterz,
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
import { jsonInSlices } from "./query/answer-text.ts";
import { declared, type GivenOptions, NO_OPTIONS, type Option } from "./query/options.ts";
import { type BodyShape, RequestError } from "./query/request-body.ts";
import { head } from "./query/response.ts";
import type { Sliced } from "./query/slices.ts";
import type { MonitorListener, MonitorSource } from "./query/source.ts";
import { isOfRouter, type RouterSource } from "./query/source.ts";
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
  readonly isOfSuperCluster?: boolean;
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
export class HttpAnswer {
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
  row({ path: "/" }, NO_OPTIONS, (_source, _options, { listener }) => indexPage(listener.basePath)),
  row({ path: "/statusz", title: "Regions and problems" }, NO_OPTIONS, statusz),
  ofSuperCluster("/superclusterz", SUPERCLUSTERZ_OPTIONS, superclusterz),
  ofSuperCluster("/superclusterz/traffic", SUPER_CLUSTER_TRAFFIC_OPTIONS, superClusterTraffic),
  row({ path: "/varz", title: "General", server: "VARZ" }, declared({}, "Varz"), (source, _, { listener }) =>
    varz(source, listener),
  ),
  row({ path: "/gatewayz", title: "Gateways", server: "GATEWAYZ" }, GATEWAYZ_OPTIONS, gatewayz),
  row(
    { path: "/connz", title: "Connections", server: "CONNZ" },
    CONNZ_OPTIONS,
    ofRouter(connz, NO_CONNECTIONS),
  ),
  row(
    { path: "/subsz", title: "Subscriptions", server: "SUBSZ" },
    SUBSZ_OPTIONS,
    ofRouter(subsz, sublistStats(0)),
  ),
  row(
    { path: "/accountz", title: "Accounts", server: "ACCOUNTZ" },
    ACCOUNTZ_OPTIONS,
    ofRouter(accountz, { accounts: [] }),
  ),
  row({ path: "/accstatz", title: "Account statistics" }, ACCSTATZ_OPTIONS, accstatz),
  row({ server: "ACCSTATZ", account: "PING.STATZ" }, ACCSTATZ_OPTIONS, accstatzUnlessEmpty),
  row(
    { path: "/routez", title: "Routes", server: "ROUTEZ" },
    ROUTEZ_OPTIONS,
    ofRouter(routez, { num_routes: 0, routes: [] }),
  ),
  row({ path: "/leafz", title: "Leaf nodes", server: "LEAFZ" }, LEAFZ_OPTIONS, ofRouter(leafz, NO_LEAFS)),
  row({ path: "/eventz", title: "Events" }, NO_OPTIONS, eventz),
  // The JSON is not indented, because that would put each number on its own line.
  row({ path: "/historyz", title: "Recent traffic" }, HISTORYZ_OPTIONS, function* (source, options) {
    return new HttpAnswer(yield* jsonInSlices(historyz(source, options), 0), JSON_TYPE);
  }),
  row({ path: "/trafficz", title: "Traffic by subject" }, TRAFFICZ_OPTIONS, trafficz),
  row({ path: "/explainz", title: "Who gets a subject" }, EXPLAINZ_OPTIONS, explainz),

  // The following endpoints belong to JetStream or the Go runtime, so their responses are empty.
  row({ path: "/jsz", title: "JetStream", server: "JSZ" }, JSZ_OPTIONS, jsz),
  row({ path: "/raftz", title: "Raft" }, NO_OPTIONS, () => new HttpAnswer(NO_RAFT, TEXT, 404)),
  row({ server: "RAFTZ" }, NO_OPTIONS, () => ({})),
  row({ path: "/ipqueuesz", title: "Queues", server: "IPQUEUESZ" }, IPQUEUESZ_OPTIONS, () => ({})),
  // The body is text, but nats-server sends this content type.
  row({ path: "/stacksz", title: "Stacks" }, NO_OPTIONS, () => new HttpAnswer(STACKS, JSON_TYPE)),
  row({ path: "/debug/vars", title: "Variables", server: "EXPVARZ" }, NO_OPTIONS, debugVars),
  row({ server: "PROFILEZ" }, PROFILEZ_OPTIONS, (_source, { name }) => profilez(name)),

  probe({ path: "/healthz", title: "Health" }, HEALTHZ_OPTIONS, healthz),
  probe({ path: "/livez", title: "Alive" }, NO_OPTIONS, livez),
  probe({ path: "/readyz", title: "Ready" }, READYZ_OPTIONS, readyz),
  row({ server: "HEALTHZ" }, HEALTHZ_OPTIONS, (source, options) => {
    const { status, body } = healthz(source, options);
    return { ...body, status_code: status };
  }),
  row({ path: "/metrics", title: "Metrics" }, NO_OPTIONS, function* (source, _, { listener }) {
    return new HttpAnswer(yield* metrics(source, listener), METRICS_TYPE);
  }),

  ofAccount("CONNZ", CONNZ_OPTIONS, connz),
  ofAccount("LEAFZ", LEAFZ_OPTIONS, leafz),
  ofAccount("SUBSZ", SUBSZ_OPTIONS, (source, options) => subsz(source, { ...options, subs: true })),
  ofAccount("INFO", NO_OPTIONS, ({ core }, { account }) => accountDetail(core, account)),
  // `PING.STATZ` also matches this subject, but is answered by its own entry in this table.
  ofAccount("STATZ", ACCSTATZ_OPTIONS, (source, { account, unused }) =>
    account === "PING" ? null : accstatzUnlessEmpty(source, { unused, accounts: [account] }),
  ),
  ofAccount("JSZ", JSZ_OPTIONS, () => {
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

function row<T>(names: RequestNames, options: Option<T> & BodyShape, show: Show<NoInfer<T>>): MonitorRequest {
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
function ofRouter<T>(show: Show<T, RouterSource>, empty: object): Show<T> {
  return (source, options, context) =>
    isOfRouter(source) ? show(source, options, context) : { ...head(source), ...empty };
}

function ofSuperCluster<T>(
  path: string,
  options: Option<T> & BodyShape,
  ask: (superCluster: SuperClusterMonitor, options: T) => Promise<object>,
): MonitorRequest {
  return row({ path, isOfSuperCluster: true }, options, ({ superCluster }, read) => ask(superCluster!, read));
}

function probe<T>(
  names: RequestNames,
  options: Option<T> & BodyShape,
  check: (source: MonitorSource, options: T) => Health,
): MonitorRequest {
  return row({ ...names, isProbe: true }, options, (source, read) => {
    const { status, body } = check(source, read);
    return new HttpAnswer(printable(JSON.stringify(body)), JSON_TYPE, status);
  });
}

/** Declares a request about one account. The account in the subject overrides any account in the body,
 *  because a user may only ask about its own account. */
function ofAccount<T>(
  name: string,
  options: Option<T> & BodyShape,
  show: Show<NoInfer<T> & { readonly account: string }, RouterSource>,
): MonitorRequest {
  return row({ account: `*.${name}` }, options, (source, read, context) =>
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
function indexPage(basePath: string): HttpAnswer {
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
  return new HttpAnswer(page, HTML);
}
