// A nats-server never gets the same plain interest twice: it would keep it for ever. leafnode.md §3.

import { expect, test } from "bun:test";
import { hash6 } from "../../src/lib/digest.ts";
import type { Session } from "../../src/sessions/common/session.ts";
import type { Peer } from "../support/peer.ts";
import { complete, leafInfoOf, routeInfoOf, start, TestServer, url } from "../support/test-server.ts";

const REQUEST = `RMSG ACC svc _GR_.${hash6("B")}.dddddd._INBOX.1 0\r\n`;

const GATEWAY = { remotes: [{ name: "B", urls: [url("b", 7222)] }] };
const OPTIONS = { hub: { leaf: { remotes: [{ account: "ACC" }] } }, route: { route: { bridge: "A-1" } } };

/** A sidecar or a bridge between the region B and a cluster. `connect` returns a server of that cluster. */
function world(by: "hub" | "route") {
  const server = new TestServer({ ...OPTIONS[by], gateway: GATEWAY });
  if (by === "route") server.route("M");
  server.core.start(server.now);
  // Until then, a bridge waits.
  server.wait(5_000);
  const outbound = server.outbound("B");
  outbound.send(start("B", "ACC"), complete("B", "ACC"));
  const connect = (readableBytes = Number.POSITIVE_INFINITY): Peer<Session> => {
    const peer = by === "hub" ? server.rawHub() : server.rawRoute();
    if (by === "hub") peer.send(leafInfoOf("h"));
    peer.readableBytes = readableBytes;
    if (by === "hub") peer.send(leafInfoOf("h", { connect_info: true, remote_account: "ACC" }));
    else peer.send('CONNECT {"name":"NX","cluster":"A"}', routeInfoOf("X"));
    return peer;
  };
  return { server, outbound, inbound: server.inbound("B"), connect };
}

/** The signs of the plain lines about a subject, such as "+-". */
function signs(peer: Peer<Session>, subject: string): string {
  const lines = peer.received().filter((line) => /^[LR]S[+-] /.test(line) && line.endsWith(` ${subject}`));
  return lines.map((line) => line[2]).join("");
}

for (const by of ["hub", "route"] as const) {
  test.each(["before", "behind"])(`a ${by} gets a reply once whose interest comes %s its request`, (when) => {
    const { server, outbound, inbound, connect } = world(by);
    const peer = connect();
    peer.send(by === "hub" ? "LS+ svc" : "RS+ ACC svc");
    if (when === "behind") inbound.send(REQUEST);
    outbound.send("RS+ ACC _INBOX.1");
    inbound.send(REQUEST);
    server.wait(5_000);
    expect(signs(peer, "_INBOX.1")).toBe("+");
    outbound.send("RS- ACC _INBOX.1");
    expect(signs(peer, "_INBOX.1")).toBe("-");
  });

  test(`a ${by} gets a reply again whose interest ends and begins`, () => {
    const { outbound, inbound, connect } = world(by);
    const peer = connect();
    peer.send(by === "hub" ? "LS+ svc" : "RS+ ACC svc");
    inbound.send(REQUEST);
    outbound.send("RS+ ACC _INBOX.1", "RS- ACC _INBOX.1", "RS+ ACC _INBOX.1");
    expect(signs(peer, "_INBOX.1")).toBe("+-+");
  });

  test(`a ${by} gets a subject once that has several holders`, () => {
    const { server, outbound, connect } = world(by);
    outbound.send("RS+ ACC a");
    server.client({ user: "a", pass: "a" }).send("SUB a 1", "SUB a q 2");
    expect(signs(connect(), "a")).toBe("+");
  });

  test(`a ${by} gets a subject once that is new while its list is under way`, () => {
    const { outbound, connect } = world(by);
    outbound.send(...Array.from({ length: 20_000 }, (_, i) => `RS+ ACC subject.${i}`));
    const peer = connect(10_000);
    outbound.send("RS+ ACC new", "RS+ ACC back", "RS- ACC back", "RS+ ACC back");
    expect(peer.session.isSnapshotSent).toBe(false);
    peer.resumeReading();
    expect(peer.session.isSnapshotSent).toBe(true);
    const lines = peer.received().filter((line) => / (new|back)$/.test(line));
    expect(lines.map((line) => line[2] + line.split(" ").at(-1)!)).toEqual([
      "+new",
      "+back",
      "-back",
      "+back",
    ]);
  });
}

test("a hub that gives new permissions gets only the subjects that are new to it", () => {
  const { outbound, connect } = world("hub");
  const peer = connect();
  const allow = (...subjects: string[]) => peer.send(leafInfoOf("h", { import: { allow: subjects } }));
  allow("old", "gone");
  outbound.send("RS+ ACC old", "RS+ ACC new", "RS+ ACC gone");
  peer.received();
  allow("old", "new");
  expect(peer.received().filter((line) => /^LS. [a-z]+$/.test(line))).toEqual(["LS+ new", "LS- gone"]);
});

test("a hub gets no subject again with the loop detection subjects of a region that is back", () => {
  const { server, outbound, connect } = world("hub");
  outbound.send("RS+ ACC a");
  const peer = connect();
  for (const leaf of server.core.leafs!.all) leaf.sendLoopSubjectsAgain();
  expect(signs(peer, "a")).toBe("+");
});
