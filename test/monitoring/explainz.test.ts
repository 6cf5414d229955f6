// /explainz shows the receivers of a message, and exactly these receive it; the request itself has no side
// effects.

import { beforeEach, describe, expect, test } from "bun:test";
import type { RemoteRuleOptions } from "../../src/access/border/rules.ts";
import type { Session } from "../../src/connection/session/session.ts";
import { Count } from "../../src/lib/counters.ts";
import type { Explainz } from "../../src/monitoring/api/shapes/explainz.ts";
import { EXPLAINZ_OPTIONS, explainz } from "../../src/monitoring/endpoints/explainz.ts";
import { inUrl } from "../../src/monitoring/query/options.ts";
import { runAtOnce } from "../../src/monitoring/query/slices.ts";
import { service, traffic } from "../support/traffic.ts";
import { dialing, MonitoredInstance, OPTIONS } from "./support.ts";

let instance: MonitoredInstance;
beforeEach(() => {
  instance = new MonitoredInstance();
});

/** The response to these parameters. */
function ask(query: string): Explainz {
  return runAtOnce(explainz(instance.source, EXPLAINZ_OPTIONS.read(inUrl(query))));
}

const gatewaysOf = (query: string) =>
  Object.fromEntries(ask(query).gateways!.map(({ name, reason, sends }) => [name, `${reason} ${sends}`]));

/** Removes and returns the pending output of a session. */
function taken(session: Session): string {
  let text = "";
  for (let head = session.egress.head(); head !== null; head = session.egress.head()) {
    text += new TextDecoder("latin1").decode(head.buf.subarray(head.from, head.to));
    session.egress.consumed(head.to - head.from);
  }
  return text;
}

describe("here", () => {
  test("lists clients, queue groups and leaf nodes with their subscriptions and the bytes sent", () => {
    const publisher = instance.client("ann", "pub");
    const plain = instance.client("ann", "watcher");
    instance.feed(plain, "SUB orders.> 7\r\n");
    const [one, two] = [instance.client("ann", "one"), instance.client("ann", "two")];
    for (const member of [one, two]) instance.feed(member, "SUB orders.* workers 9\r\n");
    const leaf = instance.spoke("EDGE", "ann");
    instance.feed(leaf, "LS+ orders.eu\r\n");
    for (const session of [publisher, plain, one, two, leaf]) taken(session);
    const found = ask("acc=$G&subject=orders.eu&reply=r.1&size=5");
    expect(found).toMatchObject({
      account: "$G",
      from: "client",
      clients: [{ cid: plain.id, name: "watcher", sid: "7", by: "orders.>" }],
      clients_total: 1,
      queues: [
        { queue: "workers", members: [{ cid: one.id }, { cid: two.id, by: "orders.*" }], members_total: 2 },
      ],
      leafs: [{ lid: leaf.id, name: "EDGE", is_spoke: false, by: ["orders.eu"] }],
      reply: { subject: "r.1", mapped: false },
      receivers: 3,
    });
    instance.feed(publisher, "PUB orders.eu r.1 5\r\nhello\r\n");
    const [client] = found.clients!;
    const [edge] = found.leafs!;
    expect(taken(plain)).toHaveLength(client!.bytes!);
    expect(taken(leaf)).toHaveLength(edge!.bytes!);
    expect(taken(one).length + taken(two).length).toBeGreaterThan(0);
  });

  test("returns no receivers without interest, and an error for an unknown account", () => {
    expect(ask("subject=a")).toMatchObject({ account: "$G", receivers: 0, bytes: 0 });
    expect(() => ask("acc=NOPE&subject=a")).toThrow("Account NOPE does not exist");
    for (const wrong of ["", "a.*", "a..b", "a b", ">"]) {
      expect(() => ask(`subject=${encodeURIComponent(wrong)}`)).toThrow("subject must be valid");
    }
    expect(() => ask("subject=a&reply=*")).toThrow("reply must be valid");
    expect(() => ask("subject=a&from=moon")).toThrow(
      'from must be client, leaf, gateway or route, not "moon"',
    );
    expect(() => ask("subject=a&size=x")).toThrow("Error decoding uint64");
  });

  test("the sender is the named leaf node, or by default a hub or the oldest leaf node, and is not listed as a receiver", () => {
    instance = new MonitoredInstance(dialing({}));
    instance.core.start(instance.now);
    const names = (query: string) => {
      const { leaf, leafs = [] } = ask(`subject=a&${query}`);
      return [leaf, leafs.map(({ name }) => name).sort()];
    };
    expect(names("from=leaf")).toEqual([undefined, []]);
    for (const name of ["one", "two"]) instance.feed(instance.spoke(name), "LS+ a\r\n");
    expect(names("from=leaf")).toEqual(["one", ["two"]]);
    instance.feed(instance.hub("hub"), "LS+ a\r\n");
    expect(names("from=leaf")).toEqual(["hub", ["one", "two"]]);
    expect(names("leaf=two")).toEqual(["two", ["hub", "one"]]);
    expect(() => names("leaf=two&acc=SHOP")).toThrow('no leaf node "two" is connected in account SHOP');
  });

  test("many clients are counted, and some of them listed", () => {
    const many = instance.client();
    for (let sid = 1_000; sid < 1_400; sid++) instance.feed(many, `SUB a ${sid}\r\n`);
    const found = ask("subject=a");
    expect(found).toMatchObject({ clients_total: 400, receivers: 400 });
    const clients = found.clients!;
    expect(clients).toHaveLength(256);
    expect(found["bytes"]).toBe(400 * clients[0]!.bytes!);
  });
});

describe("over gateways", () => {
  test("lists each remote gateway with its interest mode and the reason of the decision", () => {
    const publisher = instance.client();
    instance.core.start(instance.now);
    const east = instance.dialed("EAST");
    instance.feed(east, "RS+ $G orders.*\r\n");
    expect(gatewaysOf("subject=orders.eu")).toEqual({ EAST: expect.any(String), WEST: "down false" });
    instance.command(east, 2, "$G");
    instance.feed(east, "RS+ $G orders.*\r\nRS+ $G jobs.> workers 2\r\n");
    instance.command(east, 3, "$G");
    expect(gatewaysOf("subject=orders.eu")).toEqual({ EAST: "interest true", WEST: "down false" });
    expect(gatewaysOf("subject=other")).toEqual({ EAST: "no-interest false", WEST: "down false" });
    expect(gatewaysOf("subject=jobs.a")).toEqual({ EAST: "queue true", WEST: "down false" });
    expect(gatewaysOf("subject=orders.eu&from=gateway")).toEqual({
      EAST: "one-hop false",
      WEST: "down false",
    });
    taken(east);
    const found = ask("subject=orders.eu&size=5").gateways!;
    expect(found[0]).toMatchObject({ by: ["orders.*"], mode: "Interest-Only" });
    instance.feed(publisher, "PUB orders.eu 5\r\nhello\r\n");
    expect(taken(east)).toHaveLength(found[0]!.bytes!);
    // A local member is nearer than the remote ones.
    instance.feed(instance.client(), "SUB jobs.a workers 1\r\n");
    expect(gatewaysOf("subject=jobs.a")).toEqual({ EAST: "served-nearer false", WEST: "down false" });
  });

  test("tells a rejected subject from a rejected account in optimistic mode", () => {
    instance.core.start(instance.now);
    const east = instance.dialed("EAST", false);
    const info = { server_id: "NEAST", version: "2.8.4", headers: true, gateway: "EAST", gateway_nrp: true };
    instance.feed(east, `INFO ${JSON.stringify(info)}\r\nPING\r\n`);
    expect(gatewaysOf("subject=a")["EAST"]).toBe("optimistic true");
    instance.feed(east, "RS- $G a\r\n");
    expect(gatewaysOf("subject=a")["EAST"]).toBe("muted false");
    instance.feed(east, "A- $G\r\n");
    expect(gatewaysOf("subject=b")["EAST"]).toBe("no-account false");
  });

  test("names the rule that denies a message, without changing counters", () => {
    const rules: RemoteRuleOptions = {
      out: [{ name: "gateway.gateways[EAST].export", permission: { allow: ["orders.>"], deny: [] } }],
      in: [],
      accounts: null,
      accountsName: "",
    };
    const gateway = { ...OPTIONS.gateway!, rules: { others: null, remotes: new Map([["EAST", rules]]) } };
    instance = new MonitoredInstance({ ...OPTIONS, gateway });
    instance.core.start(instance.now);
    const east = instance.dialed("EAST");
    instance.command(east, 2, "$G");
    instance.feed(east, "RS+ $G >\r\n");
    instance.command(east, 3, "$G");
    const state = east.state(instance.core.accounts.idOf("$G"));
    const before = { ...state, refusals: state.ruleHits.byRule() };
    const counters = [...east.counters];
    const found = ask("subject=secret.a").gateways!;
    expect(found[0]).toMatchObject({
      reason: "refused",
      sends: false,
      rule: "gateway.gateways[EAST].export",
    });
    expect(gatewaysOf("subject=orders.a")["EAST"]).toBe("interest true");
    expect({ ...state, refusals: state.ruleHits.byRule() }).toEqual(before);
    expect([...east.counters]).toEqual(counters);
    const publisher = instance.client();
    instance.feed(publisher, "PUB secret.a 1\r\nx\r\n");
    instance.core.forwarder.flushCounters();
    expect([state.ruleHits.total, state.ruleHits.last]).toEqual([1, "gateway.gateways[EAST].export"]);
    expect(east.counters[Count.OutMessages]).toBe(0);
  });

  test("names the rule of each region from which the message is not accepted", () => {
    const rules: RemoteRuleOptions = {
      out: [],
      in: [{ name: "gateway.gateways[EAST].import", permission: { allow: null, deny: ["secret.>"] } }],
      accounts: null,
      accountsName: "",
    };
    const gateway = { ...OPTIONS.gateway!, rules: { others: null, remotes: new Map([["EAST", rules]]) } };
    instance = new MonitoredInstance({ ...OPTIONS, gateway });
    instance.core.start(instance.now);
    const denied = [{ name: "EAST", rule: "gateway.gateways[EAST].import" }];
    expect(ask("subject=secret.a&from=gateway")["denied"]).toEqual(denied);
    expect(ask("subject=orders.a&from=gateway")["denied"]).toBeUndefined();
    expect(ask("subject=secret.a")["denied"]).toBeUndefined();
  });

  test("under an allow list, tells which reply gets a tag and which one is denied", () => {
    const list = [{ name: "list", permission: { allow: ["public.>"], deny: [] } }];
    const rules: RemoteRuleOptions = { out: list, in: list, accounts: null, accountsName: "" };
    const gateway = { ...OPTIONS.gateway!, rules: { others: null, remotes: new Map([["EAST", rules]]) } };
    instance = new MonitoredInstance({ ...OPTIONS, gateway });
    instance.core.start(instance.now);
    const request = (reply: string) => ask(`subject=public.a&from=gateway&reply=${reply}`);
    expect(request("secret.a")["denied"]).toEqual([{ name: "EAST", rule: "list" }]);
    expect([request("public.b")["denied"], request("_INBOX.a")["denied"]]).toEqual([undefined, undefined]);
    expect(ask("subject=public.a&reply=_INBOX.a")["reply"]).toMatchObject({ tagged: ["EAST"] });
    expect(request("public.b")["reply"]).not.toHaveProperty("tagged");
  });

  test("adds the routed reply prefix if a recent subscription matches the reply", () => {
    instance.core.start(instance.now);
    const east = instance.dialed("EAST");
    instance.command(east, 2, "$G");
    instance.feed(east, "RS+ $G svc\r\n");
    instance.command(east, 3, "$G");
    const asker = instance.client();
    const bytes = () => ask("subject=svc&reply=inbox.1").gateways![0]!.bytes!;
    const plain = bytes();
    instance.feed(asker, "SUB inbox.> 1\r\n");
    expect(ask("subject=svc&reply=inbox.1")).toMatchObject({ reply: { mapped: true } });
    expect(bytes() - plain).toBe(19);
    taken(east);
    instance.feed(asker, "PUB svc inbox.1 0\r\n\r\n");
    expect(taken(east)).toHaveLength(bytes());
  });
});

describe("between accounts", () => {
  test("follows mappings and imports, with account and subject of each", () => {
    instance = new MonitoredInstance({
      ...OPTIONS,
      traffic: [
        {
          account: "$G",
          streams: [],
          services: [
            {
              account: "SHOP",
              subject: "price.get",
              to: "ask.price",
              response: "single",
              thresholdMillis: 1_000,
              share: false,
            },
          ],
          mappings: [
            {
              source: "old.*",
              destinations: [
                { destination: "new.$1", weight: 60, cluster: null },
                { destination: "other.$1", weight: 40, cluster: null },
              ],
            },
          ],
        },
        {
          account: "SHOP",
          streams: [{ account: "$G", subject: "news.>", to: "g.news.>" }],
          services: [],
          mappings: [],
        },
      ],
    });
    const ann = instance.client();
    instance.feed(ann, "SUB new.x 1\r\n");
    const sam = instance.client("sam");
    instance.feed(sam, "SUB price.get 2\r\nSUB g.news.* 3\r\n");
    const mapped = ask("subject=old.x").mapping!;
    expect(mapped.by).toBe("old.*");
    expect(mapped.to.toSorted((a, b) => a.percent - b.percent)).toMatchObject([
      { subject: "other.x", percent: 40 },
      { subject: "new.x", percent: 60, clients: [{ cid: ann.id }] },
    ]);
    expect(ask("subject=ask.price")).toMatchObject({
      services: [
        { account: "SHOP", subject: "price.get", by: "ask.price", clients: [{ cid: sam.id, sid: "2" }] },
      ],
    });
    expect(ask("subject=news.eu")).toMatchObject({
      imported_clients: [{ account: "SHOP", subject: "g.news.eu", cid: sam.id, sid: "3" }],
    });
  });

  test("says where a cycle of imports ends", () => {
    const services = (account: string) => ({ services: [service(account, "x", "x")] });
    instance = new MonitoredInstance({
      ...OPTIONS,
      traffic: [traffic("$G", services("SHOP")), traffic("SHOP", services("$G"))],
    });
    const ended = { account: "SHOP", ends: "the request has already reached this export" };
    expect(ask("subject=x")).toMatchObject({ services: [{ services: [{ services: [ended] }] }] });
  });

  test("says that a leaf node's message without a reply does not reach an imported JetStream API", () => {
    const services = [service("SHOP", "$JS.shop.API.>", "alias.>")];
    instance = new MonitoredInstance({ ...OPTIONS, traffic: [traffic("$G", { services })] });
    instance.spoke("EDGE", "ann");
    const ends = (query: string) => ask(`subject=alias.INFO&${query}`).services![0]!.ends;
    expect(ends("from=leaf")).toStartWith("a leaf node can call JetStream");
    expect([ends("from=leaf&reply=inbox"), ends("from=client")]).toEqual([undefined, undefined]);
  });
});

test("long names of receivers are truncated", () => {
  const name = "n".repeat(1_000);
  instance.feed(instance.client("ann", name), "SUB a 1\r\nSUB a workers 2\r\n");
  instance.feed(instance.spoke(name), "LS+ a\r\n");
  const names: string[] | null = JSON.stringify(ask("subject=a")).match(/n{100,}…?/g);
  expect(names).toEqual(Array(3).fill(`${"n".repeat(128)}…`));
});
