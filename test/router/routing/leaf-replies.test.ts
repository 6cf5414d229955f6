// Routing of replies over gateways and leaf nodes, in either order. Sources: gateway.md §4, leafnode.md §18,
// docs/develop/decisions/0004-interest-between-hubs-and-gateways.md.

import { describe, expect, test } from "bun:test";
import { hash4, hash6 } from "../../../src/lib/digest.ts";
import type { LeafRemoteOptions } from "../../../src/router/leaf/options.ts";
import { complete, MAPPED, OLD_MAPPED, SERVER_ID, start, TestServer } from "../../support/test-server.ts";

const OWN = `${MAPPED}${hash6(SERVER_ID)}.`;
const OF_B = `_GR_.${hash6("B")}.dddddd.`;
const OF_NOBODY = "_GR_.cccccc.dddddd.";

/** A server between a hub, a spoke and the cluster B with this interest. */
function world(rows: readonly string[] = [], remote: Partial<LeafRemoteOptions> = {}, second: object = {}) {
  const server = new TestServer({ leaf: { remotes: [remote, {}] } });
  const hub = server.hub("h1", {}, second);
  const hub2 = server.hub("h2");
  const spoke = server.spoke("s1");
  const client = server.client();
  const outbound = server.outbound("B");
  outbound.send(start("B", "$G"), ...rows.map((row) => `RS+ $G ${row}`), complete("B", "$G"));
  const inbound = server.inbound("B");
  for (const peer of [hub, hub2, spoke, client, outbound, inbound]) peer.received();
  return { server, hub, hub2, spoke, client, outbound, inbound };
}

const lost = (server: TestServer): number => server.core.forwarder.lostResponses;
const messages = (lines: readonly string[]): string[] => lines.filter((line) => /^([LRH]?MSG) /.test(line));

describe("a request from a gateway", () => {
  test("reaches a spoke with the routed reply, and the response goes to the requesting cluster only", () => {
    const { spoke, inbound, outbound, client, hub } = world();
    client.send("SUB > 1");
    hub.send("LS+ >", "LS+ _GR_.>");
    spoke.send("LS+ svc", "LS+ work q 1");
    spoke.received();
    hub.received();
    inbound.send(`RMSG $G svc ${OF_B}_INBOX.1 1\r\n?`, `RMSG $G work + ${OF_B}_INBOX.2 q 1\r\n?`);
    expect(messages(spoke.received())).toEqual([
      `LMSG svc ${OF_B}_INBOX.1 1`,
      `LMSG work + ${OF_B}_INBOX.2 q 1`,
    ]);
    client.received();
    hub.received();
    spoke.send(`LMSG ${OF_B}_INBOX.1 1\r\n!`, `HMSG ${OF_B}_INBOX.2 r 12 13\r\nNATS/1.0\r\n\r\n!`);
    expect(messages(outbound.received())).toEqual([
      `RMSG $G ${OF_B}_INBOX.1 1`,
      `HMSG $G ${OF_B}_INBOX.2 ${OWN}r 12 13`,
    ]);
    expect([client.received(), hub.received()]).toEqual([[], []]);
  });

  test("reaches a hub with the plain reply, and interest in it, and the response goes back", () => {
    const { server, hub, hub2, spoke, inbound, outbound, client } = world();
    client.send("SUB _INBOX.> 1");
    for (const peer of [hub, hub2, spoke, inbound]) peer.received();
    hub.send("LS+ svc");
    spoke.received();
    const head = "NATS/1.0\r\n\r\n";
    inbound.send(`RMSG $G svc ${OF_B}_INBOX.1 1\r\n?`, `HMSG $G svc ${OF_B}_INBOX.2 12 13\r\n${head}?`);
    expect(hub.receivedRaw()).toBe(
      `LS+ _INBOX.1\r\nLMSG svc _INBOX.1 1\r\n?\r\nLS+ _INBOX.2\r\nHMSG svc _INBOX.2 12 13\r\n${head}?\r\n`,
    );
    expect([hub2.received(), spoke.received()]).toEqual([[], []]);
    hub.send("LMSG _INBOX.1 1\r\n!", "LMSG _INBOX.2 r 1\r\n!");
    expect(messages(outbound.received())).toEqual([
      `RMSG $G ${OF_B}_INBOX.1 1`,
      `RMSG $G ${OF_B}_INBOX.2 r 1`,
    ]);
    expect(messages(client.received())).toEqual([]);
    hub2.send("LMSG _INBOX.1 1\r\nx");
    expect([messages(outbound.received()), messages(client.received())]).toEqual([[], ["MSG _INBOX.1 1 1"]]);
    expect(lost(server)).toBe(0);
  });

  test("reaches a hub's queue group with the plain reply, also with the $GR prefix used before 2.1.2", () => {
    const { hub, inbound, outbound } = world();
    hub.send("LS+ svc q 1");
    const old = `$GR.${hash4("B")}.`;
    inbound.send(`RMSG $G svc + ${old}_INBOX.1 q 1\r\n?`);
    expect(hub.received()).toEqual(["LS+ _INBOX.1", "LMSG svc + _INBOX.1 q 1", "?"]);
    hub.send("LMSG _INBOX.1 1\r\n!");
    expect(messages(outbound.received())).toEqual([`RMSG $G ${old}_INBOX.1 1`]);
  });

  test("sends interest in its reply to a hub once, for four seconds", () => {
    const { server, hub, inbound, outbound } = world();
    hub.send("LS+ svc");
    const ask = () => inbound.send(`RMSG $G svc ${OF_B}_INBOX.1 1\r\n?`);
    ask();
    hub.received();
    server.wait(3_000);
    ask();
    expect(hub.received()).toEqual(["LMSG svc _INBOX.1 1", "?"]);
    server.wait(3_900);
    expect(hub.received()).toEqual([]);
    hub.send("LMSG _INBOX.1 1\r\n!");
    expect(messages(outbound.received())).toHaveLength(1);
    server.wait(200);
    expect(hub.received()).toEqual(["LS- _INBOX.1"]);
    hub.send("LMSG _INBOX.1 1\r\n!");
    expect(messages(outbound.received())).toEqual([]);
  });

  test("does not withdraw its reply interest from a hub if a client has subscribed to the reply since", () => {
    const { server, hub, inbound, client } = world();
    hub.send("LS+ svc");
    inbound.send(`RMSG $G svc ${OF_B}_INBOX.1 1\r\n?`);
    client.send("SUB _INBOX.1 1");
    hub.received();
    server.wait(4_100);
    expect(hub.received()).toEqual([]);
    client.send("UNSUB 1");
    expect(hub.received()).toEqual(["LS- _INBOX.1"]);
  });

  test("sends a hub no interest without permission, because the hub would close the connection", () => {
    const { hub, inbound } = world([], {}, { import: { allow: ["reply.>"] } });
    hub.send("LS+ svc");
    inbound.send(`RMSG $G svc ${OF_B}_INBOX.1 1\r\n?`, `RMSG $G svc ${OF_B}reply.1 1\r\n?`);
    expect(hub.received().filter((line) => line.startsWith("LS"))).toEqual(["LS+ reply.1"]);
  });

  test("sends a hub no interest in a reply that deny_imports denies", () => {
    const { hub, inbound } = world([], { denyImports: ["_INBOX.>"] });
    hub.send("LS+ svc");
    inbound.send(`RMSG $G svc ${OF_B}_INBOX.1 1\r\n?`);
    expect(hub.received().filter((line) => line.startsWith("LS"))).toEqual([]);
  });

  test("reaches a client with the plain reply, and the response goes to the requesting cluster only", () => {
    const { client, inbound, outbound, spoke, hub } = world();
    client.send("SUB svc 1", "SUB work q 2");
    spoke.send("LS+ _INBOX.>");
    hub.send("LS+ _INBOX.>");
    for (const peer of [spoke, hub, client]) peer.received();
    inbound.send(`RMSG $G svc ${OF_B}_INBOX.1 1\r\n?`, `RMSG $G work + ${OF_B}_INBOX.2 q 1\r\n?`);
    expect(messages(client.received())).toEqual(["MSG svc 1 _INBOX.1 1", "MSG work 2 _INBOX.2 1"]);
    client.send("PUB _INBOX.1 1\r\n!", "PUB _INBOX.2 1\r\n!", "PUB _INBOX.3 1\r\n-");
    expect(messages(outbound.received())).toEqual([`RMSG $G ${OF_B}_INBOX.1 1`, `RMSG $G ${OF_B}_INBOX.2 1`]);
    expect([messages(spoke.received()), messages(hub.received())]).toEqual([
      ["LMSG _INBOX.3 1"],
      ["LMSG _INBOX.3 1"],
    ]);
  });
});

describe("a request from a leaf node with a routed reply", () => {
  test("is answered by a client over the connection that it came from, and no other", () => {
    const { client, hub, hub2, spoke } = world();
    client.send("SUB svc 1", "SUB work q 2", "SUB _INBOX.> 3");
    spoke.send("LS+ _INBOX.>", "LS+ _GR_.>");
    for (const peer of [hub, hub2, spoke]) peer.received();
    const links = { hub, hub2, spoke };
    for (const [name, link] of Object.entries(links)) {
      link.send(`LMSG svc ${OF_NOBODY}_INBOX.${name} 1\r\n?`);
      link.send(`LMSG work + ${OF_NOBODY}_INBOX.q.${name} q 1\r\n?`);
    }
    expect(messages(client.received())).toEqual(
      Object.keys(links).flatMap((name) => [`MSG svc 1 _INBOX.${name} 1`, `MSG work 2 _INBOX.q.${name} 1`]),
    );
    for (const name of Object.keys(links)) {
      client.send(`PUB _INBOX.${name} 1\r\n!`, `PUB _INBOX.q.${name} re 1\r\n!`);
    }
    for (const [name, link] of Object.entries(links)) {
      expect(messages(link.received())).toEqual([
        `LMSG ${OF_NOBODY}_INBOX.${name} 1`,
        `LMSG ${OF_NOBODY}_INBOX.q.${name} re 1`,
      ]);
    }
    expect(client.received()).toEqual([]);
  });

  test("whose connection is closed cannot be answered, and the response is counted as lost", () => {
    const { server, client, hub } = world();
    client.send("SUB svc 1");
    hub.send(`LMSG svc ${OF_NOBODY}_INBOX.1 1\r\n?`);
    hub.disconnect();
    client.send("PUB _INBOX.1 1\r\n!");
    expect(lost(server)).toBe(1);
  });

  test("has an ordinary reply subject after four seconds", () => {
    const { server, client, hub } = world();
    client.send("SUB svc 1", "SUB _INBOX.> 2");
    hub.send(`LMSG svc ${OF_NOBODY}_INBOX.1 1\r\n?`);
    client.received();
    hub.received();
    server.wait(4_001);
    client.send("PUB _INBOX.1 1\r\n!");
    expect([messages(client.received()), messages(hub.received())]).toEqual([["MSG _INBOX.1 2 1"], []]);
  });

  test("passes a chain of leaf nodes unchanged, and the response returns the same way", () => {
    const { server, hub, hub2, spoke } = world();
    spoke.send("LS+ svc");
    hub.send("LS+ _GR_.>");
    for (const peer of [hub, hub2, spoke]) peer.received();
    hub.send(`LMSG svc ${OF_NOBODY}_INBOX.1 1\r\n?`);
    expect(spoke.received()).toEqual([`LMSG svc ${OF_NOBODY}_INBOX.1 1`, "?"]);
    spoke.send(`LMSG ${OF_NOBODY}_INBOX.1 1\r\n!`);
    expect([hub.received(), hub2.received(), spoke.received()]).toEqual([
      [`LMSG ${OF_NOBODY}_INBOX.1 1`, "!"],
      [],
      [],
    ]);
    expect(lost(server)).toBe(0);
    hub.send("LS- _GR_.>");
    spoke.send(`LMSG ${OF_NOBODY}_INBOX.1 1\r\n!`);
    expect([hub.received(), lost(server)]).toEqual([[], 1]);
  });

  test("is sent over a gateway unchanged, without a second prefix", () => {
    const { hub, outbound } = world(["svc"]);
    hub.send("LS+ _INBOX.>", `LMSG svc ${OF_NOBODY}_INBOX.1 1\r\n?`);
    expect(messages(outbound.received())).toEqual([`RMSG $G svc ${OF_NOBODY}_INBOX.1 1`]);
  });
});

describe("a leaf node's request over a gateway", () => {
  test("has a routed reply while the leaf node's interest in the inbox is recent", () => {
    for (const who of ["spoke", "hub"] as const) {
      const w = world(["svc", "work q 1"]);
      const leaf = w[who];
      leaf.send("LS+ _INBOX.x.*", "LMSG svc _INBOX.x.1 1\r\n?", "LMSG work + _INBOX.x.2 q 1\r\n?");
      leaf.send("LMSG svc other.1 1\r\n?");
      expect(messages(w.outbound.received())).toEqual([
        `RMSG $G svc ${OWN}_INBOX.x.1 1`,
        `RMSG $G work + ${OWN}_INBOX.x.2 q 1`,
        "RMSG $G svc other.1 1",
      ]);
      w.server.wait(2_001);
      leaf.send("LMSG svc _INBOX.x.1 1\r\n?");
      expect(messages(w.outbound.received())).toEqual(["RMSG $G svc _INBOX.x.1 1"]);
    }
  });

  test("has a $GR reply for a cluster without gateway_nrp, and a plain one for local receivers", () => {
    const server = new TestServer();
    const [spoke, other, client] = [server.spoke("s1"), server.spoke("s2"), server.client()];
    const outbound = server.outbound("B", { gateway_nrp: false });
    outbound.send(start("B", "$G"), "RS+ $G svc", complete("B", "$G"));
    other.send("LS+ svc");
    client.send("SUB svc 1");
    spoke.send("LS+ _INBOX.>");
    for (const peer of [spoke, other, client, outbound]) peer.received();
    spoke.send("LMSG svc _INBOX.1 1\r\n?");
    expect(outbound.received()[0]).toBe(`RMSG $G svc ${OLD_MAPPED}_INBOX.1 1`);
    expect([other.received()[0], client.received()[0]]).toEqual([
      "LMSG svc _INBOX.1 1",
      "MSG svc 1 _INBOX.1 1",
    ]);
  });

  test("gets a response that reaches each subscriber of the inbox, without the prefix", () => {
    const { server, inbound, outbound, spoke, hub, client } = world(["_INBOX.1"]);
    spoke.send("LS+ _INBOX.*");
    hub.send("LS+ _INBOX.1 q 1");
    client.send("SUB _INBOX.1 1");
    for (const peer of [spoke, hub, client]) peer.received();
    inbound.send(`RMSG $G ${OWN}_INBOX.1 1\r\n!`);
    expect([spoke.received(), hub.received(), client.received()]).toEqual([
      ["LMSG _INBOX.1 1", "!"],
      ["LMSG _INBOX.1 | q 1", "!"],
      ["MSG _INBOX.1 1 1", "!"],
    ]);
    expect(messages(outbound.received())).toEqual(["RMSG $G _INBOX.1 1"]);
    expect(lost(server)).toBe(0);
  });

  test("gets a response through another leaf node too", () => {
    const { inbound, hub, spoke, client } = world();
    client.send("SUB _INBOX.1 1");
    for (const peer of [hub, spoke, inbound]) peer.received();
    spoke.send(`LMSG ${OWN}_INBOX.1 1\r\n!`);
    hub.send(`LMSG ${OLD_MAPPED}_INBOX.1 1\r\n?`);
    expect(messages(client.received())).toEqual(["MSG _INBOX.1 1 1", "MSG _INBOX.1 1 1"]);
    expect([hub.received(), spoke.received(), inbound.received()]).toEqual([[], [], []]);
  });
});

describe("a routed reply", () => {
  test("for another cluster is dropped and counted if it comes from a gateway", () => {
    const { server, inbound, spoke, hub, client } = world();
    spoke.send("LS+ >", "LS+ _GR_.>");
    hub.send("LS+ >", "LS+ _GR_.>");
    client.send("SUB > 1");
    for (const peer of [spoke, hub, client]) peer.received();
    inbound.send(`RMSG $G ${OF_NOBODY}_INBOX.1 1\r\n!`);
    expect([spoke.received(), hub.received(), client.received(), lost(server)]).toEqual([[], [], [], 1]);
  });

  test("for an unknown cluster is not sent back over the connection that it came from", () => {
    const { server, hub, hub2 } = world();
    hub.send("LS+ _GR_.>");
    hub2.send("LS+ $GR.*.>");
    hub.send(`LMSG ${OF_NOBODY}_INBOX.1 1\r\n!`);
    expect([hub.received(), hub2.received(), lost(server)]).toEqual([[], [], 1]);
  });

  test("in the system account is forwarded like any other, within that account", () => {
    const { server, outbound, client } = world();
    const leaf = server.spoke("sys", { user: "s", pass: "s" });
    client.send("SUB > 1");
    leaf.send(`LMSG ${OF_B}_INBOX.1 1\r\n!`, `LMSG ${OWN}_INBOX.1 1\r\n!`);
    const crossed = messages(outbound.received());
    expect([crossed, client.received(), leaf.ended]).toEqual([[`RMSG $SYS ${OF_B}_INBOX.1 1`], [], null]);
  });

  test("is never visible to a client as subject or reply, however broad its subscriptions", () => {
    const { client, hub, spoke } = world();
    client.send("SUB > 1", "SUB _GR_.> 2");
    spoke.send("LS+ _GR_.>");
    hub.send(`LMSG ${OF_NOBODY}_INBOX.1 1\r\n!`, `LMSG foo ${OF_NOBODY}_INBOX.1 1\r\n?`);
    expect(messages(client.received())).toEqual(["MSG foo 1 _INBOX.1 1"]);
  });

  test("is an ordinary subject without gateways, and passes between leaf nodes", () => {
    const server = new TestServer({ gateway: null, leaf: { remotes: [{}] } });
    const [hub, spoke] = [server.hub("h1"), server.spoke("s1")];
    spoke.send("LS+ svc");
    hub.send("LS+ _GR_.>");
    hub.received();
    spoke.received();
    hub.send(`LMSG svc ${OF_NOBODY}_INBOX.1 1\r\n?`);
    spoke.send(`LMSG ${OF_NOBODY}_INBOX.1 1\r\n!`);
    expect([spoke.received(), hub.received()]).toEqual([
      [`LMSG svc ${OF_NOBODY}_INBOX.1 1`, "?"],
      [`LMSG ${OF_NOBODY}_INBOX.1 1`, "!"],
    ]);
  });
});

describe("JetStream's replies", () => {
  const ACK = "$JS.ACK.S.C.1.1.1.1.0";

  test("keep the subject after the @ on each connection to a server", () => {
    const { spoke, hub, inbound, client, outbound } = world(["_INBOX.d"]);
    client.send("SUB _INBOX.d 1");
    spoke.send("LS+ _INBOX.d");
    for (const peer of [spoke, hub, client, inbound]) peer.received();
    hub.send(`LMSG _INBOX.d ${ACK}@orders.1 2\r\nok`);
    inbound.send(`RMSG $G _INBOX.d ${ACK}@orders.2 2\r\nok`);
    expect(messages(client.received())).toEqual([`MSG orders.1 1 ${ACK} 2`, `MSG orders.2 1 ${ACK} 2`]);
    expect(messages(spoke.received())).toEqual([
      `LMSG _INBOX.d ${ACK}@orders.1 2`,
      `LMSG _INBOX.d ${ACK}@orders.2 2`,
    ]);
    expect(messages(outbound.received())).toEqual([`RMSG $G _INBOX.d ${ACK}@orders.1 2`]);
  });

  test("get no routing prefix, even if the consumer has just subscribed to its acknowledgements", () => {
    const { spoke, outbound } = world(["_INBOX.d"]);
    spoke.send("LS+ $JS.ACK.S.C.*.*.*.*.*", `LMSG _INBOX.d ${ACK}@orders.1 2\r\nok`);
    expect(messages(outbound.received())).toEqual([`RMSG $G _INBOX.d ${ACK}@orders.1 2`]);
  });

  test("are matched by the subject of the line, not by the one after the @", () => {
    const { spoke, client } = world();
    client.send("SUB orders.1 1");
    spoke.send(`LMSG _INBOX.d ${ACK}@orders.1 2\r\nok`);
    expect(client.received()).toEqual([]);
  });

  test("reach a client without the routed reply's prefix, and its acknowledgement returns", () => {
    const { hub, client } = world();
    client.send("SUB _INBOX.d 1");
    hub.send(`LMSG _INBOX.d ${OF_NOBODY}${ACK}@orders.1 2\r\nok`);
    hub.received();
    expect(messages(client.received())).toEqual([`MSG orders.1 1 ${ACK} 2`]);
    client.send(`PUB ${ACK} 4\r\n+ACK`);
    expect(messages(hub.received())[0]).toStartWith(`LMSG ${OF_NOBODY}${ACK}`);
  });

  test("with too few tokens are ordinary replies", () => {
    const { spoke, client } = world();
    client.send("SUB foo 1");
    spoke.send("LMSG foo $JS.ACK.a.b@c 2\r\nok", "LMSG foo a@b 2\r\nok");
    expect(messages(client.received())).toEqual(["MSG foo 1 $JS.ACK.a.b@c 2", "MSG foo 1 a@b 2"]);
  });
});
