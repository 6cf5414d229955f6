// The accepting end of a leaf node handshake, from the first byte: leafnode.md §2, §7, §19.

import { describe, expect, test } from "bun:test";
import { documentOf, interest } from "../../support/leaf-peer.ts";
import {
  connectOf,
  SERVER_ID,
  SERVER_NAME,
  TestServer,
  type TestServerOptions,
} from "../../support/test-server.ts";

const CONNECT = connectOf("one");
const isNoise = (line: string): boolean => line.startsWith("INFO ") || line.startsWith("LS+ ");

/** The fields of every INFO of Isthmus. */
const LASTING = {
  server_id: SERVER_ID,
  server_name: SERVER_NAME,
  version: "2.15.2",
  proto: 3,
  go: "",
  host: "127.0.0.1",
  port: 7422,
  headers: true,
  auth_required: true,
  max_payload: 1_048_576,
  cluster: "A",
  domain: "no.jetstream",
  info_on_connect: true,
  leafnode_urls: ["127.0.0.1:7422"],
};

describe("INFO", () => {
  test("is sent first, with a client id above 0 and a nonce of 15 characters", () => {
    const leaf = new TestServer().rawLeaf();
    const heard = leaf.receivedRaw();
    expect(heard.endsWith("}\r\n")).toBe(true);
    const info = documentOf(heard);
    expect(info["client_id"]).toBe(leaf.session.id);
    expect(info["client_id"]).toBeGreaterThan(0);
    expect(info["nonce"]).toMatch(/^[0-9A-Za-z]{15}$/);
    expect(info).toEqual({
      ...LASTING,
      client_id: info["client_id"],
      nonce: info["nonce"],
      compression: "off",
    });
  });

  test("has a different nonce for each connection", () => {
    const server = new TestServer();
    const nonces = [1, 2, 3].map(() => documentOf(server.rawLeaf().receivedRaw())["nonce"]);
    expect(new Set(nonces).size).toBe(3);
  });

  test("announces TLS and waits for the handshake if TLS is required and not established", () => {
    const server = new TestServer({ leaf: { listen: { tlsRequired: true, tlsVerify: true } } });
    const leaf = server.rawLeaf();
    expect(documentOf(leaf.receivedRaw())).toMatchObject({ tls_required: true, tls_verify: true });
    expect(leaf.session.wantsTls).toBe(true);
    expect(server.rawLeaf({ secure: true }).session.wantsTls).toBe(false);
    expect(server.rawLeaf({ webSocket: true }).session.wantsTls).toBe(false);
    expect(new TestServer().rawLeaf().session.wantsTls).toBe(false);
  });

  test("contains the URLs for WebSocket, where compression is off", () => {
    const listen = {
      webSocketUrls: ["127.0.0.1:8443"],
      compression: { mode: "s2_auto", rttThresholdsMillis: [10, 50, 100] },
    } as const;
    const server = new TestServer({ leaf: { listen } });
    expect(documentOf(server.rawLeaf().receivedRaw())).toMatchObject({
      ws_connect_urls: ["127.0.0.1:8443"],
      compression: "s2_auto",
    });
    expect(documentOf(server.rawLeaf({ webSocket: true }).receivedRaw())["compression"]).toBe("off");
  });

  test("omits compression if it is not supported, and the cluster if there is none", () => {
    const identity = {
      serverId: "N",
      serverName: "n",
      version: "2.15.2",
      cluster: "",
      maxPayload: 99,
    };
    const compression = { mode: "not supported", rttThresholdsMillis: [10, 50, 100] } as const;
    const info = documentOf(
      new TestServer({ leaf: { identity, listen: { compression } } }).rawLeaf().receivedRaw(),
    );
    expect([info["compression"], info["cluster"], info["max_payload"]]).toEqual([undefined, undefined, 99]);
  });
});

describe("CONNECT", () => {
  test("is answered by a second INFO, then by the interest snapshot", () => {
    const server = new TestServer();
    server.client().send("SUB a 1");
    const leaf = server.rawLeaf();
    leaf.received();
    leaf.send(connectOf("one", { cluster: "c-one", version: "2.10.29", server_id: "N1" }));
    const [second, ...lines] = leaf.received();
    expect(documentOf(second)).toEqual({
      ...LASTING,
      client_id: leaf.session.id,
      connect_info: true,
      remote_account: "$G",
    });
    expect(interest(lines)).toEqual(["LS+ a"]);
    expect(lines.filter((line) => line.startsWith("LS+ $LDS."))).toHaveLength(1);
    expect(lines.find((line) => line.includes("$LDS."))).toMatch(/^LS\+ \$LDS\.[0-9A-Za-z]{22}$/);
    const { serverName, cluster, version, serverId, remoteAccount, isSpoke } = leaf.session.peer;
    expect([serverName, cluster, version, serverId, remoteAccount, isSpoke, leaf.session.ready]).toEqual([
      "one",
      "c-one",
      "2.10.29",
      "N1",
      "$G",
      true,
      true,
    ]);
    expect(server.logged("Leafnode connection accepted", '"$G"', '"one"', "as hub")).toHaveLength(1);
  });

  test("may be empty if no credentials are required", () => {
    const leaf = new TestServer().rawLeaf();
    leaf.send("CONNECT {}");
    expect([leaf.session.ready, leaf.ended]).toEqual([true, null]);
    expect([leaf.session.peer.headers, leaf.session.compression]).toEqual([false, "off"]);
  });

  test("without a name identifies the leaf node by its server id", () => {
    const leaf = new TestServer().rawLeaf();
    leaf.send('CONNECT {"server_id":"NX"}');
    expect(leaf.session.peer.serverName).toBe("NX");
  });

  test("is parsed whatever the case and order of its fields, and unknown fields are ignored", () => {
    const leaf = new TestServer().rawLeaf();
    leaf.send('connect \t {"x":[{}],"Cluster":"c","NAME":"n","Headers":true} ');
    expect(leaf.session.peer).toMatchObject({ cluster: "c", serverName: "n", headers: true });
  });

  test("is ignored when it is sent again", () => {
    const server = new TestServer();
    const leaf = server.spoke("one");
    leaf.send(connectOf("two", { cluster: "other", is_hub: true }), "PING");
    expect(leaf.received()).toEqual(["PONG"]);
    const { serverName, cluster, isSpoke } = leaf.session.peer;
    expect([serverName, cluster, isSpoke, server.core.leafsOf(server.account("$G")).size]).toEqual([
      "one",
      "one",
      true,
      1,
    ]);
  });

  test("with is_hub makes Isthmus the spoke, which sends only interest of its own side", () => {
    const server = new TestServer();
    server.client().send("SUB mine 1");
    server.spoke("edge").send("LS+ edges");
    server.spoke("boss", { is_hub: true }).send("LS+ bosses");
    const leaf = server.rawLeaf();
    leaf.received();
    leaf.send(connectOf("hub", { is_hub: true }));
    expect(leaf.session.peer.isSpoke).toBe(false);
    expect(interest(leaf.received())).toEqual(["LS+ edges", "LS+ mine"]);
    expect(server.logged('with "hub"', "as spoke")).toHaveLength(1);
  });

  test("with deny_pub excludes those subjects from the messages to the leaf node", () => {
    const server = new TestServer();
    const leaf = server.spoke("one", { deny_pub: ["no.>", "not valid"] });
    leaf.send("LS+ >", "LS+ no.*");
    const client = server.client();
    client.send("PUB no.a 1\r\nx", "PUB yes.a 1\r\ny", "PUB no 1\r\nz");
    expect(leaf.received()).toEqual(["LMSG yes.a 1", "y", "LMSG no 1", "z"]);
    leaf.send("LS+ no.b");
    expect(leaf.received()).toEqual(["-ERR 'Permissions Violation for Subscription to \"no.b\"'"]);
    expect(leaf.ended).toBe("Protocol Violation");
  });

  test("contains the compression mode, which monitoring shows if none was negotiated", () => {
    const server = new TestServer();
    expect(server.spoke("one", { compress_mode: "s2_fast" }).session.compression).toBe("s2_fast");
    expect(server.spoke("two", { compress_mode: "not supported" }).session.compression).toBe("not supported");
  });

  test("gives the same result when it arrives byte by byte", () => {
    const leaf = new TestServer().rawLeaf();
    for (const byte of Buffer.from(`${CONNECT}\r\nLS+ a\r\nPING\r\n`)) leaf.sendRaw(Uint8Array.of(byte));
    expect([leaf.session.ready, leaf.session.rows.count, leaf.received().at(-1)]).toEqual([true, 1, "PONG"]);
  });
});

const LOCKED: TestServerOptions = { accounts: { noAuthUser: null } };
const AUTH = "Authorization Violation";

/** The first lines of a leaf node, the -ERR that it gets, and the close reason; null for none. Texts:
 *  leafnode.md §19. */
const REFUSALS: [string, TestServerOptions, string[], string | null, string][] = [
  ["PING before CONNECT", {}, ["PING"], AUTH, "Authentication Failure"],
  ["PONG before CONNECT", {}, ["PONG"], AUTH, "Authentication Failure"],
  ["LS+ before CONNECT", {}, ["LS+ foo"], AUTH, "Authentication Failure"],
  ["LS- before CONNECT", {}, ["LS- foo"], AUTH, "Authentication Failure"],
  ["LMSG before CONNECT", {}, ["LMSG foo 1\r\nx"], AUTH, "Authentication Failure"],
  ["HMSG before CONNECT", {}, ["HMSG foo 12 12\r\nNATS/1.0\r\n\r\n"], AUTH, "Authentication Failure"],
  ["-ERR before CONNECT", {}, ["-ERR 'x'"], AUTH, "Authentication Failure"],
  ["+OK before CONNECT", {}, ["+OK"], AUTH, "Authentication Failure"],
  ["INFO where nothing compresses", {}, ["INFO {}"], AUTH, "Authentication Failure"],
  ["an unknown word before CONNECT", {}, ["HELLO"], AUTH, "Authentication Failure"],
  ["a client's word before CONNECT", {}, ["SUB a 1"], AUTH, "Authentication Failure"],
  ["HTTP", {}, ["GET / HTTP/1.1"], AUTH, "Authentication Failure"],
  ["a CONNECT without JSON", {}, ["CONNECT"], null, "Protocol Violation"],
  ["a CONNECT that is a list", {}, ["CONNECT []"], null, "Protocol Violation"],
  ["a CONNECT cut short", {}, [CONNECT.slice(0, -2)], null, "Protocol Violation"],
  ["a JSON bomb", {}, [`CONNECT {"a":${"[".repeat(5_000)}${"]".repeat(5_000)}}`], null, "Protocol Violation"],
  ["no credentials", LOCKED, [CONNECT], AUTH, "Authentication Failure"],
  ["a wrong user", LOCKED, [connectOf("one", { user: "z", pass: "a" })], AUTH, "Authentication Failure"],
  ["a wrong password", {}, [connectOf("one", { user: "a", pass: "b" })], AUTH, "Authentication Failure"],
  ["an account", {}, [connectOf("one", { account: "ACC" })], AUTH, "Authentication Failure"],
  ["a new account", {}, [connectOf("one", { new_account: true })], AUTH, "Authentication Failure"],
  [
    "a client's CONNECT",
    {},
    [connectOf("one", { lang: "go" })],
    "attempted to connect to leaf node port",
    "Incorrect Port",
  ],
  [
    "a client without a right to log in",
    LOCKED,
    [connectOf("one", { lang: "go" })],
    AUTH,
    "Authentication Failure",
  ],
  [
    "a cluster with a blank",
    {},
    [connectOf("one", { cluster: "a b" })],
    "cluster name cannot contain spaces",
    "Protocol Violation",
  ],
  [
    "the cluster _",
    {},
    [connectOf("one", { cluster: "_" })],
    "cluster name is reserved",
    "Protocol Violation",
  ],
  [
    "our own cluster",
    {},
    [connectOf("one", { cluster: "A" })],
    "remote leafnode has same cluster name",
    "Cluster Names Identical",
  ],
  [
    "a gateway",
    {},
    [connectOf("one", { gateway: "G" })],
    'Rejecting connection from gateway "G" on the leafnode port',
    "Wrong Gateway",
  ],
  [
    "a version that is too old",
    { leaf: { listen: { minVersion: "2.99.0" } } },
    [CONNECT],
    'connection rejected since minimum version required is "2.99.0"',
    "Minimum Version Required",
  ],
  [
    "no version where one is asked for",
    { leaf: { listen: { minVersion: "2.8.0" } } },
    ["CONNECT {}"],
    'connection rejected since minimum version required is "2.8.0"',
    "Minimum Version Required",
  ],
  [
    "an endless line before CONNECT",
    {},
    [`CONNECT {"name":"${"x".repeat(20_000)}`],
    "maximum control line exceeded",
    "Protocol Violation",
  ],
  [
    "an endless line after CONNECT",
    {},
    [CONNECT, `LS+ ${"x".repeat(70_000)}`],
    "maximum control line exceeded",
    "Protocol Violation",
  ],
];

for (const [what, options, lines, answer, reason] of REFUSALS) {
  test(`a leaf node is refused for ${what}: ${answer ?? "closed without -ERR"}`, () => {
    const server = new TestServer(options);
    const leaf = server.rawLeaf();
    leaf.received();
    leaf.send(...lines);
    expect(leaf.received().filter((line) => !isNoise(line))).toEqual(
      answer === null ? [] : [`-ERR '${answer}'`],
    );
    expect(leaf.ended).toBe(reason as never);
    expect([server.core.leafs!.all.size, server.core.leafsOf(server.account("$G")).size]).toEqual([0, 0]);
    expect(server.logged(leaf.session.name).length).toBeGreaterThan(0);
  });
}

test("a leaf node below min_version gets INFO with its account, then -ERR, as from nats-server", () => {
  const server = new TestServer({ leaf: { listen: { minVersion: "2.10.0" } } });
  const leaf = server.rawLeaf();
  leaf.received();
  leaf.send(connectOf("one", { version: "2.9.25" }));
  const [info, refusal, ...more] = leaf.received();
  expect(JSON.parse(info!.slice("INFO ".length))).toMatchObject({ connect_info: true, remote_account: "$G" });
  expect(refusal).toBe(`-ERR 'connection rejected since minimum version required is "2.10.0"'`);
  expect([more, leaf.session.ready, leaf.ended]).toEqual([[], false, "Minimum Version Required"]);
});

test("versions are compared as numbers, without their suffix", () => {
  const takes = (minVersion: string, version: string): boolean => {
    const leaf = new TestServer({ leaf: { listen: { minVersion } } }).rawLeaf();
    leaf.send(connectOf("one", { version }));
    return leaf.session.ready;
  };
  const right = ["2.10.0", "2.10.1-beta.1", "v2.10.29", "3.0.0", "2.100.0"];
  const wrong = ["2.9.25", "2.10", "x", "", "2.9.99", "1.99.99"];
  expect(right.filter((version) => !takes("2.10.0", version))).toEqual([]);
  expect(wrong.filter((version) => takes("2.10.0", version))).toEqual([]);
});

test("leaf nodes of any other cluster are accepted, also several of one cluster or without one", () => {
  const server = new TestServer();
  const leafs = [server.spoke("1", { cluster: "" }), server.spoke("2", { cluster: "B" }), server.spoke("3")];
  leafs.push(server.spoke("4", { cluster: "B" }));
  expect(leafs.map(({ ended }) => ended)).toEqual([null, null, null, null]);
});

describe("timeouts", () => {
  test("a leaf node that sends nothing is disconnected after the auth timeout", () => {
    const server = new TestServer();
    const leaf = server.rawLeaf();
    leaf.received();
    server.wait(1_999);
    expect(leaf.ended).toBeNull();
    server.wait(1);
    expect(leaf.received()).toEqual(["-ERR 'Authentication Timeout'"]);
    expect(leaf.ended).toBe("Authentication Timeout");
  });

  test("other lines before CONNECT do not extend the auth timeout", () => {
    const compression = { mode: "s2_auto", rttThresholdsMillis: [10, 50, 100] } as const;
    const server = new TestServer({ leaf: { listen: { compression } } });
    const leaf = server.rawLeaf();
    for (let i = 0; i < 8; i++) {
      leaf.send('INFO {"compression":"off"}');
      server.wait(250);
    }
    expect(leaf.ended).toBe("Authentication Timeout");
  });

  test("a leaf node is pinged within 1.2 s after login, and disconnected after two unanswered PINGs", () => {
    const limits = { pingMillis: 10_000, pingMax: 2, pendingMax: 1e6 };
    const server = new TestServer({ leaf: { limits } });
    const leaf = server.spoke("one");
    leaf.answersPings = false;
    server.wait(999);
    expect(leaf.received()).toEqual([]);
    server.wait(201);
    expect(leaf.received()).toEqual(["PING"]);
    server.wait(10_000);
    expect(leaf.received()).toEqual(["PING"]);
    server.wait(10_000);
    expect(leaf.received()).toEqual(["-ERR 'Stale Connection'"]);
    expect(leaf.ended).toBe("Stale Connection");
    expect(server.core.past.staleConnections.leafs).toBe(1);
  });
});

test("changed leaf node URLs are sent in an INFO to leaf nodes that have logged in", () => {
  const server = new TestServer();
  const leaf = server.spoke("one");
  const unauthenticated = server.rawLeaf();
  unauthenticated.received();
  const { leaf: before } = server.core.options;
  const listen = { ...before!.listen!, urls: ["elsewhere:7422"] };
  server.core.reconfigure({ ...server.core.options, leaf: { ...before!, listen } });
  server.settle();
  const [line] = leaf.received();
  expect(documentOf(line)).toEqual({ ...LASTING, leafnode_urls: ["elsewhere:7422"] });
  expect(unauthenticated.received()).toEqual([]);
});

test("-ERR from a leaf node is only logged, unless it reports a loop, which closes the connection", () => {
  const server = new TestServer();
  const leaf = server.spoke("one");
  leaf.send("-ERR 'Stale Connection'", "-ERR 'remote leafnode has same cluster name'", "+OK", "PING");
  expect([leaf.received(), leaf.ended]).toEqual([["PONG"], null]);
  expect(server.logged("Leafnode Error", "Stale Connection")).toHaveLength(1);
  leaf.send("-ERR 'Loop detected for leafnode account=\"$G\". Delaying attempt to reconnect for 30s'");
  expect([leaf.received(), leaf.ended]).toEqual([[], "Loop Detected"]);
});

test("passwords of leaf nodes are never logged", () => {
  const server = new TestServer();
  const secret = { user: "a", pass: "hush-hush", auth_token: "hush-hush", sig: "hush-hush" };
  server.rawLeaf().send(connectOf("one", secret));
  server.rawLeaf().send(`CONNECT {"pass":"hush-hush`);
  server.rawLeaf().send(`CONNECT {"pass":"hush-hush${"x".repeat(20_000)}`);
  expect(server.log.length).toBeGreaterThan(2);
  expect(server.logged("hush-hush")).toEqual([]);
});
