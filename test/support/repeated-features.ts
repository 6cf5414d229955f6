// Tables of the features that change how a message is delivered. Add a row for a new feature: what each peer
// sends beforehand, and which peers then receive the message. test/router/routing/repeated.test.ts does the
// rest.

import type { DirectionRules } from "../../src/access/border/rules.ts";
import { hash6 } from "../../src/lib/digest.ts";
import type { Feature, RepeatedWorld } from "./repeated-world.ts";
import { complete, start, type TestServerOptions } from "./test-server.ts";
import { maps, service, traffic } from "./traffic.ts";

const mapped = (...mappings: ReturnType<typeof maps>[]) => ({ traffic: [traffic("ACC", { mappings })] });
const ALL = {
  here: ["SUB *.* 1", "SUB > 2"],
  spoke: ["LS+ *.*"],
  region: ["RS+ *.*"],
  member: ["RS+ *.*"],
};
const ALONE = ["here", "spoke", "region"] as const;
const OURS = [...ALONE, "member"] as const;
/** A message from one region is never forwarded to another region. */
const TO_ALL = { client: OURS, leaf: OURS, gateway: ["here", "spoke", "member"] as const };
const LIMITED = { user: "limited", pass: "l" };

/** Adds a user with these permissions to the default ones. */
function withLimited(permissions: object): TestServerOptions {
  const user = (name: string, account: string, more = {}) => ({
    user: name,
    password: name,
    account,
    ...more,
  });
  const open = { allow: null, deny: [] };
  const limited = { publish: open, subscribe: open, ...permissions };
  const users = [
    user("a", "ACC"),
    user("b", "ACC2"),
    { ...user("limited", "ACC"), password: LIMITED.pass, permissions: limited },
  ];
  return { accounts: { users } };
}

function withRules(rules: Partial<DirectionRules>) {
  const others = { in: [], out: [], accounts: null, accountsName: "accounts", ...rules };
  return { gateway: { rules: { others, remotes: new Map() } } };
}

const rule = (allow: string[] | null, deny: string[] = []) => [{ name: "r", permission: { allow, deny } }];

/** Applies other options, as a reload does. */
function reload({ server }: RepeatedWorld, { accounts, gateway }: TestServerOptions): void {
  const { options } = server.core;
  server.core.reconfigure({
    ...options,
    accounts: { ...options.accounts, ...accounts },
    gateway: { ...options.gateway!, ...gateway },
  });
}

const PLAIN: readonly Feature[] = [
  { name: "nothing", sends: ALL, reaches: TO_ALL },
  {
    name: "nothing, and no other server in the cluster",
    sends: { ...ALL, member: [] },
    reaches: { client: ALONE, leaf: ALONE, gateway: ["here", "spoke"] },
    fastPathMin: 300,
  },
  { name: "nothing, to one subscription", sends: { here: ["SUB foo.* 1"] }, fastPathMin: 450 },
  {
    name: "a hub",
    sends: { hub: ["LS+ foo.*"] },
    reaches: { client: ["hub"], leaf: ["hub"], gateway: ["hub"] },
  },
  { name: "a new subscription", sends: { here: ["SUB foo.* 1"] }, varies: true, change: joins },
  {
    name: "a removed subscription",
    sends: { here: ["SUB foo.* 1", "SUB foo.7 2"] },
    varies: true,
    change: ({ peers }) => peers.here.send("UNSUB 2", "UNSUB 1", "SUB *.7 3"),
  },
  {
    name: "peers that disconnect, and a region that connects",
    sends: ALL,
    reaches: TO_ALL,
    varies: true,
    change: ({ server, peers }) => {
      for (const peer of [peers.region, peers.spoke, peers.here]) peer.disconnect();
      server.outbound("C").send(start("C", "ACC"), "RS+ ACC foo.*", complete("C", "ACC"));
    },
  },
  {
    name: "a source with echo off",
    is: { client: { echo: false } },
    sends: { client: ["SUB foo.* 1"], here: ["SUB foo.* 1"] },
    reaches: { leaf: ["here", "client"], gateway: ["here", "client"] },
  },
  {
    name: "a source with echo off that is the only local member of a queue group",
    is: { client: { echo: false } },
    sends: { client: ["SUB foo.* q 1"], region: ["RS+ foo.* q 1"] },
    groups: "q",
    reaches: { client: ["region"], leaf: ["client"], gateway: ["client"] },
  },
  { name: "a subscription with a maximum", sends: { here: ["SUB foo.* 1", "UNSUB 1 150"] }, varies: true },
  {
    name: "a subscription with a maximum that is sent later",
    sends: { here: ["SUB foo.* 1"], beside: ["SUB foo.* 1"] },
    reaches: { client: ["here", "beside"], leaf: ["here", "beside"], gateway: ["here", "beside"] },
    varies: true,
    change: ({ peers }) => peers.here.send("UNSUB 1 330"),
  },
  {
    name: "headers, and peers without header support",
    is: { beside: { headers: false, no_responders: false }, region: { headers: false } },
    sends: { ...ALL, beside: ["SUB foo.* 1"] },
    header: ["A: b", "C: d"],
    reaches: {
      client: [...OURS, "beside"],
      leaf: [...OURS, "beside"],
      gateway: ["here", "beside", "spoke", "member"],
    },
  },
  {
    name: "a hub with a lower max_payload",
    is: { hub: { max_payload: 1 } },
    sends: { hub: ["LS+ foo.*"], here: ["SUB foo.* 1"] },
  },
  {
    name: "a trace",
    sends: ALL,
    header: ["Nats-Trace-Dest: told"],
    reaches: TO_ALL,
    varies: true,
  },
];

const GROUPS: readonly Feature[] = [
  {
    name: "a queue group with two members",
    sends: { here: ["SUB foo.* q 1"], beside: ["SUB foo.* q 1"] },
    groups: "q",
    reaches: { client: ["here", "beside"], leaf: ["here", "beside"], gateway: ["here", "beside"] },
    varies: true,
  },
  {
    name: "a queue group with members at another server, and with leaf nodes behind it",
    sends: {
      here: ["SUB foo.* q 1"],
      member: ["RS+ foo.* q 2", "LS+ E ACC foo.* q 5", "LS+ E ACC foo.* r 1"],
    },
    groups: "q",
    reaches: { client: ["here", "member"], leaf: ["here", "member"], gateway: ["here", "member"] },
    varies: true,
  },
  {
    name: "a queue group behind leaf nodes with different weights",
    sends: { spoke: ["LS+ foo.* q 3"], hub: ["LS+ foo.* q 1"] },
    groups: "q",
    reaches: { client: ["spoke", "hub"], leaf: ["spoke", "hub"], gateway: ["spoke", "hub"] },
    varies: true,
  },
  {
    name: "queue groups that leaf nodes and regions do not name",
    sends: { here: ["SUB foo.* q 1", "SUB foo.* r 2"], region: ["RS+ foo.* s 1", "RS+ foo.* r 1"] },
    groups: "r",
    reaches: { client: ["here", "region"] },
  },
  {
    name: "a new queue group",
    sends: { region: ["RS+ foo.* q 1"] },
    groups: "q",
    reaches: { client: ["region", "here"], leaf: ["region", "here"] },
    varies: true,
    change: ({ peers }) => peers.here.send("SUB foo.* q 1"),
  },
];

const REPLIES: readonly Feature[] = [
  {
    name: "a request and its response",
    sends: {
      here: ["SUB foo.* 1"],
      client: ["SUB _INBOX.* 1"],
      leaf: ["LS+ _INBOX.*"],
      region: ["RS+ _INBOX.*"],
    },
    reply: "_INBOX.7",
    answers: "here",
    reaches: {
      client: ["here", "client", "leaf", "region"],
      leaf: ["here", "client", "leaf", "region"],
      gateway: ["here", "client", "leaf", "region"],
    },
  },
  {
    name: "a request with a routed reply",
    sends: { here: ["SUB foo.* 1"], beside: ["SUB _INBOX.* 1"] },
    reply: `_GR_.${hash6("B")}.aaaaaa._INBOX.7`,
    answers: "here",
    reaches: { client: [], leaf: ["here", "leaf"], gateway: ["here", "region"] },
  },
  {
    name: "a request after a recent subscription to its inbox",
    sends: { region: ["RS+ foo.*"] },
    reply: "_INBOX.7",
    reaches: { client: ["region"], leaf: ["region"], gateway: [] },
    varies: true,
    change: ({ peers }) => peers.client.send("SUB _INBOX.* 1"),
  },
  {
    name: "a request without responders",
    sends: { client: ["SUB _INBOX.* 1"] },
    reply: "_INBOX.7",
    reaches: { client: ["client"], leaf: [], gateway: [] },
  },
  {
    name: "a request that a mapping drops",
    server: mapped(maps("foo.1", ["foo.1", 0])),
    sends: { client: ["SUB _INBOX.* 1"], here: ["SUB foo.* 1"] },
    reply: "_INBOX.7",
    reaches: { client: ["client", "here"] },
  },
];

const LIMITS: readonly Feature[] = [
  {
    name: "a permission to publish some subjects",
    server: withLimited({ publish: { allow: ["foo.*"], deny: ["foo.7", "foo.107"] } }),
    is: { client: LIMITED, leaf: LIMITED },
    sends: { here: ["SUB foo.* 1"] },
  },
  {
    name: "a permission for the published subject, but not for the one that it is mapped to",
    server: {
      ...mapped(maps("foo.*", ["bar.$1", 100])),
      ...withLimited({ publish: { allow: null, deny: ["bar.*"] } }),
    },
    is: { client: LIMITED, leaf: LIMITED },
    sends: { here: ["SUB *.* 1"] },
    reaches: { client: [] },
  },
  {
    name: "a permission for the mapped subject only",
    server: {
      ...mapped(maps("foo.*", ["bar.$1", 100])),
      ...withLimited({ publish: { allow: ["bar.*"], deny: [] } }),
    },
    is: { client: LIMITED, leaf: LIMITED },
    sends: { here: ["SUB *.* 1"] },
    reaches: { leaf: [] },
    // The leaf node connection is closed because of the violation.
    varies: true,
  },
  {
    name: "a permission to publish that a reload removes",
    server: withLimited({}),
    is: { client: LIMITED },
    sends: { here: ["SUB foo.* 1"] },
    varies: true,
    change: (world) => reload(world, withLimited({ publish: { allow: null, deny: ["foo.*"] } })),
  },
  {
    name: "a permission to subscribe that denies some subjects",
    server: withLimited({ subscribe: { allow: null, deny: ["foo.7", "foo.107"] } }),
    is: { here: LIMITED, spoke: LIMITED },
    sends: { here: ["SUB foo.* 1"], spoke: ["LS+ foo.*"] },
    reaches: { client: ["here", "spoke"], leaf: ["here", "spoke"], gateway: ["here", "spoke"] },
  },
  {
    name: "a permission to answer once",
    server: withLimited({ publish: { allow: [], deny: [] }, responses: { max: 1, expiresMillis: 60_000 } }),
    is: { here: LIMITED },
    sends: { here: ["SUB foo.* 1"], client: ["SUB _INBOX.* 1"] },
    reply: "_INBOX.7",
    answers: "here",
    reaches: { client: ["here", "client"], leaf: ["here", "client"], gateway: ["here", "client"] },
    varies: true,
  },
  {
    name: "a rule for a region",
    server: withRules({ out: rule(null, ["foo.7", "foo.107"]), in: rule(["foo.*"], ["foo.8", "foo.108"]) }),
    sends: ALL,
    reaches: TO_ALL,
  },
  {
    name: "a rule for a region that applies to the mapped subject",
    server: { ...mapped(maps("foo.*", ["bar.$1", 100])), ...withRules({ out: rule(null, ["bar.*"]) }) },
    sends: ALL,
    reaches: {
      client: ["here", "spoke", "member"],
      leaf: ["here", "spoke", "member"],
      gateway: ["here", "spoke", "member"],
    },
  },
  {
    name: "a rule for a region that a reload adds",
    sends: ALL,
    reaches: TO_ALL,
    varies: true,
    change: (world) => reload(world, withRules({ out: rule(null, ["foo.*"]), in: rule(null, ["foo.*"]) })),
  },
];

const stream = (subject: string, to: string) => ({
  traffic: [traffic("ACC2", { streams: [{ account: "ACC", subject, to }] })],
});
const requests = (subject: string, to: string) => ({
  traffic: [traffic("ACC", { services: [service("ACC2", subject, to)] })],
});

const IMPORTS: readonly Feature[] = [
  {
    name: "a stream that is imported under a prefix",
    server: stream("foo.*", "im.foo.*"),
    sends: { other: ["SUB im.foo.* 1"], here: ["SUB foo.* 1"] },
    reaches: { client: ["here", "other"], leaf: ["here", "other"], gateway: ["here", "other"] },
  },
  {
    name: "a stream that is imported under another subject",
    server: stream("*.*", "x.$2.$1"),
    sends: { other: ["SUB x.> 1"] },
    reaches: { client: ["other"], leaf: ["other"], gateway: ["other"] },
  },
  {
    name: "a stream import that a reload adds",
    sends: { other: ["SUB im.foo.* 1"], here: ["SUB foo.* 1"] },
    reaches: { client: ["here", "other"], leaf: ["here", "other"], gateway: ["here", "other"] },
    varies: true,
    change: ({ server }) => server.core.traffic.replace(stream("foo.*", "im.foo.*").traffic),
  },
  {
    name: "an imported service",
    server: requests("svc.*", "foo.*"),
    sends: { other: ["SUB svc.* 1"], client: ["SUB _INBOX.* 1"], leaf: ["LS+ _INBOX.*"] },
    reply: "_INBOX.7",
    answers: "other",
    reaches: { client: ["other", "client", "leaf"], leaf: ["other", "client", "leaf"], gateway: [] },
    varies: true,
  },
  {
    name: "a service import that a reload adds",
    sends: { other: ["SUB svc.* 1"], here: ["SUB foo.* 1"] },
    reaches: { client: ["here", "other"], leaf: ["here", "other"] },
    varies: true,
    change: ({ server }) => server.core.traffic.replace(requests("svc.*", "foo.*").traffic),
  },
];

/** Account mappings apply to messages of clients and leaf nodes only. */
const MAPPINGS: readonly Feature[] = [
  { name: "a mapping", server: mapped(maps("foo.1", ["bar.1", 100])), sends: ALL, reaches: TO_ALL },
  {
    name: "a mapping to a subject in which only servers have interest",
    server: mapped(maps("foo.*", ["bar.$1", 100])),
    sends: { spoke: ["LS+ bar.*"], region: ["RS+ bar.*"] },
    reaches: { client: ["spoke", "region"], leaf: ["spoke", "region"], gateway: [] },
  },
  {
    name: "a mapping to a queue group",
    server: mapped(maps("foo.*", ["bar.$1", 100])),
    sends: { here: ["SUB bar.* q 1"] },
    reaches: { gateway: [] },
  },
  {
    name: "a mapping to several local and remote queue groups",
    server: mapped(maps("foo.*", ["bar.$1", 100])),
    sends: { here: ["SUB bar.* q 1"], spoke: ["LS+ bar.* r 1"], region: ["RS+ bar.* s 1"] },
    groups: "q s",
    reaches: { client: ALONE, leaf: ["here", "region"], gateway: [] },
  },
  {
    name: "a mapping with wildcards that changes the order of tokens",
    server: mapped(maps("*.*", ["{{wildcard(2)}}.{{wildcard(1)}}", 100])),
    sends: ALL,
    reaches: TO_ALL,
  },
  {
    name: "a mapping to partitions",
    server: mapped(maps("foo.*", ["p.{{partition(5,1)}}", 100])),
    sends: ALL,
    reaches: TO_ALL,
  },
  {
    name: "mappings that form a cycle",
    server: mapped(maps("foo.*", ["bar.$1", 100]), maps("bar.*", ["foo.$1", 100])),
    sends: ALL,
    reaches: TO_ALL,
  },
  {
    name: "a mapping with weights",
    server: mapped(maps("foo.*", ["stable.$1", 50], ["new.$1", 50])),
    sends: ALL,
    reaches: TO_ALL,
    varies: true,
  },
  {
    name: "a mapping that drops some messages",
    server: mapped(maps("foo.1", ["foo.1", 50])),
    sends: ALL,
    reaches: TO_ALL,
    varies: true,
  },
  {
    name: "a mapping to random subjects",
    server: mapped(maps("foo.*", ["r.{{random(4)}}", 100])),
    sends: ALL,
    reaches: TO_ALL,
    varies: true,
  },
  {
    name: "a mapping that a reload adds",
    sends: ALL,
    reaches: TO_ALL,
    varies: true,
    change: ({ server }) =>
      server.core.traffic.set(traffic("ACC", { mappings: [maps("foo.*", ["bar.$1", 100])] })),
  },
  {
    name: "a mapping that a reload removes",
    server: mapped(maps("foo.*", ["bar.$1", 100])),
    sends: ALL,
    reaches: TO_ALL,
    varies: true,
    change: ({ server }) => server.core.traffic.replace([]),
  },
];

function joins({ peers }: RepeatedWorld): void {
  peers.here.send("SUB foo.7 2", "SUB *.150 3");
}

export const FEATURES = [...PLAIN, ...GROUPS, ...REPLIES, ...LIMITS, ...IMPORTS, ...MAPPINGS];
