// /gatewayz: the fields of nats-server, and additional ones.

import { describe, expect, test } from "bun:test";
import { GATEWAYZ_OPTIONS, gatewayz } from "../../src/monitoring/endpoints/gatewayz.ts";
import { inUrl } from "../../src/monitoring/query/options.ts";
import { runAtOnce } from "../../src/monitoring/query/slices.ts";
import { REFUSED_DIAL } from "../support/dial-failure.ts";
import { MonitoredInstance, OPTIONS, START } from "./support.ts";

interface Account {
  readonly name: string;
  readonly subscriptions_list?: readonly string[];
  readonly subscriptions_list_detail?: readonly unknown[];
}

interface Shown {
  readonly connection: {
    readonly rtt: string;
    readonly subscriptions: number;
    readonly pending_bytes: number;
  };
  readonly state?: string;
  readonly last_error?: string;
  readonly next_attempt?: string;
  readonly accounts?: readonly Account[];
  readonly history?: readonly { readonly at: string; readonly event: string; readonly reason?: string }[];
}

interface Shows {
  readonly outbound_gateways: Readonly<Record<string, Shown>> | null;
  readonly inbound_gateways: Readonly<Record<string, readonly Shown[]>>;
  readonly regions?: Readonly<Record<string, { readonly state: string }>>;
}

function ask(instance: MonitoredInstance, query = ""): Shows {
  const response = runAtOnce(gatewayz(instance.source, GATEWAYZ_OPTIONS.read(inUrl(query))));
  return JSON.parse(JSON.stringify(response)) as Shows;
}

function outbound(instance: MonitoredInstance, name: string, query = ""): Shown {
  return ask(instance, query).outbound_gateways![name]!;
}

function account(shown: Shown | undefined, name: string): Account {
  return shown!.accounts!.find((one) => one.name === name)!;
}

/** EAST is connected in both directions; its interest in $G is `lines`, complete. */
function linked(lines = ""): {
  instance: MonitoredInstance;
  session: ReturnType<MonitoredInstance["dialed"]>;
} {
  const instance = new MonitoredInstance();
  instance.core.start(instance.now);
  const session = instance.dialed("EAST");
  instance.accepted("EAST");
  instance.command(session, 2, "$G");
  instance.now += 12;
  instance.feed(session, lines);
  instance.command(session, 3, "$G");
  return { instance, session };
}

test("/gatewayz is empty without a gateway", () => {
  const shown = ask(new MonitoredInstance({ ...OPTIONS, gateway: null }));
  expect(Object.keys(shown).sort()).toEqual(["inbound_gateways", "now", "outbound_gateways", "server_id"]);
  expect(shown.outbound_gateways).toEqual({});
  expect(shown.inbound_gateways).toEqual({});
});

test("a region is one way until it has dialed us too", () => {
  const instance = new MonitoredInstance();
  const state = () => ask(instance).regions!["EAST"]!.state;
  instance.core.start(instance.now);
  expect(state()).toBe("down");
  instance.dialed("EAST");
  expect(state()).toBe("one way");
  instance.accepted("EAST");
  expect(state()).toBe("up");
});

describe("a configured remote that is down", () => {
  test("is listed with state, last error and next attempt", () => {
    const instance = new MonitoredInstance();
    expect(outbound(instance, "EAST")).toMatchObject({ configured: true, state: "waiting" });
    expect(outbound(instance, "EAST")).not.toHaveProperty("next_attempt");
    instance.core.start(instance.now);
    expect(outbound(instance, "EAST")).toMatchObject({
      state: "dialing",
      urls: ["127.0.0.1:7001"],
      reconnects: 0,
    });
    instance.core.dialFailed(instance.dials.shift()!, REFUSED_DIAL, instance.now);
    const down = ask(instance, "history=1").outbound_gateways!;
    const failed = Object.values(down).find(({ state }) => state === "waiting")!;
    expect(failed.last_error).toBe("connection refused");
    expect(Date.parse(failed.next_attempt!)).toBeGreaterThan(instance.now);
    expect(failed.history).toEqual([
      { at: "2026-01-02T03:04:05.678Z", event: "dial failed", reason: "connection refused" },
    ]);
  });

  test("has a connection with zero statistics", () => {
    const { connection } = outbound(new MonitoredInstance(), "EAST");
    const texts = ["kind", "ip", "last_activity", "rtt", "idle"];
    const numbers = ["port", "pending_bytes", "out_msgs", "in_bytes", "out_bytes", "subscriptions"];
    for (const field of texts) expect(connection).toHaveProperty(field, expect.any(String));
    for (const field of numbers) expect(connection).toHaveProperty(field, expect.any(Number));
    expect(connection).toMatchObject({ cid: 0, in_msgs: 0, start: "0001-01-01T00:00:00Z", uptime: "0s" });
  });

  test("has state dialing until the remote sends INFO", () => {
    const instance = new MonitoredInstance();
    instance.core.start(instance.now);
    instance.dialed("EAST", false);
    expect(outbound(instance, "EAST")).toMatchObject({ state: "dialing", connection: { cid: 0 } });
  });

  test("has reason and time of the last close, and the number of reconnects", () => {
    const { instance, session } = linked();
    instance.now += 5_000;
    session.lost("Read Error", instance.now);
    const down = outbound(instance, "EAST", "history=1");
    expect(down).toMatchObject({
      state: "waiting",
      reconnects: 0,
      last_close: { reason: "Read Error", at: "2026-01-02T03:04:10.69Z" },
    });
    expect(down.history!.map(({ event }) => event)).toEqual(["connected", "closed"]);
    instance.now += 5_000;
    instance.core.tick(instance.now);
    instance.dialed("EAST");
    const up = outbound(instance, "EAST");
    expect(up).toMatchObject({ state: "connected", reconnects: 1, last_close: { reason: "Read Error" } });
    expect(up).not.toHaveProperty("last_error");
    expect(up).not.toHaveProperty("history");
  });
});

describe("an outbound account", () => {
  test("has interest mode, number of subjects and duration of the mode switch", () => {
    const { instance } = linked("RS+ $G orders.>\r\nRS+ $G jobs workers 1\r\nRS+ $G jobs others 1\r\n");
    expect(account(outbound(instance, "EAST", "accs=1"), "$G")).toMatchObject({
      interest_mode: "Interest-Only",
      mode: "InterestOnly",
      interest_only_threshold: 1_000,
      num_subs: 3,
      num_queue_subs: 2,
      transitions: 1,
      last_transition: "2026-01-02T03:04:05.678Z",
      last_transition_ms: 12,
    });
    expect(outbound(instance, "EAST").connection.subscriptions).toBe(3);
  });

  test("counts sent messages and messages without interest", () => {
    const { instance, session } = linked("RS+ $G orders.>\r\n");
    const client = instance.client();
    instance.feed(client, "PUB orders.eu 5\r\nhello\r\nPUB other 3\r\nabc\r\nPUB other 3\r\nabc\r\n");
    const shown = outbound(instance, "EAST", "accs=1");
    expect(account(shown, "$G")).toMatchObject({ messages: 1, bytes: 5, suppressed: 2 });
    expect(shown.connection).toMatchObject({
      out_msgs: 1,
      out_bytes: 5,
      in_msgs: 0,
      suppressed: 2,
      dropped: 0,
    });
    expect(shown.connection.pending_bytes).toBe(session.egress.pendingBytes);
  });

  test("lists its subjects per queue group on request", () => {
    const { instance, session } = linked(
      "RS+ $G orders.>\r\nRS+ $G jobs workers 1\r\nRS+ $G jobs others 1\r\n",
    );
    instance.feed(instance.client(), "SUB mine 1\r\n");
    const list = account(outbound(instance, "EAST", "accs=1&subs=1"), "$G").subscriptions_list!;
    expect(list.toSorted()).toEqual(["jobs", "jobs", "orders.>"]);
    const detail = account(
      outbound(instance, "EAST", "acc_name=$G&subs=detail"),
      "$G",
    ).subscriptions_list_detail;
    expect(detail).toContainEqual({ subject: "orders.>", sid: "", msgs: 0, cid: session.id });
    expect(detail).toContainEqual({ subject: "jobs", qgroup: "workers", sid: "", msgs: 0, cid: session.id });
    expect(detail).toHaveLength(3);
    expect(account(outbound(instance, "EAST", "accs=1"), "$G")).not.toHaveProperty("subscriptions_list");
    expect(outbound(instance, "EAST", "subs=1")).not.toHaveProperty("accounts");
  });

  test("that the remote does not have is shown as Optimistic, with mode NoInterest", () => {
    const { instance, session } = linked();
    instance.feed(session, "A- SHOP\r\n");
    expect(account(outbound(instance, "EAST", "acc_name=SHOP"), "SHOP")).toMatchObject({
      interest_mode: "Optimistic",
      mode: "NoInterest",
    });
  });

  test("whose interest is being sent has the start of the mode switch, but no duration", () => {
    const { instance, session } = linked();
    instance.command(session, 2, "SHOP");
    const shop = account(outbound(instance, "EAST", "acc_name=SHOP"), "SHOP");
    expect(shop).toMatchObject({ interest_mode: "Transitioning", transitions: 1 });
    expect(shop).toHaveProperty("last_transition");
    expect(shop).not.toHaveProperty("last_transition_ms");
  });
});

describe("an inbound connection", () => {
  test("counts received messages and those without local interest", () => {
    const { instance } = linked();
    instance.accepted("EAST");
    const [first] = instance.core.inbounds;
    instance.feed(instance.client(), "SUB known 1\r\n");
    instance.feed(first!, "RMSG $G known 2\r\nhi\r\nRMSG $G unknown 2\r\nhi\r\n");
    const [one, two] = ask(instance, "accs=1").inbound_gateways["EAST"]!;
    expect(two!.connection).toMatchObject({ in_msgs: 0, unwanted: 0 });
    expect(one).toMatchObject({ configured: false, server_name: "east-1", version: "2.15.2" });
    expect(one!.connection).toMatchObject({
      kind: "Gateway",
      name: "NEAST",
      in_msgs: 2,
      in_bytes: 4,
      unwanted: 1,
    });
    expect(account(one, "$G")).toMatchObject({
      interest_mode: "Interest-Only",
      messages: 2,
      bytes: 4,
      unwanted: 1,
    });
  });

  test("without CONNECT is not listed", () => {
    const { instance } = linked();
    instance.core.acceptGateway({ ip: "127.0.0.1", port: 1 }, instance.now);
    expect(ask(instance).inbound_gateways["EAST"]).toHaveLength(1);
    expect(Object.keys(ask(instance).inbound_gateways)).toEqual(["EAST"]);
  });
});

describe("filters", () => {
  test("gw_name selects one remote in both directions, and an unknown name returns null", () => {
    const { instance } = linked();
    expect(Object.keys(ask(instance, "gw_name=EAST").outbound_gateways!)).toEqual(["EAST"]);
    expect(Object.keys(ask(instance, "gw_name=EAST").inbound_gateways)).toEqual(["EAST"]);
    expect(Object.keys(ask(instance, "gw_name=WEST").inbound_gateways)).toEqual([]);
    expect(ask(instance, "gw_name=nobody")).toMatchObject({ outbound_gateways: null, inbound_gateways: {} });
  });

  test("an unknown account returns no accounts", () => {
    const { instance } = linked();
    expect(outbound(instance, "EAST", "acc_name=nobody")).not.toHaveProperty("accounts");
  });

  test("a gateway's name may be that of a JavaScript object property", () => {
    const instance = new MonitoredInstance();
    instance.accepted("__proto__");
    instance.accepted("toString");
    const text = JSON.stringify(runAtOnce(gatewayz(instance.source, GATEWAYZ_OPTIONS.read(inUrl("accs=1")))));
    expect(text).toContain('"__proto__":[{');
    expect(text).toContain('"toString":[{');
  });
});

test("a list of subjects has a maximum length and is marked as truncated", () => {
  const { instance, session } = linked();
  for (let i = 0; i < 100_001; i += 1_000) {
    const lines = Array.from({ length: Math.min(1_000, 100_001 - i) }, (_, n) => `RS+ $G s.${i + n}\r\n`);
    instance.feed(session, lines.join(""));
  }
  const full = account(outbound(instance, "EAST", "accs=1&subs=1"), "$G");
  expect(full.subscriptions_list).toHaveLength(100_000);
  expect(full).toMatchObject({ num_subs: 100_001, subscriptions_truncated: true });
  instance.feed(session, "RS- $G s.0\r\n");
  const whole = account(outbound(instance, "EAST", "accs=1&subs=1"), "$G");
  expect(whole.subscriptions_list).toHaveLength(100_000);
  expect(whole).not.toHaveProperty("subscriptions_truncated");
});

test("uptime and idle are calculated at the time of the request", () => {
  const { instance, session } = linked();
  instance.now = START + 61_000;
  instance.feed(session, "PING\r\n");
  instance.now += 2_500;
  expect(outbound(instance, "EAST").connection).toMatchObject({ uptime: "1m3s", idle: "2s" });
});

test("the round-trip time is shown after its first measurement", () => {
  const { instance, session } = linked();
  expect(outbound(instance, "EAST").connection.rtt).toBe("0s");
  instance.now += 2_000;
  instance.core.tick(instance.now);
  instance.flush(session);
  instance.now += 0.819_3;
  instance.feed(session, "PONG\r\n");
  expect(outbound(instance, "EAST").connection.rtt).toMatch(/^81[89]µs$/);
});

test("TLS is shown if the transport reports it", () => {
  const { instance } = linked();
  const tls = () => ({ version: "1.3", cipherSuite: "TLS_AES_128_GCM_SHA256" });
  const shown = runAtOnce(gatewayz({ ...instance.source, tls }, GATEWAYZ_OPTIONS.read(inUrl(""))));
  const fields = { tls_version: "1.3", tls_cipher_suite: "TLS_AES_128_GCM_SHA256" };
  expect(shown).toMatchObject({
    outbound_gateways: { EAST: { connection: fields } },
    inbound_gateways: { EAST: [{ connection: fields }] },
  });
  expect(outbound(instance, "EAST").connection).not.toHaveProperty("tls_version");
});
