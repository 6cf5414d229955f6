// Inbound connections without gateway_iom (nats-server 2.8): gateway.md §3.4, §3.5, §3.7.

import { expect, test } from "bun:test";
import { readable, TestServer, type TestServerOptions } from "../../support/test-server.ts";

/** A server with an inbound connection of 2.8 that has read the handshake. */
function link(options: TestServerOptions = {}) {
  const server = new TestServer(options);
  const client = server.client();
  const remote = server.inbound("B", { gateway_iom: false, version: "2.8.4" });
  return { server, client, remote };
}

test("the connection receives queue groups; only the system account is interest-only at once", () => {
  const server = new TestServer();
  const client = server.client();
  client.send("SUB foo 1", "SUB bar q 2");
  const remote = server.inbound("B", { gateway_iom: false });
  expect(readable(remote.received())).toEqual(["RS+ $G bar q 1", "start $SYS", "complete $SYS"]);
});

test("each subject without interest gets RS- once", () => {
  const { remote } = link();
  remote.received();
  remote.send("RMSG $G foo 1\r\nx", "RMSG $G foo 1\r\nx", "RMSG $G bar 1\r\nx", "RMSG $G foo 1\r\nx");
  expect(remote.received()).toEqual(["RS- $G foo", "RS- $G bar"]);
});

test("a subject with interest is delivered and gets no RS-", () => {
  const { client, remote } = link();
  client.send("SUB foo 1");
  remote.received();
  remote.send("RMSG $G foo 1\r\nx");
  expect([client.received(), remote.received()]).toEqual([["MSG foo 1 1", "x"], []]);
});

test("a new subscription sends one RS+ if its subject got RS- before, and nothing otherwise", () => {
  const { client, remote } = link();
  remote.send("RMSG $G foo 1\r\nx");
  remote.received();
  client.send("SUB bar 1", "SUB foo 2", "SUB foo 3");
  expect(remote.received()).toEqual(["RS+ $G foo"]);
});

test("a new wildcard sends one RS+ for all subjects that it covers; each may get RS- again", () => {
  const { client, remote } = link();
  remote.send("RMSG $G a.1 1\r\nx", "RMSG $G a.2 1\r\nx", "RMSG $G b.1 1\r\nx");
  remote.received();
  client.send("SUB a.* 1");
  expect(remote.received()).toEqual(["RS+ $G a.*"]);
  client.send("UNSUB 1");
  expect(remote.received()).toEqual([]);
  remote.send("RMSG $G a.1 1\r\nx", "RMSG $G b.1 1\r\nx");
  expect(remote.received()).toEqual(["RS- $G a.1"]);
});

test("the last UNSUB sends nothing; the next message gets RS-", () => {
  const { client, remote } = link();
  remote.send("RMSG $G foo 1\r\nx");
  client.send("SUB foo 1", "UNSUB 1");
  expect(readable(remote.received()).slice(-2)).toEqual(["RS- $G foo", "RS+ $G foo"]);
  remote.send("RMSG $G foo 1\r\nx");
  expect(remote.received()).toEqual(["RS- $G foo"]);
});

test("queue group changes are always sent, and a group gets its message even if the subject gets RS-", () => {
  const { client, remote } = link();
  remote.received();
  client.send("SUB foo q 1", "SUB foo q 2");
  expect(remote.received()).toEqual(["RS+ $G foo q 1"]);
  remote.send("RMSG $G foo | q 1\r\nx");
  expect(client.received()[0]).toMatch(/^MSG foo [12] 1$/);
  expect(remote.received()).toEqual(["RS- $G foo"]);
  client.send("UNSUB 1", "UNSUB 2");
  expect(remote.received()).toEqual(["RS- $G foo q"]);
});

test("after 1,000 subjects without interest, the account switches to interest-only", () => {
  const { server, client, remote } = link();
  client.send("SUB mine 1", "SUB work q 2");
  remote.received();
  for (let i = 0; i < 1_000; i++) remote.send(`RMSG $G miss.${i} 0\r\n`);
  expect(remote.received()).toHaveLength(1_000);
  remote.send("RMSG $G miss.5 0\r\n");
  expect(remote.received()).toEqual([]);
  remote.send("RMSG $G one.more 0\r\n");
  expect(readable(remote.received())).toEqual(["start $G", "RS+ $G mine", "complete $G"]);
  expect(remote.session.accounts.get(server.account("$G"))!.noInterest.size).toBe(0);
});

test("in interest-only mode every change is sent, and no message gets RS-", () => {
  const { client, remote } = link({ gateway: { interestOnlyThreshold: 1 } });
  remote.send("RMSG $G a 0\r\n", "RMSG $G b 0\r\n");
  expect(readable(remote.received()).slice(-3)).toEqual(["RS- $G a", "start $G", "complete $G"]);
  remote.send("RMSG $G c 0\r\n");
  client.send("SUB foo 1");
  client.send("UNSUB 1");
  expect(remote.received()).toEqual(["RS+ $G foo", "RS- $G foo"]);
});

test("only the account over the threshold switches to interest-only", () => {
  const { remote } = link({ gateway: { interestOnlyThreshold: 2 } });
  remote.received();
  for (const subject of ["a", "b", "c"]) remote.send(`RMSG $G ${subject} 0\r\n`);
  remote.send("RMSG ACC a 0\r\n");
  expect(readable(remote.received())).toEqual([
    "RS- $G a",
    "RS- $G b",
    "start $G",
    "complete $G",
    "RS- ACC a",
  ]);
});

test("with a threshold of 0, every account switches to interest-only at once", () => {
  const { remote } = link({ gateway: { interestOnlyThreshold: 0 } });
  expect(readable(remote.received()).filter((line) => line.startsWith("complete"))).toEqual([
    "complete $G",
    "complete ACC",
    "complete ACC2",
    "complete $SYS",
  ]);
});

test("an account that does not exist gets A- once", () => {
  const { remote } = link();
  remote.received();
  remote.send("RMSG NOPE foo 1\r\nx", "RMSG NOPE bar 1\r\nx", "RMSG NONE foo 1\r\nx", "RMSG NOPE foo 1\r\nx");
  expect(remote.received()).toEqual(["A- NOPE", "A- NONE"]);
});

test("a routed reply does not change the interest that is sent", () => {
  const { remote } = link();
  remote.received();
  remote.send(
    "RMSG $G _GR_.NUmM6c.zzzzzz._INBOX.none 1\r\nx",
    "RMSG $G _GR_.b2oh2L.zzzzzz._INBOX.none 1\r\nx",
  );
  expect(remote.received()).toEqual([]);
});

test("messages in the system account get no RS-", () => {
  const { remote } = link();
  remote.received();
  remote.send("RMSG $SYS $SYS.SERVER.X.STATSZ 1\r\nx");
  expect(remote.received()).toEqual([]);
});
