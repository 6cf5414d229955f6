// The compression that a leaf node connection gets, and how both ends switch to it: leafnode.md §9.1, §9.2.

import { describe, expect, test } from "bun:test";
import { textOf } from "../../../src/lib/bytes.ts";
import type { CompressionMode } from "../../../src/router/inter-server/compression.ts";
import { levelFor, negotiated } from "../../../src/router/inter-server/compression.ts";
import { BytePeer, documentOf, interest } from "../../support/leaf-peer.ts";
import { connectOf, leafInfoOf, TestServer } from "../../support/test-server.ts";

const of = (mode: CompressionMode) => ({ mode, rttThresholdsMillis: [10, 50, 100] }) as const;

const OWN: CompressionMode[] = [
  "off",
  "not supported",
  "accept",
  "s2_auto",
  "s2_uncompressed",
  "s2_fast",
  "s2_better",
  "s2_best",
];
const THEIRS = ["", "not supported", "off", "accept", "s2_auto", "s2_fast", "s2_better", "s2_best"] as const;

/** The table of §9.1, for both ends. */
function table(own: CompressionMode, theirs: string): string {
  if (own === "off" || own === "not supported") return "off";
  if (theirs === "" || theirs === "not supported" || theirs === "off") return "off";
  if (own !== "accept") return own;
  if (theirs === "accept") return "off";
  return theirs === "s2_auto" ? "s2_fast" : theirs;
}

/** A connection with a very short round-trip time, so that s2_auto means s2_uncompressed. */
const near = (mode: string): string => (mode === "s2_auto" ? "s2_uncompressed" : mode);

test.each(OWN)("with %s, the mode follows the table for every mode of the peer", (own) => {
  for (const theirs of [...THEIRS, "s2_uncompressed"]) {
    expect([theirs, negotiated(own, theirs)]).toEqual([theirs, table(own, theirs) as "off"]);
  }
});

test("an unknown mode is refused if compression is on, and ignored otherwise", () => {
  for (const own of OWN) {
    const isDeaf = own === "off" || own === "not supported";
    expect([own, negotiated(own, "zstd")]).toEqual([own, isDeaf ? "off" : null]);
    expect(negotiated(own, "S2_FAST")).toBe(isDeaf ? "off" : null);
  }
});

test("s2_auto selects the level by round-trip time, thresholds included", () => {
  const levels = [0, 10, 10.1, 50, 51, 100, 101, 9_999].map((rtt) => levelFor(of("s2_auto"), rtt));
  expect(levels).toEqual([
    "s2_uncompressed",
    "s2_uncompressed",
    "s2_fast",
    "s2_fast",
    "s2_better",
    "s2_better",
    "s2_best",
    "s2_best",
  ]);
  expect(levelFor({ mode: "s2_auto", rttThresholdsMillis: [1, 2, 3] }, 2.5)).toBe("s2_better");
  expect(levelFor(of("s2_fast"), 9_999)).toBe("s2_fast");
});

/** An accepted leaf node that has received INFO. */
function leafOf(mode: CompressionMode) {
  const server = new TestServer({ leaf: { listen: { compression: of(mode) } } });
  const leaf = server.rawLeaf();
  const info = documentOf(leaf.received()[0]);
  return { server, end: new BytePeer(leaf), leaf, info };
}

const asks = (compression: string): string => `INFO ${JSON.stringify({ client_id: 5, compression })}`;

describe("accepted", () => {
  for (const own of OWN.filter((mode) => mode !== "off" && mode !== "not supported")) {
    test.each(THEIRS)(`with ${own}, a leaf node that announces %p gets the mode from the table`, (theirs) => {
      const { end, leaf, info } = leafOf(own);
      expect(info["compression"]).toBe(own);
      leaf.send(asks(theirs));
      const expected = near(table(own, theirs));
      if (expected === "off") {
        expect(end.takeLines()).toEqual([]);
        leaf.send(connectOf("one"));
        expect(end.takeLines()[0]).toStartWith("INFO ");
      } else {
        const again = documentOf(end.received()[0]);
        expect(again).toEqual(info);
        end.send(connectOf("one", { compress_mode: theirs }));
        expect(documentOf(end.received()[0])["connect_info"]).toBe(true);
      }
      expect([leaf.session.ready, leaf.session.encoder?.level ?? "off"]).toEqual([true, expected as "off"]);
    });
  }

  test("a leaf node that sends CONNECT without asking for compression gets none", () => {
    const { end, leaf } = leafOf("s2_auto");
    leaf.send(connectOf("one", { compress_mode: "off" }));
    expect(documentOf(end.takeLines()[0])["connect_info"]).toBe(true);
    expect([leaf.session.encoder, leaf.session.compression]).toEqual([null, "off"]);
  });

  test.each(["zstd", "gzip", "s2"])("a leaf node that announces %s is refused as by nats-server", (mode) => {
    const { end, leaf } = leafOf("accept");
    leaf.send(asks(mode));
    expect(end.takeLines()).toEqual([`-ERR 'unsupported route compression mode "${mode}"'`]);
    expect(leaf.ended).toBe("Protocol Violation");
  });

  test("a leaf node that connects over WebSocket may not ask for compression", () => {
    const server = new TestServer({ leaf: { listen: { compression: of("s2_auto") } } });
    const leaf = server.rawLeaf({ webSocket: true });
    leaf.received();
    leaf.send(asks("s2_fast"));
    expect(leaf.received()).toEqual(["-ERR 'Authorization Violation'"]);
  });

  test("an INFO that is invalid or sent twice is refused", () => {
    const unreadable = leafOf("s2_auto");
    unreadable.leaf.send("INFO {");
    expect(unreadable.end.takeLines()).toEqual([]);
    const twice = leafOf("s2_fast");
    twice.leaf.send(asks("s2_fast"));
    twice.end.received();
    twice.end.send(asks("s2_fast"));
    expect(twice.end.received()).toEqual(["-ERR 'Authorization Violation'"]);
  });

  test("INFO after CONNECT is ignored", () => {
    const { end, leaf } = leafOf("s2_fast");
    leaf.send(connectOf("one"));
    end.takeBytes();
    leaf.send(asks("s2_fast"), asks("zstd"), "PING");
    expect(end.takeLines()).toEqual(["PONG"]);
    expect(leaf.session.encoder).toBeNull();
  });

  test("output from before the switch is sent uncompressed, even if it is written later", () => {
    const server = new TestServer({ leaf: { listen: { compression: of("s2_fast") } } });
    const how = { secure: false, webSocket: false, certificate: null };
    const session = server.core.acceptLeaf({ ip: "10.0.0.1", port: 1 }, server.now, how);
    session.receive(Buffer.from(`${asks("s2_fast")}\r\n`), server.now);
    const first = session.egress.head()!;
    expect(textOf(first.buf.subarray(first.from, first.to))).toMatch(/^INFO {.*}\r\n$/);
    session.egress.consumed(first.to - first.from);
    const second = session.egress.head()!;
    expect([...second.buf.subarray(second.from, second.from + 4)]).toEqual([0xff, 6, 0, 0]);
  });

  test("a wrong password is refused with a compressed -ERR", () => {
    const { end, leaf } = leafOf("s2_better");
    leaf.send(asks("s2_auto"));
    end.received();
    end.send(connectOf("one", { user: "a", pass: "x" }));
    expect(end.received()).toEqual(["-ERR 'Authorization Violation'"]);
    expect(leaf.ended).toBe("Authentication Failure");
  });

  test("interest and messages are compressed in both directions, however the bytes are split", () => {
    const { server, end, leaf } = leafOf("s2_best");
    const client = server.client();
    client.send("SUB down 1");
    leaf.send(asks("s2_auto"));
    end.received();
    const body = "x".repeat(3_000);
    const said = `${connectOf("one")}\r\nLS+ up\r\nLMSG down 3000\r\n${body}\r\n`;
    for (const byte of end.encoded(Buffer.from(said))) leaf.sendRaw(Uint8Array.of(byte));
    expect(client.received()).toEqual(["MSG down 1 3000", body]);
    expect(interest(end.received())).toEqual(["LS+ down"]);
    client.send(`PUB up 3000\r\n${body}`);
    const before = leaf.session.egress.wireBytes;
    expect(end.received()).toEqual(["LMSG up 3000", body]);
    expect(leaf.session.egress.wireBytes - before).toBeLessThan(300);
  });

  test("s2_auto uses the time until the leaf node asks for compression as round-trip time", () => {
    for (const [millis, level] of [
      [10, "s2_uncompressed"],
      [40, "s2_fast"],
      [100, "s2_better"],
      [300, "s2_best"],
    ] as const) {
      const { server, leaf } = leafOf("s2_auto");
      server.wait(millis);
      leaf.send(asks("s2_auto"));
      expect([leaf.session.encoder!.level, leaf.session.compression]).toEqual([level, level]);
      expect(leaf.session.shownCompression).toBe(millis === 10 ? "s2_uncompressed" : "s2_fast");
    }
  });

  test("each PONG updates the level of s2_auto, but not of other modes", () => {
    for (const [mode, level] of [
      ["s2_auto", "s2_better"],
      ["s2_fast", "s2_fast"],
    ] as const) {
      const { server, end, leaf } = leafOf(mode);
      leaf.send(asks("s2_auto"));
      end.received();
      end.send(connectOf("one"));
      end.received();
      for (let i = 0; i < 12 && !end.received().includes("PING"); i++) server.wait(100);
      server.wait(70);
      end.send("PONG");
      expect([mode, leaf.session.encoder!.level, leaf.session.compression]).toEqual([mode, level, level]);
      end.chunkTypes.length = 0;
      server.client().send("SUB aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa 1");
      end.received();
      expect(end.chunkTypes).toEqual([0x00]);
    }
  });
});

/** A hub that was dialed. */
function hubOf(mode: CompressionMode, theirs: string) {
  const server = new TestServer({ leaf: { remotes: [{ compression: of(mode) }] } });
  const end = new BytePeer(server.rawHub());
  const info = leafInfoOf("east", theirs === "" ? {} : { compression: theirs });
  return { server, end, hub: end.peer, info };
}

describe("solicited", () => {
  for (const own of OWN) {
    test.each(THEIRS)(`with ${own}, a hub that announces %p gets the answer from the table`, (theirs) => {
      const { end, hub, info } = hubOf(own, theirs);
      hub.send(info);
      const agreed = table(own, theirs);
      const [line, ...more] = end.takeLines();
      expect(more).toEqual([]);
      if (agreed === "off") {
        expect(line).toStartWith("CONNECT ");
        expect(documentOf(line)["compress_mode"]).toBe("off");
        expect(hub.session.encoder).toBeNull();
        return;
      }
      expect(documentOf(line)).toEqual({
        server_id: "",
        server_name: "",
        version: "",
        proto: 0,
        go: "",
        host: "",
        port: 0,
        headers: false,
        max_payload: 1_048_576,
        client_id: 7,
        compression: own === "s2_auto" ? "s2_auto" : agreed,
      });
      end.send(info);
      const [connect] = end.received();
      expect(documentOf(connect)["compress_mode"]).toBe(near(agreed));
      expect(hub.session.encoder!.level).toBe(near(agreed) as never);
      end.send(leafInfoOf("east", { connect_info: true }), "PING");
      expect(end.received().at(-1)).toBe("PONG");
      expect(hub.session.ready).toBe(true);
    });
  }

  test("a hub that announces an unknown mode is refused with nats-server's -ERR", () => {
    const { end, hub, info } = hubOf("s2_auto", "zstd");
    hub.send(info);
    expect(end.takeLines()).toEqual(["-ERR 'unsupported route compression mode \"zstd\"'"]);
    expect(hub.ended).toBe("Protocol Violation");
  });

  test("compression is not requested over WebSocket", () => {
    const server = new TestServer({ leaf: { remotes: [{ compression: of("s2_fast") }] } });
    server.core.start(server.now);
    const address = { ip: "10.0.0.1", port: 1 };
    const how = { secure: false, webSocket: true, certificate: null };
    const session = server.core.leafDialed(server.leafDials.shift()!, address, server.now, how);
    session.receive(Buffer.from(`${leafInfoOf("east", { compression: "s2_fast" })}\r\n`), server.now);
    const { buf, from, to } = session.egress.head()!;
    expect(textOf(buf.subarray(from, to))).toStartWith("CONNECT ");
  });

  test("nothing is sent between our INFO and the hub's compressed INFO", () => {
    const { server, end, hub, info } = hubOf("s2_fast", "s2_auto");
    hub.send(info);
    end.takeLines();
    server.client().send("SUB a 1");
    server.wait(900);
    expect(end.takeBytes()).toHaveLength(0);
    end.send(info);
    expect(end.received()[0]).toStartWith("CONNECT ");
  });

  test("a hub that announces compression and sends uncompressed data is disconnected without -ERR", () => {
    const { end, hub, info } = hubOf("s2_fast", "s2_auto");
    hub.send(info);
    end.takeLines();
    hub.send(info);
    expect([end.takeBytes().length, hub.ended]).toEqual([0, "Parse Error"]);
    expect(hub.session.lastError).toContain("no stream identifier");
  });

  test("an -ERR that the hub sent before it read our INFO is read uncompressed", () => {
    const { end, hub, info } = hubOf("s2_fast", "s2_auto");
    hub.send(info);
    end.takeLines();
    for (const part of ["-", "ERR 'Authentication Timeout'\r\n"]) hub.session.receive(Buffer.from(part), 0);
    expect(hub.session.closing).toBe("Authentication Timeout");
  });

  test("a hub that does not send the compressed INFO within first_info_timeout is disconnected", () => {
    const { server, end, hub, info } = hubOf("s2_fast", "s2_auto");
    server.wait(600);
    hub.send(info);
    end.takeLines();
    server.wait(999);
    expect(hub.ended).toBeNull();
    server.wait(1);
    expect([end.takeBytes().length, hub.ended]).toEqual([0, "Stale Connection"]);
  });

  test("s2_auto uses the time until the first INFO as round-trip time", () => {
    const { server, hub, info } = hubOf("s2_auto", "accept");
    server.wait(60);
    hub.send(info);
    expect(hub.session.encoder!.level).toBe("s2_better");
  });

  test("after login, one compressed block of a hub may contain a long interest snapshot", () => {
    const { end, hub, info } = hubOf("s2_fast", "s2_fast");
    hub.send(info);
    end.takeBytes();
    end.send(info);
    end.received();
    const wants = Array.from({ length: 20_000 }, (_, i) => `LS+ subject.${i}`);
    end.send(leafInfoOf("east", { connect_info: true }), ...wants);
    expect([hub.ended, hub.session.rows.count]).toEqual([null, 20_000]);
  });

  test("the compressed INFO replaces the first one", () => {
    const { end, hub, info } = hubOf("s2_fast", "s2_fast");
    hub.send(info);
    end.takeBytes();
    end.send(leafInfoOf("east", { server_name: "renamed", headers: false, info_on_connect: false }));
    expect(end.received()[0]).toStartWith("CONNECT ");
    const { peer, ready } = hub.session;
    expect([peer.serverName, peer.headers, ready]).toEqual(["renamed", false, true]);
  });
});
