// PUB, HPUB, SUB and UNSUB of a client after login: client-and-auth.md §1.1, §1.3, §1.4.

import { describe, expect, test } from "bun:test";
import { bytesOf } from "../../../src/lib/bytes.ts";
import { TestServer } from "../../support/test-server.ts";

const messages = (lines: string[]) => lines.filter((line) => /^H?MSG /.test(line));

describe("SUB and UNSUB", () => {
  test.each([
    ["ASCII", [0x61, 0x31]],
    ["UTF-8", [0xc3, 0xa9]],
    ["no UTF-8", [0xff]],
    ["no UTF-8 among what is", [0x61, 0xff, 0xc3, 0xa9]],
  ])("a sid of %s is returned byte for byte", (_, sid) => {
    const client = new TestServer().client();
    client.sendRaw(Uint8Array.from([...bytesOf("SUB foo "), ...sid, 13, 10]));
    const [subscription] = client.session.subscriptions.values();
    expect([...subscription!.sidBytes]).toEqual(sid);
  });

  test("SUB with a sid in use is ignored; the sid can be reused after UNSUB", () => {
    const client = new TestServer().client();
    client.send("SUB foo 1", "SUB bar 1", "PUB bar 0\r\n", "PUB foo 0\r\n");
    expect(messages(client.received())).toEqual(["MSG foo 1 0"]);
    client.send("UNSUB 1", "SUB bar 1", "PUB foo 0\r\n", "PUB bar 0\r\n");
    expect(messages(client.received())).toEqual(["MSG bar 1 0"]);
  });

  test("UNSUB of an unknown sid is ignored", () => {
    const client = new TestServer().client();
    client.send("UNSUB 7", "UNSUB 7 3", "PING");
    expect(client.received()).toEqual(["PONG"]);
  });

  test("the subscriptions of a closed client are removed", () => {
    const server = new TestServer();
    const client = server.client();
    client.send("SUB foo 1", "SUB bar q 2", "SUB a.* 3");
    expect(server.core.store.rows()).toBe(3);
    client.disconnect();
    expect([server.core.store.rows(), server.core.store.nodes]).toEqual([0, 0]);
  });

  test.each(["foo..bar", ".foo", "foo.", ".", ">.foo", "foo.>.bar", "a.."])(
    "%p is an invalid subject: -ERR, and the client stays connected",
    (subject) => {
      const client = new TestServer().client();
      client.send(`SUB ${subject} 1`, "PING");
      expect(client.received()).toEqual(["-ERR 'Invalid Subject'", "PONG"]);
      expect(client.session.subscriptions.size).toBe(0);
    },
  );

  test("a SUB over max_subscriptions gets -ERR and the client stays connected", () => {
    const server = new TestServer({ client: { maxSubscriptions: 2 } });
    const client = server.client();
    client.send("SUB a 1", "SUB b 2", "SUB c 3", "PUB c 0\r\n");
    expect(client.received()).toEqual(["-ERR 'maximum subscriptions exceeded'"]);
    client.send("UNSUB 1", "SUB c 3", "PUB c 0\r\n");
    expect(messages(client.received())).toEqual(["MSG c 3 0"]);
    expect(server.client().ended).toBeNull();
  });

  test("a subject with too many tokens gets -ERR and the client stays connected", () => {
    const client = new TestServer({ client: { maxSubjectTokens: 3 } }).client();
    client.send("SUB a.b.c 1", "SUB a.b.c.d 2", "SUB a.b.> 3", "PUB a.b.c.d 0\r\n");
    expect(client.received()[0]).toBe(
      "-ERR 'Permissions Violation for Subscription to \"a.b.c.d\", too many tokens'",
    );
    expect(client.session.subscriptions.size).toBe(2);
  });
});

describe("PUB and HPUB", () => {
  test("clients with header support receive headers unchanged, others receive only the body", () => {
    const server = new TestServer();
    const [modern, old] = [server.client(), server.client({ headers: false, no_responders: false })];
    modern.send("SUB foo 1");
    old.send("SUB foo 1");
    modern.send("HPUB foo re 20 22\r\nNATS/1.0\r\nX-A: 1\r\n\r\nhi");
    expect(modern.receivedRaw()).toBe("HMSG foo 1 re 20 22\r\nNATS/1.0\r\nX-A: 1\r\n\r\nhi\r\n");
    expect(old.receivedRaw()).toBe("MSG foo 1 re 2\r\nhi\r\n");
  });

  test("HPUB of a client without header support is refused and not delivered", () => {
    const server = new TestServer();
    const [client, witness] = [server.client({ headers: false, no_responders: false }), server.client()];
    witness.send("SUB foo 1");
    client.send("HPUB foo 12 14\r\nNATS/1.0\r\n\r\nhi");
    expect(client.received()).toEqual(["-ERR 'message headers not supported'"]);
    expect(client.ended).toBe("Protocol Violation");
    expect(witness.received()).toEqual([]);
  });

  test.each([
    ["PUB _GR_.NUmM6c.aaaaaa.foo 0\r\n", 'Publish to "_GR_.NUmM6c.aaaaaa.foo"'],
    ["PUB $GR.559a.foo 0\r\n", 'Publish to "$GR.559a.foo"'],
    ["PUB foo _GR_.NUmM6c.aaaaaa.re 0\r\n", 'Publish with Reply of "_GR_.NUmM6c.aaaaaa.re"'],
    ["PUB foo _R_.abc.def 0\r\n", 'Publish with Reply of "_R_.abc.def"'],
    ["PUB foo $JS.west.API.STREAM.DELETE.X 0\r\n", 'Publish with Reply of "$JS.west.API.STREAM.DELETE.X"'],
    ["PUB foo $JS.ACK.a.b 0\r\n", 'Publish with Reply of "$JS.ACK.a.b"'],
    ["HPUB _GR_.x 12 12\r\nNATS/1.0\r\n\r\n", 'Publish to "_GR_.x"'],
    ["PUB $NRG.a 0\r\n", 'Publish to "$NRG.a"'],
  ])("%j uses a reserved subject: -ERR, no delivery, and the client stays connected", (line, what) => {
    const server = new TestServer();
    const remote = server.outbound("B", { gateway_iom: false });
    const [client, witness] = [server.client(), server.client()];
    witness.send("SUB > 1");
    client.send(line, "PING");
    expect(client.received()).toEqual([`-ERR 'Permissions Violation for ${what}'`, "PONG"]);
    expect([witness.received(), remote.received()]).toEqual([[], []]);
  });

  test("a payload of max_payload is accepted; a larger one is refused before it is received", () => {
    const server = new TestServer({ client: { maxPayload: 1_000 } });
    const [client, witness] = [server.client(), server.client()];
    witness.send("SUB foo 1");
    client.send(`PUB foo 1000\r\n${"x".repeat(1_000)}`);
    expect(witness.received()[0]).toBe("MSG foo 1 1000");
    client.sendRaw("PUB foo 1001\r\n");
    expect(client.received()).toEqual(["-ERR 'Maximum Payload Violation'"]);
    expect(client.ended).toBe("Maximum Message Payload Exceeded");
    const other = server.client();
    other.sendRaw("HPUB foo 12 1001\r\n");
    expect(other.received()).toEqual(["-ERR 'Maximum Payload Violation'"]);
  });
});

test("JetStream's queue group is refused to a client, but not to another server", () => {
  const server = new TestServer();
  const [client, edge] = [server.client(), server.spoke("edge")];
  edge.send("LS+ get _sys_ 1");
  client.send("SUB get _sys_ 1");
  server.client().send("PUB get 1\r\nx");
  expect(client.received()).toEqual([
    `-ERR 'Permissions Violation for Subscription to "get" using queue "_sys_"'`,
  ]);
  expect(edge.received()).toEqual(["LMSG get | _sys_ 1", "x"]);
});
