// Table of requests in the system account: the document of each, and its options. Source: nats-server 2.15,
// events.go.

import { accountDetail, accountz, accountzOptions } from "../documents/accountz.ts";
import { accstatz, accstatzOptions } from "../documents/accstatz.ts";
import { connz, connzOptions } from "../documents/connz.ts";
import type { Document } from "../documents/document.ts";
import { gatewayz, gatewayzOptions } from "../documents/gatewayz.ts";
import { healthz, healthzOptions } from "../documents/healthz.ts";
import { leafz, leafzOptions } from "../documents/leafz.ts";
import { routez } from "../documents/routez.ts";
import { subsz, subszOptions } from "../documents/subsz.ts";
import { debugVars, jsz } from "../documents/unsupported.ts";
import { varz } from "../documents/varz.ts";
import { inOneStep, type Sliced } from "../slices.ts";
import type { MonitorListener, MonitorSource } from "../source.ts";
import { queryOf, RequestError, type Shape, type Values } from "./request-body.ts";

export interface SystemView {
  readonly shape: Shape;
  /** null: no answer. Throws QueryError or RequestError. */
  show(source: MonitorSource, values: Values, listener: MonitorListener): Sliced<object | null>;
}

/** The same for one account, which is part of the request subject. */
export interface AccountView {
  readonly shape: Shape;
  show(source: MonitorSource, values: Values, account: string): Sliced<object | null>;
}

const SUBS = { subscriptions: "bool", subscriptions_detail: "bool" } as const;

const NONE: Shape = { outer: "EventFilterOptions", inner: "", fields: {} };
const VARZ: Shape = { outer: "VarzEventOptions", inner: "VarzOptions", fields: {} };
const CONNZ: Shape = {
  outer: "ConnzEventOptions",
  inner: "ConnzOptions",
  fields: {
    ...SUBS,
    sort: "string",
    auth: "bool",
    offset: "int",
    limit: "int",
    cid: "uint64",
    mqtt_client: "string",
    state: "int",
    user: "string",
    acc: "string",
    filter_subject: "string",
  },
};
const SUBSZ: Shape = {
  outer: "SubszEventOptions",
  inner: "SubszOptions",
  fields: { offset: "int", limit: "int", subscriptions: "bool", account: "string", test: "string" },
};
const ROUTEZ: Shape = { outer: "RoutezEventOptions", inner: "RoutezOptions", fields: SUBS };
const GATEWAYZ: Shape = {
  outer: "GatewayzEventOptions",
  inner: "GatewayzOptions",
  fields: { ...SUBS, name: "string", accounts: "bool", account_name: "string" },
};
const LEAFZ: Shape = {
  outer: "LeafzEventOptions",
  inner: "LeafzOptions",
  fields: { subscriptions: "bool", account: "string" },
};
const ACCOUNTZ: Shape = {
  outer: "AccountzEventOptions",
  inner: "AccountzOptions",
  fields: { account: "string" },
};
const ACCSTATZ: Shape = {
  outer: "AccountStatzEventOptions",
  inner: "AccountStatzOptions",
  fields: { accounts: "[]string", include_unused: "bool" },
};
const HEALTHZ: Shape = {
  outer: "HealthzEventOptions",
  inner: "HealthzOptions",
  fields: {
    "js-enabled": "bool",
    "js-enabled-only": "bool",
    "js-server-only": "bool",
    "js-meta-only": "bool",
    account: "string",
    stream: "string",
    consumer: "string",
    details: "bool",
  },
};
const JSZ: Shape = { outer: "JszEventOptions", inner: "JSzOptions", fields: { account: "string" } };
const PROFILEZ: Shape = {
  outer: "ProfilezEventOptions",
  inner: "ProfilezOptions",
  fields: { name: "string", debug: "int", duration: "int" },
};

/** For documents whose size does not depend on the number of connections, accounts or subjects. */
const constant = (shape: Shape, view: (source: MonitorSource, values: Values) => Document) => ({
  shape,
  show: (source: MonitorSource, values: Values) => inOneStep(() => view(source, values)),
});

const text = (values: Values, name: string): string => (values.get(name) as string | undefined) ?? "";

/** By the last token of `$SYS.REQ.SERVER.<id>.<name>` and `$SYS.REQ.SERVER.PING.<name>`. */
export const SERVER_VIEWS: Readonly<Record<string, SystemView>> = {
  VARZ: { shape: VARZ, show: (source, _values, listener) => inOneStep(() => varz(source, listener)) },
  CONNZ: { shape: CONNZ, show: (source, values) => connz(source, connzOptions(queryOf(values))) },
  SUBSZ: {
    shape: SUBSZ,
    show: (source, values) => subsz(source, subszOptions(queryOf(values, { acc: text(values, "account") }))),
  },
  ROUTEZ: { shape: ROUTEZ, show: (source, values) => routez(source, queryOf(values).subs()) },
  GATEWAYZ: {
    shape: GATEWAYZ,
    show: (source, values) =>
      gatewayz(source, gatewayzOptions(queryOf(values, { gw_name: text(values, "name") }))),
  },
  LEAFZ: {
    shape: LEAFZ,
    show: (source, values) => leafz(source, leafzOptions(queryOf(values, { acc: text(values, "account") }))),
  },
  ACCOUNTZ: {
    shape: ACCOUNTZ,
    show: (source, values) =>
      accountz(source, accountzOptions(queryOf(values, { acc: text(values, "account") }))),
  },
  ACCSTATZ: { shape: ACCSTATZ, show: accountStatz },
  JSZ: constant(JSZ, jsz),
  HEALTHZ: constant(HEALTHZ, (source, values) => {
    const { status, document } = healthz(source, healthzOptions(queryOf(values)));
    return { ...document, status_code: status };
  }),
  // These depend on the Go runtime or JetStream, so the answers are empty.
  EXPVARZ: constant(NONE, debugVars),
  IPQUEUESZ: constant(NONE, () => ({})),
  RAFTZ: constant(NONE, () => ({})),
  PROFILEZ: constant(PROFILEZ, profilez),
};

/** By the last token of `$SYS.REQ.ACCOUNT.<account>.<name>`. */
export const ACCOUNT_VIEWS: Readonly<Record<string, AccountView>> = {
  CONNZ: {
    shape: CONNZ,
    show: (source, values, account) => connz(source, connzOptions(queryOf(values, { acc: account }))),
  },
  LEAFZ: {
    shape: LEAFZ,
    show: (source, values, account) => leafz(source, leafzOptions(queryOf(values, { acc: account }))),
  },
  SUBSZ: {
    shape: SUBSZ,
    show: (source, values, account) =>
      subsz(source, subszOptions(queryOf(values, { acc: account, subs: "1" }))),
  },
  JSZ: constant(JSZ, () => {
    throw new RequestError(500, "jetstream not enabled");
  }),
  INFO: {
    shape: NONE,
    show: ({ core }, _values, account) => inOneStep(() => accountDetail(core, account)),
  },
  STATZ: {
    shape: ACCSTATZ,
    *show(source, values, account) {
      if (account === "PING") return null; // `$SYS.REQ.ACCOUNT.PING.STATZ` has its own handler.
      return yield* accountStatz(source, new Map([...values, ["accounts", [account]]]));
    },
  },
};

/** `$SYS.REQ.ACCOUNT.PING.STATZ`. */
export const PING_STATZ: SystemView = { shape: ACCSTATZ, show: accountStatz };

/** No answer if no account matches, unless `include_unused` is set. */
function* accountStatz(source: MonitorSource, values: Values): Sliced<object | null> {
  const shown = yield* accstatz(source, accstatzOptions(queryOf(values)));
  const wanted = (values.get("accounts") as readonly string[] | undefined) ?? [];
  const all = shown.account_statz;
  const chosen = wanted.length === 0 ? all : all.filter(({ acc }) => wanted.includes(acc));
  if (chosen.length === 0 && values.get("include_unused") !== true) return null;
  return { ...shown, account_statz: chosen };
}

function profilez(_source: MonitorSource, values: Values): Document {
  const name = text(values, "name");
  const error = name === "" ? "Profile name not specified" : `Profile ${JSON.stringify(name)} not found`;
  return { profile: null, error };
}
