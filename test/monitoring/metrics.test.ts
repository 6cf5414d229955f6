// /metrics: correct values with stable names, for connected and disconnected remotes, and a limited number of
// series.

import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { METRICS_PAGE, metricsPage } from "../../scripts/metrics-doc.ts";
import { ACCOUNT_SERIES_MAX } from "../../src/monitoring/metrics/accounts.ts";
import { METRICS } from "../../src/monitoring/metrics/catalogue.ts";
import { LEAF_SERIES_MAX } from "../../src/monitoring/metrics/leafs.ts";
import { metrics } from "../../src/monitoring/metrics/metrics.ts";
import { runAtOnce } from "../../src/monitoring/query/slices.ts";
import { type ReadFamily, readPrometheus } from "./prometheus.ts";
import { dialing, MonitoredInstance, OPTIONS } from "./support.ts";

class Scraped {
  families = new Map<string, ReadFamily>();
  text = "";

  constructor(readonly instance: MonitoredInstance) {
    this.again();
  }

  again(): this {
    const requests = new Map([["/varz", 3]]);
    const listener = { host: "h", port: 1, basePath: "", requests, refused: 2 };
    this.text = new TextDecoder().decode(runAtOnce(metrics(this.instance.source, listener)));
    this.families = readPrometheus(this.text);
    return this;
  }

  /** The values of a family whose labels include these. */
  all(name: string, labels: Record<string, string> = {}): number[] {
    const wanted = Object.entries(labels);
    const samples = this.families.get(name)?.samples ?? [];
    const found = samples.filter(({ labels: has }) => wanted.every(([label, value]) => has[label] === value));
    return found.map(({ value }) => value);
  }

  one(name: string, labels: Record<string, string> = {}): number {
    const found = this.all(name, labels);
    if (found.length !== 1) throw new Error(`${found.length} samples of ${name} ${JSON.stringify(labels)}`);
    return found[0]!;
  }
}

/** EAST connected in both directions, WEST not connected; a client, a leaf node; messages across. */
function peopled() {
  const instance = new MonitoredInstance();
  instance.core.start(instance.now);
  const outbound = instance.dialed("EAST");
  instance.command(outbound, 2, "$G");
  instance.feed(outbound, "RS+ $G there\r\nRS+ $G work q 1\r\n");
  instance.now += 20;
  instance.command(outbound, 3, "$G");
  const inbound = instance.accepted("EAST");
  const leaf = instance.spoke("edge");
  instance.feed(leaf, "LS+ here\r\n");
  const client = instance.client("ann");
  instance.feed(client, "PUB there 5\r\nhello\r\nPUB nowhere 1\r\nx\r\n");
  instance.feed(inbound, "RMSG $G here 4\r\nfour\r\nRMSG $G nobody 2\r\nab\r\n");
  return { instance, outbound, inbound, leaf, client };
}

const OUT = { gateway: "EAST", account: "$G", direction: "outbound" };
const IN = { gateway: "EAST", account: "$G", direction: "inbound" };

describe("gateways", () => {
  test("a region that does not connect back is up, with 0 inbound connections", () => {
    const instance = new MonitoredInstance();
    instance.core.start(instance.now);
    instance.dialed("EAST");
    const scraped = new Scraped(instance);
    expect(scraped.one("isthmus_gateway_up", { gateway: "EAST" })).toBe(1);
    expect(scraped.one("isthmus_gateway_connections", { gateway: "EAST", direction: "inbound" })).toBe(0);
  });

  test("an account has its messages, suppressed messages and interest mode", () => {
    const { instance, outbound } = peopled();
    instance.flush(outbound);
    const scraped = new Scraped(instance);
    const account = (what: string, of: object = OUT): number =>
      scraped.one(`isthmus_gateway_account_${what}`, { ...of });
    expect(account("messages_total")).toBe(1);
    expect(account("payload_bytes_total")).toBe(5);
    expect(account("suppressed_messages_total")).toBe(1);
    const sentTo = { gateway: "EAST", account: "$G" };
    expect(account("sent_wire_bytes_total", sentTo)).toBe("RMSG $G there 5\r\nhello\r\n".length);
    expect(scraped.all("isthmus_gateway_account_refused_messages_total", OUT)).toEqual([]);
    expect(account("transitions_total", { ...OUT, cause: "first" })).toBe(1);
    expect(account("transitions_total", { ...OUT, cause: "again" })).toBe(0);
    expect(account("transitions_total", { ...IN, cause: "handshake" })).toBe(1);
    expect(account("transition_seconds_total")).toBe(0.02);
    expect(account("mode", { ...OUT, mode: "InterestOnly" })).toBe(1);
    expect(account("mode", { ...OUT, mode: "Optimistic" })).toBe(0);
    expect(scraped.all("isthmus_gateway_account_mode", OUT)).toHaveLength(5);
    expect(account("interest", { gateway: "EAST", account: "$G", kind: "plain" })).toBe(1);
    expect(account("interest", { gateway: "EAST", account: "$G", kind: "queue" })).toBe(1);
    expect(account("messages_total", IN)).toBe(2);
    expect(account("payload_bytes_total", IN)).toBe(6);
    expect(account("suppressed_messages_total", IN)).toBe(1);
  });

  test("a configured remote that is down has all series and the reason", () => {
    const scraped = new Scraped(peopled().instance);
    const west = { gateway: "WEST" };
    expect(scraped.one("isthmus_gateway_up", { ...west, configured: "true" })).toBe(0);
    expect(scraped.one("isthmus_gateway_up", { gateway: "EAST" })).toBe(1);
    for (const name of Object.keys(METRICS)) {
      const ofLink = /^isthmus_gateway_(?!account_|closed_|down_|traffic_class_dropped_|up)/.test(name);
      if (ofLink) for (const value of scraped.all(name, west)) expect([name, value]).toEqual([name, 0]);
      if (ofLink) expect([name, scraped.all(name, west).length > 0]).toEqual([name, true]);
    }
    expect(scraped.one("isthmus_gateway_down_info", { ...west, reason: "Not Connected Yet" })).toBe(1);
    expect(scraped.all("isthmus_gateway_down_info", { gateway: "EAST" })).toEqual([]);
  });

  test("counters continue after a reconnect", () => {
    for (const isScraped of [true, false]) {
      const { instance, outbound, inbound } = peopled();
      const scraped = new Scraped(instance);
      for (const session of [outbound, inbound]) session.lost("Read Error", instance.now);
      if (isScraped) {
        scraped.again();
        expect(scraped.one("isthmus_gateway_up", { gateway: "EAST" })).toBe(0);
        expect(scraped.one("isthmus_gateway_account_messages_total", OUT)).toBe(1);
        expect(scraped.one("isthmus_gateway_down_info", { gateway: "EAST", reason: "Read Error" })).toBe(1);
      }
      instance.now += 5_000;
      instance.core.tick(instance.now);
      const again = instance.dialed("EAST");
      instance.command(again, 2, "$G");
      instance.feed(again, "RS+ $G there\r\n");
      instance.command(again, 3, "$G");
      instance.feed(instance.client("ann"), "PUB there 2\r\nhi\r\n");
      scraped.again();
      expect(scraped.one("isthmus_gateway_account_messages_total", OUT)).toBe(2);
      expect(scraped.one("isthmus_gateway_account_payload_bytes_total", OUT)).toBe(7);
      const first = { ...OUT, cause: "first" };
      expect(scraped.one("isthmus_gateway_account_transitions_total", first)).toBe(2);
      const link = { gateway: "EAST", direction: "outbound" };
      expect(scraped.one("isthmus_gateway_messages_total", link)).toBe(2);
      expect(scraped.one("isthmus_gateway_closed_total", { ...link, reason: "Read Error" })).toBe(1);
      expect(scraped.one("isthmus_gateway_reconnects_total", { gateway: "EAST" })).toBe(1);
      expect(scraped.one("isthmus_connections_closed_total", { kind: "gateway" })).toBe(2);
      expect(scraped.again().one("isthmus_gateway_account_messages_total", OUT)).toBe(2);
    }
  });

  test("pending bytes have their age", () => {
    const { instance, outbound } = peopled();
    const link = { gateway: "EAST", direction: "outbound" };
    instance.flush(outbound);
    instance.feed(instance.client("ann"), "PUB there 5\r\nhello\r\n");
    instance.core.tick(instance.now);
    instance.now += 500;
    instance.feed(instance.client("ann"), "PUB there 5\r\nhello\r\n");
    instance.core.tick(instance.now);
    instance.now += 1_500;
    const scraped = new Scraped(instance);
    expect(scraped.one("isthmus_gateway_pending_bytes", link)).toBe(outbound.egress.pendingBytes);
    expect(outbound.egress.pendingBytes).toBeGreaterThan(0);
    expect(scraped.one("isthmus_gateway_pending_age_seconds", link)).toBe(2);
    const sent = scraped.one("isthmus_gateway_sent_wire_bytes_total", link);
    expect(sent).toBeGreaterThan(0);
    expect(sent).toBe(outbound.egress.wireBytes);
  });
});

describe("leaf nodes", () => {
  test("a leaf node has its traffic and interest, and its counters continue after a reconnect", () => {
    const { instance, leaf } = peopled();
    const of = { leaf: "edge", account: "$G", role: "hub" };
    const scraped = new Scraped(instance);
    expect(scraped.one("isthmus_leaf_links", of)).toBe(1);
    expect(scraped.one("isthmus_leaf_interest", of)).toBe(1);
    expect(scraped.one("isthmus_leaf_messages_total", { ...of, direction: "out" })).toBe(1);
    expect(scraped.one("isthmus_leaf_payload_bytes_total", { ...of, direction: "out" })).toBe(4);
    leaf.lost("Loop Detected", instance.now);
    expect(scraped.again().one("isthmus_leaf_links", of)).toBe(0);
    instance.spoke("edge");
    scraped.again();
    expect(scraped.one("isthmus_leaf_links", of)).toBe(1);
    expect(scraped.one("isthmus_leaf_messages_total", { ...of, direction: "out" })).toBe(1);
    expect(scraped.one("isthmus_leaf_closed_total", { ...of, reason: "Loop Detected" })).toBe(1);
  });

  test("a configured remote has its series whether it is up, down or disabled", () => {
    const instance = new MonitoredInstance(dialing({}, { disabled: true, account: "SHOP" }));
    instance.core.start(instance.now);
    const scraped = new Scraped(instance);
    expect(scraped.all("isthmus_leaf_remote_up")).toEqual([0, 0]);
    expect(scraped.one("isthmus_leaf_remote_down_info", { remote: "1", reason: "Disabled" })).toBe(1);
    expect(scraped.one("isthmus_leaf_remote_down_info", { remote: "0", reason: "Not Connected Yet" })).toBe(
      1,
    );
    instance.hub("main");
    scraped.again();
    expect(scraped.all("isthmus_leaf_remote_up")).toEqual([1, 0]);
    expect(scraped.one("isthmus_leaf_links", { role: "spoke", leaf: "main" })).toBe(1);
    expect(scraped.text).not.toContain("secret");
  });
});

test("names of peers are escaped in labels", () => {
  const { instance } = peopled();
  instance.accepted(`a"} 1\nevil{x="\\n\x1b[2J\x9b\u202e`);
  const name = `a"} 1\\u000aevil{x="\\n\\u001b[2J\\u009b\\u202e`;
  const leaf = `a"}evil{x="\\`; // Names of leaf nodes contain no spaces.
  instance.spoke(leaf);
  const scraped = new Scraped(instance);
  expect(scraped.one("isthmus_gateway_connections", { gateway: name, direction: "inbound" })).toBe(1);
  expect(scraped.one("isthmus_leaf_links", { leaf })).toBe(1);
  expect(scraped.families.has("evil")).toBe(false);
});

describe("limits", () => {
  test("accounts that only a remote has get a limited number of series, after local accounts", () => {
    const { instance } = peopled();
    const east = instance.core.outbounds[0]!;
    const extra = 500;
    for (let i = 0; i < ACCOUNT_SERIES_MAX + extra; i++) instance.feed(east, `A- made-up-${i}\r\n`);
    const scraped = new Scraped(instance);
    const shown = scraped.all("isthmus_gateway_account_messages_total").length;
    expect(shown).toBe(ACCOUNT_SERIES_MAX);
    const all =
      [...instance.core.outbounds[0]!.accounts].length + [...instance.core.inbounds][0]!.accounts.size;
    expect(scraped.one("isthmus_metrics_left_out", { what: "accounts" })).toBe(all - shown);
    expect(all - shown).toBeGreaterThanOrEqual(extra);
    expect(scraped.one("isthmus_gateway_account_messages_total", OUT)).toBe(1);
  });

  test("leaf nodes get a limited number of series, and those left out are counted", () => {
    const instance = new MonitoredInstance();
    for (let i = 0; i < LEAF_SERIES_MAX + 5; i++) instance.spoke(`edge-${i}`);
    const scraped = new Scraped(instance);
    expect(scraped.all("isthmus_leaf_links")).toHaveLength(LEAF_SERIES_MAX);
    expect(scraped.one("isthmus_metrics_left_out", { what: "leafs" })).toBe(5);
    expect(scraped.one("isthmus_connections", { kind: "leaf" })).toBe(LEAF_SERIES_MAX + 5);
    instance.spoke("late", "sam");
    expect(scraped.again().one("isthmus_leaf_links", { leaf: "late" })).toBe(1);
  });

  test("long names of leaf nodes and accounts are shortened, and keep separate series", () => {
    const { instance } = peopled();
    const before = new Scraped(instance);
    for (const end of ["a", "b"]) {
      instance.spoke("\x7f".repeat(3_000) + end);
      instance.feed(instance.core.outbounds[0]!, `A- ${"x".repeat(400)}${end}\r\n`);
    }
    const scraped = new Scraped(instance);
    const samples = scraped.text.split("\n").filter((line) => line.startsWith("isthmus_"));
    expect(Math.max(...samples.map(({ length }) => length))).toBeLessThan(350);
    expect(new Set(samples.map((line) => line.slice(0, line.lastIndexOf(" ")))).size).toBe(samples.length);
    for (const name of ["isthmus_leaf_links", "isthmus_gateway_account_messages_total"])
      expect(scraped.all(name)).toHaveLength(before.all(name).length + 2);
  });
});

test("the server has metrics for identity, resources and connections", () => {
  const { instance, client } = peopled();
  client.lost("Client Closed", instance.now);
  const scraped = new Scraped(instance);
  expect(
    scraped.one("isthmus_info", { server_name: "isthmus", gateway: "HOME", nats_version: "2.15.2" }),
  ).toBe(1);
  expect(scraped.one("isthmus_ready")).toBe(1);
  expect(scraped.one("isthmus_resident_memory_bytes")).toBe(12_345);
  expect(scraped.one("isthmus_cpu_ratio")).toBe(0.015);
  expect(scraped.one("isthmus_http_requests_total", { path: "/varz" })).toBe(3);
  expect(scraped.one("isthmus_http_refused_requests_total")).toBe(2);
  expect(scraped.one("isthmus_connections_closed_total", { kind: "client", reason: "Client Closed" })).toBe(
    1,
  );
  expect(scraped.one("isthmus_messages_total", { direction: "in" })).toBe(4);
  instance.notReady = "server is not ready";
  expect(scraped.again().one("isthmus_ready")).toBe(0);
});

test("dropped messages are counted by cause, including those of closed connections", () => {
  const { instance } = peopled();
  const client = instance.client("ann");
  instance.feed(client, "PUB open 1\r\nx\r\n");
  const scraped = new Scraped(instance);
  const dropped = (kind: string, cause: string): number =>
    scraped.again().one("isthmus_dropped_messages_total", { kind, cause });
  const before = dropped("client", "permission");
  instance.feed(client, "PUB _GR_.a.b.c 1\r\nx\r\n");
  expect(dropped("client", "permission")).toBe(before + 1);
  client.lost("Client Closed", instance.now);
  expect(dropped("client", "permission")).toBe(before + 1);
  for (const kind of ["client", "gateway", "leaf"]) {
    expect([dropped(kind, "egress_full"), dropped(kind, "payload_too_large")]).toEqual([0, 0]);
  }
});

test("each family has the labels in the catalogue, and names of counters end in _total", () => {
  const { instance, outbound, leaf } = peopled();
  for (const session of [outbound, leaf]) session.lost("Read Error", instance.now);
  const { families } = new Scraped(instance);
  expect([...families.keys()]).toEqual(Object.keys(METRICS));
  for (const [name, { type, labels, help }] of Object.entries(METRICS)) {
    expect([name, type === "counter"]).toEqual([name, name.endsWith("_total")]);
    expect(help).toMatch(/^.{15,140}\.$/);
    for (const sample of families.get(name)?.samples ?? [])
      expect(Object.keys(sample.labels)).toEqual([...labels]);
  }
});

test("a server without gateways and leaf nodes has metrics", () => {
  const scraped = new Scraped(new MonitoredInstance({ ...OPTIONS, gateway: null, leaf: null }));
  expect(scraped.all("isthmus_gateway_up")).toEqual([]);
  expect(scraped.one("isthmus_connections", { kind: "client" })).toBe(0);
});

test("docs/reference/metrics.md matches the catalogue", () => {
  // If this fails, run: bun run generate
  expect(readFileSync(METRICS_PAGE, "utf8")).toBe(metricsPage());
});
