// /connz: clients and leaf nodes, open and closed.

import { describe, expect, test } from "bun:test";
import { CONNZ_OPTIONS, connz } from "../../src/monitoring/endpoints/connz.ts";
import { SUBSZ_OPTIONS, subsz } from "../../src/monitoring/endpoints/subsz.ts";
import { inUrl } from "../../src/monitoring/query/options.ts";
import { QueryError } from "../../src/monitoring/query/query.ts";
import { runAtOnce } from "../../src/monitoring/query/slices.ts";
import { dialing, MonitoredInstance, OPTIONS, START } from "./support.ts";

interface Shown {
  readonly cid: number;
  readonly kind: string;
  readonly name?: string;
  readonly subscriptions_list?: readonly string[];
  readonly subscriptions_list_detail?: readonly unknown[];
}

interface Shows {
  readonly num_connections: number;
  readonly total: number;
  readonly offset: number;
  readonly limit: number;
  readonly connections: readonly Shown[];
}

function ask(instance: MonitoredInstance, query = ""): Shows {
  const response = runAtOnce(connz(instance.source, CONNZ_OPTIONS.read(inUrl(query))));
  return JSON.parse(JSON.stringify(response)) as Shows;
}

function names(instance: MonitoredInstance, query: string): (string | undefined)[] {
  return ask(instance, query).connections.map(({ name }) => name);
}

function refusal(query: string): string {
  try {
    runAtOnce(connz(new MonitoredInstance().source, CONNZ_OPTIONS.read(inUrl(query))));
  } catch (error) {
    if (error instanceof QueryError) return error.message;
    throw error;
  }
  return "accepted";
}

/** Three clients of two accounts, connected one second apart, with one, two and no subscriptions. */
function peopled(): {
  instance: MonitoredInstance;
  one: ReturnType<MonitoredInstance["client"]>;
  two: ReturnType<MonitoredInstance["client"]>;
} {
  const instance = new MonitoredInstance();
  instance.accepted("EAST");
  const one = instance.client("ann", "one");
  instance.now += 1_000;
  const two = instance.client("sam", "two");
  instance.now += 1_000;
  instance.client("ann", "three");
  instance.feed(one, "SUB orders.* 7\r\n");
  instance.feed(two, "SUB orders.eu workers 1\r\nSUB > 2\r\nUNSUB 2 9\r\n");
  instance.feed(two, "PUB a 3\r\nabc\r\nPUB b 1\r\na\r\n");
  return { instance, one, two };
}

test("a client has its kind, type, language and round-trip time", () => {
  const { instance } = peopled();
  const shown = ask(instance, "acc=SHOP&auth=1&subs=1");
  expect(shown.connections[0]).toMatchObject({ kind: "Client", type: "nats", lang: "ts", rtt: "0s" });
});

test("/connz lists and counts only clients or only leaf nodes on request, also closed ones", () => {
  const { instance, one } = peopled();
  const edge = instance.spoke("edge");
  const listed = (query: string) => {
    const { connections, total } = ask(instance, query);
    return [total, [...new Set(connections.map(({ kind }) => kind))]];
  };
  expect([listed("kind=Client"), listed("kind=Leafnode")]).toEqual([
    [3, ["Client"]],
    [1, ["Leafnode"]],
  ]);
  for (const session of [one, edge]) session.lost("Client Closed", instance.now);
  expect(listed("state=closed&kind=Client")).toEqual([1, ["Client"]]);
  expect(() => ask(instance, "kind=client")).toThrow("must be Client or Leafnode");
});

test("/connz does not list gateways", () => {
  const { instance } = peopled();
  expect(names(instance, "")).toEqual(["one", "two", "three"]);
  expect(ask(instance)).toMatchObject({ num_connections: 3, total: 3, offset: 0, limit: 1_024 });
});

test("shows the statistics of the connection", () => {
  const { instance, two } = peopled();
  instance.now += 500;
  expect(ask(instance, `cid=${two.id}`).connections).toMatchObject([
    {
      cid: two.id,
      ip: "127.0.0.1",
      port: two.remote.port,
      start: "2026-01-02T03:04:06.678Z",
      last_activity: "2026-01-02T03:04:07.678Z",
      uptime: "1s",
      idle: "0s",
      pending_bytes: two.egress.pendingBytes,
      in_msgs: 2,
      in_bytes: 4,
      out_msgs: 2,
      out_bytes: 4,
      subscriptions: 2,
    },
  ]);
});

describe("auth", () => {
  test("adds user and account, but not the name of the global account", () => {
    const { instance } = peopled();
    const [one, two] = ask(instance, "auth=1").connections;
    expect(one).toMatchObject({ authorized_user: "ann", name_tag: "$G" });
    expect(one).not.toHaveProperty("account");
    expect(two).toMatchObject({ authorized_user: "sam", account: "SHOP", name_tag: "SHOP" });
    expect(ask(instance).connections[1]).not.toHaveProperty("authorized_user");
  });

  test("is not needed to filter by user or account", () => {
    const { instance } = peopled();
    expect(names(instance, "user=sam")).toEqual(["two"]);
    expect(names(instance, "acc=$G")).toEqual(["one", "three"]);
    expect(ask(instance, "acc=SHOP").total).toBe(1);
    expect(ask(instance, "acc=nobody")).toMatchObject({ total: 0, connections: null });
  });
});

test("subscriptions are listed as subjects or in detail", () => {
  const { instance, two } = peopled();
  const list = (query: string): Shown => ask(instance, `${query}&cid=${two.id}`).connections[0]!;
  expect(list("subs=1").subscriptions_list).toEqual(["orders.eu", ">"]);
  expect(list("subs=detail").subscriptions_list_detail).toEqual([
    { subject: "orders.eu", qgroup: "workers", sid: "1", msgs: 0, cid: two.id },
    { subject: ">", sid: "2", msgs: 2, max: 9, cid: two.id },
  ]);
  expect(list("")).not.toHaveProperty("subscriptions_list");
});

test("a subject selects connections with matching subscriptions", () => {
  const { instance } = peopled();
  expect(names(instance, "acc=$G&filter_subject=*.eu")).toEqual(["one"]);
  expect(names(instance, "acc=$G&filter_subject=orders.eu.x")).toEqual([]);
  expect(names(instance, "acc=$G&filter_subject=..")).toEqual([]);
  expect(names(instance, "acc=$G&filter_subject=>")).toEqual(["one", "three"]);
});

describe("order", () => {
  test("is by id, and descending for all fields except id, start and uptime", () => {
    const { instance, one } = peopled();
    instance.now += 1_000;
    instance.feed(one, "PING\r\n");
    expect(names(instance, "sort=subs")).toEqual(["two", "one", "three"]);
    expect(names(instance, "sort=msgs_from")).toEqual(["two", "one", "three"]);
    expect(names(instance, "sort=bytes_to")).toEqual(["two", "one", "three"]);
    expect(names(instance, "sort=uptime")).toEqual(["three", "two", "one"]);
    expect(names(instance, "sort=last")).toEqual(["one", "two", "three"]);
    expect(names(instance, "sort=idle")).toEqual(["two", "three", "one"]);
    expect(names(instance, "sort=start")).toEqual(["one", "two", "three"]);
  });

  test("rejects unknown options, and options that only closed connections support", () => {
    expect(refusal("sort=size")).toBe("invalid sorting option: size");
    expect(refusal("sort=toString")).toBe("invalid sorting option: toString");
    expect(refusal("sort=stop")).toBe("sort by stop only valid on closed connections");
    expect(refusal("sort=reason&state=all")).toBe("sort by reason only valid on closed connections");
    expect(refusal("filter_subject=a")).toBe("filter by subject only valid with account filtering");
  });
});

test("offset and limit select a page, whatever their values", () => {
  const { instance } = peopled();
  expect(names(instance, "offset=1&limit=1")).toEqual(["two"]);
  expect(ask(instance, "offset=1&limit=1")).toMatchObject({
    num_connections: 1,
    total: 3,
    offset: 1,
    limit: 1,
  });
  expect(ask(instance, "offset=99")).toMatchObject({ num_connections: 0, total: 3, connections: [] });
  expect(ask(instance, "offset=-5&limit=-5")).toMatchObject({ num_connections: 3, offset: 0, limit: 1_024 });
  expect(ask(instance, "limit=9223372036854775807")).toMatchObject({ num_connections: 3, limit: 100_000 });
  expect(ask(instance, "cid=18446744073709551615").connections).toEqual([]);
});

test("the closed connections of an account that a reload has removed are neither listed nor counted", () => {
  const { instance, two } = peopled();
  const { options } = instance.core;
  const { names: all, users } = options.accounts;
  const rest = {
    names: all.filter((name) => name !== "SHOP"),
    users: users.filter(({ account }) => account !== "SHOP"),
  };
  instance.core.reconfigure({ ...options, accounts: { ...options.accounts, ...rest } });
  two.lost("Client Closed", instance.now);
  expect(ask(instance, "acc=SHOP&state=closed")).toMatchObject({
    total: 0,
    num_connections: 0,
    connections: null,
  });
});

test("a closed connection has its time and reason of closing and its statistics", () => {
  const { instance, two } = peopled();
  instance.now += 4_000;
  two.close("Protocol Violation");
  two.lost("Client Closed", instance.now);
  instance.now = START + 3_600_000;
  expect(names(instance, "")).toEqual(["one", "three"]);
  expect(names(instance, "state=all")).toEqual(["one", "two", "three"]);
  expect(ask(instance, "state=all").total).toBe(3);
  const closed = ask(instance, "state=closed&auth=1&sort=stop");
  expect(closed.total).toBe(1);
  expect(closed.connections).toMatchObject([
    {
      cid: two.id,
      stop: "2026-01-02T03:04:11.678Z",
      reason: "Protocol Violation",
      uptime: "5s",
      idle: "4s",
      in_msgs: 2,
      account: "SHOP",
      authorized_user: "sam",
    },
  ]);
  expect(ask(instance, `state=closed&cid=${two.id}`).connections).toHaveLength(1);
  expect(ask(instance, `state=open&cid=${two.id}`).connections).toHaveLength(0);
});

test("closed gateways are not among the closed connections", () => {
  const { instance } = peopled();
  for (const session of instance.core.inbounds) session.lost("Read Error", instance.now);
  expect(ask(instance, "state=closed")).toMatchObject({ total: 0, connections: [] });
});

test("leaf nodes are listed with the clients, open and closed, as in nats-server 2.15", () => {
  const { instance } = peopled();
  instance.spoke("edge").lost("Read Error", instance.now);
  instance.spoke("till");
  expect(names(instance, "state=all")).toEqual(["one", "two", "three", "edge", "till"]);
  expect(names(instance, "state=closed")).toEqual(["edge"]);
  expect(ask(instance, "sort=bytes_to").total).toBe(4);
});

test("TLS is shown while the connection is open, if the transport reports it", () => {
  const { instance, two } = peopled();
  two.lost("Client Closed", instance.now);
  const tls = () => ({ version: "1.3", cipherSuite: "TLS_AES_128_GCM_SHA256" });
  const options = CONNZ_OPTIONS.read(inUrl("state=all"));
  const { connections } = runAtOnce(connz({ ...instance.source, tls }, options)) as unknown as Shows;
  const fields = { tls_version: "1.3", tls_cipher_suite: "TLS_AES_128_GCM_SHA256" };
  expect(connections[0]).toMatchObject(fields);
  expect(connections[1]).not.toHaveProperty("tls_version");
  expect(ask(instance).connections[0]).not.toHaveProperty("tls_version");
});

test("a rejected login is listed as a closed connection with its reason", () => {
  const instance = new MonitoredInstance();
  const session = instance.client("ann", "wrong", "x");
  session.lost("Client Closed", instance.now);
  expect(ask(instance, "state=closed&auth=1").connections).toMatchObject([
    { reason: "Authentication Failure" },
  ]);
});

test("the hub of this server is listed with auth, although it did not log in", () => {
  const instance = new MonitoredInstance(dialing({}));
  instance.core.start(instance.now);
  instance.hub("HUB");
  const [hub] = ask(instance, "auth=1").connections;
  expect(hub).toMatchObject({ kind: "Leafnode", name: "HUB" });
  expect(hub).not.toHaveProperty("jwt");
});

test("/connz and /subsz count the deliveries of the fast path", () => {
  const instance = new MonitoredInstance({ ...OPTIONS, fastPath: true });
  const [subscriber, publisher] = [instance.client("ann", "one"), instance.client("ann", "two")];
  instance.feed(subscriber, "SUB orders 1\r\n");
  instance.feed(publisher, 'CONNECT {"verbose":false,"pedantic":false,"user":"ann","pass":"a"}\r\n');
  const publish = () => instance.feed(publisher, "PUB orders 0\r\n\r\n".repeat(100));
  publish();
  expect(instance.core.forwarder.fastPath!.messages).toBeGreaterThan(50);
  expect(ask(instance, "subs=detail").connections[0]!.subscriptions_list_detail).toMatchObject([
    { msgs: 100 },
  ]);
  publish();
  const listed = runAtOnce(subsz(instance.source, SUBSZ_OPTIONS.read(inUrl("subs=1"))));
  expect(listed.subscriptions_list).toMatchObject([{ msgs: 200 }]);
});
