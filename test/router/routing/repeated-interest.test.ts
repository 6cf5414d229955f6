// A nats-server never gets the same plain interest twice: it would keep it for ever. leafnode.md §3.

import { expect, test } from "bun:test";
import type { Session } from "../../../src/connection/session/session.ts";
import { hash6 } from "../../../src/lib/digest.ts";
import type { Peer } from "../../support/peer.ts";
import { complete, leafInfoOf, routeInfoOf, start, TestServer, url } from "../../support/test-server.ts";

const REPLY = `_GR_.${hash6("B")}.dddddd._INBOX.1`;
const GATEWAY = { remotes: [{ name: "B", urls: [url("b", 7222)] }] };
const LOGIN = { user: "a", pass: "a" };

/** A server with a peer that gets requests without their prefix: a hub those of the region B, and a route
 *  those of a leaf node. `connect` returns that peer. `tell` sends lines such as "+a" as interest of the
 *  requester, and `ask` sends its request. */
function world(by: "hub" | "route") {
  const options = by === "hub" ? { leaf: { remotes: [{ account: "ACC" }] } } : { leaf: {}, route: {} };
  const server = new TestServer({ ...options, gateway: GATEWAY });
  server.core.start(server.now);
  const requester = by === "hub" ? regionOf(server) : leafOf(server);
  const connect = (readableBytes = Number.POSITIVE_INFINITY): Peer<Session> => {
    const peer = by === "hub" ? server.rawHub() : server.rawRoute();
    if (by === "hub") peer.send(leafInfoOf("h"));
    peer.readableBytes = readableBytes;
    if (by === "hub") peer.send(leafInfoOf("h", { connect_info: true, remote_account: "ACC" }));
    // A route that knows no clusters of leaf nodes gets their interest on the same lines as a reply.
    else
      peer.send(
        'CONNECT {"name":"NX","cluster":"A"}',
        routeInfoOf("X", { lnoc: false, lnocu: false, ln: false }),
      );
    return peer;
  };
  return { server, connect, ...requester };
}

function regionOf(server: TestServer) {
  const [outbound, inbound] = [server.outbound("B"), server.inbound("B")];
  outbound.send(start("B", "ACC"), complete("B", "ACC"));
  return {
    tell: (...lines: string[]) => outbound.send(...lines.map((line) => `RS${line[0]} ACC ${line.slice(1)}`)),
    ask: () => inbound.send(`RMSG ACC svc ${REPLY} 0\r\n`),
  };
}

function leafOf(server: TestServer) {
  const spoke = server.spoke("edge", LOGIN);
  return {
    tell: (...lines: string[]) => spoke.send(...lines.map((line) => `LS${line[0]} ${line.slice(1)}`)),
    ask: () => spoke.send(`LMSG svc ${REPLY} 0\r\n`),
  };
}

/** The signs of the plain lines about a subject, such as "+-". */
function signs(peer: Peer<Session>, subject: string): string {
  const lines = peer.received().filter((line) => /^[LR]S[+-] /.test(line) && line.endsWith(` ${subject}`));
  return lines.map((line) => line[2]).join("");
}

for (const by of ["hub", "route"] as const) {
  test.each(["before", "behind"])(`a ${by} gets reply interest once if it comes %s the request`, (when) => {
    const { server, tell, ask, connect } = world(by);
    const peer = connect();
    peer.send(by === "hub" ? "LS+ svc" : "RS+ ACC svc");
    if (when === "behind") ask();
    tell("+_INBOX.1");
    ask();
    server.wait(5_000);
    expect(signs(peer, "_INBOX.1")).toBe("+");
    tell("-_INBOX.1");
    expect(signs(peer, "_INBOX.1")).toBe("-");
  });

  test(`a ${by} is sent interest in a reply subject again if that interest ends and returns`, () => {
    const { tell, ask, connect } = world(by);
    const peer = connect();
    peer.send(by === "hub" ? "LS+ svc" : "RS+ ACC svc");
    ask();
    tell("+_INBOX.1", "-_INBOX.1", "+_INBOX.1");
    expect(signs(peer, "_INBOX.1")).toBe("+-+");
  });

  test(`a ${by} is sent interest in a subject once, even if several peers have that interest`, () => {
    const { server, tell, connect } = world(by);
    tell("+a");
    server.client(LOGIN).send("SUB a 1", "SUB a q 2");
    expect(signs(connect(), "a")).toBe("+");
  });

  test(`a ${by} is sent interest once if it is added during the snapshot`, () => {
    const { tell, connect } = world(by);
    tell(...Array.from({ length: 20_000 }, (_, i) => `+subject.${i}`));
    const peer = connect(10_000);
    tell("+new", "+back", "-back", "+back");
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

test("a hub that sends new permissions receives interest only in the newly allowed subjects", () => {
  const { tell, connect } = world("hub");
  const peer = connect();
  const allow = (...subjects: string[]) => peer.send(leafInfoOf("h", { import: { allow: subjects } }));
  allow("old", "gone");
  tell("+old", "+new", "+gone");
  peer.received();
  allow("old", "new");
  expect(peer.received().filter((line) => /^LS. [a-z]+$/.test(line))).toEqual(["LS+ new", "LS- gone"]);
});

/** Enough interest for several slices. */
const MANY = Array.from({ length: 10_000 }, (_, i) => `many.${i}.${"x".repeat(50)}`);
const ADD_MANY = MANY.map((subject) => `+${subject}`);

/** How often the hub counts each subject after these lines. LS- removes only one count. */
function countsAfter(lines: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const line of lines) {
    const [, sign, subject = ""] = /^LS([+-]) ([a-z]\S*)$/.exec(line) ?? [];
    const count = (counts.get(subject) ?? 0) + (sign === "+" ? 1 : -1);
    if (count > 0) counts.set(subject, count);
    else counts.delete(subject);
  }
  return counts;
}

/** A hub that has restricted its imports to `many.>` while our snapshot is in progress. */
function restrictingHub() {
  const { server, tell, connect } = world("hub");
  tell("+other", ...ADD_MANY);
  const peer = connect(10_000);
  peer.send(leafInfoOf("h", { import: { allow: ["many.>"] }, export: { allow: ["old"] } }));
  expect(peer.session.isSnapshotSent).toBe(false);
  return { server, peer };
}

test("a hub that sends its first permissions during a snapshot gets each allowed subject once", () => {
  const { peer } = restrictingHub();
  peer.resumeReading();
  expect(countsAfter(peer.received())).toEqual(new Map(MANY.map((subject) => [subject, 1])));
});

test("a hub's new exports apply at once during a snapshot, which is not repeated", () => {
  const { server, peer } = restrictingHub();
  peer.send(leafInfoOf("h", { import: { allow: ["many.>"] }, export: { allow: ["new"] } }), "LS+ new");
  peer.resumeReading();
  expect(countsAfter(peer.received())).toEqual(new Map(MANY.map((subject) => [subject, 1])));
  server.client(LOGIN).send("PUB new 0\r\n");
  expect(peer.received()).toContain("LMSG new 0");
});

test("a hub that changes its imports again during a snapshot is dialed again", () => {
  const { server, peer } = restrictingHub();
  peer.send(leafInfoOf("h", { import: { allow: ["many.>", "other"] } }));
  peer.resumeReading();
  expect(peer.session.closing).toBe("Configuration Changed");
  server.wait(3_000);
  expect(server.leafDials.length).toBe(1);
});

test("a hub keeps no interest that ends while we still withdraw what its new permissions deny", () => {
  const { tell, connect } = world("hub");
  tell(...ADD_MANY);
  const peer = connect();
  peer.readableBytes = 0;
  peer.send(leafInfoOf("h", { import: { allow: ["other"] } }));
  expect(peer.session.isSnapshotSent).toBe(false);
  tell(...MANY.map((subject) => `-${subject}`));
  peer.resumeReading();
  expect(countsAfter(peer.received()).size).toBe(0);
});

test.each([
  ["after", Number.POSITIVE_INFINITY],
  ["during", 10_000],
])("a region that reconnects %s a hub's snapshot causes no duplicate interest", (_, readableBytes) => {
  const { server, tell, connect } = world("hub");
  tell(...ADD_MANY);
  const peer = connect(readableBytes);
  for (const leaf of server.core.leafs!.all) leaf.sendLoopSubjectsAgain();
  peer.resumeReading();
  expect(countsAfter(peer.received())).toEqual(new Map(MANY.map((subject) => [subject, 1])));
});

test("a route's response returns to the leaf node with its prefix, and the interest in the reply ends", () => {
  const { server, connect } = world("route");
  const [route, spoke] = [connect(), server.spoke("asker", LOGIN)];
  route.send("RS+ ACC svc");
  for (const peer of [route, spoke]) peer.received();
  spoke.send(`LMSG svc ${REPLY} 1\r\nx`);
  expect(route.received()).toEqual(["RS+ ACC _INBOX.1", "RMSG ACC svc _INBOX.1 1", "x"]);
  route.send("RMSG ACC _INBOX.1 1\r\ny");
  expect(spoke.received()).toEqual([`LMSG ${REPLY} 1`, "y"]);
  server.wait(5_000);
  expect(signs(route, "_INBOX.1")).toBe("-");
});
