// What each gateway box of one host takes from the file that they share.

import { expect, test } from "bun:test";
import { encodeOperator } from "@nats-io/jwt";
import { createAccount, createOperator } from "@nats-io/nkeys";
import { readConfiguration } from "../../src/config/read/read.ts";

const FILE = {
  server_name: "gw-1",
  admin: "/run/isthmus/admin.sock",
  http: "127.0.0.1:8222",
  client_advertise: "gw-1:4222",
  leafnodes: { port: 7422, advertise: "gw-1:7422" },
  websocket: { listen: "127.0.0.1:8080", advertise: "gw-1:443", no_tls: true },
  cluster: { listen: "127.0.0.1:6222", advertise: "gw-1", routes: ["nats-route://gw-2:6222"] },
  gateway: {
    name: "east",
    listen: "127.0.0.1:7222",
    advertise: "gw-1:7222",
    gateways: [{ name: "west", url: "nats://west:7222" }],
  },
};

const read = (pair: string, more: object = {}) =>
  readConfiguration(JSON.stringify({ ...FILE, ...more }), { file: "f", environment: {}, overrides: { pair } })
    .configuration;

test("a further box has its own name, ports and files, and the same cluster and regions", () => {
  expect(read("c")).toMatchObject({
    serverName: "gw-1@c",
    clusterName: "east",
    admin: "/run/isthmus/admin@c.sock",
    monitor: { listen: { port: 8242 } },
    client: { listen: { port: 4242 }, advertise: { port: 4242 } },
    leaf: { listener: { listen: { port: 7442 }, advertise: { port: 7442 } } },
    webSocket: { listen: { port: 8100 }, advertise: { port: 463 } },
    cluster: { listen: { port: 6242 }, advertise: { host: "gw-1", port: null }, urls: [{ port: 6222 }] },
    gateway: {
      name: "east",
      listen: { port: 7242 },
      advertise: { port: 7242 },
      remotes: [{ name: "west", urls: [{ port: 7222 }] }],
    },
  });
});

test("each box has its own directory of account JWTs", async () => {
  const operator = await encodeOperator("o", createOperator(), {
    system_account: createAccount().getPublicKey(),
  });
  const dirOf = (letter: string, dir = "/var/lib/isthmus/jwt") =>
    read(letter, { operator, resolver: { type: "full", dir } }).accounts.operator!.directory!.dir;
  expect(dirOf("b", "/var/lib/isthmus/jwt/")).toBe("/var/lib/isthmus/jwt@b");
  expect([dirOf("a"), dirOf("b")]).toEqual(["/var/lib/isthmus/jwt", "/var/lib/isthmus/jwt@b"]);
});

test.each([
  ["A further gateway box needs a cluster block", "b", { cluster: undefined }],
  ["boxes a and b would both listen on port 7232", "c", { http: "127.0.0.1:7232" }],
  ["box b would need port 65540", "b", { http: "127.0.0.1:65530" }],
  ["the socket of box a", "b", { admin: "auto" }],
])("a further box is refused: %s", (message, letter, more) => {
  expect(() => read(letter, more)).toThrow(message);
});
