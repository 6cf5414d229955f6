// Under an allow list no subject is exempt by its form. An inbox crosses only as the response to a request,
// by the tag in its reply.

import { describe, expect, test } from "bun:test";
import type { DirectionRules } from "../../../src/access/border/rules.ts";
import { hash6 } from "../../../src/lib/digest.ts";
import { complete, MAPPED, readable, start, TestServer } from "../../support/test-server.ts";

const rule = (allow: string[] | null, deny: string[] = []) => [{ name: "rule", permission: { allow, deny } }];
const PUBLIC = { in: rule(["public.>"]), out: rule(["public.>"]) };
const OF_B = `_GR_.${hash6("B")}.dddddd.`;
const ACK = "$JS.ACK.S.C.1.2.3.4.5";
/** Enough messages for the fast path to take the last ones. */
const REPEATS = 5;

/** A sidecar of A, with the same rules for the regions B and C. Both want everything. */
function border(rules: Partial<DirectionRules> = PUBLIC, seed = 1) {
  const others = { in: [], out: [], ...rules, accounts: null, accountsName: "" };
  const gateway = { rules: { others, remotes: new Map() } };
  const server = new TestServer({ gateway, leaf: { remotes: [{}] }, route: {}, fastPath: true, seed });
  const hub = server.hub("east");
  const [toB, toC] = ["B", "C"].map((name) => {
    const peer = server.outbound(name);
    for (const account of ["$G", "ACC"]) {
      const wanted = ["public.>", "_INBOX.>", "_R_.>"].map((each) => `RS+ ${account} ${each}`);
      peer.send(start(name, account), ...wanted, complete(name, account));
    }
    return peer;
  });
  hub.send("LS+ >");
  return { server, hub, toB: toB!, toC: toC!, fromB: server.inbound("B"), fromC: server.inbound("C") };
}

interface Reader {
  received(): string[];
}

const messages = (peer: Reader): string[] => peer.received().filter((line) => /^[LRH]?MSG /.test(line));
const replyAt = (peer: Reader): string => messages(peer).at(-1)!.split(" ").at(-2)!;
const repeated = (line: string): string[] => Array.from({ length: REPEATS }, () => `${line} 0\r\n`);

test.each(["_INBOX.app.1", "_R_.abcdef.ghijkl"])(
  "%s neither leaves nor enters without a request",
  (inbox) => {
    const { hub, toB, fromB } = border();
    hub.send(...repeated(`LMSG ${inbox}`), `LMSG ${OF_B}${inbox} 0\r\n`);
    fromB.send(...repeated(`RMSG $G ${inbox}`), `RMSG $G ${MAPPED}dddddd.${inbox} 0\r\n`);
    expect([messages(toB), messages(hub)]).toEqual([[], []]);
  },
);

test("a region learns no interest outside the list, and the cluster gets none but for the region's tag", () => {
  const { server, hub, toB } = border();
  const tag = `_O${hash6("B")}`;
  hub.send("LS+ _INBOX.app.*", "LS+ _R_.abcdef.>", "LS+ $LDS.east", "LS+ secret");
  hub.received();
  toB.send(...["_INBOX.b.*", "$LDS.REGION.x", "_GR_.>", "secret"].map((each) => `RS+ $G ${each}`));
  toB.send("RS- $G _INBOX.b.*");
  expect(hub.received()).toEqual([`LS+ _INBOX.${tag}.*.b.*`, `LS- _INBOX.${tag}.*.b.*`]);
  const advertised = readable(server.inbound("D").received()).filter((line) => line.startsWith("RS+ $G"));
  const own = `_I${hash6("A")}`;
  expect(advertised).toEqual([`RS+ $G _INBOX.${own}.>`, `RS+ $G _R_.${own}.>`, "RS+ $G public.>"]);
});

describe("the response to a region's request", () => {
  test.each(["_INBOX.b.1", "_R_.abcdef.ghijkl"])("to %s goes to that region only, at any time", (inbox) => {
    const { server, hub, toB, toC, fromB } = border();
    fromB.send(`RMSG $G public.svc ${OF_B}${inbox} 0\r\n`);
    const reply = replyAt(hub);
    hub.send(`LMSG ${reply} 0\r\n`);
    expect(messages(toB)).toEqual([`RMSG $G ${OF_B}${inbox} 0`]);
    server.wait(10_000);
    hub.send(...repeated(`LMSG ${reply}`), `LMSG ${inbox} 0\r\n`);
    expect([messages(toB), messages(toC)]).toEqual([Array(REPEATS).fill(`RMSG $G ${inbox} 0`), []]);
  });

  test("needs the MAC of this reply, region and account", () => {
    const { server, hub, toB, toC, fromB } = border();
    fromB.send("RMSG $G public.svc _INBOX.b.1 0\r\n");
    const reply = replyAt(hub);
    hub.send(`LMSG ${reply}2 0\r\n`, `LMSG ${reply.replace(hash6("B"), hash6("C"))} 0\r\n`);
    hub.send(`LMSG ${reply.replace("_INBOX", "_R_")} 0\r\n`);
    server.client({ user: "a", pass: "a" }).send(`PUB ${reply} 0\r\n`);
    expect([messages(toB), messages(toC)]).toEqual([[], []]);
  });

  test("comes from clients and spokes too", () => {
    const { server, toB, fromB } = border();
    const [client, spoke] = [server.client(), server.spoke("edge")];
    client.send("SUB public.svc 1");
    spoke.send("LS+ public.svc");
    fromB.send(`RMSG $G public.svc ${OF_B}_INBOX.b.1 0\r\n`);
    client.send(`PUB ${replyAt(client)} 0\r\n`);
    spoke.send(`LMSG ${replyAt(spoke)} 0\r\n`);
    expect(messages(toB)).toEqual(Array(2).fill(`RMSG $G ${OF_B}_INBOX.b.1 0`));
  });

  test("does not pass a deny list", () => {
    const { hub, toB, fromB } = border({ ...PUBLIC, out: rule(null, ["_INBOX.b.>"]) });
    fromB.send("RMSG $G public.svc _INBOX.b.1 0\r\n");
    hub.send(`LMSG ${replyAt(hub)} 0\r\n`);
    expect(messages(toB)).toEqual([]);
  });
});

describe("the response to our request", () => {
  test("is accepted only from that region and on that reply subject, also for a queue group", () => {
    const { server, hub, toB, fromB, fromC } = border();
    const client = server.client();
    client.send("SUB _INBOX.app.* workers 1");
    server.wait(10_000);
    hub.send("LMSG public.svc _INBOX.app.1 0\r\n");
    const reply = replyAt(toB);
    fromC.send(`RMSG $G ${reply} 0\r\n`);
    fromB.send(`RMSG $G ${reply}2 0\r\n`, `RMSG ACC ${reply} 0\r\n`);
    expect(messages(hub)).toEqual([]);
    fromB.send(...repeated(`RMSG $G ${reply}`), `RMSG $G ${MAPPED}dddddd.${reply} 0\r\n`);
    fromB.send(...repeated("RMSG $G _INBOX.app.1"));
    expect(messages(hub)).toEqual(Array(REPEATS + 1).fill("LMSG _INBOX.app.1 0"));
    expect(messages(client)).toHaveLength(REPEATS + 1);
  });

  test("is accepted at another server of the cluster that has learned the key", () => {
    const [first, second] = [border(), border(PUBLIC, 2)];
    first.hub.send("LMSG public.svc _INBOX.app.1 0\r\n");
    const response = `RMSG $G ${replyAt(first.toB)} 0\r\n`;
    second.fromB.send(response);
    expect(messages(second.hub)).toEqual([]);
    const { own } = first.server.core.replyKeys;
    second.server.route("first").send(`INFO {"server_id":"Nfirst","isthmus_reply_key":"${own}"}`);
    second.fromB.send(response);
    expect(messages(second.hub)).toEqual(["LMSG _INBOX.app.1 0"]);
  });

  test("keeps the reply of a stored message, if its acknowledgement may go to the region", () => {
    const { hub, toB, fromB } = border({ ...PUBLIC, out: rule(["public.>", "$JS.ACK.S.C.*.*.*.*.*"]) });
    hub.send("LMSG public.next _INBOX.app.1 0\r\n");
    const inbox = replyAt(toB);
    for (const ack of [ACK, "$JS.ACK.S.ours.1.2.3.4.5"]) fromB.send(`RMSG $G ${inbox} ${ack}@public.a 0\r\n`);
    expect(messages(hub)).toEqual([`LMSG _INBOX.app.1 ${ACK}@public.a 0`]);
  });
});

test("a delivery's reply is checked without the subject behind its @, in both formats", () => {
  const list = rule(["public.>", "$JS.ACK.S.C.*.*.*.*.*", "$JS.ACK.*.*.S.C.*.*.*.*.>"]);
  const { hub, fromB } = border({ in: list, out: list });
  const allowed = [ACK, "$JS.ACK.b.hash.S.C.1.2.3.4.5"];
  const lines = (ack: string, verb: string) => repeated(`${verb} public.push ${ack}@public.a.b`);
  for (const ack of [...allowed, "$JS.ACK.OURS.worker.S.C.3.4.5"]) fromB.send(...lines(ack, "RMSG $G"));
  expect(messages(hub)).toEqual(allowed.flatMap((ack) => lines(ack, "LMSG")).map((line) => line.trim()));
});

test.each([PUBLIC, { in: PUBLIC.in }])(
  "a reply makes no responder publish outside the import list",
  (rules) => {
    const { hub, fromB } = border(rules);
    fromB.send(...repeated("RMSG $G public.svc"));
    hub.received();
    for (const reply of ["secret.cmd", `${OF_B}secret.cmd`, ACK, `_INBOX.${"x".repeat(2_000)}`])
      fromB.send(...repeated(`RMSG $G public.svc ${reply}`));
    expect(messages(hub)).toEqual([]);
    fromB.send("RMSG $G public.svc public.reply 0\r\n");
    expect(replyAt(hub)).toBe("public.reply");
    fromB.send(...repeated("RMSG $G public.svc _INBOX.app.1"));
    expect(replyAt(hub)).toStartWith(`_INBOX._O${hash6("B")}.`);
  },
);

test("events stay on the fast path, and requests on their subject still get a tag", () => {
  const { server, hub, toB, fromB } = border();
  server.wait(10_000);
  for (let i = 0; i < 4; i++) {
    hub.send(...repeated("LMSG public.a"));
    fromB.send(...repeated("RMSG $G public.b"));
  }
  expect(server.core.fastPath!.messages).toBeGreaterThan(6 * REPEATS);
  hub.send(...repeated("LMSG public.a _INBOX.app.1"));
  expect(replyAt(toB)).toStartWith(`_INBOX._I${hash6("A")}.`);
});

test("without an allow list, or if it names the inboxes, replies stay as they are", () => {
  for (const both of [rule(null, ["secret.>"]), rule(["public.>", "_INBOX.>"])]) {
    const { server, hub, toB, fromB } = border({ in: both, out: both });
    server.wait(10_000);
    hub.send("LMSG public.a _INBOX.app.1 0\r\n");
    fromB.send("RMSG $G public.b _INBOX.b.1 0\r\n");
    expect([replyAt(toB), replyAt(hub)]).toEqual(["_INBOX.app.1", "_INBOX.b.1"]);
  }
});

test("a region cannot claim a consumer whose subjects the rules deny to it", () => {
  const { server, hub, toB } = border();
  hub.send("LS+ $JS.ACK.S.C.*.*.*.*.*");
  toB.send("RS+ $G $JS.ACK.S.C.*.*.*.*.*");
  expect(server.core.clashes.accounts.size).toBe(0);
});

test("the cluster gets only the allowed parts of a region's wider patterns", () => {
  const { hub, toB } = border({ out: rule(["jobs.*.new", "events.>"]) });
  const changes = (...lines: string[]): string[] => {
    toB.send(...lines);
    return hub
      .received()
      .filter((line) => !line.includes("._O"))
      .sort();
  };
  hub.received();
  expect(changes("RS+ $G > workers 1", "RS+ $G > workers 2")).toEqual([
    "LS+ events.> workers 1",
    "LS+ jobs.*.new workers 1",
  ]);
  expect(changes("RS- $G > workers")).toEqual(["LS- events.> workers", "LS- jobs.*.new workers"]);
  expect(changes("RS+ $G *.a.>")).toEqual(["LS+ events.a.>", "LS+ jobs.a.new"]);
  // A part stays while any pattern needs it.
  expect(changes("RS+ $G jobs.a.*", "RS+ $G events.a.>", "RS- $G jobs.a.new", "RS- $G *.a.>")).toEqual([]);
  expect(changes("RS- $G jobs.a.*", "RS- $G events.a.>")).toEqual(["LS- events.a.>", "LS- jobs.a.new"]);
  expect(changes("RS+ $G jobs.>", start("B", "$G"))).toEqual(["LS+ jobs.*.new", "LS- jobs.*.new"]);
  expect(changes("RS+ $G jobs.>", complete("B", "$G"))).toEqual(["LS+ jobs.*.new"]);
});

test.each(["_INBOX.b.1", "public.report"])("a region's trace to %s does not enter", (destination) => {
  const { hub, toB, fromB } = border();
  const header = `NATS/1.0\r\nNats-Trace-Dest: ${destination}\r\n\r\n`;
  fromB.send(`HMSG $G public.x ${header.length} ${header.length}\r\n${header}`);
  expect([messages(hub), messages(toB)]).toEqual([[], []]);
});

test("a region cannot reach a third region through our routing prefix", () => {
  const { server, hub, toB, toC, fromB } = border({ in: PUBLIC.in });
  hub.send("LMSG public.svc _INBOX.app.1 0\r\n");
  const tagged = replyAt(toB).replace(/^_GR_\.\w+\.\w+\./, "");
  server.wait(10_000);
  toC.received();
  for (const subject of ["public.x", tagged]) fromB.send(`RMSG $G ${MAPPED}dddddd.${subject} 0\r\n`);
  expect([messages(hub), messages(toC)]).toEqual([["LMSG public.x 0", "LMSG _INBOX.app.1 0"], []]);
});
