// Isthmus in the system account, in virtual time: its subscriptions, and the messages it sends and
// receives. No other account sees any of them.

import { describe, expect, test } from "bun:test";
import type { Session } from "../../src/connection/session/session.ts";
import type { InternalMessage } from "../../src/router/routing/receivers/system-subscriptions.ts";
import { complete, MAPPED, readable, SERVER_ID, start, TestServer } from "../support/test-server.ts";

const SYS = { user: "s", pass: "s" };

/** Subscribes, records the requests, and answers "!". */
function answering(server: TestServer, pattern: string, how: "subscribe" | "subscribeHere" = "subscribe") {
  const asked: string[] = [];
  const keep = ({ subject, reply, headers, payload }: InternalMessage): void => {
    const text = (bytes: Uint8Array) => Buffer.from(bytes).toString("latin1");
    asked.push(`${subject}|${text(reply)}|${text(headers)}|${text(payload)}`);
    if (reply.length > 0) server.core.system.publish(reply, "!");
  };
  server.core.system[how](pattern, keep);
  return asked;
}

/** Records the connection events that Isthmus would publish. */
function speaking(server: TestServer): string[] {
  const told: string[] = [];
  server.core.system.events = {
    joined: (session: Session) => void told.push(`joined ${session.id}`),
    ended: (session, reason, asked) => void told.push(`ended ${session.id} ${reason} ${asked}`.trim()),
    tick: () => {},
    traced: () => "",
    stopping: () => void told.push("stopping"),
  };
  return told;
}

describe("a subscription of the server in the system account", () => {
  test("is sent to gateways and leaf nodes like a client's", () => {
    const server = new TestServer();
    const leaf = server.rawLeaf();
    leaf.send(
      `CONNECT ${JSON.stringify({ name: "one", version: "2.15.2", server_id: "N1", headers: true, ...SYS })}`,
    );
    const early = server.inbound("B");
    for (const peer of [leaf, early]) peer.received();
    answering(server, "$SYS.REQ.all");
    expect(early.received()).toEqual(["RS+ $SYS $SYS.REQ.all"]);
    expect(leaf.received()).toEqual(["LS+ $SYS.REQ.all"]);
    expect(readable(server.inbound("C").received())).toContain("RS+ $SYS $SYS.REQ.all");
  });

  test("receives requests of clients, gateways and leaf nodes, and its responses reach them", () => {
    const server = new TestServer();
    const asked = answering(server, "q.*");
    const [client, inbound, outbound, leaf] = [
      server.client(SYS),
      server.inbound("B"),
      server.outbound("B"),
      server.spoke("one", SYS),
    ];
    client.send("SUB in 1", "HPUB q.c in 12 13\r\nNATS/1.0\r\n\r\nx");
    leaf.send("LS+ back", "LMSG q.l back 1\r\ny");
    const home = `${MAPPED.replace("NUmM6c", "b2oh2L")}dddddd.in`;
    for (const peer of [outbound, inbound]) peer.received();
    inbound.send(`RMSG $SYS q.g ${home} 1\r\nz`);
    expect(asked).toEqual(["q.c|in|NATS/1.0\r\n\r\n|x", "q.l|back||y", `q.g|${home}||z`]);
    expect(client.received()).toEqual(["MSG in 1 1", "!"]);
    expect(leaf.received().slice(-2)).toEqual(["LMSG back 1", "!"]);
    expect(inbound.received().filter((line) => line.startsWith("RMSG"))).toEqual([]);
    expect(outbound.received().slice(-2)).toEqual([`RMSG $SYS ${home} 1`, "!"]);
  });

  test("counts as interest: no 503 for clients, and no RS- for gateways", () => {
    const server = new TestServer();
    server.core.system.subscribe("q", () => {});
    const client = server.client(SYS);
    client.send("SUB in 1", "PUB q in 0\r\n", "PUB other in 0\r\n");
    const heard = client.received();
    expect(heard.filter((line) => line.startsWith("HMSG"))).toHaveLength(1);
    const old = server.inbound("OLD", { gateway_iom: false });
    old.received();
    old.send("RMSG $SYS q 0\r\n");
    expect(old.received()).toEqual([]);
  });

  test("does not receive the server's own messages", () => {
    const server = new TestServer();
    const asked = answering(server, ">");
    server.core.system.publish("q", "x");
    expect(asked).toEqual([]);
  });
});

describe("a subscription of the server to requests of its own clients", () => {
  test("is not sent to other servers, and does not receive their messages", () => {
    const server = new TestServer();
    const asked = answering(server, "$SYS.REQ.here", "subscribeHere");
    const remote = server.inbound("B");
    expect(readable(remote.received()).filter((line) => line.includes("here"))).toEqual([]);
    remote.send("RMSG $SYS $SYS.REQ.here in 1\r\nx");
    expect(asked).toEqual([]);
    server.client(SYS).send("PUB $SYS.REQ.here 1\r\nx");
    server.client().send("PUB $SYS.REQ.here 1\r\nx");
    expect(asked).toEqual(["$SYS.REQ.here|||x"]);
  });
});

describe("a system request that each account may send", () => {
  const ask = (server: TestServer, login: object, subject: string): string[] => {
    const client = server.client(login);
    client.send("SUB in 1", `PUB ${subject} in 0\r\n`);
    return client.received();
  };

  test("reaches the system account for the client's own account, with its details if permitted", () => {
    const server = new TestServer();
    speaking(server);
    const asked = [
      answering(server, "$SYS.REQ.ACCOUNT.*.*"),
      answering(server, "$SYS.REQ.USER.*.INFO", "subscribeHere"),
    ];
    for (const what of ["ACCOUNT.PING.CONNZ", "SERVER.PING.CONNZ", "ACCOUNT.PING.STATZ", "USER.INFO"])
      expect(ask(server, { user: "a", pass: "a" }, `$SYS.REQ.${what}`)).toEqual(["MSG in 1 1", "!"]);
    expect(asked[0]!.map((line) => line.split("|")[0])).toEqual([
      "$SYS.REQ.ACCOUNT.ACC.CONNZ",
      "$SYS.REQ.ACCOUNT.ACC.CONNZ",
      "$SYS.REQ.ACCOUNT.ACC.STATZ",
    ]);
    expect(asked[0]!.join()).not.toContain('"user"');
    expect(asked[1]!.join()).toMatch(/^\$SYS\.REQ\.USER\.ACC\.INFO\|_R_\..*"acc":"ACC".*"user":"a"/s);
  });

  test.each([
    "$SYS.REQ.SERVER.PING",
    "$SYS.REQ.SERVER.PING.VARZ",
    `$SYS.REQ.SERVER.${SERVER_ID}.KICK`,
    "$SYS.REQ.ACCOUNT.ACC2.CONNZ",
    "$SYS.REQ.USER.ACC2.INFO",
  ])("gives no access to %s", (subject) => {
    const server = new TestServer();
    speaking(server);
    const asked = [answering(server, "$SYS.>"), answering(server, "$SYS.>", "subscribeHere")];
    expect(ask(server, { user: "a", pass: "a" }, subject).join()).toContain("503");
    expect(asked).toEqual([[], []]);
  });

  test("is not answered if it comes from another cluster, whose server has sent it already", () => {
    const server = new TestServer();
    speaking(server);
    const asked = answering(server, "$SYS.>");
    server.inbound("B").send("RMSG ACC $SYS.REQ.ACCOUNT.PING.CONNZ in 0\r\n");
    expect(asked).toEqual([]);
  });
});

describe("interest in an event", () => {
  test("counts subscriptions of clients, leaf nodes and gateways, but not of the server itself", () => {
    const server = new TestServer();
    const { system } = server.core;
    answering(server, "$SYS.ACCOUNT.>");
    const subject = "$SYS.ACCOUNT.ACC.CONNECT";
    expect(system.isWanted(subject)).toBe(false);
    server.client().send(`SUB ${subject} 1`);
    expect(system.isWanted(subject)).toBe(false);
    for (const hears of [
      () => server.client(SYS).send("SUB $SYS.ACCOUNT.> 1"),
      () => server.client(SYS).send("SUB $SYS.ACCOUNT.> q 1"),
      () => server.spoke("one", SYS).send("LS+ $SYS.>"),
      () => server.outbound("B").send(start("B", "$SYS"), "RS+ $SYS $SYS.ACCOUNT.*.*", complete("B", "$SYS")),
    ]) {
      const before = new Set(server.core.sessions.values());
      hears();
      expect(system.isWanted(subject)).toBe(true);
      for (const session of server.core.sessions.values())
        if (!before.has(session)) session.close("Client Closed");
      server.settle();
      server.wait(10);
      expect(system.isWanted(subject)).toBe(false);
    }
  });
});

describe("connection events", () => {
  test("report the login first, however soon the client disconnects", () => {
    const server = new TestServer();
    const told = speaking(server);
    const client = server.client({ user: "a", pass: "a" });
    client.disconnect();
    expect(told.map((line) => line.split(" ")[0])).toEqual(["joined", "ended"]);
  });

  test("report leaf nodes too, and the shutdown", () => {
    const server = new TestServer();
    const told = speaking(server);
    const leaf = server.spoke("one");
    server.wait(1);
    server.core.stop();
    server.settle();
    const { id } = leaf.session;
    expect(told).toEqual([`joined ${id}`, "stopping", `ended ${id} Server Shutdown`]);
  });
});
