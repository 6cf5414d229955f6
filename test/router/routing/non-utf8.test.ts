// Subjects, replies, queue groups, sids and account names need not be UTF-8. Two names that differ only in
// invalid bytes are different names, and each is passed on unchanged.

import { expect, test } from "bun:test";
import type { Session } from "../../../src/connection/session/session.ts";
import { latin } from "../../support/bytes.ts";
import type { Peer } from "../../support/peer.ts";
import { complete, start, TestServer } from "../../support/test-server.ts";

/** Returns functions that send and receive lines with one character for each byte. */
function raw<S extends Session>(peer: Peer<S>) {
  peer.received();
  peer.readableBytes = 0;
  const { egress } = peer.session;
  return {
    send: (...lines: string[]) => peer.sendRaw(Buffer.from(`${lines.join("\r\n")}\r\n`, "latin1")),
    received(): string[] {
      let text = "";
      for (let block = egress.head(); block !== null; block = egress.head()) {
        text += latin(block.buf, block.from, block.to);
        egress.consumed(block.to - block.from);
      }
      return text.split("\r\n").slice(0, -1);
    },
  };
}

test("allow_responses grants exactly the reply of the request", () => {
  const permissions = {
    publish: { allow: [], deny: [] },
    subscribe: { allow: null, deny: [] },
    responses: { max: 1, expiresMillis: 60_000 },
  };
  const users = [
    { user: "g", password: "g", account: "$G" },
    { user: "service", password: "service", account: "$G", permissions },
  ];
  const server = new TestServer({ accounts: { users } });
  const [service, requester] = [
    raw(server.client({ user: "service", pass: "service" })),
    raw(server.client()),
  ];
  service.send("SUB ask 1");
  requester.send("SUB r.* 1", "PUB ask r.\xff 0", "");
  service.received();
  service.send("PUB r.\xfe 1", "a", "PUB r.\xff 1", "b");
  expect(service.received()).toEqual([`-ERR 'Permissions Violation for Publish to "r.\\xfe"'`]);
  expect(requester.received()).toEqual(["MSG r.\xff 1 1", "b"]);
});

test.each([false, true])("a message names a region's queue group unchanged (fast path: %p)", (fastPath) => {
  const server = new TestServer({ fastPath });
  const region = raw(server.outbound("B"));
  region.send(start("B", "$G"), complete("B", "$G"), "RS+ $G foo q\xff 1");
  const client = server.client();
  for (let i = 0; i < 5; i++) {
    client.send("PUB foo 1", "x");
    expect(region.received()).toEqual(["RMSG $G foo | q\xff 1", "x"]);
  }
});

test("a region's RS- stops only its own subject, until its RS+", () => {
  const server = new TestServer();
  const [region, client] = [raw(server.outbound("B", { gateway_iom: false })), raw(server.client())];
  region.send("RS- $G a.\xff");
  client.send("PUB a.\xff 1", "x", "PUB a.\xfe 1", "y");
  region.send("RS+ $G a.\xff");
  client.send("PUB a.\xff 1", "z");
  expect(region.received()).toEqual(["RMSG $G a.\xfe 1", "y", "RMSG $G a.\xff 1", "z"]);
});

test("an optimistic region learns of a subscription to a subject that we have refused", () => {
  const server = new TestServer();
  const region = raw(server.inbound("B", { gateway_iom: false }));
  region.send("RMSG $G a.\xff 1", "x", "RMSG \xff a 1", "x");
  raw(server.client()).send("SUB a.\xff 1");
  expect(region.received()).toEqual(["RS- $G a.\xff", "A- \xff", "RS+ $G a.\xff"]);
});

test("an allow list narrows a pattern without changing its tokens, in both directions", () => {
  const rules = [{ name: "allow", permission: { allow: ["public.>"], deny: [] } }];
  const others = { in: rules, out: rules, accounts: null, accountsName: "" };
  const server = new TestServer({ gateway: { rules: { others, remotes: new Map() } } });
  const [inbound, outbound] = [raw(server.inbound("B")), raw(server.outbound("B"))];
  const client = raw(server.client());
  client.send("SUB *.\xfe 1");
  expect(inbound.received()).toEqual(["RS+ $G public.\xfe"]);
  outbound.send(start("B", "$G"), "RS+ $G *.\xff", complete("B", "$G"));
  client.send("PUB public.\xff 1", "x");
  expect(outbound.received()).toEqual(["RMSG $G public.\xff 1", "x"]);
});

test("a trace reports valid UTF-8 unchanged", () => {
  const server = new TestServer();
  let document = "";
  const ignore = (): void => {};
  server.core.system.events = {
    ...{ joined: ignore, ended: ignore, tick: ignore, stopping: ignore },
    traced: (trace) => {
      document = JSON.stringify(trace.document({}, () => "now"));
      return document;
    },
  };
  const headers = "NATS/1.0\r\nNats-Trace-Dest: z\xc3\xbcrich\r\n\r\n";
  raw(server.client()).send(`HPUB a ${headers.length} ${headers.length}`, headers);
  expect(JSON.parse(document).request.header).toEqual({ "Nats-Trace-Dest": ["zürich"] });
});

test("a leaf node cannot use lone surrogates to put white space into its cluster's name", () => {
  const server = new TestServer({ route: {} });
  const route = raw(server.route("other"));
  server.spoke("edge", { cluster: "a\udcc2\udca0b" }).send("LS+ foo");
  expect(route.received()).toEqual(["LS+ a\xef\xbf\xbd\xef\xbf\xbdb $G foo"]);
});
