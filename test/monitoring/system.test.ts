// Responses and events of Isthmus in the system account, in virtual time. Nothing is created without
// interest in it, every request ends in a response or none, and too many at once are refused.

import { describe, expect, test } from "bun:test";
import { SeededRandom } from "../../src/lib/random.ts";
import type { Connz } from "../../src/monitoring/api/shapes/clients.ts";
import { runAtOnce } from "../../src/monitoring/query/slices.ts";
import { OtherServers } from "../../src/monitoring/system-account/other-servers.ts";
import { SystemService } from "../../src/monitoring/system-account/service.ts";
import type { ClientSession } from "../../src/router/client/session.ts";
import type { Peer } from "../support/peer.ts";
import { complete, start, TestServer, type TestServerOptions, url } from "../support/test-server.ts";
import { MonitoredInstance } from "./support.ts";

const SYS = { user: "s", pass: "s" };

/** A server connected to the system account; `works` counts how often its state was read. */
class Speaking {
  readonly server: TestServer;
  readonly client: Peer<ClientSession>;
  readonly service: SystemService;
  works = 0;
  /** Work that is delayed until there is time. */
  readonly waiting: (() => void)[] = [];
  /** The tenant of each piece of work that was deferred. */
  readonly tenants: (string | undefined)[] = [];
  busy = false;
  full = false;

  constructor(options: TestServerOptions = {}) {
    this.server = new TestServer(options);
    const { source } = new MonitoredInstance();
    this.service = new SystemService({
      source: { ...source, core: this.server.core, running: () => this.#running(source.running()) },
      listener: () => ({ host: "", port: 0, basePath: "", requests: new Map() }),
      defer: (work, tenant) => {
        this.tenants.push(tenant);
        if (this.full) return false;
        if (this.busy) this.waiting.push(() => runAtOnce(work()));
        else runAtOnce(work());
        return true;
      },
    });
    this.client = this.server.client(SYS);
    this.client.send("SUB in.* 1");
    this.client.received();
    this.works = 0;
  }

  #running<F>(running: F): F {
    this.works++;
    return running;
  }

  /** The JSON responses of the responses. */
  asks(subject: string, body: string | Uint8Array = ""): Record<string, unknown>[] {
    const payload = Buffer.from(body);
    this.client.send(`PUB ${subject} in.1 ${payload.length}\r\n${payload.toString("latin1")}`);
    return this.hears();
  }

  hears(): Record<string, unknown>[] {
    return this.client
      .received()
      .filter((line) => line.startsWith("{"))
      .map((line) => JSON.parse(line));
  }
}

const id = (what: string) =>
  `$SYS.REQ.SERVER.NISTHMUSISTHMUSISTHMUSISTHMUSISTHMUSISTHMUSISTHMUSISTHMA.${what}`;

describe("events", () => {
  test("are not created without subscribers", () => {
    const speaking = new Speaking();
    const { server: isthmus } = speaking;
    for (let i = 0; i < 50; i++) {
      const client = isthmus.client({ user: "a", pass: "a" });
      isthmus.wait(1);
      client.disconnect();
      isthmus.rawClient().send('CONNECT {"user":"a","pass":"wrong"}');
    }
    isthmus.spoke("one", { user: "a", pass: "a" });
    isthmus.wait(60_000);
    expect(speaking.works).toBe(0);
  });

  test("of an account's connections are sent at once when their number changes, and counted in full once a second", () => {
    const speaking = new Speaking();
    const { server: isthmus, client } = speaking;
    const counts = () => speaking.hears().map(({ conns }) => conns);
    client.send("SUB $SYS.ACCOUNT.ACC.SERVER.CONNS 2");
    const peers = [1, 2, 3].map(() => isthmus.client({ user: "a", pass: "a" }));
    peers[0]!.send("PUB a 1", "x");
    for (let i = 0; i < 9; i++) isthmus.wait(100);
    expect(counts()).toEqual([3]);
    for (const peer of peers) peer.disconnect();
    isthmus.settle();
    expect(speaking.hears()).toMatchObject(
      [2, 1, 0].map((conns) => ({ conns, total_conns: conns, received: { msgs: 1 } })),
    );
    for (let i = 0; i < 12; i++) isthmus.wait(100);
    expect(counts()).toEqual([0]);
    // No connections are left for events.
    for (let i = 0; i < 400; i++) isthmus.wait(100);
    expect(speaking.hears()).toEqual([]);
  });

  test("of connections say 0 in lame duck mode, before any client has moved", () => {
    const speaking = new Speaking();
    const { server: isthmus, client } = speaking;
    const counts = () => speaking.hears().map(({ conns }) => conns);
    client.send("SUB $SYS.ACCOUNT.ACC.SERVER.CONNS 2");
    const peers = [1, 2, 3].map(() => isthmus.client({ user: "a", pass: "a" }));
    isthmus.wait(100);
    expect(counts()).toEqual([3]);
    speaking.service.lameDuck();
    isthmus.settle();
    expect(counts()).toEqual([0]);
    peers[0]!.disconnect();
    for (let i = 0; i < 400; i++) isthmus.wait(100);
    expect(new Set(counts())).toEqual(new Set([0]));
    expect(speaking.asks("$SYS.REQ.ACCOUNT.ACC.CONNS")).toEqual([]);
  });

  test("of connections are repeated each half minute while there are any", () => {
    const speaking = new Speaking();
    speaking.client.send("SUB $SYS.SERVER.ACCOUNT.ACC.CONNS 2");
    speaking.server.client({ user: "a", pass: "a" });
    for (let i = 0; i < 700; i++) speaking.server.wait(100);
    expect(speaking.hears().map(({ conns }) => conns)).toEqual([1, 1, 1]);
  });

  test("have the dates of the wall clock", () => {
    const speaking = new Speaking();
    const { server: isthmus, client } = speaking;
    client.send("SUB $SYS.ACCOUNT.*.CONNECT 2\r\nSUB $SYS.ACCOUNT.*.DISCONNECT 3");
    isthmus.dateAhead = 86_400_000;
    isthmus.client({ user: "a", pass: "a" }).disconnect();
    isthmus.settle();
    const events = speaking.hears();
    const dates = JSON.stringify(events).match(/\d{4}-\d\d-\d\dT[^"]+/g) ?? [];
    expect([events.length, dates.length]).toEqual([3, 10]);
    for (const date of dates)
      expect(Math.abs(Date.parse(date) - isthmus.now - isthmus.dateAhead)).toBeLessThan(1_000);
  });
});

describe("STATSZ", () => {
  test("is sent often at first, and then every ten seconds", () => {
    const speaking = new Speaking();
    const { server: isthmus, client } = speaking;
    client.send("SUB $SYS.SERVER.*.STATSZ 2");
    const at: number[] = [];
    const began = isthmus.now;
    for (let i = 0; i < 400; i++) {
      isthmus.wait(100);
      if (speaking.hears().length > 0) at.push((isthmus.now - began) / 1_000);
    }
    const gaps = at.map((time, i) => time - (at[i - 1] ?? 0));
    expect(gaps[0]!).toBeLessThan(0.5);
    expect(gaps.slice(-2).map(Math.round)).toEqual([10, 10]);
    expect(gaps.every((gap, i) => i < 2 || gap >= gaps[i - 1]! - 0.2)).toBe(true);
  });

  test("is sent again when another server appears, and counts the active servers", () => {
    const speaking = new Speaking();
    const { server: isthmus } = speaking;
    const servers = (): unknown =>
      (speaking.asks(id("STATSZ"))[0]!["statsz"] as Record<string, unknown>)["active_servers"];
    expect(servers()).toBe(1);
    const other = isthmus.client(SYS);
    const says = (server: string, what: string, body: string) =>
      other.send(`PUB $SYS.SERVER.${server}.${what} ${body.length}\r\n${body}`);
    for (const server of ["N1", "N2"]) says(server, "STATSZ", JSON.stringify({ server: { id: server } }));
    expect(servers()).toBe(3);
    says("N1", "SHUTDOWN", "{}");
    expect(servers()).toBe(2);
    // Invalid messages count for no server, and a server that stops sending is removed.
    for (const body of ["", "x", "{}", "[]", "null", '{"server":1}', '{"server":{"id":""}}'])
      says("N3", "STATSZ", body);
    expect(servers()).toBe(2);
    for (let i = 0; i < 160; i++) isthmus.wait(1_000);
    expect(servers()).toBe(1);
  });
});

describe("requests", () => {
  test("without a reply subject are ignored", () => {
    const speaking = new Speaking();
    for (const what of ["VARZ", "CONNZ", "IDZ", "NOTHING"]) speaking.client.send(`PUB ${id(what)} 0\r\n`);
    expect(speaking.works).toBe(0);
  });

  test("wait until messages leave time, and too many are rejected", () => {
    const speaking = new Speaking();
    speaking.busy = true;
    expect(speaking.asks(id("VARZ"))).toEqual([]);
    for (const work of speaking.waiting.splice(0)) work();
    speaking.server.settle();
    expect(speaking.hears()).toHaveLength(1);
    speaking.full = true;
    expect(speaking.asks(id("VARZ"))[0]!["error"]).toEqual({ code: 503, description: "too many requests" });
    expect(speaking.server.core.system.refusedRequests).toBe(1);
  });

  test("of a tenant are charged to its account, whatever its headers claim", () => {
    const speaking = new Speaking();
    const header = 'NATS/1.0\r\nNats-Request-Info: {"acc":"SYS"}\r\n\r\n';
    const tenant = speaking.server.client({ user: "a", pass: "a", headers: true });
    speaking.tenants.length = 0;
    tenant.send("PUB $SYS.REQ.ACCOUNT.PING.STATZ in 0", "");
    tenant.send(`HPUB $SYS.REQ.SERVER.PING.CONNZ in ${header.length} ${header.length}`, header);
    speaking.asks("$SYS.REQ.ACCOUNT.ACC.CONNZ");
    expect(speaking.tenants).toEqual(["ACC", "ACC", undefined]);
  });

  test("of a tenant get no response of more than 8 MiB, and a list of long subjects is truncated", () => {
    const speaking = new Speaking();
    const tenant = speaking.server.client({ user: "a", pass: "a" });
    for (let i = 0; i < 4_000; i++) tenant.send(`SUB ${String(i).padEnd(4_000, "x")} ${i}`);
    const body = '{"subscriptions":true}';
    tenant.send("SUB in in", `PUB $SYS.REQ.ACCOUNT.PING.CONNZ in ${body.length}`, body);
    expect(tenant.receivedRaw().slice(0, 1_000)).toContain("the response has more than 8 MiB");
    const { data } = speaking.asks("$SYS.REQ.ACCOUNT.ACC.CONNZ", body)[0] as { data: Connz };
    const { subscriptions_list: listed, subscriptions_truncated: isTruncated } = data.connections![0]!;
    expect([listed!.length, isTruncated]).toEqual([3_200, true]);
  });

  test("of a tenant in another region cannot fill the system account's backlog on a congested link", () => {
    const gateway = { remotes: [{ name: "us", urls: [url("us")] }] };
    const speaking = new Speaking({ backlogBytesMax: 1_000_000, gateway });
    const { server } = speaking;
    server.core.start(server.now);
    const [inbound, us] = [server.inbound("us"), server.outbound("us")];
    us.send(start("us", "$SYS"), "RS+ $SYS _R_.abcdef.>", "RS+ $SYS admin", complete("us", "$SYS"));
    us.readableBytes = 0;
    const tenant = server.client({ user: "a", pass: "a" });
    for (let i = 0; i < 100; i++) tenant.send(`SUB ${String(i).padEnd(100, "x")} ${i}`);
    const header = 'NATS/1.0\r\nNats-Request-Info: {"acc":"ACC"}\r\n\r\n';
    const payload = `${header}{"subscriptions":true}`;
    const line = `HMSG $SYS $SYS.REQ.ACCOUNT.ACC.CONNZ _R_.abcdef.ghijkl ${header.length} ${payload.length}`;
    for (let i = 0; i < 200; i++, server.wait(10)) inbound.send(line, payload);
    inbound.send(`RMSG $SYS ${id("VARZ")} admin 0`, "");
    tenant.send("SUB in in", "PUB $SYS.REQ.ACCOUNT.PING.STATZ in 0", "");
    expect(tenant.receivedRaw()).toContain("account_statz");
    us.resumeReading();
    const received = us.receivedRaw();
    expect([received.includes("RMSG $SYS admin"), server.dropped]).toEqual([true, 0]);
    expect(received.match(/RMSG \$SYS _R_/g)!.length + server.core.system.refusedRequests).toBe(200);
  });

  test("of a tenant in another region are answered while the link to a third region is congested", () => {
    const gateway = { remotes: ["us", "ap"].map((name) => ({ name, urls: [url(name)] })) };
    const { server } = new Speaking({ backlogBytesMax: 1_000_000, gateway });
    server.core.start(server.now);
    const regionOf = (name: string) => {
      const [inbound, outbound] = [server.inbound(name), server.outbound(name)];
      outbound.send(start(name, "$SYS"), `RS+ $SYS _R_.${name}.>`, complete(name, "$SYS"));
      return { name, inbound, outbound };
    };
    const [us, ap] = [regionOf("us"), regionOf("ap")];
    const header = 'NATS/1.0\r\nNats-Request-Info: {"acc":"ACC"}\r\n\r\n';
    const ask = ({ name, inbound }: typeof us, count: number): void => {
      const line = `HMSG $SYS $SYS.REQ.ACCOUNT.ACC.CONNZ _R_.${name}.a ${header.length} ${header.length}`;
      for (let i = 0; i < count; i++, server.wait(10)) inbound.send(line, header);
    };
    us.outbound.readableBytes = 0;
    ask(us, 300);
    expect(server.core.system.refusedRequests).toBeGreaterThan(0);
    ask(ap, 10);
    expect(ap.outbound.receivedRaw().match(/RMSG \$SYS _R_/g) ?? []).toHaveLength(10);
    // Once the second link is congested too, it gets hardly any backlog of its own.
    ap.outbound.readableBytes = 0;
    ask(ap, 300);
    expect(ap.outbound.session.egress.pendingBytes).toBeWithin(1, 5_000);
  });

  test("with any body get at most one response, and change nothing", () => {
    const speaking = new Speaking();
    const { server: isthmus } = speaking;
    const victim = isthmus.client({ user: "a", pass: "a" });
    const random = new SeededRandom(11);
    const bodies: (string | Uint8Array)[] = [
      "[".repeat(30_000),
      `{"server_name":"${"x".repeat(60_000)}"}`,
      `{"tags":[${'"a",'.repeat(9_000)}"a"]}`,
      '{"__proto__":{"limit":1},"constructor":1}',
      '{"limit":1e308,"offset":-1e9}',
      '{"offset":9007199254740993}',
      '{"cid":-0,"state":99}',
      '{"LIMIT":1,"Sort":"cid"}',
      "\u0000",
      '"',
      "'",
      " ",
      "nul",
      "{]",
    ];
    for (let i = 0; i < 200; i++)
      bodies.push(Uint8Array.from({ length: random.uint32() % 40 }, () => 0x20 + (random.uint32() % 0x5e)));
    const names = [
      "VARZ",
      "CONNZ",
      "SUBSZ",
      "GATEWAYZ",
      "LEAFZ",
      "ACCOUNTZ",
      "HEALTHZ",
      "STATSZ",
      "PROFILEZ",
      "KICK",
    ];
    for (const name of names) {
      for (const body of bodies) expect(speaking.asks(id(name), body).length).toBeLessThanOrEqual(1);
    }
    for (const name of ["CONNZ", "INFO", "STATZ", "CONNS", "JSZ"]) {
      for (const body of bodies)
        expect(speaking.asks(`$SYS.REQ.ACCOUNT.ACC.${name}`, body).length).toBeLessThanOrEqual(1);
    }
    for (const body of bodies) expect(speaking.asks("$SYS.REQ.ACCOUNT.NSUBS", body)).toEqual([]);
    expect([victim.ended, speaking.client.ended]).toEqual([null, null]);
    expect(isthmus.log.filter((line) => line.startsWith("error"))).toEqual([]);
  });

  test("whose reply subject is a request subject cause no loop", () => {
    const speaking = new Speaking();
    const { client } = speaking;
    client.send(
      `PUB ${id("VARZ")} ${id("VARZ")} 0\r\n`,
      "PUB $SYS.REQ.SERVER.PING $SYS.REQ.SERVER.PING 0\r\n",
      `PUB ${id("STATSZ")} $SYS.SERVER.X.STATSZ 0\r\n`,
    );
    expect(speaking.works).toBeLessThan(10);
    expect(speaking.asks(id("IDZ"))).toHaveLength(1);
  });

  test("for RELOAD and LDM return an error if there is no process to notify", () => {
    const speaking = new Speaking();
    expect(speaking.asks(id("LDM"))[0]!["error"]).toEqual({ code: 500, description: "not available here" });
    expect(speaking.asks(id("RELOAD"))[0]!["error"]).toEqual({
      code: 500,
      description: "not available here",
    });
  });
});

test("invented servers are counted up to a limit, and do not replace those that are there", () => {
  const servers = new OtherServers("OWN");
  const isNew = (id: unknown, now = 0) =>
    servers.record(Buffer.from(JSON.stringify({ server: { id } })), now);
  expect([isNew("first"), isNew("first"), isNew("OWN"), isNew(7)]).toEqual([true, false, false, false]);
  for (let i = 0; i < 10_001; i++) isNew(`N${i}`);
  expect([servers.count, isNew("first", 100_000)]).toEqual([10_000, false]);
  servers.tick(151_000);
  expect([servers.count, isNew("first", 151_000), isNew("new", 151_000)]).toEqual([1, false, true]);
});

describe("a member of a request body", () => {
  test("is ignored if it is unknown, also with a name that every object has", () => {
    const [answer] = new Speaking().asks(id("CONNZ"), '{"constructor":1,"__proto__":2,"limit":7}');
    expect(answer).toHaveProperty("data.limit", 7);
  });

  test("is refused if its number does not fit Go's type", () => {
    const [answer] = new Speaking().asks(id("CONNZ"), '{"offset":1e+30}');
    const description =
      "json: cannot unmarshal number 1e+30 into Go struct field ConnzEventOptions.ConnzOptions.offset of type int";
    expect(answer!["error"]).toEqual({ code: 400, description });
  });

  test("cannot name another account than the subject", () => {
    const speaking = new Speaking();
    speaking.server.client({ user: "a", pass: "a" }).send("SUB own 1");
    const body = '{"acc":"$SYS","account":"$SYS","accounts":["$SYS"],"auth":true}';
    const data = (name: string) => speaking.asks(`$SYS.REQ.ACCOUNT.ACC.${name}`, body)[0]!["data"];
    expect(data("CONNZ")).toMatchObject({ connections: [{ account: "ACC" }] });
    expect(data("SUBSZ")).toMatchObject({ subscriptions_list: [{ subject: "own" }] });
    expect(data("STATZ")).toMatchObject({ account_statz: [{ acc: "ACC" }] });
  });
});

test("an error response shows a byte that is not UTF-8 as U+FFFD", () => {
  const speaking = new Speaking();
  speaking.client.sendRaw(Buffer.from("PUB $SYS.REQ.ACCOUNT.odd\xff.INFO in.1 0\r\n\r\n", "latin1"));
  expect(JSON.stringify(speaking.hears())).toContain("odd\ufffd");
});
