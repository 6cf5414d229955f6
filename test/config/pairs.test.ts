// What each pair of sidecars takes from the file that they share.

import { expect, test } from "bun:test";
import { coreOptions } from "../../src/appliance/core-options.ts";
import { readConfiguration } from "../../src/config/read/read.ts";
import { TestServer, url } from "../support/test-server.ts";

const remotes = [{ account: "A" }, { account: "B" }, { account: "C" }, { inspect: true }];
const FILE = {
  admin: "/run/isthmus/admin.sock",
  log_file: "/var/log.d/isthmus",
  pid_file: "isthmus.pid",
  http: "127.0.0.1:8221",
  gateway: {
    name: "east/1",
    listen: "127.0.0.1:7222",
    reject_unknown: true,
    gateways: [
      { name: "west", url: "nats://west:7000", deny: ["secret"] },
      { name: "north/1", urls: ["nats://north:7222"] },
      { name: "south", url: "nats://south:7222", undivided: true },
    ],
  },
  leafnodes: { remotes: remotes.map((remote) => ({ url: "nats://hub:7422", ...remote })) },
  pairs: { c: ["C"] },
};

const read = (pair: string, more: object = {}) =>
  readConfiguration(JSON.stringify({ ...FILE, ...more }), { file: "f", environment: {}, overrides: { pair } })
    .configuration;

test("a further pair has its own names, ports and files, and the same rules", () => {
  expect(read("c")).toMatchObject({
    serverName: "east@c/1",
    admin: "/run/isthmus/admin@c.sock",
    pidFile: "isthmus@c.pid",
    log: { file: "/var/log.d/isthmus@c" },
    monitor: { listen: { port: 8241 } },
    gateway: {
      listen: { port: 7242 },
      remotes: [
        { name: "west@c", urls: [{ port: 7020 }] },
        { name: "north@c/1", urls: [{ port: 7242 }] },
        { name: "south", urls: [{ port: 7222 }] },
      ],
    },
  });
  expect(read("c").gateway!.rules.remotes.get("west@c")!.out).toMatchObject([
    { permission: { deny: ["secret"] } },
  ]);
});

test("pair a has the unlisted accounts, and every pair reads the imports", () => {
  const remotesOf = (pair: string) =>
    coreOptions(read(pair), "ID").leaf!.remotes.map(({ account, inspect }) =>
      inspect ? "inspect" : account,
    );
  expect([remotesOf("a"), remotesOf("c")]).toEqual([
    ["A", "B", "inspect"],
    ["C", "inspect"],
  ]);
});

const withGateway = (more: object) => ({ gateway: { ...FILE.gateway, ...more } });
const importing = {
  A: { exports: [{ service: "s" }] },
  B: {},
  C: { imports: [{ service: { account: "A", subject: "s" } }] },
};
const mappings = { s: [{ destination: "t", weight: 100, cluster: "east/1" }] };
const likePair = { name: "west@c", url: "nats://other", undivided: true };

test.each([
  ["account C is in two pairs, b and c", "a", { pairs: { b: ["B", "C"], c: ["C"] } }],
  ["there is no pair b", "b", {}],
  ["pair a has no account", "a", { pairs: { b: ["A", "B", "C"] } }],
  ["no pair has all accounts", "a", { listen: "127.0.0.1:4222" }],
  ["applies only to sidecars", "c", { gateway: undefined }],
  ["would need port 65550", "a", { http: "127.0.0.1:65530" }],
  ["the socket of pair a", "c", { admin: "auto" }],
  ["needs gateway.reject_unknown", "a", withGateway({ reject_unknown: undefined })],
  ["pair c uses this name for west", "a", withGateway({ gateways: [...FILE.gateway.gateways, likePair] })],
  ["pairs a and c would both listen on port 7242", "a", { http: "127.0.0.1:7242" }],
  ["pairs b and c would both listen on port 7242", "a", { http: 7232, pairs: { b: ["B"], c: ["C"] } }],
  ["account C in pair c cannot import from A in pair a", "a", { accounts: importing }],
  ["write east@c/1", "a", { accounts: { A: {}, B: {}, C: { mappings } } }],
])("an invalid division is refused: %s", (message, pair, more) => {
  expect(() => read(pair, more)).toThrow(message);
});

test.each([
  ["west@b/1", ["west"], false],
  ["west@b/1", ["west/1"], false],
  ["west@b/1", ["west", "west@b"], true],
  ["north@b/1", ["west"], true],
  ["west@b", ["west"], true],
])("without reject_unknown, %s connects to a region that lists %j: %p", (gateway, names, isAccepted) => {
  const remotes = names.map((name, at) => ({ name, urls: [url("west", 7222 + at)] }));
  const server = new TestServer({ gateway: { remotes, rejectUnknown: false } });
  expect(server.inbound(gateway).ended === null).toBe(isAccepted);
});
