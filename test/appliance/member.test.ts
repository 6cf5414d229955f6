// The configuration of each server of `processes`: shared ports, and ports, names and files of its own.

import { expect, test } from "bun:test";
import { configurationOf } from "../../src/appliance/processes/member.ts";
import { read } from "../config/support.ts";

const CHOSEN = {
  name: "east",
  ports: { client: 4_222, gateway: 7_222, leaf: 7_422, route: 0, webSocket: 8_443 },
  routePorts: [6_222, 6_223],
  password: "secret",
};

const of = (text: string, number: number) =>
  configurationOf(read(`processes: 2\n${text}`).configuration, { ...CHOSEN, number });

test("monitoring port, admin socket and log file are numbered, and the pid file is the starter's", () => {
  expect(of("http_port: 8222\nadmin: /run/a.b/admin\nlog_file: east.log\npid_file: pid", 2)).toMatchObject({
    monitor: { listen: { port: 8_223 } },
    admin: { socket: "/run/a.b/admin-2" },
    log: { file: "east-2.log" },
    pidFile: null,
  });
  expect(of("log_file: /dev/stdout", 2).log.file).toBe("/dev/stdout");
});

test("a port in the file wins over the starter's choice, so that a reload can move it", () => {
  expect(of("port: 5222\ngateway: {name: EU, port: -1}\ncluster: {port: 6300}", 2)).toMatchObject({
    client: { listen: { port: 5_222 } },
    gateway: { listen: { port: 7_222 } },
    cluster: { listen: { port: 6_301 }, urls: [{ port: 6_300 }] },
  });
});

test.each([
  ["leafnodes: {remotes: [{url: nats-leaf://hub}]}", "cannot be combined with leafnodes.remotes"],
  [
    "http_port: 4221",
    "monitoring cannot listen on 127.0.0.1:4222, where clients do; 2 processes need 2 ports",
  ],
  ["http_port: 65535", "is too high; 2 processes need 2 ports"],
])("two processes are refused with %s", (text, message) => {
  expect(() => of(text, 1)).toThrow(message);
});

test("without a cluster, the processes form one that only they can join", () => {
  const [one, two] = [1, 2].map((number) => of("gateway: {name: EU, listen: 0.0.0.0:7222}", number));
  expect([one!.serverName, two!.serverName, two!.clusterName]).toEqual(["east-1", "east-2", "EU"]);
  expect(one!.cluster).toMatchObject({
    listen: { host: "127.0.0.1", port: 6_222 },
    password: "secret",
    urls: [{ host: "127.0.0.1", port: 6_223 }],
  });
  expect(two!.cluster?.urls).toMatchObject([{ port: 6_222 }]);
});

test("in a cluster, each process has a port of its own and also dials the other machines", () => {
  const cluster = "listen: 0.0.0.0:6222, advertise: a.example:6222, routes: [nats-route://b.example:6222]";
  const two = of(`cluster: {name: EU, ${cluster}}`, 2).cluster!;
  expect(two.listen).toEqual({ host: "0.0.0.0", port: 6_223 });
  expect(two.advertise).toEqual({ host: "a.example", port: 6_223 });
  expect(two.urls.map(({ host, port }) => `${host}:${port}`)).toEqual(["127.0.0.1:6222", "b.example:6222"]);
});
