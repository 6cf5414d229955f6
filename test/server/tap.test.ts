// A tap shows the traffic of a connection without changing it, respects its limits, and leaves nothing
// behind.

import { describe, expect, test } from "bun:test";
import { Tap, type TapEnd, type TapOptions } from "../../src/server/tap.ts";
import type { TapEvent } from "../../src/server/tap-events.ts";
import { Egress } from "../../src/wan/queueing/egress.ts";
import { complete, start, TestServer } from "../support/test-server.ts";

const ALL: TapOptions = {
  link: "",
  account: null,
  subject: null,
  limit: 1_000,
  ratePerSecond: 1_000,
  millis: 60_000,
};

/** The output of a tap as short lines. */
class Told {
  readonly lines: string[] = [];
  readonly payloads: string[] = [];
  dropped = 0;
  end: { why: TapEnd; shown: number; dropped: number } | null = null;
  tap: Tap | null;
  /** The reader accepts no more data. */
  isFull = false;

  constructor(server: TestServer, options: Partial<TapOptions>) {
    this.tap = Tap.open(
      server.core,
      { ...ALL, ...options },
      {
        event: (_link, _at, event) => {
          if (this.isFull) return false;
          this.lines.push(short(event));
          if (event.payload !== undefined) this.payloads.push(new TextDecoder().decode(event.payload));
          return true;
        },
        dropped: (count) => {
          this.dropped += count;
        },
        ended: (why, shown, dropped) => {
          this.end = { why, shown, dropped };
        },
      },
    );
  }
}

function short({ dir, verb, account, subject, args, reply, queues, size }: TapEvent): string {
  if (args !== undefined) return [dir, verb, args].filter((word) => word !== "").join(" ");
  const more = [reply ?? "", ...(queues ?? [])].filter((word) => word !== "");
  return [dir, verb, account, subject, ...more, String(size)].join(" ");
}

describe("a tap", () => {
  test("shows both directions of a client's connection, and does not change what the peer receives", () => {
    const [server, plain] = [new TestServer(), new TestServer()];
    const heard = [server, plain].map((each) => {
      const client = each.client({ name: "mine", user: "a", pass: "a" });
      const other = each.client({ user: "a", pass: "a" });
      const told = each === server ? new Told(each, { link: "mine" }) : null;
      client.send("SUB foo.* 7");
      client.send("PUB foo.a reply.x 5\r\nhello");
      client.send("PING");
      other.send("HPUB foo.b 12 15\r\nNATS/1.0\r\n\r\nabc");
      client.send('CONNECT {"user":"a","pass":"sesame","verbose":false}');
      return { told, bytes: client.receivedRaw() };
    });
    const { told } = heard[0]!;
    expect(heard[0]!.bytes).toBe(heard[1]!.bytes);
    expect(told!.lines).toEqual([
      "in SUB foo.* 7",
      "in PUB ACC foo.a reply.x 5",
      "out MSG ACC foo.a reply.x 5",
      "in PING",
      "out PONG",
      "out HMSG ACC foo.b 15",
      "in CONNECT …",
      "out -ERR 'Authorization Violation'",
    ]);
    expect(told!.payloads).toEqual(["hello", "hello", "NATS/1.0\r\n\r\nabc"]);
  });

  test("shows both connections of a gateway by its name, with queue groups and interest", () => {
    const server = new TestServer({ gateway: { remotes: [] } });
    const out = server.outbound("B");
    const into = server.inbound("B");
    into.receivedRaw();
    const told = new Told(server, { link: "B" });
    expect(told.tap!.links).toEqual([
      expect.stringMatching(/^gid:\d+ outbound B$/),
      expect.stringMatching(/^gid:\d+ inbound B$/),
    ]);
    const client = server.client({ user: "a", pass: "a" });
    client.send("SUB want.> 1");
    out.send("RS+ ACC job workers 1", "RS+ ACC plain");
    client.send("PUB job r 2\r\nhi");
    into.send("RMSG ACC want.x 3\r\nabc");
    expect(told.lines).toEqual(
      expect.arrayContaining([
        "in RS+ ACC job workers 1",
        "in RS+ ACC plain",
        expect.stringMatching(/^out RMSG ACC job (?:_GR_\.\S+\.)?r workers 2$/),
        "in RMSG ACC want.x 3",
      ]),
    );
    expect(told.lines.some((line) => line.startsWith("out RS+ ACC want.>"))).toBe(true);
  });

  test("shows the uncompressed lines of a compressed leaf node", () => {
    const server = new TestServer({
      leaf: { listen: { compression: { mode: "s2_fast", rttThresholdsMillis: [10, 50, 100] } } },
    });
    const leaf = server.rawLeaf();
    leaf.received();
    leaf.session.egress.pendingMax = 1 << 20;
    const spoke = server.spoke("EDGE");
    const told = new Told(server, { link: "EDGE" });
    spoke.send("LS+ foo");
    const client = server.client();
    client.send("PUB foo 2\r\nhi");
    expect(told.lines).toEqual(expect.arrayContaining(["in LS+ foo", "out LMSG $G foo 2"]));
  });

  test("filters messages and interest by account and subject", () => {
    const server = new TestServer({ gateway: { remotes: [] } });
    const out = server.outbound("B");
    const told = new Told(server, { link: "B", account: "ACC", subject: "a.>" });
    out.send(start("B", "ACC"), "RS+ ACC a.*", "RS+ ACC b", complete("B", "ACC"), "RS+ ACC2 a.x", "PING");
    const [client, other] = [
      server.client({ user: "a", pass: "a" }),
      server.client({ user: "b", pass: "b" }),
    ];
    client.send("PUB a.x 1\r\n1", "PUB b 1\r\n2");
    other.send("PUB a.x 1\r\n3");
    expect(told.lines).toEqual(["in RS+ ACC a.*", "out RMSG ACC a.x 1"]);
  });
});

describe("limits of a tap", () => {
  test("end it after a number of lines, and the connection continues as before", () => {
    const server = new TestServer();
    const client = server.client({ name: "mine" });
    const told = new Told(server, { link: `cid:${client.session.id}`, limit: 2 });
    expect(client.session.isObserved).toBe(true);
    client.send("PING", "PING");
    expect(told.end).toEqual({ why: "limit", shown: 2, dropped: 0 });
    expect(client.session.isObserved).toBe(false);
    expect(client.session.egress.mark).toBe(Egress.prototype.mark);
    expect(client.session.egress.reserve).toBe(Egress.prototype.reserve);
    client.send("PING");
    expect(told.lines).toHaveLength(2);
    expect(new Told(server, { link: "mine" }).tap).not.toBeNull();
  });

  test("drop and count lines over the rate, and lines that the reader does not accept", () => {
    const server = new TestServer();
    const client = server.client({ name: "mine" });
    const told = new Told(server, { link: "mine", ratePerSecond: 10 });
    client.send(...Array.from({ length: 30 }, () => "PING"));
    expect(told.lines).toHaveLength(10);
    told.tap!.tick(server.now);
    expect(told.dropped).toBe(50);
    server.wait(1_000);
    told.isFull = true;
    client.send("PING");
    told.tap!.end("stopped");
    expect(told.end).toEqual({ why: "stopped", shown: 10, dropped: 52 });
  });

  test("end it after a time, or when its connection closes", () => {
    const server = new TestServer();
    const client = server.client({ name: "mine" });
    const timed = new Told(server, { link: "mine", millis: 5_000 });
    timed.tap!.tick(server.now + 4_999);
    expect(timed.end).toBeNull();
    timed.tap!.tick(server.now + 5_000);
    expect(timed.end).toMatchObject({ why: "time" });
    const closed = new Told(server, { link: "mine" });
    client.disconnect();
    closed.tap!.tick(server.now);
    expect(closed.end).toMatchObject({ why: "links closed" });
  });

  test("allow no tap of an unknown connection, or of one that already has a tap", () => {
    const server = new TestServer();
    const client = server.client({ name: "mine" });
    const { id } = client.session;
    for (const link of ["nobody", "999", `lid:${id}`, `gid:${id}`]) {
      expect([link, new Told(server, { link }).tap]).toEqual([link, null]);
    }
    const first = new Told(server, { link: String(id) });
    expect(new Told(server, { link: "mine" }).tap).toBeNull();
    first.tap!.end("stopped");
    expect(new Told(server, { link: "mine" }).tap).not.toBeNull();
  });
});
