// The leaf node options match the configuration, with the actual ports and files.

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createUser } from "@nats-io/nkeys";
import { coreOptions } from "../../src/appliance/core-options.ts";
import type { Configuration } from "../../src/config/blocks/config.ts";
import { linkOf, resumableOf } from "../../src/config/blocks/link.ts";
import { readConfiguration } from "../../src/config/read/read.ts";
import { withPorts } from "../../src/config/running.ts";

const IDENTITY = { serverId: "NID", serverName: "isthmus", version: "2.15.4" };
const PORTS = { client: 0, gateway: 0, route: 0, leaf: 17422, webSocket: 18443 };

let folder = "";
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "isthmus-leaf-"));
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function file(name: string, content: string): string {
  const path = join(folder, name);
  writeFileSync(path, content);
  return path;
}

function configuration(text: string): Configuration {
  return readConfiguration(text, { file: "isthmus.yaml", environment: {} }).configuration;
}

function options(text: string, serverName = IDENTITY.serverName) {
  return coreOptions({ ...withPorts(configuration(text), PORTS), serverName }, IDENTITY.serverId).leaf;
}

test("without a port and without remotes there are no leaf node options", () => {
  for (const text of ["", "leafnodes: {}", "websocket: {listen: 'h:-1', no_tls: true}"]) {
    expect(options(text)).toBeNull();
  }
});

test("the options have the port that the listener uses", () => {
  const text = `
max_payload: 2MB
max_control_line: 8KB
ping_interval: 30s
max_pending: 8MB
leafnodes: {listen: '127.0.0.1:-1', min_version: 2.10.0, isolate: true, compression: off}`;
  expect(options(text)).toEqual({
    identity: {
      ...IDENTITY,
      cluster: "",
      loginCluster: "isthmus",
      emptyDomainAccounts: new Set(),
      maxPayload: 2_097_152,
    },
    limits: {
      pingMillis: 30_000,
      pingMax: 2,
      pendingMax: 8_388_608,
      link: linkOf(undefined),
      maxControlLine: 131_072,
    },
    clusterHasNoImports: false,
    resumable: resumableOf(),
    writeDeadlineMillis: 10_000,
    listen: {
      host: "127.0.0.1",
      port: 17422,
      urls: ["127.0.0.1:17422"],
      webSocketUrls: [],
      authTimeoutMillis: 2_000,
      compression: { mode: "off", rttThresholdsMillis: [10, 50, 100] },
      minVersion: "2.10.0",
      isolate: true,
      reportsMissing: true,
      tlsRequired: false,
      tlsVerify: false,
      handshakeFirst: false,
      verifyAndMap: false,
      authorization: null,
    },
    remotes: [],
  });
});

test("leaf nodes receive the gateway's name as the cluster", () => {
  expect(options("gateway: {name: eu, host: h}\nleafnodes: {listen: 'h:-1'}")?.identity.cluster).toBe("eu");
});

test("two servers with one gateway name log in at hubs with different cluster names", () => {
  const text = "gateway: {name: east}\nleafnodes: {remotes: [{url: nats://h}]}";
  const loginOf = (serverName: string) => options(text, serverName)!.identity.loginCluster;
  expect(loginOf("east")).toMatch(/^east\(\w{6}\)$/);
  expect(loginOf("east-2")).not.toBe(loginOf("east"));
  // After a restart, the hub must recognize the server.
  expect(loginOf("east")).toBe(loginOf("east"));
});

describe("URLs sent to leaf nodes", () => {
  const urlsOf = (leaf: string, webSocket: string) => {
    const text = `leafnodes: {listen: ${leaf}}\nwebsocket: {listen: ${webSocket}, no_tls: true}`;
    const listen = options(text)?.listen;
    return [listen?.host, listen?.port, listen?.urls, listen?.webSocketUrls];
  };

  test.each([
    ["'h:-1'", "'[::1]:-1'", ["h", 17422, ["h:17422"], ["[::1]:18443"]]],
    [
      "'0.0.0.0:-1', advertise: hub.example.org",
      "':-1', advertise: 'hub.example.org:443'",
      ["hub.example.org", 17422, ["hub.example.org:17422"], ["hub.example.org:443"]],
    ],
    // A WebSocket listener on a wildcard address is not advertised.
    ["'h:-1'", "'[::]:-1'", ["h", 17422, ["h:17422"], []]],
    ["'h:-1', no_advertise: true", "'h:-1'", ["h", 17422, [], []]],
  ])("listening on %s and %s", (leaf, webSocket, told) => {
    expect(urlsOf(leaf, webSocket)).toEqual(told as never);
  });
});

test("the options have the listener's TLS and authorization", () => {
  const tls = "{cert_file: c, key_file: k, verify_and_map: true, handshake_first: auto, timeout: 4s}";
  const users = "[{user: a, account: A}]";
  const text = `accounts: [A]\nleafnodes: {listen: 'h:-1', tls: ${tls}, authorization: {users: ${users}}}`;
  expect(options(text)?.listen).toMatchObject({
    tlsRequired: true,
    tlsVerify: true,
    verifyAndMap: true,
    handshakeFirst: 50,
    authTimeoutMillis: 5_000,
    authorization: { users: [{ user: "a", password: "", account: "A" }], nkey: null, account: null },
  });
});

describe("remotes", () => {
  test.each([
    ["nats://h", "", false, false],
    ["tls://h", "", true, false],
    ["ws://h", "", false, false],
    ["wss://h", "", true, false],
    ["nats://h", ", tls: {ca_file: a}", true, false],
    ["nats://h", ", tls: {first: true}", true, true],
  ])("%s%s requires TLS: %p, before INFO: %p", (url, more, tlsRequired, handshakeFirst) => {
    const remotes = options(`leafnodes: {remotes: [{url: nats://x}, {url: '${url}'${more}}]}`)?.remotes;
    expect(remotes?.[1]).toMatchObject({ index: 1, tlsRequired, handshakeFirst });
    expect(remotes?.[1]).not.toHaveProperty("tls");
    expect(remotes?.[1]).not.toHaveProperty("proxyTls");
    expect(remotes?.[1]).toHaveProperty("credentialsFile", null);
  });

  const seed = new TextDecoder().decode(createUser().getSeed());
  const creds = (jwt: string): string =>
    `-----BEGIN NATS USER JWT-----\n${jwt}\n------END NATS USER JWT------\n\n` +
    `-----BEGIN USER NKEY SEED-----\n${seed}\n------END USER NKEY SEED------\n`;

  test("the credentials file is read", () => {
    const path = file("good.creds", creds("e30.e30.c2ln"));
    const remote = options(`leafnodes: {remotes: [{url: nats://h, creds: ${path}}]}`)?.remotes[0];
    expect(remote?.credentials).toEqual({
      jwt: "e30.e30.c2ln",
      seed,
      clusterAccount: "",
      payloadMax: -1,
      expiresAt: Infinity,
    });
  });

  test("the error for an unreadable or invalid credentials file names it, without its content", () => {
    const bad = file("bad.creds", creds("no jwt").replace("SU", "XX"));
    const load = (path: string) => () => options(`leafnodes: {remotes: [{url: nats://h, creds: ${path}}]}`);
    expect(load(bad)).toThrow(`${bad}: not a .creds file with a user JWT and its seed`);
    expect(load(join(folder, "none.creds"))).toThrow(join(folder, "none.creds"));
  });

  test("the credentials file of a disabled remote is not read", () => {
    const text = "leafnodes: {remotes: [{url: nats://h, creds: nowhere, disabled: true}]}";
    expect(options(text)?.remotes[0]).toMatchObject({ disabled: true, credentials: null });
  });

  test("a seed and a local account are in the options", () => {
    const text = `accounts: [A]\nleafnodes: {remotes: [{url: nats://h, account: A, nkey: ${seed}}]}`;
    expect(options(text)?.remotes[0]).toMatchObject({ account: "A", nkeySeed: seed, credentials: null });
  });
});
