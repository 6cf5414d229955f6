// /accstatz: connections, subscriptions and traffic of each account.

import { expect, test } from "bun:test";
import { CLOSED_MAX } from "../../src/lib/limits.ts";
import { ACCSTATZ_OPTIONS, accstatz } from "../../src/monitoring/endpoints/accstatz.ts";
import { inUrl } from "../../src/monitoring/query/options.ts";
import { runAtOnce } from "../../src/monitoring/query/slices.ts";
import { MonitoredInstance } from "./support.ts";

interface Account {
  readonly acc: string;
}

function ask(instance: MonitoredInstance, query = ""): readonly Account[] {
  const response = runAtOnce(accstatz(instance.source, ACCSTATZ_OPTIONS.read(inUrl(query))));
  return (response as unknown as { account_statz: readonly Account[] }).account_statz;
}

const of = (instance: MonitoredInstance, name: string, query = "") =>
  ask(instance, query).find(({ acc }) => acc === name);

const flows = (all: [number, number], gateways: [number, number], leafs: [number, number]) => ({
  msgs: all[0],
  bytes: all[1],
  gateways: { msgs: gateways[0], bytes: gateways[1] },
  routes: { msgs: 0, bytes: 0 },
  leafs: { msgs: leafs[0], bytes: leafs[1] },
});

/** A client, a leaf node, and EAST in both directions, all in $G, and a client of SHOP. */
function peopled() {
  const instance = new MonitoredInstance();
  instance.core.start(instance.now);
  const outbound = instance.dialed("EAST");
  instance.command(outbound, 2, "$G");
  instance.feed(outbound, "RS+ $G there\r\n");
  instance.command(outbound, 3, "$G");
  const inbound = instance.accepted("EAST");
  const client = instance.client("ann");
  const leaf = instance.spoke("edge");
  instance.feed(client, "SUB here 1\r\nSUB here q 2\r\n");
  instance.feed(leaf, "LS+ edge\r\n");
  instance.client("sam");
  return { instance, outbound, inbound, client, leaf };
}

test("clients, leaf nodes and their subscriptions are counted for each account", () => {
  const { instance } = peopled();
  expect(of(instance, "$G")).toMatchObject({
    name: "$G",
    conns: 1,
    leafnodes: 1,
    total_conns: 2,
    num_subscriptions: 3,
  });
  expect(of(instance, "SHOP")).toMatchObject({
    conns: 1,
    leafnodes: 0,
    total_conns: 1,
    num_subscriptions: 0,
  });
});

test("messages are counted by the kind of their connection, also after it closes", () => {
  const { instance, client, leaf, inbound, outbound } = peopled();
  instance.feed(client, "PUB there 5\r\nhello\r\nPUB edge 3\r\nabc\r\nPUB nowhere 1\r\nx\r\n");
  instance.feed(leaf, "LMSG there 2\r\nhi\r\n");
  instance.feed(inbound, "RMSG $G edge 4\r\nfour\r\nRMSG SHOP edge 4\r\nfour\r\n");
  const expected = {
    received: flows([5, 15], [1, 4], [1, 2]),
    sent: flows([4, 14], [2, 7], [2, 7]),
    slow_consumers: 0,
  };
  expect(of(instance, "$G")).toMatchObject(expected);
  expect(of(instance, "SHOP")).toMatchObject({ received: flows([1, 4], [1, 4], [0, 0]) });
  for (const session of [client, leaf, inbound, outbound]) session.lost("Read Error", instance.now);
  expect(of(instance, "$G", "unused=1")).toMatchObject({ ...expected, conns: 0, leafnodes: 0 });
});

test("accounts without clients and leaf nodes are listed only on request", () => {
  const { instance } = peopled();
  const names = (query: string): string[] => ask(instance, query).map(({ acc }) => acc);
  expect(names("")).toEqual(["$G", "SHOP"]);
  expect(names("unused=true")).toEqual(["$G", "SHOP", "$SYS"]);
  expect(ask(new MonitoredInstance())).toEqual([]);
  expect(() => ask(instance, "unused=x")).toThrow(
    `Error decoding boolean for 'unused': strconv.ParseBool: parsing "x": invalid syntax`,
  );
});

test("slow consumers are counted after their connections close", () => {
  const { instance, leaf, client } = peopled();
  leaf.close("Slow Consumer (Pending Bytes)", null, true);
  expect(of(instance, "$G")).toMatchObject({ slow_consumers: 0, leafnodes: 0 });
  leaf.lost("Client Closed", instance.now);
  client.closeBlocked();
  client.lost("Client Closed", instance.now);
  expect(of(instance, "$G", "unused=1")).toMatchObject({ slow_consumers: 2 });
});

test("clients without a login and accounts that only a remote has are not counted", () => {
  const { instance, outbound } = peopled();
  instance.feed(outbound, "A- THEIRS\r\n");
  const unauthenticated = instance.client("ann", "", "wrong");
  unauthenticated.lost("Client Closed", instance.now);
  expect(ask(instance, "unused=1").map(({ acc }) => acc)).toEqual(["$G", "SHOP", "$SYS"]);
  expect(of(instance, "$G")).toMatchObject({ conns: 1 });
});

test("counts remain however many connections have closed", () => {
  const { instance, client } = peopled();
  instance.feed(client, "PUB a 2\r\nhi\r\n");
  const before = of(instance, "$G");
  for (let i = 0; i <= CLOSED_MAX; i++) {
    instance.core
      .acceptClient({ ip: "127.0.0.1", port: i }, instance.now)
      .lost("Client Closed", instance.now);
  }
  expect(of(instance, "$G")).toEqual(before);
});
