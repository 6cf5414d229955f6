// The receivers of a client's message, and the errors that the publisher gets: client-and-auth.md §1.3,
// gateway.md §7.

import { describe, expect, test } from "bun:test";
import { complete, start, TestServer } from "../../support/test-server.ts";

describe("no responders", () => {
  const status = (subject: string, reply: string, sid: string): string => {
    const size = 32 + subject.length;
    return `HMSG ${reply} ${sid} ${size} ${size}\r\nNATS/1.0 503\r\nNats-Subject: ${subject}\r\n\r\n\r\n`;
  };

  test("are not reported without no_responders, a reply subject or a subscription to it", () => {
    const server = new TestServer();
    const silent = server.client({ no_responders: false });
    silent.send("SUB _INBOX.> 7", "PUB svc _INBOX.1 3\r\nreq");
    const client = server.client();
    client.send("PUB svc _INBOX.2 3\r\nreq", "SUB mine 1", "PUB svc 3\r\nreq", "PUB svc other 3\r\nreq");
    expect([silent.received(), client.received()]).toEqual([[], []]);
  });

  test("are not reported if a local subscriber, a queue group or a remote with interest exists", () => {
    const server = new TestServer();
    const remote = server.outbound("B");
    remote.send(start("B", "$G"), "RS+ $G far", complete("B", "$G"));
    const [client, local] = [server.client(), server.client()];
    local.send("SUB near 1", "SUB work q 2");
    client.send(
      "SUB _INBOX.> 7",
      "PUB near _INBOX.1 0\r\n",
      "PUB work _INBOX.1 0\r\n",
      "PUB far _INBOX.1 0\r\n",
    );
    expect(client.received()).toEqual([]);
  });

  test("are not reported for a message sent optimistically, but are after its RS-", () => {
    const server = new TestServer();
    const remote = server.outbound("B", { gateway_iom: false });
    const client = server.client();
    client.send("SUB _INBOX.> 7", "PUB svc _INBOX.1 3\r\nreq");
    expect(client.received()).toEqual([]);
    remote.send("RS- $G svc");
    client.send("PUB svc _INBOX.1 3\r\nreq");
    expect(client.receivedRaw()).toBe(status("svc", "_INBOX.1", "7"));
  });

  test("are reported if only the publisher subscribes to the subject and has echo off", () => {
    const client = new TestServer().client({ echo: false });
    client.send("SUB svc 1", "SUB _INBOX.> 7", "PUB svc _INBOX.1 0\r\n");
    expect(client.receivedRaw()).toBe(status("svc", "_INBOX.1", "7"));
  });
});

test("a client with echo off receives the messages of others, but not its own", () => {
  const server = new TestServer();
  const [self, other] = [server.client({ echo: false }), server.client()];
  self.send("SUB foo 1");
  other.send("SUB foo 2");
  self.send("PUB foo 1\r\nx");
  expect([self.received(), other.received()]).toEqual([[], ["MSG foo 2 1", "x"]]);
  other.send("PUB foo 1\r\ny");
  expect(self.received()).toEqual(["MSG foo 1 1", "y"]);
});

test("auto-unsubscribe is exact even within one chunk, and counts the messages delivered before UNSUB", () => {
  const server = new TestServer();
  const [client, publisher] = [server.client(), server.client()];
  client.send("SUB foo 1", "SUB foo 2");
  publisher.send("PUB foo 1\r\na");
  client.send("UNSUB 1 3");
  publisher.send(...["b", "c", "d", "e"].map((body) => `PUB foo 1\r\n${body}`));
  const heard = client.received().filter((line) => line.startsWith("MSG"));
  expect(heard.filter((line) => line === "MSG foo 1 1")).toHaveLength(3);
  expect(heard.filter((line) => line === "MSG foo 2 1")).toHaveLength(5);
});

test("UNSUB with a maximum that is already reached removes the subscription immediately", () => {
  const server = new TestServer();
  const client = server.client();
  client.send("SUB foo 1", "PUB foo 0\r\n", "PUB foo 0\r\n", "UNSUB 1 2", "PUB foo 0\r\n");
  expect(client.received().filter((line) => line.startsWith("MSG"))).toHaveLength(2);
  expect(server.core.store.rows()).toBe(0);
});

test("a message reaches no subscribers, remotes and queue groups of other accounts", () => {
  const server = new TestServer();
  const remote = server.outbound("B");
  remote.send(start("B", "ACC2"), "RS+ ACC2 >", "RS+ ACC2 foo q 1", complete("B", "ACC2"), start("B", "ACC"));
  const inbound = server.inbound("B");
  const [g, a, b] = [
    server.client(),
    server.client({ user: "a", pass: "a" }),
    server.client({ user: "b", pass: "b" }),
  ];
  for (const client of [g, a, b]) client.send("SUB > 1", "SUB > q 2");
  const texts = () =>
    [g, a, b].map((client) =>
      client
        .received()
        .filter((line) => line.startsWith("MSG"))
        .sort(),
    );
  a.send("PUB foo 1\r\nx");
  expect([...texts(), remote.received()]).toEqual([[], ["MSG foo 1 1", "MSG foo 2 1"], [], []]);
  inbound.send("RMSG ACC2 foo | q 1\r\nx", "RMSG NOPE foo 1\r\nx");
  expect(texts()).toEqual([[], [], ["MSG foo 1 1", "MSG foo 2 1"]]);
});

test("messages in the system account reach the remotes with interest in them", () => {
  const server = new TestServer();
  const remote = server.outbound("B", { gateway_iom: false });
  remote.send("RS+ $SYS foo q 1", start("B", "$SYS"), "RS+ $SYS >", complete("B", "$SYS"));
  const [one, two] = [server.client({ user: "s", pass: "s" }), server.client({ user: "s", pass: "s" })];
  two.send("SUB foo 1");
  one.send("PUB foo 1\r\nx");
  expect([two.received(), remote.received()]).toEqual([
    ["MSG foo 1 1", "x"],
    ["RMSG $SYS foo | q 1", "x"],
  ]);
});

test("messages without interest are counted for each remote and account", () => {
  const server = new TestServer();
  const remote = server.outbound("B");
  remote.send(start("B", "$G"), "RS+ $G foo", complete("B", "$G"));
  const client = server.client();
  for (let i = 0; i < 5; i++) client.send("PUB foo 2\r\nhi", "PUB bar 2\r\nhi", "PUB baz 2\r\nhi");
  server.core.forwarder.flushCounters();
  const state = remote.session.accounts.get(server.account("$G"))!;
  expect([state.messages, state.bytes, state.suppressed]).toEqual([5, 10, 10]);
  remote.send("RS+ $G bar");
  client.send("PUB bar 2\r\nhi", "PUB baz 2\r\nhi");
  server.core.forwarder.flushCounters();
  server.core.forwarder.flushCounters();
  expect([state.messages, state.suppressed]).toEqual([6, 11]);
});

test("messages and payload bytes are counted for the sender and the receiver", () => {
  const server = new TestServer();
  const [client, other] = [server.client(), server.client()];
  const remote = server.outbound("B", { gateway_iom: false });
  const inbound = server.inbound("B");
  other.send("SUB foo 1");
  client.send("PUB foo 3\r\nabc");
  inbound.send("RMSG $G foo 5\r\nhello");
  const of = (peer: { session: { counters: Float64Array } }) => [...peer.session.counters.subarray(0, 4)];
  expect(of(client)).toEqual([1, 0, 3, 0]);
  expect(of(other)).toEqual([0, 2, 0, 8]);
  expect(of(remote)).toEqual([0, 1, 0, 3]);
  expect(of(inbound)).toEqual([1, 0, 5, 0]);
  const before = server.core.totals();
  for (const peer of [client, other, remote, inbound]) peer.disconnect();
  expect(server.core.totals()).toEqual(before);
});

test("a published subject is literal, also with wildcards, empty tokens or 3,000 characters", () => {
  const server = new TestServer();
  const [client, other] = [server.client(), server.client()];
  other.send("SUB foo.* 1", "SUB foo.bar 2");
  const long = `foo.${"x".repeat(3_000)}`;
  client.send("PUB foo.* 1\r\na", "PUB foo..bar 1\r\nb", `PUB ${long} 1\r\nc`, "PUB foo.> 1\r\nd");
  expect(other.received().filter((line) => line.startsWith("MSG"))).toEqual([
    "MSG foo.* 1 1",
    `MSG ${long} 1 1`,
    "MSG foo.> 1 1",
  ]);
});

test("a change of interest applies to the next message despite the cache", () => {
  const server = new TestServer();
  const remote = server.outbound("B");
  remote.send(start("B", "$G"), complete("B", "$G"));
  const [client, other] = [server.client(), server.client()];
  const reached = (): string => {
    client.send("PUB a.b 1\r\nx");
    const local = other.received().filter((line) => line.startsWith("MSG")).length;
    return remote.received().length > 0 ? `${local}r` : `${local}`;
  };
  expect(reached()).toBe("0");
  other.send("SUB a.* 1");
  expect(reached()).toBe("1");
  other.send("SUB a.b 2");
  remote.send("RS+ $G a.>");
  expect(reached()).toBe("2r");
  other.send("UNSUB 1");
  expect(reached()).toBe("1r");
  remote.send("RS- $G a.>", "RS+ $G a.b q 1");
  expect(reached()).toBe("1r");
  other.send("SUB a.b q 3");
  expect(reached()).toBe("2");
  remote.disconnect();
  other.disconnect();
  expect(reached()).toBe("0");
});

test("the 503 status does not count towards the maximum of UNSUB", () => {
  const server = new TestServer();
  const client = server.client();
  client.send(
    "SUB in 1",
    "UNSUB 1 1",
    "PUB ask in 1",
    "?",
    "PUB ask in 1",
    "?",
    "PUB in 1",
    "!",
    "PUB in 1",
    "!",
  );
  const heard = client.received().filter((line) => /^H?MSG/.test(line));
  expect(heard).toEqual(["HMSG in 1 35 35", "HMSG in 1 35 35", "MSG in 1 1"]);
});
