// A JetStream consumer in a leaf node delivers to a peer whose resumable link has lost its connection.

import { describe, expect, test } from "bun:test";
import type { Session } from "../../../src/connection/session/session.ts";
import { makeResumable } from "../../support/resumable-session.ts";
import { complete, start, TestServer } from "../../support/test-server.ts";

const ACK = "$JS.ACK.ORDERS.A.1.1.1.1.0";
const SUBSCRIPTIONS = ["inbox.*", "inbox.a", "news"];

function connect(server: TestServer, kind: "region" | "leaf node", name: string, subjects: string[]) {
  const line = (sign: string, subject: string) =>
    kind === "region" ? `RS${sign} $G ${subject}` : `LS${sign} ${subject}`;
  const lines = subjects.map((subject) => line("+", subject));
  const peer = kind === "region" ? server.outbound(name) : server.spoke(name);
  peer.send(...(kind === "region" ? [start(name, "$G"), ...lines, complete(name, "$G")] : lines));
  return { peer, line };
}

describe.each(["region", "leaf node"] as const)("a disconnected %s", (kind) => {
  function outage(why = "Read Error", subjects = SUBSCRIPTIONS) {
    const server = new TestServer({ fastPath: true });
    const { peer, line } = connect(server, kind, "FAR", subjects);
    const cluster = server.spoke("CLUSTER");
    const changes = (): string[] => {
      server.wait(1);
      return cluster
        .received()
        .filter((each) => each.startsWith("LS"))
        .sort();
    };
    const send = (subject: string, reply = ACK): string[] => {
      for (let i = 0; i < 4; i++) cluster.send(`LMSG ${subject} ${reply} 2\r\nhi`);
      return changes();
    };
    send("inbox.a");
    makeResumable(peer.session);
    peer.session.linkPaused(why, server.now);
    server.wait(1_100);
    const resume = (): string[] => {
      peer.session.linkResumed(server.now);
      return changes();
    };
    return { server, peer, line, changes, send, resume };
  }

  test("loses the subscriptions that match a delivery, until its link resumes", () => {
    const { send, resume } = outage();
    expect(send("news", "reply")).toEqual([]);
    expect(send("inbox.a")).toEqual(["LS- inbox.*", "LS- inbox.a"]);
    expect(resume()).toEqual(["LS+ inbox.*", "LS+ inbox.a"]);
    expect(send("inbox.a")).toEqual([]);
  });

  test.each<[string, (session: Session, now: number) => void, (session: Session, now: number) => void]>([
    [
      "reset",
      (session, now) => session.linkPaused("Read Error", now),
      (session, now) => session.linkResumed(now),
    ],
    ["silence", (session) => session.linkOverdue(true), (session) => session.linkOverdue(false)],
  ])("gets what a stream has stored during a %s as live traffic", (_, begin, end) => {
    const server = new TestServer();
    const { peer } = connect(server, kind, "FAR", SUBSCRIPTIONS);
    const cluster = server.spoke("CLUSTER");
    makeResumable(peer.session);
    begin(peer.session, server.now);
    const storedAt = BigInt(Math.round(server.core.dateOf(server.now) + 1_000)) * 1_000_000n;
    server.wait(8_000);
    end(peer.session, server.now);
    peer.received();
    peer.readableBytes = 0;
    const body = `1000\r\n${".".repeat(1_000)}`;
    for (let i = 0; i < 600; i++) cluster.send(`LMSG news ${body}`);
    for (let i = 0; i < 600; i++) cluster.send(`LMSG inbox.a $JS.ACK.ORDERS.A.1.1.1.${storedAt}.999 ${body}`);
    server.wait(200);
    peer.resumeReading(600_000);
    // Two live flows get equal shares. Catch-up traffic would get an eighth, which is fewer than 75 messages.
    expect(peer.received().filter((line) => line.includes("inbox.a")).length).toBeGreaterThan(200);
  });

  test("loses its members of a deliver group", () => {
    const { send, resume } = outage("Read Error", ["jobs crew 1"]);
    expect(send("jobs", `+ ${ACK} crew`)).toEqual(["LS- jobs crew"]);
    expect(resume()).toEqual(["LS+ jobs crew 1"]);
  });

  test("does not keep a deliver group alive together with another disconnected peer", () => {
    const { server, send } = outage("Read Error", ["jobs crew 1"]);
    const { session } = connect(server, kind, "NEAR", ["jobs crew 1"]).peer;
    makeResumable(session);
    session.linkPaused("Read Error", server.now);
    server.wait(1_100);
    expect(send("jobs", `+ ${ACK} crew`)).toContain("LS- jobs crew");
  });

  test("keeps its subscriptions in a silent outage, for as long as gateways stay connected", () => {
    const { server, send } = outage("Stale Connection");
    server.wait(20_000);
    expect(send("inbox.a")).toEqual([]);
    server.wait(15_000);
    expect(send("inbox.a")).toEqual(["LS- inbox.*", "LS- inbox.a"]);
  });

  test("loses its subscriptions even after a late line from the old connection", () => {
    const { server, peer, line, send } = outage();
    peer.send(line("-", "news"));
    server.wait(1_100);
    expect(send("inbox.a")).toEqual(["LS- inbox.*", "LS- inbox.a", "LS- news"]);
  });

  test("does not affect another peer's subscription to the same subject", () => {
    const { server, send, resume } = outage();
    connect(server, kind, "NEAR", ["inbox.a"]);
    expect(send("inbox.a")).toEqual(["LS- inbox.*"]);
    expect(resume()).toEqual(["LS+ inbox.*"]);
  });

  test("can end a withdrawn subscription in its first line after the outage", () => {
    const { server, peer, line, send, resume } = outage();
    send("inbox.a");
    peer.send(line("-", "inbox.a"));
    resume();
    peer.received();
    server.client().send("PUB inbox.b 0\r\n");
    peer.send(line("-", "inbox.*"));
    server.client().send("PUB inbox.a 0\r\n");
    expect(peer.received().filter((each) => each.includes("MSG"))).toEqual([
      expect.stringContaining("inbox.b"),
    ]);
  });

  test("withdraws nothing twice if its link ends", () => {
    const { server, peer, changes, send } = outage();
    send("inbox.a");
    peer.disconnect();
    while (server.core.cleanup.step());
    expect(changes()).toEqual(["LS- news"]);
  });
});

describe("a leaf node whose inbox has been withdrawn", () => {
  function withdrawn() {
    const server = new TestServer();
    const [edge, cluster] = [server.spoke("EDGE"), server.spoke("CLUSTER")];
    edge.send("LS+ inbox", "LS+ news");
    makeResumable(edge.session);
    edge.session.linkPaused("Read Error", server.now);
    server.wait(1_100);
    cluster.send("LS+ service", `LMSG inbox ${ACK} 2\r\nhi`);
    cluster.received();
    return { server, edge, cluster };
  }

  test("gets the subscription back before its first request is forwarded", () => {
    const { edge, cluster } = withdrawn();
    edge.send("LMSG service inbox 2\r\nhi");
    expect(cluster.received()).toEqual(["LS+ inbox", "LMSG service inbox 2", "hi"]);
  });

  test("is disconnected if the subscription no longer fits its limit", () => {
    const { server, edge } = withdrawn();
    edge.session["grant"]({ interestMax: 1 });
    edge.session.linkResumed(server.now);
    expect(edge.session.closing).toBe("Maximum Subscriptions Exceeded");
  });
});

test("a leaf node can change the size of a queue group in its first line after an outage", () => {
  const server = new TestServer();
  const [edge, other] = [server.spoke("EDGE"), server.spoke("OTHER")];
  edge.send("LS+ jobs crew 3");
  makeResumable(edge.session);
  edge.session.linkPaused("Read Error", server.now);
  server.wait(1_100);
  edge.send("LS+ jobs crew 5");
  edge.session.linkResumed(server.now);
  server.wait(2_000);
  expect(other.received().findLast((line) => line.includes("jobs"))).toBe("LS+ jobs crew 5");
});
