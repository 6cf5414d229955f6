// /varz, /subsz, /healthz, /accountz, and the endpoints for features that Isthmus doesn't have.

import { describe, expect, test } from "bun:test";
import { dateText } from "../../src/lib/go-time.ts";
import { CLOSED_MAX } from "../../src/lib/limits.ts";
import { PRODUCT_VERSION } from "../../src/lib/version.ts";
import { nameTag } from "../../src/monitoring/endpoints/account-jwt.ts";
import { ACCOUNTZ_OPTIONS, accountz } from "../../src/monitoring/endpoints/accountz.ts";
import { HEALTHZ_OPTIONS, healthz } from "../../src/monitoring/endpoints/healthz.ts";
import { routez } from "../../src/monitoring/endpoints/routez.ts";
import { SUBSZ_OPTIONS, subsz } from "../../src/monitoring/endpoints/subsz.ts";
import { varz } from "../../src/monitoring/endpoints/varz.ts";
import { ProcessMeter } from "../../src/monitoring/process-meter.ts";
import { inUrl } from "../../src/monitoring/query/options.ts";
import { runAtOnce } from "../../src/monitoring/query/slices.ts";
import { configuration } from "../config/support.ts";
import { REFUSED_DIAL } from "../support/dial-failure.ts";
import { dialing, MonitoredInstance, OPTIONS, RUNNING } from "./support.ts";

const LISTENER = { host: "127.0.0.1", port: 8_222, basePath: "", requests: new Map([["/varz", 3]]) };

function subscribed(): MonitoredInstance {
  const instance = new MonitoredInstance();
  instance.core.start(instance.now);
  const session = instance.dialed("EAST");
  instance.command(session, 2, "$G");
  instance.feed(session, "RS+ $G remote.only\r\n");
  instance.feed(instance.client("ann"), "SUB orders.* 1\r\nSUB orders.eu q 2\r\n");
  instance.feed(instance.client("sam"), "SUB orders.> 1\r\n");
  return instance;
}

/** `leaf` in /varz of a server with this configuration. */
function leafOf(text: string, notAfter = RUNNING.notAfter): Record<string, unknown> {
  const running = () => ({ ...RUNNING, configuration: configuration(text), notAfter });
  return varz({ ...new MonitoredInstance().source, running }, LISTENER)["leaf"] as Record<string, unknown>;
}

describe("/varz", () => {
  test("counts messages of clients and gateways together, and those of clients separately", () => {
    const instance = subscribed();
    const inbound = instance.accepted("EAST");
    const sam = instance.client("sam");
    instance.feed(instance.client("ann"), "PUB orders.eu 5\r\nhello\r\n");
    instance.feed(inbound, "RMSG SHOP orders.eu 3\r\nabc\r\n");
    instance.feed(sam, "PUB nothing 1\r\nx\r\n");
    const figures = { in_msgs: 3, in_bytes: 9, in_client_msgs: 2, in_client_bytes: 6 };
    const more = { out_msgs: 3, out_bytes: 13, out_client_msgs: 3, out_client_bytes: 13 };
    expect(varz(instance.source, LISTENER)).toMatchObject({ ...figures, ...more });
    sam.lost("Client Closed", instance.now);
    inbound.lost("Read Error", instance.now);
    expect(varz(instance.source, LISTENER)).toMatchObject({ ...figures, ...more });
  });

  test("counts connections, client subscriptions, slow consumers and stale connections by kind", () => {
    const instance = subscribed();
    const slow = instance.client("ann");
    instance.feed(slow, "SUB slow 1\r\n");
    slow.close("Slow Consumer (Pending Bytes)", null, true);
    slow.lost("Client Closed", instance.now);
    const stale = instance.accepted("EAST");
    stale.close("Stale Connection");
    stale.lost("Client Closed", instance.now);
    expect(varz(instance.source, LISTENER)).toMatchObject({
      connections: 2,
      total_connections: 5,
      subscriptions: 3,
      slow_consumers: 1,
      stale_connections: 1,
      slow_consumer_stats: { clients: 1, gateways: 0 },
      stale_connection_stats: { clients: 0, gateways: 1 },
    });
  });

  test("keeps the counts of clients however many have disconnected", () => {
    const instance = new MonitoredInstance();
    const end = (session: ReturnType<MonitoredInstance["client"]>): void =>
      session.lost("Client Closed", instance.now);
    const first = instance.client("ann");
    instance.feed(first, "PUB a 2\r\nhi\r\n");
    end(first);
    for (let i = 1; i < CLOSED_MAX; i++)
      end(instance.core.acceptClient({ ip: "127.0.0.1", port: i }, instance.now));
    expect(varz(instance.source, LISTENER)).toMatchObject({ in_msgs: 1, in_client_msgs: 1 });
    end(instance.core.acceptClient({ ip: "127.0.0.1", port: 1 }, instance.now));
    const figures = { in_msgs: 1, in_client_msgs: 1, total_connections: CLOSED_MAX + 1 };
    expect(varz(instance.source, LISTENER)).toMatchObject(figures);
  });

  test("has the gateway with its configured remotes and their discovered URLs", () => {
    const instance = subscribed();
    instance.accepted("IMPLICIT");
    const { gateway } = varz(instance.source, LISTENER);
    expect(gateway).toEqual({
      name: "HOME",
      host: "127.0.0.1",
      port: 7_222,
      auth_timeout: 2,
      tls_timeout: 2,
      gateways: [
        { name: "EAST", urls: ["127.0.0.1:7001", "127.0.0.1:7009"] },
        { name: "WEST", urls: ["127.0.0.1:7002"] },
      ],
      write_deadline: 10_000_000_000,
    });
    const none = varz(new MonitoredInstance({ ...OPTIONS, gateway: null }).source, LISTENER);
    expect(none).toMatchObject({ gateway: {} });
  });

  test("has the listener for leaf nodes", () => {
    expect(varz(new MonitoredInstance().source, LISTENER)).toMatchObject({ leafnodes: 0 });
    expect(varz(new MonitoredInstance().source, LISTENER)["leaf"]).toEqual({
      host: "127.0.0.1",
      port: 7_422,
      auth_timeout: 2,
      tls_timeout: 2,
      write_deadline: 10_000_000_000,
    });
    const secure = leafOf("leafnodes: {port: 7422, tls: {cert_file: c, key_file: k, verify: true}}");
    expect(secure).toMatchObject({ tls_required: true, tls_verify: true, auth_timeout: 3 });
    expect([leafOf(""), leafOf("leafnodes: {}")]).toEqual([{}, {}]);
  });

  test("has the expiry date of the certificate for leaf nodes", () => {
    const leaf = leafOf("leafnodes: {port: 7422}", { leafnode: Date.UTC(2027, 0, 1) });
    expect(leaf["tls_cert_not_after"]).toBe("2027-01-01T00:00:00Z");
  });

  test("has the configured hubs, also disabled ones, without absent fields", () => {
    const remotes = [
      { url: "nats://hub.example", account: "SHOP", deny_imports: "x.>", deny_exports: "y" },
      { url: "tls://[::1]:7423", tls: { timeout: 3 }, disabled: true },
    ];
    const leaf = leafOf(JSON.stringify({ accounts: ["SHOP"], leafnodes: { remotes } }));
    expect(leaf).toEqual({
      remotes: [
        {
          local_account: "SHOP",
          urls: ["hub.example:7422"],
          deny: { exports: ["y"], imports: ["x.>"] },
        },
        { local_account: "$G", tls_timeout: 3, urls: ["[::1]:7423"] },
      ],
      write_deadline: 10_000_000_000,
    });
  });

  test("counts connected leaf nodes, their messages, slow consumers and stale connections", () => {
    const instance = new MonitoredInstance();
    const before = varz(instance.source, LISTENER);
    expect(before).toMatchObject({ slow_consumer_stats: { leafs: 0 }, stale_connection_stats: { leafs: 0 } });
    const leaf = instance.spoke("edge");
    instance.feed(leaf, "LS+ up\r\nLMSG down 4\r\nfour\r\n");
    instance.feed(instance.client("ann"), "SUB down 1\r\nPUB up 2\r\nhi\r\n");
    instance.rawLeaf();
    const figures = { in_msgs: 2, in_bytes: 6, out_msgs: 1, out_bytes: 2, in_client_msgs: 1 };
    const now = { leafnodes: 1, connections: 1, total_connections: 3, subscriptions: 2 };
    expect(varz(instance.source, LISTENER)).toMatchObject({ ...figures, ...now });
    leaf.close("Slow Consumer (Pending Bytes)", null, true);
    leaf.lost("Client Closed", instance.now);
    const stale = instance.spoke("stale");
    stale.close("Stale Connection");
    stale.lost("Client Closed", instance.now);
    expect(varz(instance.source, LISTENER)).toMatchObject({
      ...figures,
      leafnodes: 0,
      subscriptions: 1,
      slow_consumers: 1,
      stale_connections: 1,
      slow_consumer_stats: { clients: 0, routes: 0, gateways: 0, leafs: 1 },
      stale_connection_stats: { clients: 0, routes: 0, gateways: 0, leafs: 1 },
    });
  });

  test("has auth_required also with no_auth_user", () => {
    const { source } = new MonitoredInstance({
      ...OPTIONS,
      accounts: { ...OPTIONS.accounts, noAuthUser: "ann" },
    });
    expect(varz(source, LISTENER)).toMatchObject({ auth_required: true });
  });

  test("has nats-server's version, and product and its version in the metadata", () => {
    const shown = varz(subscribed().source, LISTENER);
    expect(shown).toMatchObject({
      version: "2.15.2",
      metadata: { product: "isthmus", product_version: PRODUCT_VERSION },
      ping_interval: 120_000_000_000,
      http_req_stats: { "/varz": 3 },
      start: "2026-01-02T03:04:05.678Z",
      mem: 12_345,
      cpu: 1.5,
      auth_required: true,
      system_account: "$SYS",
    });
  });
});

describe("/subsz", () => {
  const ask = (instance: MonitoredInstance, text: string) =>
    runAtOnce(subsz(instance.source, SUBSZ_OPTIONS.read(inUrl(text))));

  test("counts and lists subscriptions of clients, but no interest of remote clusters", () => {
    const instance = subscribed();
    expect(ask(instance, "")).toMatchObject({ num_subscriptions: 3, total: 0, offset: 0, limit: 1_024 });
    expect(ask(instance, "")).not.toHaveProperty("subscriptions_list");
    const [ann, sam] = [...instance.core.clients.all].map(({ id }) => id);
    expect(ask(instance, "subs=1")).toMatchObject({
      total: 3,
      subscriptions_list: [
        { account: "$G", account_tag: "$G", subject: "orders.*", sid: "1", msgs: 0, cid: ann },
        { account: "$G", account_tag: "$G", subject: "orders.eu", qgroup: "q", sid: "2", msgs: 0, cid: ann },
        { account: "SHOP", account_tag: "SHOP", subject: "orders.>", sid: "1", msgs: 0, cid: sam },
      ],
    });
  });

  test("can be filtered by account and subject, and paged", () => {
    const instance = subscribed();
    const subjects = (text: string): string[] => {
      const list = ask(instance, text).subscriptions_list ?? [];
      return list.map(({ subject }) => subject);
    };
    expect(subjects("subs=1&acc=SHOP")).toEqual(["orders.>"]);
    expect(ask(instance, "acc=SHOP")).toMatchObject({ num_subscriptions: 1 });
    expect(ask(instance, "acc=nobody&subs=1")).toMatchObject({ num_subscriptions: 0, total: 0 });
    expect(subjects("subs=1&test=orders.us")).toEqual(["orders.*", "orders.>"]);
    expect(subjects("subs=1&offset=1&limit=1")).toEqual(["orders.eu"]);
    expect(ask(instance, "subs=1&offset=1&limit=1")).toMatchObject({ total: 3 });
  });

  test("counts interest of leaf nodes, but does not list it, as in nats-server", () => {
    const instance = subscribed();
    instance.feed(instance.spoke("edge"), "LS+ orders.eu\r\nLS+ jobs q 1\r\n");
    expect(ask(instance, "subs=1")).toMatchObject({ num_subscriptions: 5, total: 3 });
    expect(ask(instance, "acc=$G")).toMatchObject({ num_subscriptions: 4 });
    expect(ask(instance, "acc=SHOP")).toMatchObject({ num_subscriptions: 1 });
    expect(ask(instance, "subs=1&test=jobs")).toMatchObject({ total: 0 });
  });

  test("rejects a test subject with wildcards", () => {
    const text = "invalid test subject, must be valid publish subject: a.*";
    expect(() => SUBSZ_OPTIONS.read(inUrl("test=a.*"))).toThrow(text);
    expect(() => SUBSZ_OPTIONS.read(inUrl("test=a..b"))).toThrow("invalid test subject");
  });
});

describe("/healthz", () => {
  const ask = (instance: MonitoredInstance, text: string) =>
    healthz(instance.source, HEALTHZ_OPTIONS.read(inUrl(text)));

  test("is ok while listeners accept connections, whatever the state of remotes", () => {
    const instance = subscribed();
    expect(ask(instance, "")).toEqual({ status: 200, body: { status: "ok" } });
    const began = dateText(instance.now);
    instance.accepted("EAST");
    instance.core.dialFailed(
      instance.dials.find(({ remote }) => remote === "WEST")!,
      REFUSED_DIAL,
      instance.now,
    );
    expect(ask(instance, "details=true")).toEqual({
      status: 200,
      body: {
        status: "ok",
        problems: [
          {
            kind: "region down",
            about: "WEST",
            reason: "not connected to WEST: connection refused",
            remedy: expect.stringContaining("nothing accepts connections there"),
            code: "Dial Failed",
            since: began,
          },
        ],
      },
    });
    instance.now += 5_000;
    instance.core.tick(instance.now);
    instance.dialed("WEST");
    expect(ask(instance, "details=true").body["problems"]).toMatchObject([
      { about: "WEST", reason: "WEST does not connect to this server, so its messages do not arrive" },
    ]);
    instance.accepted("WEST");
    expect(ask(instance, "details=true")).toEqual({ status: 200, body: { status: "ok" } });
  });

  test("is ok whatever the state of hubs, and lists those that are down, but not disabled ones", () => {
    const options = dialing({}, { account: "SHOP" }, { disabled: true });
    const instance = new MonitoredInstance({ ...options, gateway: null });
    instance.core.start(instance.now);
    expect(ask(instance, "")).toEqual({ status: 200, body: { status: "ok" } });
    const hub = instance.hub("east");
    instance.core.leafDialFailed(instance.leafDials.shift()!, REFUSED_DIAL, instance.now);
    const name = { kind: "account down", about: "hub.example:7422" };
    const down = {
      ...name,
      account: "SHOP",
      reason: "not connected to hub.example:7422: connection refused",
      remedy: expect.stringContaining("nothing accepts connections there"),
      code: "Dial Failed",
      since: dateText(instance.now),
    };
    const body = { status: "ok", problems: [down] };
    expect(ask(instance, "details=true")).toEqual({ status: 200, body });
    hub.lost("Read Error", instance.now);
    const other = { ...name, account: "$G", code: "Read Error" };
    expect(ask(instance, "details=true").body).toMatchObject({ status: "ok", problems: [other, down] });
    instance.now += 10_000;
    instance.core.tick(instance.now);
    instance.hub("east");
    instance.hub("west");
    expect(ask(instance, "details=true")).toEqual({ status: 200, body: { status: "ok" } });
  });

  test("is 500 with the reason while no listener accepts connections, as in nats-server", () => {
    const instance = subscribed();
    instance.notReady = "not listening for clients";
    expect(ask(instance, "")).toEqual({
      status: 500,
      body: { status: "error", error: "not listening for clients" },
    });
    expect(ask(instance, "details=1")).toEqual({
      status: 500,
      body: { status: "error", errors: [{ type: "CONNECTION", error: "not listening for clients" }] },
    });
  });

  test("accepts JetStream parameters of probes, and rejects invalid values", () => {
    const instance = subscribed();
    for (const name of ["js-enabled", "js-enabled-only", "js-server-only", "js-meta-only"]) {
      expect(ask(instance, `${name}=true`).status).toBe(200);
      expect(() => ask(instance, `${name}=maybe`)).toThrow(`Error decoding boolean for '${name}'`);
    }
  });
});

describe("/accountz", () => {
  test("lists local accounts, but none that only a remote has", () => {
    const instance = subscribed();
    instance.feed(instance.core.outbounds[0]!, "A- THEIRS\r\n");
    const shown = runAtOnce(accountz(instance.source, ACCOUNTZ_OPTIONS.read(inUrl(""))));
    expect(shown).toMatchObject({ system_account: "$SYS", accounts: ["$G", "SHOP", "$SYS"] });
    expect(() => runAtOnce(accountz(instance.source, ACCOUNTZ_OPTIONS.read(inUrl("acc=THEIRS"))))).toThrow(
      "Account THEIRS does not exist",
    );
  });

  test("of one account counts its clients and subscriptions", () => {
    const instance = subscribed();
    const shown = runAtOnce(accountz(instance.source, ACCOUNTZ_OPTIONS.read(inUrl("acc=$G"))));
    expect(shown).toMatchObject({ account_detail: { client_connections: 1, subscriptions: 2 } });
  });

  test("counts an account's leaf nodes and their interest", () => {
    const instance = subscribed();
    instance.feed(instance.spoke("edge"), "LS+ up\r\n");
    instance.spoke("till", "sam");
    const of = (name: string) =>
      runAtOnce(accountz(instance.source, ACCOUNTZ_OPTIONS.read(inUrl(`acc=${name}`))));
    expect(of("$G")).toMatchObject({
      account_detail: {
        leafnode_connections: 1,
        client_connections: 1,
        subscriptions: 3,
        sublist_stats: { num_subscriptions: 3 },
      },
    });
    expect(of("SHOP")).toMatchObject({ account_detail: { leafnode_connections: 1, subscriptions: 1 } });
    expect(of("$SYS")).toMatchObject({ account_detail: { leafnode_connections: 0 } });
  });
});

test("/routez has no routes", () => {
  const { source } = subscribed();
  expect(runAtOnce(routez(source, { subs: "none" }))).toMatchObject({
    server_name: "isthmus",
    num_routes: 0,
    routes: [],
  });
});

test("memory and CPU use are those of this process", () => {
  const { memBytes, cpuPercent, cores } = new ProcessMeter().figures();
  expect(memBytes).toBeGreaterThan(1_000_000);
  expect(cpuPercent).toBeGreaterThan(0);
  expect(cores).toBeGreaterThanOrEqual(1);
});

test("the name in an account's JWT is truncated, because /connz repeats it for each connection", () => {
  const operator = { account: () => ({ claims: { name: "n".repeat(100_000) } }) };
  expect(nameTag({ operator } as never, "A")).toBe(`${"n".repeat(128)}…`);
});
