// The accepting end of a gateway handshake, from the first byte: gateway.md §1.2–§1.4, §5.9, §5.10, §6.

import { describe, expect, test } from "bun:test";
import { problemsOf } from "../../../src/monitoring/status/problems/problems.ts";
import {
  infoOf,
  readable,
  SERVER_ID,
  SERVER_NAME,
  TestServer,
  type TestServerOptions,
  url,
} from "../../support/test-server.ts";

const CONNECT = 'CONNECT {"gateway":"B"}';

test("the acceptor sends INFO first, with its identity and its URLs", () => {
  const server = new TestServer();
  const heard = server.rawInbound().receivedRaw();
  expect(heard.startsWith("INFO {")).toBe(true);
  expect(heard.endsWith("}\r\n")).toBe(true);
  expect(JSON.parse(heard.slice(5))).toEqual({
    server_id: SERVER_ID,
    server_name: SERVER_NAME,
    version: "2.15.2",
    proto: 3,
    go: "",
    host: "127.0.0.1",
    port: 7222,
    headers: true,
    max_payload: 1_048_576,
    gateway: "A",
    gateway_urls: ["127.0.0.1:7222"],
    gateway_url: "127.0.0.1:7222",
    gateway_nrp: true,
    gateway_iom: true,
    isthmus_reports: true,
  });
});

test("CONNECT and INFO register a dialer under the name in both, and it receives our interest", () => {
  const server = new TestServer();
  const dialer = server.rawInbound();
  dialer.received();
  dialer.send('CONNECT {"gateway":"C"}');
  expect(dialer.received()).toEqual([]);
  dialer.send(infoOf("C", { server_id: "NC1", server_name: "c1", version: "2.9.25" }));
  expect(readable(dialer.received()).slice(0, 2)).toEqual(["start $G", "complete $G"]);
  const { gateway, serverId, serverName, version, ready } = dialer.session;
  expect([gateway, serverId, serverName, version, ready]).toEqual(["C", "NC1", "c1", "2.9.25", true]);
  expect(server.logged("Inbound gateway connection", '"C"', "registered")).toHaveLength(1);
});

test("the smallest valid CONNECT and INFO are accepted", () => {
  const dialer = new TestServer().rawInbound();
  dialer.send(CONNECT, 'INFO {"gateway":"B"}');
  expect(dialer.session.ready).toBe(true);
  expect(dialer.ended).toBeNull();
});

test("JSON fields are matched in any case and order, and unknown fields are ignored", () => {
  const dialer = new TestServer().rawInbound();
  dialer.send('CONNECT {"x":{"y":[1,2]},"Gateway":"B"}', 'INFO {"nonce":"x","GATEWAY":"B","Server_ID":"NB"}');
  expect([dialer.session.gateway, dialer.session.serverId]).toEqual(["B", "NB"]);
});

test("a verbose dialer gets +OK for messages only", () => {
  const dialer = new TestServer().rawInbound();
  dialer.send('CONNECT {"gateway":"B","verbose":true}', infoOf("B"));
  dialer.received();
  dialer.send("RMSG $G foo 1\r\nx", "PING", "HMSG $G foo 12 12\r\nNATS/1.0\r\n\r\n");
  expect(dialer.received()).toEqual(["+OK", "PONG", "+OK"]);
});

test("a dialer that is not verbose gets no +OK", () => {
  const server = new TestServer();
  const dialer = server.inbound("B");
  dialer.received();
  dialer.send("RMSG $G foo 1\r\nx");
  expect(dialer.received()).toEqual([]);
});

test("PING between CONNECT and INFO is answered", () => {
  const dialer = new TestServer().rawInbound();
  dialer.received();
  dialer.send(CONNECT, "PING");
  expect(dialer.received()).toEqual(["PONG"]);
  dialer.send(infoOf("B"));
  expect(dialer.session.ready).toBe(true);
});

test("a second CONNECT changes only verbose, and a second INFO changes nothing", () => {
  const server = new TestServer();
  const dialer = server.inbound("B");
  dialer.received();
  dialer.send(
    'CONNECT {"gateway":"B","verbose":true}',
    infoOf("Z", { server_id: "other" }),
    "RMSG $G a 0\r\n",
  );
  expect(dialer.received()).toEqual(["+OK"]);
  expect([dialer.session.gateway, dialer.session.serverId]).toEqual(["B", "NB"]);
});

const REJECTING: TestServerOptions = {
  gateway: { rejectUnknown: true, remotes: [{ name: "C", urls: [url("c")] }] },
};
const LOCKED: TestServerOptions = { gateway: { user: "u", password: "secret" } };

/** The first lines of a dialing server, and the -ERR that it gets before the connection is closed; null for
 *  none. Texts: gateway.md §6. */
const DUPLICATE = `remote server has a duplicate name: "${SERVER_NAME}"`;

const REFUSALS: [string, TestServerOptions, string[], string | null][] = [
  ["INFO before CONNECT", {}, [infoOf("B")], "Authorization Violation"],
  ["PING before CONNECT", {}, ["PING"], "Authorization Violation"],
  ["PONG before CONNECT", {}, ["PONG"], "Authorization Violation"],
  ["RS+ before CONNECT", {}, ["RS+ $G foo"], "Authorization Violation"],
  ["RMSG before CONNECT", {}, ["RMSG $G foo 1\r\nx"], "Authorization Violation"],
  ["an unknown word before CONNECT", {}, ["HELLO"], "Authorization Violation"],
  ["a message between CONNECT and INFO", {}, [CONNECT, "RMSG $G foo 1\r\nx"], "Authorization Violation"],
  ["CONNECT without a gateway", {}, ["CONNECT {}"], "attempted to connect to gateway port"],
  ["CONNECT with an empty gateway", {}, ['CONNECT {"gateway":""}'], "attempted to connect to gateway port"],
  ["CONNECT with an account", {}, ['CONNECT {"gateway":"B","account":"X"}'], "Authorization Violation"],
  [
    "CONNECT with a new account",
    {},
    ['CONNECT {"gateway":"B","new_account":true}'],
    "Authorization Violation",
  ],
  ["INFO without a gateway", {}, [CONNECT, "INFO {}"], 'Attempt to connect to gateway "A" using wrong port'],
  ["no credentials", LOCKED, [CONNECT], "Authorization Violation"],
  [
    "a wrong password",
    LOCKED,
    ['CONNECT {"gateway":"B","user":"u","pass":"wrong"}'],
    "Authorization Violation",
  ],
  ["a wrong user", LOCKED, ['CONNECT {"gateway":"B","user":"x","pass":"secret"}'], "Authorization Violation"],
  ["a name that is not configured", REJECTING, [CONNECT], 'Connection to gateway "A" rejected'],
  [
    "an INFO with another name than CONNECT had",
    {},
    ['CONNECT {"gateway":"C"}', infoOf("B")],
    'INFO names gateway "B", but CONNECT named "C"',
  ],
  ["our own server name", {}, [CONNECT, infoOf("B", { server_name: SERVER_NAME })], DUPLICATE],
  ["an unknown word", {}, [CONNECT, infoOf("B"), "HELLO"], "Unknown Protocol Operation"],
  ["PUB", {}, [CONNECT, infoOf("B"), "PUB foo 1\r\nx"], "Unknown Protocol Operation"],
  [
    "a payload without its CRLF",
    {},
    [CONNECT, infoOf("B"), "RMSG $G foo 1\r\nxyz"],
    "Unknown Protocol Operation",
  ],
  [
    "an endless line before CONNECT",
    {},
    [`CONNECT {"gateway":"${"x".repeat(70_000)}`],
    "maximum control line exceeded",
  ],
  [
    "an endless line",
    {},
    [CONNECT, infoOf("B"), `RMSG $G ${"x".repeat(1_100_000)}`],
    "maximum control line exceeded",
  ],
];

for (const [what, options, lines, answer] of REFUSALS) {
  test(`a dialer is refused for ${what}: ${answer ?? "closed without -ERR"}`, () => {
    const server = new TestServer(options);
    const witness = server.client();
    const dialer = server.rawInbound();
    dialer.received();
    dialer.send(...lines);
    const heard = dialer.received().filter((line) => !line.startsWith("INFO "));
    expect(heard).toEqual(answer === null ? [] : [`-ERR '${answer}'`]);
    expect(dialer.ended).not.toBeNull();
    expect(server.core.inbounds.size).toBe(0);
    witness.send("PING");
    expect(witness.received()).toEqual(["PONG"]);
  });
}

describe("timeouts", () => {
  test("a dialer that sends nothing is disconnected after the auth timeout", () => {
    const server = new TestServer();
    const dialer = server.rawInbound();
    dialer.received();
    server.wait(1_999);
    expect(dialer.ended).toBeNull();
    server.wait(1);
    expect(dialer.received()).toEqual(["-ERR 'Authentication Timeout'"]);
    expect(dialer.ended).toBe("Authentication Timeout");
  });

  test("a dialer that sends CONNECT but no INFO is disconnected, even if it answers every PING", () => {
    const server = new TestServer();
    const dialer = server.rawInbound();
    dialer.send(CONNECT);
    server.wait(5_000);
    expect(dialer.ended).not.toBeNull();
  });

  test("other lines before CONNECT do not extend the auth timeout", () => {
    const server = new TestServer();
    const dialer = server.rawInbound();
    for (let i = 0; i < 10; i++) {
      dialer.sendRaw("C");
      server.wait(250);
    }
    expect(dialer.ended).not.toBeNull();
  });
});

test("correct credentials are accepted and never logged", () => {
  const server = new TestServer(LOCKED);
  const dialer = server.rawInbound();
  dialer.send('CONNECT {"gateway":"B","user":"u","pass":"secret"}', infoOf("B"));
  expect(dialer.session.ready).toBe(true);
  server.rawInbound().send('CONNECT {"user":"u","pass":"secret","gateway":B}');
  server.rawInbound().send(`CONNECT {"user":"u","pass":"secret","gateway":"${"x".repeat(70_000)}`);
  expect(server.log.length).toBeGreaterThan(2);
  expect(server.logged("secret")).toEqual([]);
});

test("reject_unknown accepts configured clusters and does not dial clusters learned by gossip", () => {
  const server = new TestServer(REJECTING);
  const dialer = server.inbound("C");
  expect(dialer.session.ready).toBe(true);
  const remote = server.outbound("C");
  remote.send('INFO {"gateway":"D","gateway_cmd":1,"gateway_urls":["d:7222"]}');
  server.wait(10);
  expect([...server.core.remotes!.all.keys()]).toEqual(["C"]);
});

test("several connections of one cluster are accepted, even with the same server id", () => {
  const server = new TestServer();
  const dialers = [1, 2, 3].map(() => server.inbound("B", { server_id: "NB", server_name: "b" }));
  expect(dialers.map(({ ended }) => ended)).toEqual([null, null, null]);
  expect(server.core.inbounds.size).toBe(3);
});

test("a dialer with our own gateway name is accepted but not dialed back", () => {
  const server = new TestServer();
  server.core.start(server.now);
  const dialer = server.inbound("A", { server_name: "other" });
  server.wait(100);
  expect(dialer.ended).toBeNull();
  expect(server.dialCount).toBe(0);
});

test("-ERR from a dialer closes the connection and is logged", () => {
  const server = new TestServer();
  const dialer = server.inbound("B");
  dialer.send("-ERR 'Stale Connection'");
  expect(dialer.ended).not.toBeNull();
  expect(server.logged("Gateway Error", "Stale Connection")).toHaveLength(1);
});

test("the handshake gives the same result however it is split into chunks", () => {
  const server = new TestServer();
  const dialer = server.rawInbound();
  for (const byte of Buffer.from(`${CONNECT}\r\n${infoOf("B")}\r\nPING\r\n`))
    dialer.sendRaw(Uint8Array.of(byte));
  expect(dialer.session.ready).toBe(true);
  expect(dialer.received().at(-1)).toBe("PONG");
});

describe("certificates", () => {
  const names = { hosts: ["gw.b.example"], all: ["gw.b.example", "CN=gw-b"] };
  const outcome = (
    gateway: TestServerOptions["gateway"],
    certificate: typeof names | null,
    connect = CONNECT,
  ) => {
    const dialer = new TestServer({ gateway: gateway! }).rawInbound(certificate);
    dialer.received();
    dialer.send(connect, infoOf("B"));
    return dialer.session.ready ? "in" : dialer.received().join();
  };
  const refused = "-ERR 'Authorization Violation'";

  test("with verify_and_map, the certificate gives the user and the password is ignored", () => {
    const mapped = { verifyAndMap: true, user: "CN=gw-b", password: "unasked" };
    expect(outcome(mapped, names)).toBe("in");
    expect(outcome({ ...mapped, user: "CN=other" }, names)).toBe(refused);
    expect(outcome(mapped, null)).toBe(refused);
    const connect = 'CONNECT {"gateway":"B","user":"CN=gw-b","pass":"unasked"}';
    expect(outcome(mapped, { hosts: [], all: [] }, connect)).toBe(refused);
  });

  test("with verify_cert_and_check_known_urls, the certificate must contain a known host", () => {
    expect(outcome({ knownHosts: new Map([["B", ["gw.b.example"]]]) }, names)).toBe("in");
    expect(
      outcome(
        {
          knownHosts: new Map([
            ["C", ["gw.b.example"]],
            ["B", ["gw.c.example"]],
          ]),
        },
        names,
      ),
    ).toBe(refused);
    expect(outcome({ knownHosts: new Map() }, names)).toBe(refused);
    expect(outcome({ knownHosts: new Map([["B", ["CN=gw-b"]]]) }, names)).toBe(refused);
    expect(outcome({ knownHosts: new Map([["B", ["gw.b.example"]]]) }, null)).toBe(refused);
  });

  test("the known host must belong to the cluster that the dialer names", () => {
    const knownHosts = new Map([
      ["B", ["gw.b.example"]],
      ["C", ["gw.c.example"]],
    ]);
    expect(outcome({ knownHosts }, { hosts: ["gw.c.example"], all: [] })).toBe(refused);
    expect(outcome({ knownHosts }, { hosts: ["*.b.example"], all: [] })).toBe("in");
    expect(outcome({ knownHosts }, { hosts: ["*.example"], all: [] })).toBe(refused);
  });

  test("a refused server is reported for a minute if its region announces it, and a stranger never is", () => {
    const remotes = [{ name: "B", urls: [url("b")] }];
    const server = new TestServer({
      gateway: { remotes, knownHosts: new Map([["B", ["b"]]]), pingMillis: 600_000 },
    });
    server.core.start(server.now);
    server.outbound("B", { gateway_urls: ["gw.b.example:7222"] });
    server.rawInbound({ hosts: ["b"], all: [] }).send(CONNECT, infoOf("B"));
    const kinds = () => problemsOf(server.core).map(({ kind }) => kind);
    server.rawInbound().send(CONNECT);
    server.rawInbound({ hosts: ["stranger.example"], all: [] }).send(CONNECT);
    expect(kinds()).toEqual([]);
    server.rawInbound(names).send(CONNECT);
    server.wait(59_000);
    expect(kinds()).toEqual(["server down"]);
    server.wait(1_000);
    expect(kinds()).toEqual([]);
  });

  test("a wrong password is not reported as a server that is down, because its old connection may still work", () => {
    const remotes = [{ name: "B", urls: [url("b")] }];
    const server = new TestServer({ gateway: { remotes, user: "u", password: "old" } });
    const logIn = (pass: string) =>
      server
        .rawInbound({ hosts: ["b"], all: [] })
        .send(CONNECT.replace("{", `{"user":"u","pass":"${pass}",`), infoOf("B"));
    server.core.start(server.now);
    server.outbound("B");
    logIn("old");
    logIn("new");
    expect(problemsOf(server.core)).toEqual([]);
  });

  test("the log says which hosts the refused certificate has, and which are known", () => {
    const server = new TestServer({ gateway: { knownHosts: new Map([["B", ["10.0.0.1", "10.0.0.2"]]]) } });
    server.rawInbound(names).send(CONNECT);
    const why = "its certificate is for gw.b.example, but its URLs in gateways have 10.0.0.1, 10.0.0.2";
    expect(server.logged(`gateway "B" may not connect: ${why}`)).toHaveLength(1);
  });
});

describe("a cluster with its own credentials", () => {
  const logins = new Map([["B", { user: "b", password: "of b" }]]);
  const outcome = (gateway: string, user: string, pass: string) => {
    const dialer = new TestServer({ gateway: { user: "all", password: "of all", logins } }).rawInbound();
    dialer.send(`CONNECT ${JSON.stringify({ gateway, user, pass })}`, infoOf(gateway));
    return dialer.session.ready;
  };

  test("can log in only with them, and no other cluster can use them", () => {
    expect(outcome("B", "b", "of b")).toBe(true);
    expect(outcome("B", "b", "of all")).toBe(false);
    expect(outcome("B", "all", "of all")).toBe(false);
    expect(outcome("C", "all", "of all")).toBe(true);
    expect(outcome("C", "b", "of b")).toBe(false);
  });
});
