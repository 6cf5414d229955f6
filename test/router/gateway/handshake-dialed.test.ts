// The dialing end of a gateway handshake, from the first byte: gateway.md §1.2–§1.4, §5.10, §6.

import { expect, test } from "bun:test";
import { Outage } from "../../../src/connection/dialing/outage.ts";
import { resumableField } from "../../../src/protocol/resumable-field.ts";
import { PLAIN_LINK } from "../../../src/wan/options.ts";
import { infoOf, SERVER_ID, SERVER_NAME, start, TestServer } from "../../support/test-server.ts";

test("the dialer waits for INFO, then sends CONNECT and INFO together", () => {
  const server = new TestServer();
  const remote = server.rawOutbound("B");
  expect(remote.received()).toEqual([]);
  remote.send(infoOf("B"));
  const [connect, info, ...more] = remote.received();
  expect(connect).toBe(
    'CONNECT {"echo":false,"verbose":false,"pedantic":false,"tls_required":false,"headers":false,' +
      `"name":"${SERVER_ID}","cluster":"","gateway":"A"}`,
  );
  expect(JSON.parse(info!.slice(5))).toMatchObject({
    server_id: SERVER_ID,
    gateway: "A",
    gateway_urls: ["127.0.0.1:7222"],
    gateway_nrp: true,
    headers: true,
  });
  expect(more).toEqual([]);
  expect(remote.session.ready).toBe(true);
  expect(server.core.outbounds).toEqual([remote.session]);
});

test("CONNECT contains the credentials of the URL, or our own if the URL has none", () => {
  const own = { user: "own", password: "p1" };
  const urls = [{ host: "b", port: 7222, user: "theirs", password: "p2" }];
  for (const [remotes, user, pass] of [
    [[], "own", "p1"],
    [[{ name: "B", urls }], "theirs", "p2"],
  ] as const) {
    const server = new TestServer({ gateway: { ...own, remotes } });
    const remote = server.rawOutbound("B");
    remote.send(infoOf("B"));
    expect(JSON.parse(remote.received()[0]!.slice(8))).toMatchObject({ user, pass });
    expect([...server.logged("p1"), ...server.logged("p2")]).toEqual([]);
  }
});

/** The first lines of an accepting server, and the -ERR that it gets before the connection is closed; null
 *  for none. Texts: gateway.md §6. */
const REFUSALS: [string, string[], string | null][] = [
  [
    "the name of another cluster",
    [infoOf("Z")],
    'Connection from "A" rejected, wanted to connect to "B", this is "Z"',
  ],
  ["no gateway name", ['INFO {"server_id":"X"}'], 'Attempt to connect to gateway "B" using wrong port'],
  ["an empty gateway name", ['INFO {"gateway":""}'], 'Attempt to connect to gateway "B" using wrong port'],
  ["our own server name", [infoOf("B", { server_name: SERVER_NAME })], null],
  ["an INFO that cannot be read", ["INFO {gateway}"], null],
  ["JSON that is no object", ['INFO ["gateway"]'], null],
  ["JSON that is nested without end", [`INFO ${"[".repeat(60_000)}`], null],
  ["an unknown word", ["HELLO"], "Unknown Protocol Operation"],
  ["interest before INFO", ["RS+ $G foo"], "Unknown Protocol Operation"],
  [
    "start without an account",
    [infoOf("B"), 'INFO {"gateway":"B","gateway_cmd":2}'],
    "Account absent from receive-all-subscriptions-start command",
  ],
  [
    "complete without an account",
    [infoOf("B"), 'INFO {"gateway":"B","gateway_cmd":3}'],
    "Account absent from receive-all-subscriptions-complete command",
  ],
  [
    "a command of another cluster",
    [infoOf("B"), start("Z", "$G")],
    'Connection from "A" rejected, wanted to connect to "B", this is "Z"',
  ],
  [
    "a command without a gateway name",
    [infoOf("B"), 'INFO {"gateway_cmd":2,"gateway_cmd_payload":"JEc="}'],
    'Attempt to connect to gateway "B" using wrong port',
  ],
  ["our own server name in a later INFO", [infoOf("B"), infoOf("B", { server_name: SERVER_NAME })], null],
  ["three arguments of RS+", [infoOf("B"), "RS+ $G foo q"], null],
  ["one argument of RS-", [infoOf("B"), "RS- $G"], null],
  ["CONNECT", [infoOf("B"), 'CONNECT {"gateway":"B"}'], "Unknown Protocol Operation"],
  ["an endless line", [infoOf("B"), `RS+ $G ${"x".repeat(1_100_000)}`], "maximum control line exceeded"],
];

for (const [what, lines, answer] of REFUSALS) {
  test(`an acceptor is refused for ${what}: ${answer ?? "closed without -ERR"}`, () => {
    const server = new TestServer();
    const witness = server.client();
    const remote = server.rawOutbound("B");
    remote.send(...lines);
    const heard = remote.received().filter((line) => !/^(CONNECT|INFO) /.test(line));
    expect(heard).toEqual(answer === null ? [] : [`-ERR '${answer}'`]);
    expect(remote.ended).not.toBeNull();
    expect(server.core.outbounds).toEqual([]);
    witness.send("PING");
    expect(witness.received()).toEqual(["PONG"]);
  });
}

test("an unknown gateway command is ignored", () => {
  const server = new TestServer();
  const remote = server.outbound("B");
  remote.send('INFO {"gateway":"B","gateway_cmd":99}', "PING");
  expect(remote.received()).toEqual(["PONG"]);
  expect(server.logged("Unknown gateway command 99")).toHaveLength(1);
});

test("gateway commands do not overwrite what the first INFO contained", () => {
  const server = new TestServer();
  const remote = server.outbound("B", { server_id: "NB", headers: true, gateway_iom: true });
  remote.send(start("B", "$G"));
  const { serverId, headers, interestOnly, newReplyPrefix } = remote.session.peer;
  expect([serverId, headers, interestOnly, newReplyPrefix]).toEqual(["NB", true, true, true]);
});

test("an acceptor that sends no INFO is disconnected after two seconds, and the next URL is dialed", () => {
  const urls = ["b1", "b2"].map((host) => ({ host, port: 7222, user: null, password: null }));
  const server = new TestServer({ gateway: { remotes: [{ name: "B", urls }] } });
  server.core.start(server.now);
  const silent = server.dials[0]!.url.host;
  const remote = server.rawOutbound("B");
  remote.answersPings = false;
  server.wait(1_999);
  expect(remote.received()).toEqual([]);
  server.wait(1);
  expect(remote.ended).toBe("Stale Connection");
  expect(server.dials.map(({ url }) => url.host)).toEqual(["b1", "b2"].filter((host) => host !== silent));
  expect(server.core.remotes!.all.get("B")!.lastError).toBe(
    `no INFO from ${silent}:7222 within 2 s (the peer sent nothing; it may require TLS)`,
  );
});

test("a second connection to the same cluster is closed and not dialed again", () => {
  const server = new TestServer();
  const remote = server.outbound("B");
  const request = { remote: "B", outage: new Outage(), url: remote.session.url, tlsName: "b" };
  const second = server.core.dialed(request, { ip: "10.0.0.2", port: 1 }, server.now);
  expect(second.closing).toBe("Duplicate Remote Gateway");
  second.lost("Client Closed", server.now);
  const before = server.dialCount;
  server.wait(10_000);
  expect(server.dialCount).toBe(before);
  expect(server.core.outbounds).toEqual([remote.session]);
  expect(remote.ended).toBeNull();
});

test("-ERR from an acceptor closes the connection and is logged, and the remote is dialed again", () => {
  const server = new TestServer({
    gateway: { remotes: [{ name: "B", urls: [{ host: "b", port: 1, user: null, password: null }] }] },
  });
  const remote = server.rawOutbound("B");
  remote.send(infoOf("B"));
  remote.send("-ERR 'Authorization Violation'");
  expect(remote.ended).not.toBeNull();
  expect(server.logged("Gateway Error 'Authorization Violation'")).toHaveLength(1);
  const known = server.core.remotes!.all.get("B")!;
  expect(known.lastError).toContain("Authorization Violation");
  expect([known.reason, known.everConnected, known.reconnects]).toEqual(["Authentication Failure", false, 0]);
  expect(server.logged("registered")).toEqual([]);
  server.wait(1_200);
  expect(server.dials.map(({ remote: name }) => name)).toEqual(["B"]);
});

test("PING is answered before INFO has arrived", () => {
  const remote = new TestServer().rawOutbound("B");
  remote.send("PING");
  expect(remote.received()).toEqual(["PONG"]);
  expect(remote.ended).toBeNull();
});

test("no message is written between CONNECT and the beginning of a resumable link", () => {
  const resumable = { others: { ...PLAIN_LINK, resumeMillisMax: 30_000 }, remotes: new Map() };
  const server = new TestServer({ gateway: { resumable } });
  const [client, remote] = [server.client(), server.rawOutbound("B")];
  const verbs = (): string[] => remote.received().map((line) => line.split(" ")[0]!);
  remote.send(infoOf("B", { ...resumableField(true), gateway_iom: false }));
  client.send("PUB early 1\r\nx");
  expect(verbs()).toEqual(["CONNECT"]);
  remote.session.resumableBegins(server.now);
  client.send("PUB late 1\r\nx");
  expect(verbs()).toEqual(["INFO", "RMSG", "x"]);
});
