// The subjects that a message names besides its own: on every kind of connection, in both directions, and
// after the fast path has cached the message's own subject.

import { describe, expect, test } from "bun:test";
import type { Permission } from "../../../src/access/permissions/permission.ts";
import type { Session } from "../../../src/connection/session/session.ts";
import type { Peer } from "../../support/peer.ts";
import { complete, start, TestServer, type TestServerOptions } from "../../support/test-server.ts";

const OPEN: Permission = { allow: null, deny: [] };
const ALLOW: Permission = { allow: ["public.>", "$JS.ACK.>"], deny: [] };
const DENY: Permission = { allow: null, deny: ["secret.>"] };
const ACK = "$JS.ACK.s.c.1.1.1.1.1";
const PREFIX = "_GR_.aaaaaa.bbbbbb.";
const TRACE = "Nats-Trace-Dest";

type Named = readonly [reply: string, header: string];
const block = (...lines: string[]): string => `NATS/1.0\r\n${lines.join("\r\n")}\r\n\r\n`;

/** nats-server drops this message from any sender (`allowedToPublishOnMsgTraceDest` in msgtrace.go). */
const PREFIXED_TRACE: Named = ["", block(`${TRACE}: ${PREFIX}secret.cmd`)];
/** Each of these names a subject that both lists forbid. */
const FORBIDDEN: readonly Named[] = [
  ["$JS.west.API.STREAM.DELETE.X", ""],
  [`${PREFIX}$JS.API.STREAM.DELETE.X`, ""],
  ["", block(`${TRACE}: secret.cmd`)],
  [`${ACK}@public.y`, block(`${TRACE}: secret.cmd`)],
  ["", block(`${TRACE}: public.t`, `${TRACE}:\tsecret.cmd `)],
  ["", block(`${TRACE}: \v`, `${TRACE}: secret.cmd`)],
  ["", block("x", `${TRACE}: public.t`, `${TRACE}: secret.cmd`)],
  ["", block(`a: b\n${TRACE}: trace disabled`, `${TRACE}: secret.cmd`)],
  ["", block("nats-TRACE-dest: secret.cmd")],
  PREFIXED_TRACE,
  ["", block(`${TRACE}: $JS.API.STREAM.PURGE.X`)],
  ["", block(...Array.from({ length: 8 }, () => `${TRACE}: public.t`), `${TRACE}: secret.cmd`)],
  ["", block(`${TRACE}:${" ".repeat(5_000)}secret.cmd`)],
  ["", block("Nats-Schedule: @hourly", "Nats-Schedule-Target: secret.cmd")],
  ["", block("Nats-Schedule-Target: public.y", "Nats-Schedule-Source: secret.cmd")],
  ["", block("Nats-Schedule-Next: purge", "Nats-Scheduler: secret.cmd")],
  ["", block("Nats-Consumer-Stalled: secret.cmd")],
  ["", block("Nats-Consumer-Stalled: \t")],
  ["", block("Nats-Consumer-Stalled: \u00a0secret.cmd")],
  ["", block("Nats-Consumer-Stalled: \vsecret.cmd")],
  ["", block("Nats-Schedule-Target: public.y ")],
  ["", block("Nats-Consumer-Stalled: $JS.API.STREAM.DELETE.X")],
  ["", block("Nats-Consumer-Stalled: $JS.FC.s.c.1 secret.cmd")],
  ["", block("Nats-Stream: S", "Nats-Consumer-Stalled: secret.cmd")],
  [`${ACK}@public.y`, block("Nats-Consumer-Stalled: secret.cmd")],
  [`${ACK}@public.y`, block("Nats-Consumer-Stalled: $JS.API.STREAM.DELETE.X")],
  ["", block("Nats-Stream: S", `${TRACE}: secret.cmd`)],
  ["", "x\r\nNats-Schedule-Target: secret.cmd\r\n\r\n"],
];
/** Copies of stored messages. */
const STORED: readonly Named[] = [
  [`${ACK}@secret.cmd`, ""],
  [`${ACK}@>`, ""],
  [`${ACK}@public.`, ""],
  [`${PREFIX}${ACK}@secret.cmd`, ""],
  [`$GR.aaaa.${PREFIX}${ACK}@secret.cmd`, ""],
  [`${ACK}@public.y`, block("Nats-Scheduler: secret.cmd")],
  ["", block("Nats-Schedule-Target: secret.cmd", "Nats-Stream: S")],
];
const HARMLESS: readonly Named[] = [
  [`${ACK}@public.a@example.org`, ""],
  ["", block(`${TRACE}: public.t`)],
  ["", block(`${TRACE}: trace disabled`)],
  ["", block("Nats-Consumer-Stalled: $JS.FC.s.c.1")],
  ["", block("Nats-Schedule-Target: public.y", `X-${TRACE}: secret.cmd`, "a: secret.cmd")],
];

interface Link {
  options(from: Permission, to: Permission): TestServerOptions;
  /** Returns the peer that sends, and the one that receives `public.>`. */
  connect(server: TestServer): readonly [Peer<Session>, Peer<Session>];
  /** The beginning of a line without headers. */
  readonly lead: string;
}

const user = (name: string, more = {}) => ({ user: name, password: name, account: "ACC", ...more });

const LINKS: Record<string, Link> = {
  "a region": {
    options: (from, to) => {
      const [into, out] = [[{ name: "import", permission: from }], [{ name: "export", permission: to }]];
      const others = { in: into, out, accounts: null, accountsName: "" };
      return { gateway: { rules: { others, remotes: new Map() } } };
    },
    connect: (server) => {
      const outbound = server.outbound("B");
      outbound.send(start("B", "ACC"), "RS+ ACC public.>", complete("B", "ACC"));
      return [server.inbound("B"), outbound];
    },
    lead: "RMSG ACC",
  },
  "a leaf node": {
    options: (publish, subscribe) => ({
      accounts: { users: [user("a"), user("l", { permissions: { publish, subscribe } })] },
    }),
    connect: (server) => {
      const leaf = server.spoke("limited", { user: "l", pass: "l" });
      leaf.send("LS+ public.>");
      return [leaf, leaf];
    },
    lead: "LMSG",
  },
  "a route": {
    options: (from, to) => ({ route: { import: from, export: to } }),
    connect: (server) => {
      const route = server.route("B");
      route.send("RS+ ACC public.>");
      return [route, route];
    },
    lead: "RMSG ACC",
  },
};

function line(lead: string, [reply, header]: Named): string {
  const subjects = `public.x ${reply === "" ? "" : `${reply} `}`;
  if (header === "") return `${lead} ${subjects}2\r\nhi`;
  const bytes = Buffer.byteLength(header);
  return `HMSG${lead.slice(4)} ${subjects}${bytes} ${bytes + 2}\r\n${header}hi`;
}

/** Returns the messages that cross between the link and a leaf node without permissions. */
function crossing(link: Link, way: string, permission: Permission, messages: readonly Named[]): Named[] {
  const options = way === "from" ? link.options(permission, OPEN) : link.options(OPEN, permission);
  const server = new TestServer({ ...options, fastPath: true });
  const [sender, receiver] = link.connect(server);
  const open = server.spoke("open", { user: "a", pass: "a" });
  open.send("LS+ public.x");
  const [from, to, lead] = way === "from" ? [sender, open, link.lead] : [open, receiver, "LMSG"];
  server.wait(3_000);
  const usual = Array.from({ length: 4 }, () => line(lead, ["", block("a: b")]));
  const crossed = messages.filter((message) => {
    to.received();
    from.send(...usual, line(lead, message));
    const count = to.receivedRaw().split("\r\nhi\r\n").length - 1;
    expect(count).toBeGreaterThanOrEqual(usual.length);
    return count > usual.length;
  });
  expect([sender.ended, receiver.ended]).toEqual([null, null]);
  return crossed;
}

describe.each(Object.keys(LINKS).flatMap((name) => ["from", "to"].map((way) => [way, name])))(
  "a message %s %s",
  (way, name) => {
    const all = [...FORBIDDEN, ...STORED, ...HARMLESS];

    test("may not name a subject outside an allow list", () => {
      // A region gets no trace of what is behind the list.
      const isHidden = ([, header]: Named) =>
        `${way} ${name}` === "from a region" && header.includes(`${TRACE}: public`);
      expect(crossing(LINKS[name]!, way, ALLOW, all)).toEqual(HARMLESS.filter((each) => !isHidden(each)));
    });

    test("may name a denied subject only as the subject of a stored message", () => {
      expect(crossing(LINKS[name]!, way, DENY, all)).toEqual([...STORED, ...HARMLESS]);
    });

    test("may name any subject without a list, except a trace destination with a routing prefix", () => {
      expect(crossing(LINKS[name]!, way, OPEN, all)).toEqual(all.filter((each) => each !== PREFIXED_TRACE));
    });
  },
);

describe("a header that makes a stream act on other subjects", () => {
  const QUERY = "Nats-Expected-Last-Subject-Sequence-Subject";
  const region = LINKS["a region"]!;
  const named = (...lines: string[]): Named[] => lines.map((each) => ["", block(each)]);
  const outside = named(
    "Nats-Rollup: all",
    "nats-rollup:ALL",
    "Nats-Rollup: sub\r\nNats-Rollup: all",
    "Nats-Rollup: no space left",
    "Nats-Expected-Last-Msg-Id: 1",
    "NATS-EXPECTED-LAST-MSG-ID: 1",
    ...["secret.a", "*.a", ">", "public."].map((subject) => `${QUERY}: ${subject}`),
  );
  const inside = named(
    "Nats-Rollup: sub",
    "Nats-Rollup: SUB",
    `${QUERY}: public.*`,
    "Nats-Expected-Last-Subject-Sequence: 1",
    "Nats-Expected-Last-Sequence: 1",
    "Nats-Expected-Stream: S",
  );
  const all = [...outside, ...inside];

  test("does not enter from a region under an allow list", () => {
    expect(crossing(region, "from", ALLOW, all)).toEqual(inside);
  });

  test("is allowed outbound, and is not stopped by a deny list or by a leaf node's permissions", () => {
    expect(crossing(region, "to", ALLOW, all)).toEqual(all);
    expect(crossing(region, "from", DENY, all)).toEqual(all);
    expect(crossing(LINKS["a leaf node"]!, "from", ALLOW, all)).toEqual(all);
  });

  test.each([
    [`${ACK}@public.y`, "a: b"],
    ["", "Nats-Stream: S"],
  ])("is emptied in an inbound stored message with the reply %j and the header %j", (reply, first) => {
    const server = new TestServer(region.options(ALLOW, OPEN));
    const [from] = region.connect(server);
    const open = server.spoke("open", { user: "a", pass: "a" });
    open.send("LS+ public.x");
    from.send(line(region.lead, [reply, block(first, "Nats-Rollup: all", `${QUERY}: secret.a`)]));
    expect(open.receivedRaw()).toContain(`${block(first, `${QUERY}: `, "Nats-Rollup: ")}hi`);
  });
});

test.each([
  ["NATS/1.0\r\nNats-Rollup:\r\n", "\r\n"],
  ["NATS/1.0\r\nNats-Msg-Id:", "\r\n\r\n"],
  ["\r\n", "\r\n"],
])("under an allow list, the unterminated header block %j is forwarded with a terminator", (header, end) => {
  const region = LINKS["a region"]!;
  const server = new TestServer({ ...region.options(ALLOW, OPEN), fastPath: true });
  const [from] = region.connect(server);
  const open = server.spoke("open", { user: "a", pass: "a" });
  open.send("LS+ public.x");
  server.wait(3_000);
  const usual = Array.from({ length: 4 }, () => line(region.lead, ["", block("a: b")]));
  from.send(...usual, line(region.lead, ["", header]));
  expect(open.receivedRaw()).toEndWith(`${line("LMSG", ["", header + end])}\r\n`);
});

test("a region's message that names a denied subject is counted, and interest in its own subject remains", () => {
  const server = new TestServer(LINKS["a region"]!.options(ALLOW, OPEN));
  const region = server.inbound("B");
  region.received();
  region.send(line("RMSG ACC", STORED[0]!));
  expect(region.received()).toEqual([]);
  expect([...region.session.accounts].flatMap(([, { ruleHits }]) => ruleHits.last || [])).toEqual(["import"]);
});

test("a route gets no denied subject behind a second routing prefix", () => {
  const server = new TestServer({ route: { export: DENY } });
  const route = server.route("B");
  route.send("RS+ ACC >");
  route.received();
  const own = Buffer.from(server.core.forwarder.replyRouter.prefixes.current).toString();
  server.inbound("R").send(...["secret.cmd", "public.x"].map((to) => `RMSG ACC ${own}${PREFIX}${to} 0\r\n`));
  expect(route.received().filter((each) => each.startsWith("RMSG"))).toEqual([
    `RMSG ACC ${PREFIX}public.x 0`,
  ]);
});

test("a client needs permission for each destination of a trace", () => {
  const server = new TestServer(LINKS["a leaf node"]!.options(ALLOW, OPEN));
  const [client, other] = [server.client({ user: "l", pass: "l" }), server.client({ user: "a", pass: "a" })];
  other.send("SUB > 1");
  const header = block(`${TRACE}: public.t`, `${TRACE}: secret.cmd`);
  client.send(`HPUB public.x ${header.length} ${header.length}\r\n${header}`);
  expect(client.received()).toEqual([`-ERR 'Permissions Violation for Publish to "secret.cmd"'`]);
  expect(other.received()).toEqual([]);
});

test.each([
  ["2.9.25", 0],
  ["2.10.27", 0],
  ["2.11.1", 0],
  ["2.10.28", 2],
  ["2.11.2", 2],
])(
  "under an allow list, a hub of %s gets %d of the replies that old servers parse differently",
  (version, count) => {
    const server = new TestServer({ ...LINKS["a region"]!.options(ALLOW, OPEN), leaf: { remotes: [{}] } });
    const [hub, region] = [server.hub("H", { version }, { version }), server.inbound("B")];
    hub.send("LS+ public.x");
    hub.received();
    const replies = [`${ACK}@public.y`, `${ACK}@public.y@secret.cmd`, "$JS.ACK.s@secret.cmd"];
    region.send(...replies.map((reply) => line("RMSG $G", [reply, ""])));
    expect(hub.received().filter((each) => each === "hi")).toHaveLength(1 + count);
  },
);
