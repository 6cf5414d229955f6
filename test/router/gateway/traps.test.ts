// The points of gateway.md §0 that are easy to get wrong, and that no other test shows.

import { expect, test } from "bun:test";
import { complete, infoOf, readable, start, TestServer } from "../../support/test-server.ts";

/** The first word of each received line. */
const verbs = (lines: readonly string[]): string[] => lines.map((line) => line.split(" ")[0]!);

const TO_ACCEPTOR = new Set(["CONNECT", "INFO", "RMSG", "HMSG", "PING", "PONG", "-ERR"]);
const TO_DIALER = new Set(["INFO", "RS+", "RS-", "A-", "PING", "PONG", "+OK", "-ERR"]);

/** Runs many different events on a server with one connection in each direction. */
function busyLink(iom: boolean) {
  const server = new TestServer();
  const dialer = server.rawInbound();
  const heardByDialer = [...dialer.received()];
  dialer.answersPings = false;
  dialer.send('CONNECT {"gateway":"B"}', infoOf("B", { gateway_iom: iom }));
  const acceptor = server.rawOutbound("B");
  acceptor.answersPings = false;
  acceptor.send(infoOf("B", { gateway_iom: iom }), "PING", "RS+ $G far 1 1");
  const client = server.client({ headers: true });
  client.send("SUB foo 1", "SUB foo q 2", "SUB _INBOX.1.* 3", "UNSUB 1", "SUB bar 4", "UNSUB 4 1");
  acceptor.send("A- ACC", "RS+ $G far q 1", start("B", "$G"), "RS+ $G svc", complete("B", "$G"), "A+ ACC");
  client.send("PUB svc _INBOX.1.a 2\r\nhi", "PUB far 2\r\nhi", "HPUB svc 12 14\r\nNATS/1.0\r\n\r\nhi");
  dialer.send("RMSG $G bar 1\r\nx", "RMSG $G none 1\r\nx", "RMSG NOPE none 1\r\nx", "PING");
  server.wait(20_000);
  client.disconnect();
  server.wait(100);
  heardByDialer.push(...dialer.received());
  return { heardByDialer, heardByAcceptor: acceptor.received() };
}

test("messages go only from dialer to acceptor, interest only from acceptor to dialer", () => {
  for (const iom of [true, false]) {
    const { heardByDialer, heardByAcceptor } = busyLink(iom);
    const isLine = (line: string): boolean => /^(CONNECT|INFO|R|H|A|P|\+|-)/.test(line);
    for (const verb of verbs(heardByDialer)) expect(TO_DIALER).toContain(verb);
    const said = verbs(heardByAcceptor.filter((line) => isLine(line) && line !== "hi"));
    for (const verb of said) expect([...TO_ACCEPTOR, "NATS/1.0", "hi", ""]).toContain(verb);
    expect(said).not.toContain("RS+");
    expect(said).not.toContain("A-");
  }
});

test("gateway_cmd_payload is the account in base64, and an invalid one closes the connection", () => {
  const server = new TestServer();
  const heard = server.inbound("B").received();
  expect(heard.some((line) => line.includes('"gateway_cmd":2,"gateway_cmd_payload":"JEc="'))).toBe(true);
  for (const payload of ["$G", "JEc", "J Ec=", "", "====", "JEc=JEc="]) {
    const remote = server.outbound("B");
    remote.send(`INFO {"gateway":"B","gateway_cmd":2,"gateway_cmd_payload":"${payload}"}`);
    expect([payload, remote.ended === null]).toEqual([payload, false]);
    expect(server.core.accounts.idOf(payload)).toBe(payload === "$G" ? server.account("$G") : 0);
    server.wait(1_200);
  }
});

test("a plain RS+ before start is ignored, so accounts are listed after start", () => {
  const server = new TestServer();
  const remote = server.outbound("B", { gateway_iom: true });
  const client = server.client();
  remote.send("RS+ $G foo");
  client.send("PUB foo 1\r\nx");
  expect(remote.received()).toEqual([]);
  client.send("SUB mine 1");
  const heard = readable(server.inbound("B").received());
  const listed = heard.indexOf("RS+ $G mine");
  expect(heard.indexOf("start $G")).toBeLessThan(listed);
  expect(heard.indexOf("complete $G")).toBeGreaterThan(listed);
  expect(heard.filter((line) => line.startsWith("start"))).toHaveLength(4);
});

/** Lines that are only valid in the other direction, and the kind of connection that gets them. */
const WRONG_SIDE: ["inbound" | "outbound", string][] = [
  ["inbound", "RS+ $G foo"],
  ["inbound", "RS- $G foo"],
  ["inbound", "RS+ $G foo q 1"],
  ["inbound", "A+ $G"],
  ["inbound", "A- $G"],
  ["inbound", "A- NOPE"],
  ["outbound", "RMSG $G foo 1\r\nx"],
  ["outbound", "RMSG $G none 1\r\nx"],
  ["outbound", "HMSG $G foo 12 13\r\nNATS/1.0\r\n\r\nx"],
  ["outbound", "RMSG $G foo + reply q 1\r\nx"],
];

for (const [kind, line] of WRONG_SIDE) {
  test(`${line.split("\r\n")[0]} in the wrong direction (${kind}) closes its connection`, () => {
    const server = new TestServer();
    const client = server.client();
    client.send("SUB foo 1");
    const good = [server.inbound("C"), server.outbound("C")] as const;
    const bad = kind === "inbound" ? server.inbound("B") : server.outbound("B");
    bad.received();
    bad.send(line);
    expect(bad.ended).toBe("Protocol Violation");
    expect(bad.received()).toEqual([]);
    expect(client.received()).toEqual([]);
    good[0].received();
    good[0].send("RMSG $G foo 2\r\nok");
    expect(client.received()).toEqual(["MSG foo 1 2", "ok"]);
    expect([good[0].ended, good[1].ended, client.ended]).toEqual([null, null, null]);
    expect(server.log.some((entry) => entry.includes(`gid:${bad.session.id}`))).toBe(true);
  });
}

test("a message from one gateway is not sent to another", () => {
  const server = new TestServer();
  const remotes = ["B", "C"].map((name) => {
    const remote = server.outbound(name, { gateway_iom: name === "B" });
    remote.send(start(name, "$G"), "RS+ $G foo", "RS+ $G foo q 1", complete(name, "$G"));
    return remote;
  });
  const dialer = server.inbound("B");
  dialer.send(
    "RMSG $G foo 1\r\nx",
    "RMSG $G foo | q 1\r\nx",
    "RMSG $G foo reply 1\r\nx",
    "RMSG ACC foo 1\r\nx",
  );
  for (const remote of remotes) expect(remote.received()).toEqual([]);
});
