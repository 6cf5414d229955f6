// A line that the next server would read otherwise is refused where it enters, and its connection stays.
// test/interop/attacks/differential compares the readings with real nats-servers.

import { expect, test } from "bun:test";
import { bytesOf, textOf } from "../../../src/lib/bytes.ts";
import { Count } from "../../../src/lib/counters.ts";
import { hash6 } from "../../../src/lib/digest.ts";
import { complete, start, TestServer } from "../../support/test-server.ts";

const SENDERS = {
  hub: { options: { gateway: null, leaf: { remotes: [{}] } }, head: "LMSG" },
  spoke: { options: {}, head: "LMSG" },
  inbound: { options: {}, head: "RMSG $G" },
  route: { options: { route: {} }, head: "RMSG $G" },
} as const;

for (const kind of ["hub", "spoke", "inbound", "route"] as const) {
  test(`${kind}: a message with a carriage return in a name is dropped, however its bytes are cut`, () => {
    const { options, head } = SENDERS[kind];
    const server = new TestServer({ ...options, fastPath: true });
    const client = server.client();
    client.send("SUB > 1");
    const peer = server[kind]("B");
    const usual = `${head} a 2\r\nhi\r\n`.repeat(4);
    // It looks like a message to a reader that has lost its place.
    const body = `${head} a 2\r\nno\r\n`;
    const names = ["a\rb", "a\r", "\ra", "a r\rs", "a | q\rr", "a\r|\rq", "a\rb c"];
    const bytes = bytesOf(
      names.map((each) => `${head} ${each} ${body.length}\r\n${body}\r\n${usual}`).join(""),
    );
    const cuts = [bytes.length, 7, 1];
    for (const size of cuts) {
      for (let at = 0; at < bytes.length; at += size) peer.sendRaw(bytes.subarray(at, at + size));
      expect(client.receivedRaw()).toBe("MSG a 1 2\r\nhi\r\n".repeat(4 * names.length));
    }
    expect([peer.ended, peer.session.counters[Count.Refused]]).toEqual([null, cuts.length * names.length]);
    expect(server.logged("Dropped a message with an invalid name")).toHaveLength(1);
  });
}

test.each(["a\rb", "a q\rr 1", "a..b", ".a", "a.>.b q 1"])(
  "interest in %j is dropped, and the connection stays open",
  (names) => {
    const server = new TestServer({ route: {} });
    const [region, route] = [server.outbound("B"), server.route("R")];
    region.send(start("B", "$G"), complete("B", "$G"));
    const rows = server.core.store.rows();
    for (const peer of [region, route]) {
      peer.received();
      peer.send(`RS+ $G ${names}`, "PING");
      expect([peer.received(), peer.ended]).toEqual([["PONG"], null]);
    }
    expect(server.core.store.rows()).toBe(rows);
  },
);

test.each(["\f", "\v", "\0", "\x01"])(
  "%j is allowed inside a subject or queue group, as in nats-server",
  (byte) => {
    const server = new TestServer();
    const [subject, group] = [`a${byte}b`, `q${byte}r`];
    const [client, region] = [server.client(), server.outbound("B")];
    region.send(start("B", "$G"), complete("B", "$G"), `RS+ $G ${subject}`);
    region.received();
    client.send(`PUB ${subject} 2\r\nhi`, `SUB ${subject} ${group} 1`, `SUB ${subject} q 2`);
    expect(region.receivedRaw()).toBe(`RMSG $G ${subject} 2\r\nhi\r\n`);
    server.inbound("B").send(`RMSG $G ${subject} | ${group} 2\r\nhi`);
    expect(client.receivedRaw()).toBe(`MSG ${subject} 1 2\r\nhi\r\n`);
  },
);

test("a client gets an error for each line with an invalid name", () => {
  const client = new TestServer().client();
  client.send("SUB > 1", "PUB a\rb 2\r\nhi", "SUB a 2\r3", "PING");
  expect(client.received()).toEqual(["-ERR 'Invalid Publish Subject'", "-ERR 'Invalid Subject'", "PONG"]);
});

test("an error that quotes a peer is one line", () => {
  const region = new TestServer().rawInbound();
  region.received();
  region.send('CONNECT {"gateway":"B"}', 'INFO {"gateway":"x\\r\\nA- SHOP\\r\\n"}');
  expect(region.received()).toEqual([expect.stringMatching(/^-ERR 'INFO names gateway "x.u000d.u000aA- /)]);
});

test("a leaf node's cluster name must not contain white space, because routes send it as one argument", () => {
  const leaf = new TestServer().rawLeaf();
  leaf.send('CONNECT {"cluster":"a\\u0085b"}');
  expect(leaf.received().at(-1)).toBe("-ERR 'cluster name cannot contain spaces'");
});

test("a name cannot inject a protocol line into the server's own message", () => {
  const server = new TestServer({ route: {} });
  const route = server.route("R");
  route.send(`RS+ ${server.core.accounts.text(server.core.system.account)} >`);
  route.received();
  for (const [subject, reply] of [
    ["a.x y", ""],
    ["a", "b\r\nPING"],
    ["a", "b"],
  ] as const)
    server.core.system.publish(subject, "hi", reply);
  server.settle();
  expect(route.received()).toEqual([expect.stringMatching(/ a b 2$/), "hi"]);
});

test.each(["a.*", "a.>", "a\u00a0b"])(
  "the reply subject %j from a region is not advertised to the hub",
  (reply) => {
    const server = new TestServer({ leaf: { remotes: [{}] } });
    const [hub, region] = [server.hub("H"), server.inbound("B")];
    server.outbound("B");
    hub.send("LS+ a");
    hub.received();
    for (const each of [reply, "b"]) region.send(`RMSG $G a _GR_.${hash6("B")}.bbbbbb.${each} 0`, "");
    expect(hub.received().filter((line) => line.startsWith("LS+"))).toEqual(["LS+ b"]);
  },
);

test("a name with a byte order mark differs from the same name without it", () => {
  expect(textOf(bytesOf("\ufeffA"))).toBe("\ufeffA");
});
