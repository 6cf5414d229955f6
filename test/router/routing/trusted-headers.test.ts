// The headers that a nats-server trusts, as they leave for another server: from every kind of sender, and
// after the fast path has cached the message's subject.

import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import type { Session } from "../../../src/connection/session/session.ts";
import { Count } from "../../../src/lib/counters.ts";
import { hash6 } from "../../../src/lib/digest.ts";
import type { Peer } from "../../support/peer.ts";
import { leastProcessorMillis } from "../../support/processor-time.ts";
import { complete, start, TestServer } from "../../support/test-server.ts";
import { service, traffic } from "../../support/traffic.ts";

const A = { user: "a", pass: "a" };
const B = { user: "b", pass: "b" };
const CALLER = "Nats-Request-Info";
const TRACE = "Nats-Trace-Dest";
const ORIGIN = "Nats-Trace-Origin-Account";
const FORGED = `${CALLER}: {"acc":"ACC2"}`;
const DELIVERY = "$JS.ACK.s.c.1.1.1.1.0@stored";

const block = (...lines: string[]): string => `${["NATS/1.0", ...lines].join("\r\n")}\r\n\r\n`;

/** Blocks in which parsers can disagree about the caller. */
const AMBIGUOUS = [
  block(FORGED, FORGED),
  block(`${CALLER}: {"acc":"ACC"}`, FORGED),
  block(FORGED, FORGED.toLowerCase()),
  block(FORGED.toUpperCase()),
  block(`X-${FORGED}`),
  block(`a: ${"b".repeat(40)}${CALLER}`, FORGED),
  block(`${CALLER}-More: a`, FORGED),
  block(`${CALLER}: {"acc":"ACC","name":"${CALLER}"}`),
  block(`${CALLER}: {"acc":"ACC","name":"${ORIGIN}"}`),
  block(`${CALLER} : {"acc":"ACC2"}`),
  block(`${FORGED} {}`),
  block(`${CALLER}: \v{"acc":"ACC"}`),
  block(`${CALLER}: {"a":1,\n"acc":"ACC2"}`),
  block(FORGED, " folded"),
  block("a: b", ` ${FORGED}`),
  block(`a: b\n${FORGED}`),
  block(`a: b\r${FORGED}`),
  block("", FORGED),
  `NATS/1.0 ${FORGED}\r\n\r\n`,
  `${FORGED}\r\n\r\n`,
  `NATS/1.0\r\n${FORGED}\r\n`,
];

type Connect = (server: TestServer) => Peer<Session>;

/** Each sender in the account ACC, and the beginning of its line. */
const SENDERS: Record<string, readonly [Connect, lead: string]> = {
  "a client": [(server) => server.client(A), "HPUB"],
  "a leaf node": [(server) => server.spoke("sender", A), "HMSG"],
  "a route": [(server) => server.route("C"), "HMSG ACC"],
  "a region": [(server) => server.inbound("B"), "HMSG ACC"],
};

function subscribed(peer: Peer<Session>, ...lines: string[]): Peer<Session> {
  peer.send(...lines);
  return peer;
}

/** Each receiver of the subject `call` in the account ACC. */
const RECEIVERS: Record<string, Connect> = {
  "a spoke": (server) => subscribed(server.spoke("receiver", A), "LS+ call"),
  "a hub": (server) => subscribed(server.hub("hub"), "LS+ call"),
  "a sidecar's cluster": (server) => subscribed(server.hub("hub"), "LS+ call"),
  "a route": (server) => subscribed(server.route("D"), "RS+ ACC call"),
  "a region": (server) =>
    subscribed(server.outbound("B"), start("B", "ACC"), "RS+ ACC call", complete("B", "ACC")),
};
const LEAFS = ["a spoke", "a hub", "a sidecar's cluster"];
const PATHS: (readonly [from: string, to: string])[] = [
  ...Object.keys(SENDERS)
    .flatMap((from) => LEAFS.map((to) => [from, to] as const))
    // With gateways, a server that dials a hub is a sidecar.
    .filter(([from, to]) => from !== "a region" || to !== "a hub"),
  ["a client", "a route"],
  ["a client", "a region"],
];

function line(lead: string, reply: string, header: string): string {
  return `${lead} ${reply === "" ? "" : `${reply} `}${header.length} ${header.length + 2}\r\n${header}hi`;
}

/** Returns the header blocks of the messages that the peer has received. */
function blocksAt(peer: Peer<Session>): string[] {
  return [...peer.receivedRaw().matchAll(/HMSG [^\r]*\r\n(.*?)hi\r\n/gs)].map(([, header]) => header!);
}

function pathOf(from: string, to: string) {
  const remotes = [{ account: "ACC", hub: to === "a sidecar's cluster" }];
  const server = new TestServer({
    fastPath: true,
    route: {},
    leaf: { remotes },
    ...(to === "a hub" && { gateway: null }),
  });
  const [connect, verb] = SENDERS[from]!;
  const [receiver, sender] = [RECEIVERS[to]!(server), connect(server)];
  server.wait(3_000);
  const usual = Array.from({ length: 4 }, () => line(`${verb} call`, "inbox", block("a: b")));
  /** Returns the message's header block as it leaves, or undefined if the message does not leave. */
  const leaving = (reply: string, header: string): string | undefined => {
    sender.send(...usual, line(`${verb} call`, reply, header));
    const blocks = blocksAt(receiver);
    expect(blocks.slice(0, usual.length)).toEqual(usual.map(() => block("a: b")));
    expect([sender.ended, receiver.ended]).toEqual([null, null]);
    return blocks[usual.length];
  };
  return { server, receiver, leaving };
}

/** Checks that each name is absent, or occurs once as a well-formed header. */
function expectUnambiguous(header: string): void {
  expect(header.toLowerCase()).not.toContain(ORIGIN.toLowerCase());
  for (const name of [CALLER, TRACE]) {
    const count = header.toLowerCase().split(name.toLowerCase()).length - 1;
    if (count === 0) continue;
    expect([header, count]).toEqual([header, 1]);
    expect(header).toMatch(new RegExp(`\r\n${name}:[^\r\n]*\r\n(?![ \t])`));
    expect(header.indexOf("\r\n\r\n")).toBe(header.length - 4);
  }
}

test.each(LEAFS)("%s gets only one account in a caller that names two", (to) => {
  const left = pathOf("a client", to).leaving("_INBOX.a", block(`${CALLER}: {"acc":"ACC2","acc":"ACC"}`));
  expect(left).toBe(block(`${CALLER}: {"acc":"ACC"}`));
});

describe.each(PATHS)("from %s to %s", (from, to) => {
  test("a request with an ambiguous caller is dropped and counted, and both connections stay open", () => {
    const { receiver, leaving } = pathOf(from, to);
    const left = AMBIGUOUS.flatMap((header) => leaving("_INBOX.a", header) ?? []);
    expect(receiver.session.counters[Count.Refused]).toBe(AMBIGUOUS.length - left.length);
    // When a leaf node's request arrives, a caller of another account is replaced with all its repetitions.
    if (from !== "a leaf node") expect(left).toEqual([]);
    for (const header of left) expect(header).toBe(block(`${CALLER}: {"acc":"ACC"}`));
  });

  test("any other message loses an ambiguous caller", () => {
    const { leaving } = pathOf(from, to);
    for (const header of AMBIGUOUS) expect(leaving("", header)).not.toMatch(/request-info|ACC2/i);
    if (from !== "a client")
      expect(leaving(DELIVERY, block("a: b", `X-${FORGED}`, "c: d"))).toBe(block("a: b", "c: d"));
  });

  test("a message has at most one trace destination, and none if it names an account for the trace", () => {
    const { leaving } = pathOf(from, to);
    const traced = (...lines: string[]) => leaving("", block(...lines))!.match(/.*Nats-Trace-(?!Hop).*/gi);
    expect(traced(`a: ${TRACE}`, `${TRACE}: one`, `${TRACE}: two`)).toEqual([`${TRACE}: one`]);
    expect(traced(`X-${TRACE}: one`)).toBeNull();
    expect(traced(`${TRACE}: one`, `${ORIGIN}: ACC2`)).toBeNull();
    expect(traced("traceparent: 00-1-2-01", `${ORIGIN}: ACC2`)).toBeNull();
  });
});

describe.each(LEAFS)("a well-formed caller that leaves for %s", (to) => {
  test("names the client's own account, whichever server the client is connected to", () => {
    for (const from of ["a client", "a route"])
      expect(pathOf(from, to).leaving("inbox", block(FORGED))).toBe(block(`${CALLER}: {"acc":"ACC"}`));
  });

  test("is unchanged if another server's import has written it", () => {
    for (const reply of ["_R_.a.b", DELIVERY])
      expect(pathOf("a route", to).leaving(reply, block(FORGED))).toBe(block(FORGED));
  });
});

test("a client of another region cannot hide an import's reply behind the old routing prefix", () => {
  const { leaving } = pathOf("a region", "a sidecar's cluster");
  const prefix = "_GR_.aaaaaa.bbbbbb.";
  expect(leaving("$GR.aaaa._R_.a.b", block(FORGED))).toBeUndefined();
  expect(leaving(`${prefix}$GR.aaaa._R_.a.b`, block(FORGED))).toBeUndefined();
  expect(leaving(`$GR.aaaa.${DELIVERY}`, block(FORGED))).toBeUndefined();
  expect(leaving(`${prefix}_R_.a.b`, block(FORGED))).toBe(block(FORGED));
});

test("a consumer's message with a caller reaches a spoke without a routing prefix before its reply", () => {
  const server = new TestServer({ fastPath: true });
  const [spoke, outbound] = [RECEIVERS["a spoke"]!(server), RECEIVERS["a region"]!(server)];
  // A nats-server's import would replace a prefixed reply, so its service would see an ordinary request.
  const [prefix, region] = [`_GR_.${hash6("B")}.bbbbbb.`, server.inbound("B")];
  region.send(line("HMSG ACC call", prefix + DELIVERY, block("a: b")));
  expect(spoke.receivedRaw()).toContain(`HMSG call ${prefix}${DELIVERY} `);
  region.send(line("HMSG ACC call", prefix + DELIVERY, block(FORGED)));
  expect(spoke.receivedRaw()).toContain(`HMSG call ${DELIVERY} `);
  const [ack] = DELIVERY.split("@");
  spoke.send(`LMSG ${ack} 0\r\n`);
  expect(outbound.receivedRaw()).toContain(`RMSG ACC ${prefix}${ack} 0`);
});

test("an importer does not become the exporter by giving its request an acknowledgement as the reply", () => {
  const server = new TestServer({
    traffic: [traffic("ACC2", { services: [service("ACC", "call", "call")] })],
  });
  const spoke = RECEIVERS["a spoke"]!(server);
  server.spoke("sender", B).send(line("HMSG call", "$JS.ACK.s.c.1.1.1.1.0", block("a: b")));
  expect(blocksAt(spoke)).toEqual([expect.stringContaining('"acc":"ACC2"')]);
});

test("a responder cannot name a caller in a response that has a reply", () => {
  const server = new TestServer({ traffic: [traffic("ACC", { services: [service("ACC2", "ask", "ask")] })] });
  const spoke = RECEIVERS["a spoke"]!(server);
  const responder = subscribed(server.client(B), "SUB ask 1");
  // The requester chooses a service's subject as its reply, so the response is a request to that service.
  server.client(A).send("PUB ask call 0\r\n");
  const [reply] = /_R_\S+/.exec(responder.receivedRaw())!;
  responder.send(line(`HPUB ${reply}`, "inbox", block("a: b", `${CALLER}: {"acc":"OTHER"}`)));
  expect(blocksAt(spoke)).toEqual([block("a: b")]);
});

test("an import writes the only caller, even if the client is named like the header", () => {
  const services = [service("ACC", "call", "call", { share: true })];
  const server = new TestServer({ traffic: [traffic("ACC2", { services })] });
  const spoke = RECEIVERS["a spoke"]!(server);
  const name = `${CALLER}: ${ORIGIN}`;
  server.client({ ...B, name }).send(...AMBIGUOUS.map((header) => line("HPUB call", "inbox", header)));
  const blocks = blocksAt(spoke);
  expect(blocks).toHaveLength(AMBIGUOUS.length);
  for (const header of blocks) {
    expectUnambiguous(header);
    expect(JSON.parse(/Info: (.*)/.exec(header)![1]!)).toMatchObject({ acc: "ACC2", name });
  }
});

test("the system account may name any caller, but only one", () => {
  const server = new TestServer();
  const login = { user: "s", pass: "s" };
  const spoke = subscribed(server.spoke("receiver", login), "LS+ call");
  server.client(login).send(...[...AMBIGUOUS, block(FORGED)].map((each) => line("HPUB call", "inbox", each)));
  expect(blocksAt(spoke)).toEqual([block(FORGED)]);
});

test("no block leaves for a leaf node with an ambiguous name, whatever Isthmus adds to it", async () => {
  const escaped = `${CALLER}: {"name":"\\u004e${CALLER.slice(1)}"}`;
  const lines = [FORGED, escaped, `${TRACE}: told`, `${ORIGIN}: ACC2`, "Nats-Trace-Hop: 1", "a: b", " c"];
  const pieces = [...lines, CALLER, TRACE, TRACE.toLowerCase(), "\r", "\n", "\r\n", "x"];
  const piece = fc.oneof(fc.constantFrom(...pieces), fc.constantFrom(...lines.map((each) => `\r\n${each}`)));
  const headers = fc.tuple(
    fc.constantFrom("NATS/1.0", ""),
    fc.array(piece, { minLength: 1, maxLength: 6 }).map((all) => all.join("")),
    fc.constantFrom("\r\n\r\n", "\r\n\r\n", "\r\n", ""),
  );
  const { leaving } = pathOf("a route", "a spoke");
  await fc.assert(
    fc.property(fc.constantFrom("", "inbox", "_R_.a.b", DELIVERY), headers, (reply, parts) => {
      expectUnambiguous(leaving(reply, parts.join("")) ?? "");
    }),
    { numRuns: 3_000 },
  );
});

test("a message is dropped and counted if its headers name a caller and exceed 72 KiB", () => {
  const { receiver, leaving } = pathOf("a client", "a route");
  const padding = (kib: number): string => `a: ${"b".repeat(kib * 1024)}`;
  for (const header of [block(padding(71), FORGED), block(padding(72))])
    expect(leaving("inbox", header)?.length).toBe(header.length);
  expect(leaving("inbox", block(padding(72), FORGED))?.length).toBeUndefined();
  expect(receiver.session.counters[Count.Refused]).toBe(1);
});

test("a block is checked once, however many leaf nodes receive it", () => {
  const millisFor = (leafCount: number): number => {
    const server = new TestServer();
    const leafs = Array.from({ length: leafCount }, (_, i) =>
      subscribed(server.spoke(`${i}`, A), "LS+ call"),
    );
    const client = server.client(A);
    const message = line("HPUB call", "", block(...Array<string>(2_000).fill(FORGED)));
    const millis = leastProcessorMillis(() => client.send(message));
    expect(blocksAt(leafs.at(-1)!)[0]).toBe(block());
    return millis;
  };
  expect(millisFor(200)).toBeLessThan(20 * millisFor(1) + 20);
});
