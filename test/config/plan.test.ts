// The effects that another configuration would have on a running server.

import { expect, test } from "bun:test";
import { planLine, planOf } from "../../src/config/plan.ts";
import { Operator } from "../lab/operator.ts";
import { read } from "./support.ts";

const BASE = {
  server_name: "isthmus",
  gateway: {
    name: "a",
    port: 7222,
    gateways: [
      { name: "b", url: "nats://b:7222" },
      { name: "c", url: "nats://c:7222" },
    ],
  },
  leafnodes: {
    port: 7422,
    authorization: { users: [{ user: "edge", password: "e" }] },
    remotes: [{ url: "nats://hub:7422", account: "EU" }],
  },
  accounts: { EU: { users: [{ user: "u", password: "p" }] } },
};

type Json = Record<string, unknown>;

const changesOf = (after: Json, base: Json = BASE) =>
  planOf(read(JSON.stringify(base)), read(JSON.stringify({ ...base, ...after })));

const planned = (after: Json, base?: Json): string[] =>
  changesOf(after, base).map(({ key, what, effect }) => `${effect} ${what} ${key}`);

test("the same configuration has no changes", () => {
  expect(planned({})).toEqual([]);
});

test("changes of remotes, rules, hubs, accounts and the log level apply at once", () => {
  const gateways = [
    { name: "b", url: "nats://b2:7222" },
    { name: "d", url: "nats://d:7222", accounts: { EU: {} } },
  ];
  expect(planned({ gateway: { ...BASE.gateway, gateways } })).toEqual([
    "now changed gateway.gateways[b].url",
    "now added gateway.gateways[d]",
    "now removed gateway.gateways[c]",
  ]);
  expect(planned({ leafnodes: { ...BASE.leafnodes, remotes: [{ url: "nats://other:7422" }] } })).toEqual([
    "now added leafnodes.remotes[other:7422 $G]",
    "now removed leafnodes.remotes[hub:7422 EU]",
  ]);
  const [hub] = BASE.leafnodes.remotes;
  expect(planned({ leafnodes: { ...BASE.leafnodes, remotes: [{ ...hub, disabled: true }] } })).toEqual([
    "now changed leafnodes.remotes[hub:7422 EU].disabled",
  ]);
  const accounts = { EU: { users: [{ user: "u", password: "new" }] }, US: {} };
  expect(planned({ accounts })).toEqual([
    "now changed accounts.EU.users[u].password",
    "now added accounts.US",
  ]);
  const limited = { EU: { ...BASE.accounts.EU, limits: { max_conn: 3 } } };
  expect(planned({ accounts: limited })).toEqual(["now added accounts.EU.limits"]);
  expect(planned({ debug: true })).toEqual(["now changed debug"]);
  const users = [{ user: "edge", password: "other" }];
  expect(planned({ leafnodes: { ...BASE.leafnodes, authorization: { users } } })).toEqual([
    "now changed leafnodes.authorization.users[edge].password",
  ]);
});

test("limits apply at once, except those that are checked at login", () => {
  expect(planned({ max_payload: 4_096, max_connections: 7 })).toEqual([
    "later changed max_connections",
    "now changed max_payload",
  ]);
  expect(planned({ gateway: { ...BASE.gateway, connect_retries: 5 } })).toEqual([
    "later changed gateway.connect_retries",
  ]);
});

test("listeners move at once, except the gateway's, whose address other regions keep dialing", () => {
  expect(planned({ port: 4333 })).toEqual(["now added port"]);
  expect(planned({ gateway: { ...BASE.gateway, port: 7333 } })).toEqual(["restart changed gateway.port"]);
  expect(planned({ leafnodes: { ...BASE.leafnodes, port: 7433 } })).toEqual(["now changed leafnodes.port"]);
});

test("only the key that has changed is named", () => {
  const authorization = { user: "u", password: "p" };
  expect(planned({ gateway: { ...BASE.gateway, authorization } })).toEqual([
    "now added gateway.authorization",
  ]);
  expect(planned({ gateway: { ...BASE.gateway, reject_unknown: true } })).toEqual([
    "now changed gateway.reject_unknown",
  ]);
});

test("changes of server and gateway names need a restart", () => {
  expect(planned({ server_name: "other" })).toEqual(["restart changed server_name"]);
  expect(planned({ gateway: undefined })).toContain("restart removed gateway.name");
});

test("changes of monitoring, logging and TLS apply at once", () => {
  expect(planned({ http_port: 8333 })).toEqual(["now added http_port"]);
  expect(planned({ log_format: "json", pid_file: "isthmus.pid" })).toEqual([
    "now changed log_format",
    "now added pid_file",
  ]);
  const tls = { cert_file: "c.pem", key_file: "k.pem" };
  expect(planned({ tls })).toContain("now added tls");
  expect(planned({ websocket: { port: 8080, no_tls: true } })).toEqual(["now added websocket"]);
});

test("adding routes needs a restart, but naming the cluster as the gateway does is no change of name", () => {
  expect(planned({ cluster: { name: "a", port: 6222 } }, { gateway: BASE.gateway })).toEqual([
    "restart added cluster.port",
  ]);
  expect(planned({ cluster: { name: "a", port: 6222 } }, {})).toContain("restart added cluster.name");
});

test("another order of regions and a written default are no changes", () => {
  const gateway = { ...BASE.gateway, gateways: BASE.gateway.gateways.toReversed() };
  expect(planned({ gateway, max_payload: "1MB" })).toEqual([]);
});

test("hubs with the same address and account are compared one by one, and no secret is named", () => {
  const hubs = (token: string) => ({
    leafnodes: { remotes: [{ url: `nats://${token}@hub` }, { url: "nats://b@hub" }] },
  });
  expect(planned(hubs("new"), hubs("old"))).toEqual(["now changed leafnodes.remotes[hub:7422 $G].url"]);
});

test("each line says what happens to connections", () => {
  const gateways = [{ ...BASE.gateway.gateways[0], accounts: {} }];
  const after = { server_name: "other", max_connections: 7, gateway: { ...BASE.gateway, gateways } };
  expect(changesOf(after).map(planLine)).toEqual([
    "changed server_name: this needs a restart",
    "changed max_connections: this applies to new connections",
    "added   gateway.gateways[b].accounts: this applies at once",
    "removed gateway.gateways[c]: this applies at once and closes the connections to the region",
  ]);
});

test("another operator in the same file, and another URL of the resolver, need a restart", async () => {
  const [one, other] = await Promise.all([Operator.create("."), Operator.create(".")]);
  const loaded = (operator: Operator, port: number) =>
    read(`operator: operator.jwt\nresolver: URL(http://127.0.0.1:${port}/)`, {
      readFile: () => ({ text: String(operator.config()["operator"]) }),
    });
  const before = loaded(one, 1);
  expect(planOf(before, loaded(other, 1)).map(planLine)).toContain("changed operator: this needs a restart");
  expect(planOf(before, loaded(one, 2)).map(planLine)).toEqual(["changed resolver: this needs a restart"]);
});

test("another gateway name is not also listed as a cluster.name that the file does not have", () => {
  expect(planned({ gateway: { ...BASE.gateway, name: "z" } })).toEqual(["restart changed gateway.name"]);
});
