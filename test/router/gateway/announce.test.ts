// The interest that an inbound gateway connection receives, and when: gateway.md §1.1, §1.2, §3.4–§3.7.

import { describe, expect, test } from "bun:test";
import { readable, TestServer } from "../../support/test-server.ts";

const EMPTY_REST = ["start ACC2", "complete ACC2", "start $SYS", "complete $SYS"];

describe("a peer with gateway_iom", () => {
  test("receives queue groups first, then each account between start and complete, also empty ones", () => {
    const server = new TestServer();
    const client = server.client();
    client.send("SUB foo 1", "SUB bar q1 2", "SUB bar q2 3", "SUB a.* 4", "SUB foo q1 5");
    server.client({ user: "a", pass: "a" }).send("SUB x.> 1", "SUB work q 2");
    const heard = readable(server.inbound("B").received());
    expect(heard.slice(0, 4).sort()).toEqual([
      "RS+ $G bar q1 1",
      "RS+ $G bar q2 1",
      "RS+ $G foo q1 1",
      "RS+ ACC work q 1",
    ]);
    expect(heard.slice(4)).toEqual([
      "start $G",
      "RS+ $G foo",
      "RS+ $G a.*",
      "complete $G",
      "start ACC",
      "RS+ ACC x.>",
      "complete ACC",
      ...EMPTY_REST,
    ]);
  });

  test("receives separate lines for plain interest and for each queue group of a subject", () => {
    const server = new TestServer();
    const remote = server.inbound("B");
    remote.received();
    const client = server.client();
    client.send("SUB foo 1", "SUB foo q1 2", "SUB foo q2 3", "SUB foo q1 4");
    expect(remote.received()).toEqual(["RS+ $G foo", "RS+ $G foo q1 1", "RS+ $G foo q2 1"]);
    client.send("UNSUB 2", "UNSUB 1", "UNSUB 3", "UNSUB 4");
    expect(remote.received()).toEqual(["RS- $G foo", "RS- $G foo q2", "RS- $G foo q1"]);
  });

  test("receives separate lines for one subject in two accounts", () => {
    const server = new TestServer();
    const remote = server.inbound("B");
    remote.received();
    const [a, b] = [server.client({ user: "a", pass: "a" }), server.client({ user: "b", pass: "b" })];
    a.send("SUB foo 1");
    b.send("SUB foo 1");
    a.disconnect();
    expect(remote.received()).toEqual(["RS+ ACC foo", "RS+ ACC2 foo", "RS- ACC foo"]);
  });

  test("receives the interest of the system account like that of any other", () => {
    const server = new TestServer();
    const client = server.client({ user: "s", pass: "s" });
    client.send("SUB $SYS.> 1", "SUB work q 2");
    const remote = server.inbound("B");
    const heard = readable(remote.received());
    expect(heard.filter((line) => line.includes("$SYS"))).toEqual([
      "RS+ $SYS work q 1",
      "start $SYS",
      "RS+ $SYS $SYS.>",
      "complete $SYS",
    ]);
    client.send("SUB more 3", "SUB more q 4", "UNSUB 1");
    expect(remote.received()).toEqual(["RS+ $SYS more", "RS+ $SYS more q 1", "RS- $SYS $SYS.>"]);
  });

  test("receives the same interest on each of its connections", () => {
    const server = new TestServer();
    const client = server.client();
    client.send("SUB foo 1");
    const [one, two] = [server.inbound("B"), server.inbound("B")];
    expect(one.received()).toEqual(two.received());
    client.send("SUB bar 2");
    expect([one.received(), two.received()]).toEqual([["RS+ $G bar"], ["RS+ $G bar"]]);
  });

  test("gets no response to a message without interest", () => {
    const server = new TestServer();
    const remote = server.inbound("B");
    remote.received();
    remote.send("RMSG $G foo 1\r\nx", "RMSG ACC foo | q 1\r\nx", "RMSG $SYS foo 1\r\nx");
    expect(remote.received()).toEqual([]);
    expect(remote.session.accounts.get(server.account("$G"))!.undelivered).toBe(1);
  });
});

test("interest that changes between CONNECT and INFO is sent once, in the snapshot", () => {
  const server = new TestServer();
  const remote = server.rawInbound();
  remote.received();
  remote.send('CONNECT {"gateway":"B"}');
  server.client().send("SUB foo 1");
  expect(remote.received()).toEqual([]);
  remote.send('INFO {"gateway":"B","gateway_iom":true}');
  expect(readable(remote.received()).filter((line) => line.includes("foo"))).toEqual(["RS+ $G foo"]);
});

test("gossip is sent between queue groups and accounts, and leaves out the dialer's own cluster", () => {
  const server = new TestServer();
  server.core.remotes!.learn("C", ["c:7222", "c2:7222"], server.now);
  server.core.remotes!.learn("B", ["b:7222"], server.now);
  server.client().send("SUB foo q 1");
  const heard = readable(server.inbound("B").received());
  expect(heard.slice(0, 3)).toEqual(["RS+ $G foo q 1", "gossip C c:7222,c2:7222", "start $G"]);
});

test("gossip contains IPv6 addresses in brackets", () => {
  const server = new TestServer();
  server.core.remotes!.learn("C", ["[::1]:7222"], server.now);
  expect(readable(server.inbound("B").received())).toContain("gossip C [::1]:7222");
});

test("gateway commands contain our gateway name and the account in base64, and no other values", () => {
  const server = new TestServer();
  const [first] = server.inbound("B").received();
  expect(first).toBe(
    'INFO {"server_id":"","server_name":"","version":"","proto":0,"go":"","host":"","port":0,' +
      '"headers":false,"max_payload":0,"gateway":"A","gateway_cmd":2,"gateway_cmd_payload":"JEc="}',
  );
});
