// Message tracing in virtual time: which events are sent, which peers get no message, and the limits of what
// a trace header can do.

import { describe, expect, spyOn, test } from "bun:test";
import type { Session } from "../../../src/connection/session/session.ts";
import { hash6 } from "../../../src/lib/digest.ts";
import type { Peer } from "../../support/peer.ts";
import { leastProcessorMillis } from "../../support/processor-time.ts";
import { complete, start, TestServer } from "../../support/test-server.ts";
import { service, traffic } from "../../support/traffic.ts";

interface Event {
  readonly type: string;
  readonly kind: number;
  readonly hop?: string;
  readonly error?: string;
  readonly acc?: string;
}

function speaking(isthmus: TestServer): void {
  isthmus.core.system.events = {
    joined: () => {},
    ended: () => {},
    tick: () => {},
    stopping: () => {},
    traced: (trace) => JSON.stringify(trace.document({}, () => "now")),
  };
}

/** HPUB or the equivalent line with these headers and the payload "x". */
function message(verb: string, headers: Record<string, string>): string {
  const block = `NATS/1.0\r\n${Object.entries(headers)
    .map(([name, value]) => `${name}: ${value}\r\n`)
    .join("")}\r\n`;
  return `${verb} ${block.length} ${block.length + 1}\r\n${block}x`;
}

/** The events of the traces that a client received. */
function told(peer: Peer<Session>): Event[] {
  const documents = peer.received().filter((line) => line.startsWith('{"server"'));
  return documents.flatMap((line) => JSON.parse(line).events as Event[]);
}

const A = { user: "a", pass: "a" };
const ONLY = { "Nats-Trace-Dest": "told", "Nats-Trace-Only": "true" };

describe("a message with Nats-Trace-Only", () => {
  test("reaches no client, and no server that would deliver it", () => {
    const isthmus = new TestServer();
    speaking(isthmus);
    const [client, other] = [isthmus.client(A), isthmus.client(A)];
    client.send("SUB told 1");
    other.send("SUB foo 1", "SUB foo q 2");
    const [old, able] = [isthmus.outbound("OLD"), isthmus.outbound("ABLE", { proto: 3 })];
    for (const [remote, name] of [
      [old, "OLD"],
      [able, "ABLE"],
    ] as const)
      remote.send(start(name, "ACC"), "RS+ ACC foo", complete(name, "ACC"));
    client.send(message("HPUB foo", ONLY));
    expect(other.received()).toEqual([]);
    expect(old.received()).toEqual([]);
    const crossed = able.received();
    expect([crossed[0]!.startsWith("HMSG ACC foo "), crossed.includes("Nats-Trace-Hop: 1")]).toEqual([
      true,
      true,
    ]);
    const events = told(client);
    expect(events.map(({ type, kind }) => `${type} ${kind}`)).toEqual([
      "in 0",
      "eg 0",
      "eg 0",
      "eg 2",
      "eg 2",
    ]);
    expect(events.filter(({ error }) => error !== undefined)).toHaveLength(1);
  });

  test("is not forwarded to another account or to the system services", () => {
    const service = {
      account: "ACC2",
      subject: "svc",
      to: "svc",
      response: "single",
      thresholdMillis: 1_000,
      share: false,
    };
    const isthmus = new TestServer({
      traffic: [
        { account: "ACC", streams: [], mappings: [], services: [{ ...service, response: "single" }] },
      ],
    });
    speaking(isthmus);
    const [client, server] = [isthmus.client(A), isthmus.client({ user: "b", pass: "b" })];
    server.send("SUB svc 1");
    client.send("SUB told 1", message("HPUB svc told", ONLY));
    expect(server.received()).toEqual([]);
    let asked = 0;
    isthmus.core.system.subscribe("q", () => asked++);
    const sys = isthmus.client({ user: "s", pass: "s" });
    sys.send(message("HPUB q", ONLY), message("HPUB q", {}));
    expect(asked).toBe(1);
  });
});

describe("a message that is traced and delivered", () => {
  test("is forwarded to another account without its trace headers", () => {
    const isthmus = new TestServer({
      traffic: [
        {
          account: "ACC",
          streams: [],
          mappings: [],
          services: [
            {
              account: "ACC2",
              subject: "svc",
              to: "svc",
              response: "single",
              thresholdMillis: 1_000,
              share: false,
            },
          ],
        },
      ],
    });
    speaking(isthmus);
    const remote = isthmus.outbound("B", { proto: 3 });
    remote.send(start("B", "ACC2"), "RS+ ACC2 svc", complete("B", "ACC2"));
    isthmus.client(A).send(message("HPUB svc", { "Nats-Trace-Dest": "told" }));
    const crossed = remote.received();
    expect(crossed).toContain("Nats-Trace-Dest: trace disabled");
    expect(crossed.join()).not.toContain("Nats-Trace-Hop");
  });

  test("keeps the hop of the leaf node that it came from", () => {
    const isthmus = new TestServer();
    speaking(isthmus);
    const leaf = isthmus.spoke("one", A);
    const [client, remote] = [isthmus.client(A), isthmus.outbound("B", { proto: 3 })];
    client.send("SUB told 1");
    remote.send(start("B", "ACC"), "RS+ ACC foo", complete("B", "ACC"));
    leaf.send(message("HMSG foo", { "Nats-Trace-Dest": "told", "Nats-Trace-Hop": "2" }));
    expect(remote.received()).toContain("Nats-Trace-Hop: 2.1");
    expect(told(client).map(({ kind, hop }) => [kind, hop])).toEqual([
      [4, undefined],
      [2, "2.1"],
    ]);
  });
});

describe("trace events", () => {
  test.each(["a.*", "a b", "", "$GR.1234.x", "$NRG.*", "a..b", "trace disabled"])(
    "are not sent to the invalid destination %p, and the message is delivered",
    (destination) => {
      const isthmus = new TestServer();
      speaking(isthmus);
      const [client, other] = [isthmus.client(A), isthmus.client(A)];
      other.send("SUB > 1");
      client.send(message("HPUB foo", { "Nats-Trace-Dest": destination }));
      const heard = other.received();
      expect(heard.filter((line) => line.startsWith("HMSG foo"))).toHaveLength(1);
      expect(heard.filter((line) => line.startsWith("MSG"))).toEqual([]);
    },
  );

  test.each(["_GR_.aaaaaa.bbbbbb.x", "$NRG.x"])(
    "to the reserved subject %p are a permissions violation, and the message is not delivered",
    (destination) => {
      const isthmus = new TestServer();
      speaking(isthmus);
      const [client, other] = [isthmus.client(A), isthmus.client(A)];
      other.send("SUB > 1");
      const refusal = `-ERR 'Permissions Violation for Publish to "${destination}"'`;
      for (const padding of ["", " ".repeat(4_100)]) {
        client.send(message("HPUB foo", { "Nats-Trace-Dest": padding + destination }));
        expect(client.received()).toEqual([refusal]);
      }
      isthmus.spoke("one", A).send(message("HMSG foo", { "Nats-Trace-Dest": destination }));
      expect(other.received()).toEqual([]);
    },
  );

  test("need permission to publish to the destination, or the message is not delivered", () => {
    const permissions = { publish: { allow: ["foo"], deny: [] }, subscribe: { allow: null, deny: [] } };
    const isthmus = new TestServer({
      accounts: {
        users: [
          { user: "a", password: "a", account: "ACC", permissions },
          { user: "x", password: "x", account: "ACC" },
        ],
      },
    });
    speaking(isthmus);
    const [client, other] = [isthmus.client(A), isthmus.client({ user: "x", pass: "x" })];
    other.send("SUB > 1");
    client.send(message("HPUB foo", { "Nats-Trace-Dest": "secret" }));
    expect(client.received()).toEqual([`-ERR 'Permissions Violation for Publish to "secret"'`]);
    expect(other.received()).toEqual([]);
  });

  // A trace on `secret` would bypass the permission, which is checked for the bytes in the header.
  test.each(["\u00a0secret", "\ufeffsecret", "secret\v", "voilà"])(
    "are sent to exactly the destination %j, because only spaces and tabs are trimmed",
    (destination) => {
      const isthmus = new TestServer();
      speaking(isthmus);
      const [client, other] = [isthmus.client(A), isthmus.client(A)];
      other.send("SUB secret 1");
      other.sendRaw(Buffer.from(`SUB ${destination} 2\r\n`));
      for (const more of ["", `Long: ${"x".repeat(5_000)}\r\n`]) {
        const block = `NATS/1.0\r\nNats-Trace-Dest:\r\nNats-Trace-Dest:\t${destination} \r\n${more}\r\n`;
        const size = Buffer.byteLength(block);
        client.sendRaw(Buffer.from(`HPUB foo ${size} ${size}\r\n${block}\r\n`));
        const heard = other.received().filter((line) => line.startsWith("MSG "));
        expect(heard.map((line) => line.split(" ")[2])).toEqual(["2"]);
      }
    },
  );

  test("are not sent for a message with the obsolete header Nats-Trace-Origin-Account", () => {
    const isthmus = new TestServer();
    speaking(isthmus);
    const [client, other] = [isthmus.client(A), isthmus.client(A)];
    other.send("SUB > 1");
    const block = "NATS/1.0\r\nNats-Trace-Dest: traces\r\nNats-Trace-Origin-Account: B\r\n\r\n";
    client.send(`HPUB foo ${block.length} ${block.length}\r\n${block}`);
    const heard = other.received().filter((line) => /^H?MSG /.test(line));
    expect(heard.map((line) => line.split(" ")[1])).toEqual(["foo"]);
  });

  test("are not sent for headers with similar names", () => {
    const isthmus = new TestServer();
    speaking(isthmus);
    const [client, other] = [isthmus.client(A), isthmus.client(A)];
    other.send("SUB told 1", "SUB foo 2");
    for (const name of ["nats-trace-dest", "X-Nats-Trace-Dest", "Nats-Trace-Des", "Nats-Trace-Destination"])
      client.send(message("HPUB foo", { [name]: "told", "Nats-Trace-Only": "true" }));
    const heard = other.received().filter((line) => /^H?MSG /.test(line));
    expect(heard.map((line) => line.split(" ")[1])).toEqual(["foo", "foo", "foo", "foo"]);
  });
});

test("the headers of a traced message are searched once, not for each server", () => {
  const lineCount = 2_000;
  const block = `NATS/1.0\r\nNats-Trace-Dest: told\r\n${"a:b\r\n".repeat(lineCount)}\r\n`;
  const isthmus = new TestServer();
  const leafs = Array.from({ length: 40 }, (_, i) => isthmus.spoke(`s${i}`));
  for (const leaf of leafs) leaf.send("LS+ foo");
  const client = isthmus.client();
  // Each search begins with a copy of the first line.
  const slice = spyOn(Object.getPrototypeOf(Uint8Array.prototype) as Uint8Array, "slice");
  client.send(`HPUB foo ${block.length} ${block.length}\r\n${block}`);
  const searches = slice.mock.calls.filter(
    ([from = 0, to = 0]) => to - from === "NATS/1.0\r\n".length,
  ).length;
  slice.mockRestore();
  expect(leafs.every((leaf) => leaf.receivedRaw().includes("\r\nNats-Trace-Hop: "))).toBe(true);
  expect(searches).toBe(1);
});

/** The least processor time that a client's 300 lines took, in milliseconds. */
function costOf(line: (i: number) => string): number {
  const isthmus = new TestServer();
  const costs = Array.from({ length: 8 }, () => {
    const client = isthmus.client(A);
    const lines = Array.from({ length: 300 }, (_, i) => line(i));
    const millis = leastProcessorMillis(() => client.send(...lines), 1);
    client.disconnect();
    return millis;
  });
  return Math.min(...costs);
}

test("a traced message takes no more CPU time than a few subscriptions", () => {
  const traced = message("HPUB foo", { "Nats-Trace-Dest": "told" });
  expect(costOf(() => traced)).toBeLessThan(15 * costOf((i) => `SUB foo.${i}.* ${i}`));
});

test.each([
  ["a trace", "foo", "Nats-Trace-Dest: told"],
  ["a request to another account", "$SYS.REQ.USER.INFO _INBOX.1", "Nats-Request-Info: x"],
])("the time for %s does not depend on the number of header lines", (_, subject, first) => {
  const isthmus = new TestServer();
  speaking(isthmus);
  const client = isthmus.client(A);
  const cost = (rest: string): number => {
    const block = `NATS/1.0\r\n${first}\r\n${rest}\r\n`;
    const bytes = Buffer.from(`HPUB ${subject} ${block.length} ${block.length}\r\n${block}\r\n`);
    return leastProcessorMillis(() => client.sendRaw(bytes));
  };
  const lines = Array.from({ length: 50_000 }, (_, i) => `${i}:b\r\n`).join("");
  expect(cost(lines)).toBeLessThan(5 * cost(`a:${"b".repeat(lines.length)}\r\n`));
  expect(client.ended).toBe(null);
});

test("a traced message at the limit of a hub is delivered without a hop number", () => {
  const isthmus = new TestServer({ leaf: { remotes: [{}] } });
  const hub = isthmus.hub("H", { max_payload: 100 });
  hub.send("LS+ foo");
  const block = "NATS/1.0\r\nNats-Trace-Dest: told\r\n\r\n";
  const rest = `foo ${block.length} 100\r\n${block.padEnd(100, "x")}`;
  const client = isthmus.client();
  hub.received();
  client.send(`HPUB ${rest}`);
  expect(hub.receivedRaw()).toBe(`HMSG ${rest}\r\n`);
});

test("a large traced message does not grow on its way to a region", () => {
  const isthmus = new TestServer();
  const region = isthmus.outbound("B");
  region.send(start("B", "ACC"), "RS+ ACC foo", complete("B", "ACC"));
  const block = "NATS/1.0\r\nNats-Trace-Dest: told\r\n\r\n";
  const rest = `foo ${block.length} 65536\r\n${block.padEnd(65_536, "x")}`;
  region.received();
  isthmus.client(A).send(`HPUB ${rest}`);
  expect(region.receivedRaw() === `HMSG ACC ${rest}\r\n`).toBe(true);
});

test("a region's rules also apply to the destination of a trace", () => {
  const rule = { name: "import", permission: { allow: null, deny: ["secret.>"] } };
  const rules = { others: { in: [rule], out: [], accounts: null, accountsName: "" }, remotes: new Map() };
  const isthmus = new TestServer({ gateway: { rules } });
  speaking(isthmus);
  const client = isthmus.client(A);
  client.send("SUB *.trace 1");
  const region = isthmus.inbound("B");
  for (const to of ["secret.trace", "orders.trace"])
    region.send(message("HMSG ACC orders.new", { ...ONLY, "Nats-Trace-Dest": to }));
  const subjects = client.received().flatMap((line) => /^H?MSG (\S+)/.exec(line)?.[1] ?? []);
  expect(subjects).toEqual(["orders.trace"]);
});

test("a trace reveals no subscriber of another account, and ends at that account's leaf nodes", () => {
  const streams = [{ account: "ACC", subject: "foo", to: "foo" }];
  const imports = [traffic("ACC2", { streams }), traffic("ACC", { services: [service("$G", "foo", "foo")] })];
  const isthmus = new TestServer({ leaf: { listen: {} }, traffic: imports });
  speaking(isthmus);
  const B = { user: "b", pass: "b" };
  const [client, importer, exporter] = [isthmus.client(A), isthmus.client(B), isthmus.client()];
  const leaf = isthmus.spoke("edge", { ...B, protocol: 3 });
  for (const subscriber of [importer, exporter]) subscriber.send("SUB foo 1");
  leaf.send("LS+ foo");
  leaf.received();
  client.send("SUB told 1", message("HPUB foo", ONLY));
  expect([importer.received(), exporter.received(), leaf.received()]).toEqual([[], [], []]);
  client.send(message("HPUB foo", { "Nats-Trace-Dest": "told" }));
  expect([importer.received().at(-1), exporter.received().at(-1)]).toEqual(["x", "x"]);
  expect(leaf.received()).toContain("Nats-Trace-Dest: trace disabled");
  expect(told(client).map(({ type }) => type)).toEqual(["in", "in"]);
});

// nats-server takes a line without a colon as the start of the next name, so it overlooks the line after it.
test.each([
  "x\r\nNats-Trace-Origin-Account: B",
  "x\r\nNats-Trace-Dest: trace disabled",
  "x\r\nNats-Trace-Dest: *",
])("a trace that does not start because of %j cannot start at another account's leaf node", (lines) => {
  const streams = [{ account: "ACC", subject: "foo", to: "foo" }];
  const isthmus = new TestServer({ leaf: { listen: {} }, traffic: [traffic("ACC2", { streams })] });
  const leaf = isthmus.spoke("edge", { user: "b", pass: "b", protocol: 3 });
  leaf.send("LS+ foo");
  const block = `NATS/1.0\r\n${lines}\r\nNats-Trace-Dest: secret\r\n\r\n`;
  isthmus.client(A).send(`HPUB foo ${block.length} ${block.length}\r\n${block}`);
  const destinations = leaf.received().filter((line) => line.startsWith("Nats-Trace-Dest"));
  expect(destinations).toEqual(["Nats-Trace-Dest: trace disabled"]);
});

test.each(["leaf node", "region"])("a %s cannot use a routing prefix to trace in another account", (kind) => {
  const streams = [{ account: "ACC", subject: "foo", to: "foo" }];
  const isthmus = new TestServer({ leaf: { listen: {} }, traffic: [traffic("ACC2", { streams })] });
  const leaf = isthmus.spoke("edge", { user: "b", pass: "b", protocol: 3 });
  leaf.send("LS+ foo");
  const [subject, headers] = [`_GR_.${hash6("A")}.dddddd.foo`, { "Nats-Trace-Dest": "secret" }];
  if (kind === "region") isthmus.inbound("B").send(message(`HMSG ACC ${subject}`, headers));
  else isthmus.spoke("one", A).send(message(`HMSG ${subject}`, headers));
  const lines = leaf.received().filter((line) => /^(HMSG|Nats-Trace-Dest)/.test(line));
  expect(lines).toEqual(["HMSG foo 45 46", "Nats-Trace-Dest: trace disabled"]);
});

test("a hop number cannot carry a header whose value differs from the one that was checked", () => {
  const isthmus = new TestServer();
  const remote = isthmus.outbound("B", { proto: 3 });
  remote.send(start("B", "ACC"), "RS+ ACC foo", complete("B", "ACC"));
  const headers = { "Nats-Trace-Hop": "1\nNats-Trace-Dest: secret", "Nats-Trace-Dest": "told" };
  isthmus.spoke("one", A).send(message("HMSG foo", headers));
  const crossed = remote.receivedRaw();
  expect(crossed).toContain("Nats-Trace-Dest: told");
  expect(crossed).not.toContain("secret.1");
});

// After a lone LF, the text is no header, so nothing has replaced the account in it.
test.each(["NATS/1.0\n", "NATS/1.0\r\nNats-Trace-Hop: 1\n"])(
  "adding a hop number does not turn the text after %j into a forged Nats-Request-Info",
  (lead) => {
    const isthmus = new TestServer();
    const remote = isthmus.outbound("B", { proto: 3 });
    remote.send(start("B", "ACC"), "RS+ ACC foo", complete("B", "ACC"));
    const block = `${lead}Nats-Request-Info: {"acc":"ACC2"}\r\nNats-Trace-Dest: told\r\n\r\n`;
    const spoke = isthmus.spoke("one", A);
    for (const line of ["foo reply", "foo"])
      spoke.send(`HMSG ${line} ${block.length} ${block.length}\r\n${block}`);
    const crossed = remote.receivedRaw();
    expect(crossed).toContain("Nats-Trace-Dest: told");
    expect(crossed).not.toContain("Nats-Request-Info");
  },
);

test("a trace lists receivers up to a fixed size and counts the others, who still get the message", () => {
  const isthmus = new TestServer();
  speaking(isthmus);
  const [client, other] = [isthmus.client(A), isthmus.client({ ...A, name: "n".repeat(3_900) })];
  client.send("SUB told 1");
  other.send(...Array.from({ length: 2_000 }, (_, sid) => `SUB foo ${sid}`));
  client.send(message("HPUB foo", { "Nats-Trace-Dest": "told" }));
  const [ingress, ...listed] = told(client);
  expect(JSON.stringify(listed).length).toBeWithin(500 * 1024, 512 * 1024);
  expect(ingress!.error).toBe(
    `Trace is too large, so ${2_000 - listed.length} more receivers are not listed`,
  );
  expect(other.received().filter((line) => line.startsWith("HMSG foo")).length).toBe(2_000);
});
