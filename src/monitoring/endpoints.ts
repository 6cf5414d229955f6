// Table of monitoring endpoints by path. Requests through the system account take the same options.

import { accountz, accountzOptions } from "./documents/accountz.ts";
import { accstatz, accstatzOptions } from "./documents/accstatz.ts";
import { connz, connzOptions } from "./documents/connz.ts";
import { explainz, explainzOptions } from "./documents/explainz.ts";
import { gatewayz, gatewayzOptions } from "./documents/gatewayz.ts";
import { type Health, healthz, healthzOptions, livez, readyz } from "./documents/healthz.ts";
import { leafz, leafzOptions } from "./documents/leafz.ts";
import { routez } from "./documents/routez.ts";
import { serversz, serverszOptions } from "./documents/serversz.ts";
import { subsz, subszOptions } from "./documents/subsz.ts";
import { checkJszQuery, debugVars, ipqueuesz, jsz, NO_RAFT, STACKS } from "./documents/unsupported.ts";
import { varz } from "./documents/varz.ts";
import { metrics, metricsOptions } from "./metrics/metrics.ts";
import { METRICS_TYPE } from "./metrics/text.ts";
import type { Query } from "./query.ts";
import { inOneStep, type Sliced } from "./slices.ts";
import type { MonitorListener, MonitorSource } from "./source.ts";
import { DASHBOARD_PATH } from "./ui.ts";

/** The answer of an endpoint: a document, or text of another type. */
export type Answer =
  | { readonly status: number; readonly document: object; readonly indent: 0 | 2 }
  | { readonly status?: number; readonly body: string | Uint8Array<ArrayBuffer>; readonly type: string };

export interface Endpoint {
  /** The name under which requests are counted. */
  readonly counted: string;
  /** Probes are cheap, and an orchestrator restarts the server when they fail: they are never rejected or
   *  delayed. */
  readonly isProbe?: boolean;
  /** Throws QueryError for invalid parameters. */
  answer(source: MonitorSource, query: Query, listener: MonitorListener): Sliced<Answer>;
}

type EndpointArguments = [source: MonitorSource, query: Query, listener: MonitorListener];

const endpoint = (
  counted: string,
  view: (...asked: EndpointArguments) => Sliced<object>,
): [string, Endpoint] => [
  counted,
  {
    counted,
    *answer(...asked) {
      return { status: 200, document: yield* view(...asked), indent: 2 };
    },
  },
];

/** For documents and texts whose size does not depend on the number of connections, accounts or subjects. */
const constant = (counted: string, view: (...asked: EndpointArguments) => Answer): [string, Endpoint] => [
  counted,
  { counted, answer: (...asked) => inOneStep(() => view(...asked)) },
];

const probe = (counted: string, view: (...asked: EndpointArguments) => Health): [string, Endpoint] => {
  const [path, { answer }] = constant(counted, (...asked) => ({ ...view(...asked), indent: 0 }));
  return [path, { counted, isProbe: true, answer }];
};

const HTML = "text/html; charset=utf-8";
const TEXT = "text/plain; charset=utf-8";

const METRICS: Endpoint = {
  counted: "/metrics",
  *answer(source, query, listener) {
    return { body: yield* metrics(source, metricsOptions(query), listener), type: METRICS_TYPE };
  },
};

const SUBSZ = endpoint("/subsz", (source, query) => subsz(source, subszOptions(query)));

const json = (document: object): Answer => ({ status: 200, document, indent: 2 });

/** By path without the base path. */
export const ENDPOINTS: ReadonlyMap<string, Endpoint> = new Map<string, Endpoint>([
  constant("/", (_source, _query, { basePath }) => ({ body: indexPage(basePath), type: HTML })),
  constant("/varz", (source, _query, listener) => json(varz(source, listener))),
  endpoint("/gatewayz", (source, query) => gatewayz(source, gatewayzOptions(query))),
  endpoint("/connz", (source, query) => connz(source, connzOptions(query))),
  SUBSZ,
  ["/subscriptionsz", SUBSZ[1]],
  endpoint("/accountz", (source, query) => accountz(source, accountzOptions(query))),
  endpoint("/accstatz", (source, query) => accstatz(source, accstatzOptions(query))),
  endpoint("/routez", (source, query) => routez(source, query.subs())),
  endpoint("/leafz", (source, query) => leafz(source, leafzOptions(query))),
  endpoint("/serversz", (source, query) => serversz(source, serverszOptions(query))),
  endpoint("/explainz", (source, query) => explainz(source, explainzOptions(query))),
  constant("/jsz", (source, query) => {
    checkJszQuery(query);
    return json(jsz(source));
  }),
  constant("/raftz", () => ({ status: 404, body: NO_RAFT, type: TEXT })),
  constant("/ipqueuesz", (_source, query) => json(ipqueuesz(query))),
  // The body is text, but nats-server sends this content type.
  constant("/stacksz", () => ({ body: STACKS, type: "application/json" })),
  constant("/debug/vars", (source) => json(debugVars(source))),
  ["/metrics", METRICS],
  probe("/healthz", (source, query) => healthz(source, healthzOptions(query))),
  probe("/livez", () => livez()),
  probe("/readyz", (source) => readyz(source)),
]);

const LINKS = [
  [DASHBOARD_PATH, "Dashboard"],
  ["/varz", "General"],
  ["/gatewayz", "Gateways"],
  ["/connz", "Connections"],
  ["/subsz", "Subscriptions"],
  ["/accountz", "Accounts"],
  ["/accstatz", "Account statistics"],
  ["/routez", "Routes"],
  ["/leafz", "Leaf nodes"],
  ["/serversz", "Servers of the super-cluster"],
  ["/explainz", "Who gets a subject"],
  ["/jsz", "JetStream"],
  ["/raftz", "Raft"],
  ["/ipqueuesz", "Queues"],
  ["/stacksz", "Stacks"],
  ["/debug/vars", "Variables"],
  ["/healthz", "Health"],
  ["/livez", "Alive"],
  ["/readyz", "Ready"],
  ["/metrics", "Metrics"],
] as const;

/** The base path is validated with the configuration; it is escaped here as a second defence. */
function indexPage(basePath: string): string {
  const links = LINKS.map(
    ([path, title]) => `<li><a href="${Bun.escapeHTML(basePath + path)}">${title}</a></li>`,
  );
  return `<!doctype html><html lang="en"><head><meta charset="utf-8"><title>Monitoring</title>
<link rel="icon" href="${Bun.escapeHTML(`${basePath}${DASHBOARD_PATH}icon.svg`)}" type="image/svg+xml"></head>
<body><ul>
${links.join("\n")}
</ul></body></html>
`;
}
