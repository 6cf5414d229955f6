// A resumable link has lost its connection, and the remote is dialed again. Whatever ends first, there is
// exactly one dial or session afterwards. Regions stand for hubs too: they share the code.

import { describe, expect, test } from "bun:test";
import { resumableField } from "../../../src/protocol/resumable-field.ts";
import { PLAIN_LINK } from "../../../src/wan/options.ts";
import { REFUSED_DIAL } from "../../support/dial-failure.ts";
import { makeResumable } from "../../support/resumable-session.ts";
import { infoOf, TestServer, url } from "../../support/test-server.ts";

/** A server whose resumable link to region B was just cut. Its first dial is under way. */
function cut(hosts = ["b"], why = "Read Error", name = "B") {
  const resumable = { others: { ...PLAIN_LINK, resumeMillisMax: 30_000 }, remotes: new Map() };
  const server = new TestServer({
    gateway: { remotes: [{ name, urls: hosts.map((host) => url(host)) }], resumable },
  });
  const disconnected = server.outbound(name);
  makeResumable(disconnected.session);
  disconnected.session.linkPaused(why, server.now);
  server.wait(1);
  /** The dial reaches the same process, and hands its connection to the resumable link, as the network
   *  does. */
  const transfer = (): void => {
    const next = server.rawOutbound("B");
    next.send(infoOf("B", resumableField(true)));
    expect(next.session.resumable?.request).toHaveProperty("earlier.id", disconnected.session.id);
    next.session.handedOver(server.now);
    server.settle();
  };
  return { server, disconnected, transfer, remote: server.core.remotes!.all.get(name)! };
}

test("a failed handshake and a refused resumption are failed dials, and the link continues after them", () => {
  const { server, disconnected, transfer, remote } = cut();
  server.rawOutbound("B").disconnect();
  server.wait(250);
  transfer();
  makeResumable(disconnected.session);
  disconnected.session.linkPaused("Read Error", server.now);
  expect([remote.state, remote.outage.attempts, remote.lastClose]).toEqual(["waiting", 2, ""]);
  server.wait(250);
  transfer();
  disconnected.session.linkResumed(server.now);
  expect([remote.state, remote.resumptions, remote.reconnects]).toEqual(["connected", 1, 0]);
});

test("a resumable link that ends during the dial causes no second dial", () => {
  const { server, disconnected, remote } = cut();
  disconnected.disconnect();
  server.wait(1_500);
  expect(server.dials).toHaveLength(1);
  server.outbound("B");
  expect([remote.state, remote.reconnects]).toEqual(["connected", 1]);
});

test("the new session takes over if the resumable link ends during its handshake", () => {
  const { server, disconnected, remote } = cut();
  const next = server.rawOutbound("B");
  disconnected.disconnect();
  next.send(infoOf("B"), "PING");
  expect([next.ended, remote.state, remote.reconnects]).toEqual([null, "connected", 1]);
});

test("a resumable link that ends while it waits for the peer's answer is followed by a new dial", () => {
  const { server, disconnected, transfer } = cut();
  transfer();
  disconnected.disconnect();
  server.wait(1_100);
  expect(server.dials).toHaveLength(1);
});

test("another server at the same address is accepted at once, and the resumable link ends", () => {
  const { server, disconnected } = cut();
  expect(server.outbound("B", { server_id: "N2", server_name: "second" }).ended).toBeNull();
  expect([disconnected.ended, server.dials]).toEqual(["Not Resumed", []]);
});

test("a refused login counts as a failed attempt, even if the connection ends before the session", () => {
  const { server, disconnected, remote } = cut();
  disconnected.disconnect();
  const refused = server.rawOutbound("B");
  refused.send(infoOf("B"));
  makeResumable(refused.session);
  refused.session.receive(Buffer.from("-ERR 'Authorization Violation'\r\n"), server.now);
  refused.session.linkPaused("Client Closed", server.now);
  server.wait(900);
  expect([server.dials, remote.reason, remote.outage.attempts]).toEqual([[], "Authentication Failure", 1]);
  server.wait(200);
  expect(server.dials).toHaveLength(1);
});

test.each(["Authorization Violation", "any other text"])(
  "a resumable link refused with '%s' waits a second",
  (text) => {
    const { server, disconnected, transfer, remote } = cut();
    transfer();
    disconnected.session.linkPaused(`-ERR '${text}'`, server.now);
    expect(remote.nextAt - server.now).toBeWithin(1_000, 1_100);
  },
);

describe("a link whose peer has stopped", () => {
  test.each([
    ["each of its three addresses has refused one dial", ["a", "b", "c"], "B", 3],
    ["its only address, which may be a load balancer, has refused eight", ["b"], "B", 8],
    ["the address of one sidecar of a pair has refused one", ["b"], "B/1", 1],
  ])("ends without a wait when %s", (_, hosts, name, dials) => {
    const { server, disconnected, remote } = cut(hosts, "Read Error", name);
    for (let i = 0; i < dials; i++) {
      expect(disconnected.ended).toBeNull();
      server.failDial(name);
    }
    expect([disconnected.ended, remote.outage.attempts]).toEqual(["Not Resumed", 1]);
    server.wait(1_200);
    expect(server.outbound(name).ended).toBeNull();
  });

  test.each([
    [
      "the connection fell silent, so that the refusals may come from a firewall",
      "Stale Connection",
      "refused",
    ],
    ["one address times out", "Read Error", "timeout"],
    ["one address cannot be reached", "Read Error", "other"],
  ] as const)("is not given up if %s", (_, why, kind) => {
    const { server, disconnected } = cut(["a", "b"], why);
    for (let round = 0; round < 10; round++, server.wait(250))
      for (let i = 0; i < 2; i++)
        server.failDial("B", server.dials[0]!.url.host === "a" ? { ...REFUSED_DIAL, kind } : REFUSED_DIAL);
    expect(disconnected.ended).toBeNull();
  });

  test("is not given up because of dials that failed in an earlier outage", () => {
    const { server, disconnected, transfer } = cut();
    for (let i = 0; i < 7; i++) server.failDial("B");
    transfer();
    disconnected.session.linkResumed(server.now);
    server.wait(1_000);
    disconnected.session.linkPaused("Read Error", server.now);
    for (let i = 0; i < 7; i++) server.failDial("B");
    expect(disconnected.ended).toBeNull();
  });
});
