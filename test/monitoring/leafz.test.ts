// /leafz: the fields of nats-server, and additional ones.

import { describe, expect, test } from "bun:test";
import { LEAFZ_OPTIONS, leafz } from "../../src/monitoring/endpoints/leafz.ts";
import { inUrl } from "../../src/monitoring/query/options.ts";
import { runAtOnce } from "../../src/monitoring/query/slices.ts";
import { S2Encoder } from "../../src/protocol/s2/s2-encoder.ts";
import { dialing, leafConnectLine, listening, MonitoredInstance, OPTIONS } from "./support.ts";

interface Leaf {
  readonly id: number;
  readonly name: string;
  readonly is_spoke: boolean;
  readonly account: string;
  readonly rtt: string;
  readonly subscriptions: number;
  readonly subscriptions_list?: readonly string[];
  readonly out_wire_bytes: number;
  readonly in_wire_bytes?: number;
  readonly in_compression_ratio?: number;
}

interface Shows {
  readonly leafnodes: number;
  readonly leafs: readonly Leaf[];
  readonly remotes: readonly unknown[];
}

function ask(instance: MonitoredInstance, query = ""): Shows {
  const response = runAtOnce(leafz(instance.source, LEAFZ_OPTIONS.read(inUrl(query))));
  return JSON.parse(JSON.stringify(response)) as Shows;
}

const names = (instance: MonitoredInstance, query = ""): string[] =>
  ask(instance, query).leafs.map(({ name }) => name);

/** The output of a peer with compression. */
function encoded(encoder: S2Encoder, text: string): Uint8Array {
  const plain = new TextEncoder().encode(text);
  const target = new Uint8Array(encoder.maxBytes(plain.length));
  return target.subarray(0, encoder.encode(plain, 0, plain.length, target, 0));
}

/** A spoke that has agreed on S2, and its encoder. */
function compressed(instance: MonitoredInstance): {
  link: ReturnType<MonitoredInstance["rawLeaf"]>;
  encoder: S2Encoder;
} {
  const link = instance.rawLeaf();
  instance.feed(link, `INFO ${JSON.stringify({ compression: "s2_fast" })}\r\n`);
  const encoder = new S2Encoder("s2_fast");
  instance.feed(link, encoded(encoder, leafConnectLine("edge", "ann")));
  return { link, encoder };
}

describe("a leaf node", () => {
  test("that connected to this server has is_spoke false", () => {
    const instance = new MonitoredInstance();
    const link = instance.spoke("edge", "sam");
    instance.now += 61_000;
    expect(ask(instance)).toMatchObject({
      leafnodes: 1,
      leafs: [
        {
          id: link.id,
          name: "edge",
          is_spoke: false,
          account: "SHOP",
          ip: "127.0.0.1",
          port: link.remote.port,
          compression: "off",
          solicited: false,
          remote_id: "Nedge",
          version: "2.15.2",
          remote_cluster: "edge-cluster",
          remote_account: "THEIRS",
          authorized_user: "sam",
          uptime: "1m1s",
          loops: 0,
        },
      ],
    });
    for (const absent of ["is_isolated", "websocket", "url", "remote", "tls_version", "last_error"]) {
      expect(ask(instance).leafs[0]).not.toHaveProperty(absent);
    }
  });

  test("that Isthmus dialed is a hub, unless the remote has hub: true", () => {
    const instance = new MonitoredInstance(dialing({}, { hub: true }));
    instance.core.start(instance.now);
    instance.hub("east");
    instance.hub("west");
    const [east, west] = ask(instance).leafs;
    expect(east).toMatchObject({
      is_spoke: true,
      solicited: true,
      remote: 0,
      url: "nats://hub.example:7422",
      ip: "10.0.0.9",
      port: 7_422,
      remote_account: "HUBS",
    });
    expect(west).toMatchObject({ is_spoke: false, solicited: true, remote: 1 });
    expect(east).not.toHaveProperty("authorized_user");
  });

  test("that sends is_hub makes Isthmus its spoke", () => {
    const instance = new MonitoredInstance();
    instance.spoke("edge", "ann", { is_hub: true });
    expect(ask(instance).leafs).toMatchObject([{ is_spoke: true, solicited: false }]);
  });

  test("is listed from the end of its handshake until it is closed", () => {
    const instance = new MonitoredInstance(dialing({}));
    instance.core.start(instance.now);
    const hub = instance.hub("east", false);
    const raw = instance.rawLeaf();
    expect(ask(instance)).toMatchObject({ leafnodes: 0, leafs: [] });
    instance.feed(raw, leafConnectLine("edge", "ann"));
    expect(names(instance)).toEqual(["edge"]);
    raw.close("Stale Connection");
    hub.lost("Read Error", instance.now);
    expect(ask(instance)).toMatchObject({ leafnodes: 0, leafs: [] });
  });

  test("may be isolated, and may use WebSocket", () => {
    const instance = new MonitoredInstance();
    instance.spoke("alone", "ann", { isolate: true });
    instance.feed(instance.rawLeaf({ webSocket: true }), leafConnectLine("web", "ann"));
    const [alone, web] = ask(instance).leafs;
    expect(alone).toMatchObject({ is_isolated: true });
    expect(alone).not.toHaveProperty("websocket");
    expect(web).toMatchObject({ websocket: true });
    expect(web).not.toHaveProperty("is_isolated");
  });

  test("counts sent, received, dropped, refused and pending data", () => {
    const instance = new MonitoredInstance(dialing({ denyImports: ["private.>"] }));
    instance.core.start(instance.now);
    const hub = instance.hub("east");
    const client = instance.client();
    instance.feed(client, "SUB orders.* 1\r\n");
    instance.feed(hub, "LS+ up\r\nLMSG orders.eu 5\r\nhello\r\nLMSG private.x 2\r\nno\r\n");
    hub.payload.max = 4;
    instance.feed(client, "PUB up 3\r\nabc\r\nPUB up 5\r\nlarge\r\n");
    expect(ask(instance).leafs).toMatchObject([
      {
        in_msgs: 2,
        in_bytes: 7,
        out_msgs: 1,
        out_bytes: 3,
        dropped: 1,
        refused: 1,
        pending_bytes: hub.egress.pendingBytes,
      },
    ]);
    expect(hub.egress.pendingBytes).toBeGreaterThan(0);
  });

  test("has its TLS version if the transport reports it", () => {
    const instance = new MonitoredInstance();
    instance.spoke("edge");
    const tls = () => ({ version: "1.3", cipherSuite: "TLS_AES_128_GCM_SHA256" });
    const shown = runAtOnce(leafz({ ...instance.source, tls }, LEAFZ_OPTIONS.read(inUrl(""))));
    const fields = { tls_version: "1.3", tls_cipher_suite: "TLS_AES_128_GCM_SHA256" };
    expect(shown).toMatchObject({ leafs: [fields] });
  });

  test("has its last round-trip time after the first measurement", () => {
    const instance = new MonitoredInstance();
    const link = instance.spoke("edge");
    expect(ask(instance).leafs[0]!.rtt).toBe("0s");
    instance.now += 2_000;
    instance.core.tick(instance.now);
    instance.flush(link);
    instance.now += 3.25;
    instance.feed(link, "PONG\r\n");
    expect(ask(instance).leafs[0]!.rtt).toMatch(/^3\.25/);
  });
});

describe("subscriptions", () => {
  test("include only the peer's interest, count each queue group once, and are listed only on request", () => {
    const instance = new MonitoredInstance();
    const one = instance.spoke("one");
    const two = instance.spoke("two");
    instance.spoke("none", "sam");
    instance.feed(instance.client(), "SUB of.a.client 1\r\n");
    instance.feed(one, "LS+ a\r\nLS+ jobs q 1\r\nLS+ jobs r 2\r\nLS+ jobs\r\nLS+ gone\r\nLS- gone\r\n");
    instance.feed(two, "LS+ a\r\nLS+ $LDS.SOMEBODYELSE\r\n");
    const [first, second, third] = ask(instance, "subs=1").leafs;
    expect(first!.subscriptions).toBe(4);
    expect(first!.subscriptions_list!.toSorted()).toEqual(["a", "jobs", "jobs", "jobs"]);
    expect(second!.subscriptions_list!.toSorted()).toEqual(["$LDS.SOMEBODYELSE", "a"]);
    expect(third).toMatchObject({ subscriptions: 0 });
    expect(third).not.toHaveProperty("subscriptions_list");
    expect(ask(instance).leafs[0]).not.toHaveProperty("subscriptions_list");
    expect(instance.core.store.hasOpenCursor).toBe(false);
  });

  test("of a hub are listed too", () => {
    const instance = new MonitoredInstance(dialing({}));
    instance.core.start(instance.now);
    instance.feed(instance.hub("east"), "LS+ orders.>\r\n");
    expect(ask(instance, "subs=true").leafs).toMatchObject([{ subscriptions_list: ["orders.>"] }]);
  });

  test("of a closed connection are not listed, also while they are being removed", () => {
    const instance = new MonitoredInstance();
    const one = instance.spoke("one");
    const lines = Array.from({ length: 30_000 }, (_, i) => `LS+ s.${i}\r\n`);
    instance.feed(one, lines.join(""));
    instance.feed(instance.spoke("two"), "LS+ mine\r\n");
    one.lost("Read Error", instance.now);
    expect(ask(instance, "subs=1").leafs).toMatchObject([{ name: "two", subscriptions_list: ["mine"] }]);
  });

  test("have a maximum number, and the list is marked as truncated", () => {
    const instance = new MonitoredInstance();
    const link = instance.spoke("edge");
    for (let i = 0; i < 101_000; i += 1_000) {
      const lines = Array.from({ length: 1_000 }, (_, n) => `LS+ s.${i + n}\r\n`);
      instance.feed(link, lines.join(""));
    }
    const [full] = ask(instance, "subs=1").leafs;
    expect(full).toMatchObject({ subscriptions: 101_000, subscriptions_truncated: true });
    expect(full!.subscriptions_list).toHaveLength(100_000);
    expect(ask(instance).leafs[0]).not.toHaveProperty("subscriptions_truncated");
    expect(instance.core.store.hasOpenCursor).toBe(false);
  });
});

describe("compression", () => {
  test("has bytes on the wire, ratio and saved bytes in both directions", () => {
    const instance = new MonitoredInstance();
    const { link, encoder } = compressed(instance);
    instance.feed(link, encoded(encoder, "LS+ up\r\n"));
    instance.feed(link, encoded(encoder, `LMSG nowhere 2000\r\n${"a".repeat(2_000)}\r\n`));
    instance.feed(instance.client(), `PUB up 4000\r\n${"b".repeat(4_000)}\r\n`);
    instance.flush(link);
    const [leaf] = ask(instance).leafs;
    const { inBytes, outBytes } = link.encoder!;
    expect(outBytes).toBeLessThan(inBytes / 4);
    expect(leaf).toMatchObject({
      compression: "s2_fast",
      out_wire_bytes: link.egress.wireBytes,
      out_compression_ratio: Math.round((1_000 * inBytes) / outBytes) / 1_000,
      in_wire_bytes: encoder.outBytes,
      in_compression_ratio: Math.round((1_000 * encoder.inBytes) / encoder.outBytes) / 1_000,
    });
  });

  test("that increases the size has a ratio below 1", () => {
    const instance = new MonitoredInstance();
    const { link } = compressed(instance);
    instance.feed(link, encoded(new S2Encoder("s2_uncompressed"), "PING\r\n"));
    expect(ask(instance).leafs[0]!.in_compression_ratio!).toBeLessThan(1);
  });

  test("that is off has only the sent bytes", () => {
    const instance = new MonitoredInstance();
    const link = instance.spoke("edge");
    instance.flush(link);
    const [leaf] = ask(instance).leafs;
    expect(leaf!.out_wire_bytes).toBe(link.egress.sentBytes);
    expect(leaf!.out_wire_bytes).toBeGreaterThan(0);
    for (const absent of ["in_wire_bytes", "out_compression_ratio", "in_compression_ratio"]) {
      expect(leaf).not.toHaveProperty(absent);
    }
  });
});

describe("acc", () => {
  test("selects the leaf nodes and remotes of one local account", () => {
    const instance = new MonitoredInstance(dialing({}, { account: "SHOP" }));
    instance.spoke("edge");
    instance.spoke("till", "sam");
    expect(names(instance, "acc=SHOP")).toEqual(["till"]);
    expect(ask(instance, "acc=SHOP")).toMatchObject({ leafnodes: 1, remotes: [{ account: "SHOP" }] });
    expect(names(instance, "acc=$G")).toEqual(["edge"]);
    expect(names(instance, "acc=")).toEqual(["edge", "till"]);
  });

  test("that is unknown returns empty arrays", () => {
    const instance = new MonitoredInstance();
    instance.spoke("edge");
    expect(ask(instance, "acc=nobody")).toMatchObject({ leafnodes: 0, leafs: [], remotes: [] });
    expect(ask(instance, "acc=THEIRS")).toMatchObject({ leafnodes: 0, leafs: [] });
  });
});

test("subs=detail is rejected with nats-server's error", () => {
  const text = `Error decoding boolean for 'subs': strconv.ParseBool: parsing "detail": invalid syntax`;
  expect(() => LEAFZ_OPTIONS.read(inUrl("subs=detail"))).toThrow(text);
  expect(() => LEAFZ_OPTIONS.read(inUrl("history=x"))).toThrow("boolean for 'history'");
});

test("leaf nodes are sorted by id, the oldest first", () => {
  const instance = new MonitoredInstance(dialing({}));
  instance.core.start(instance.now);
  const waiting = instance.rawLeaf();
  instance.spoke("second");
  instance.hub("third");
  instance.feed(waiting, leafConnectLine("first", "ann"));
  expect(names(instance)).toEqual(["first", "second", "third"]);
});

test("a leaf node's name may be that of a JavaScript object property, or contain markup", () => {
  const instance = new MonitoredInstance();
  const odd = ["__proto__", "toString", `"}]<script>alert(1)</script>\u2028\u0000`];
  for (const name of odd) instance.spoke(name, "ann", { cluster: "c" });
  expect(names(instance, "subs=1")).toEqual(odd);
});

test("without leaf nodes all lists are empty", () => {
  const instance = new MonitoredInstance({ ...OPTIONS, leaf: null });
  expect(ask(instance, "subs=1&history=1")).toMatchObject({ leafnodes: 0, leafs: [], remotes: [] });
});

test("leaf nodes of an isolated listener are shown as isolated", () => {
  const instance = new MonitoredInstance(listening({ isolate: true }));
  instance.spoke("edge");
  expect(ask(instance).leafs).toMatchObject([{ is_isolated: true }]);
});
