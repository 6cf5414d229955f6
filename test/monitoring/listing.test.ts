// Paged lists of accounts, leaf nodes and subjects. Without the parameters they have nats-server's format.

import { expect, test } from "bun:test";
import { inUrl } from "../../src/monitoring/query/options.ts";
import type { JsonObject } from "../../src/monitoring/query/response.ts";
import { runAtOnce } from "../../src/monitoring/query/slices.ts";
import { requestAt } from "../../src/monitoring/requests.ts";
import { MonitoredInstance } from "./support.ts";

interface Account {
  readonly name: string;
  readonly mode: string;
  readonly mode_history?: readonly { readonly at: string; readonly mode: string }[];
  readonly subscriptions_list?: readonly string[];
  readonly subscriptions_total?: number;
  readonly subscriptions_truncated?: boolean;
}

interface Side {
  readonly accounts?: readonly Account[];
  readonly accounts_total?: number;
}

const LISTENER = { host: "127.0.0.1", port: 8_222, basePath: "", requests: new Map() };

function ask(instance: MonitoredInstance, path: string): JsonObject {
  const [view, query = ""] = path.split("?");
  const endpoint = requestAt(`/${view}`)!;
  const answer = runAtOnce(
    endpoint.answer(instance.source, inUrl(query), { listener: LISTENER, account: "" }),
  );
  return JSON.parse(JSON.stringify(answer)) as JsonObject;
}

const outbound = (instance: MonitoredInstance, query: string): Side =>
  (ask(instance, `gatewayz?gw_name=EAST&${query}`)["outbound_gateways"] as Record<string, Side>)["EAST"]!;
const names = (side: Side): string[] => (side.accounts ?? []).map(({ name }) => name);

/** EAST with interest in the accounts A0 to A11; the number of subjects in each is the account's number. */
function told(): { instance: MonitoredInstance; session: ReturnType<MonitoredInstance["dialed"]> } {
  const instance = new MonitoredInstance();
  instance.core.start(instance.now);
  const session = instance.dialed("EAST");
  for (let i = 0; i < 12; i++) {
    instance.command(session, 2, `A${i}`);
    for (let n = 0; n < i; n++) instance.feed(session, `RS+ A${i} s.${n}.>\r\n`);
    instance.now += 10;
    instance.command(session, 3, `A${i}`);
  }
  return { instance, session };
}

test("a gateway's accounts can be filtered by name and paged, and have a total", () => {
  const { instance } = told();
  const first = outbound(instance, "accs=1&limit=2&filter=a1");
  expect([names(first), first.accounts_total]).toEqual([["A1", "A10"], 3]);
  const second = outbound(instance, "accs=1&limit=2&offset=2&filter=a1");
  expect([names(second), second.accounts_total]).toEqual([["A11"], 3]);
  const beyond = outbound(instance, "accs=1&limit=2&offset=99");
  expect(beyond.accounts).toBeUndefined();
  const whole = outbound(instance, "accs=1");
  expect(whole).not.toHaveProperty("accounts_total");
  expect(names(whole)).toHaveLength(12);
});

test("a gateway's accounts can be sorted by a number, in descending order", () => {
  const { instance, session } = told();
  for (const name of ["A3", "A7"]) {
    const state = session.accounts.get(instance.core.accounts.idOf(name))!;
    state.messages = name === "A3" ? 10 : 20;
  }
  expect(names(outbound(instance, "accs=1&limit=2&sort=messages"))).toEqual(["A7", "A3"]);
  expect(() => outbound(instance, "accs=1&sort=colour")).toThrow("invalid sorting option: colour");
});

test("subjects can be filtered by an overlapping subject or a part, and paged", () => {
  const { instance } = told();
  const subjects = (query: string): unknown => {
    const [account] = outbound(instance, `acc_name=A11&subs=1&${query}`).accounts!;
    return [
      account!.subscriptions_list,
      account!.subscriptions_total,
      account!.subscriptions_truncated ?? false,
    ];
  };
  expect(subjects("subs_filter=s.3.x.y")).toEqual([["s.3.>"], 1, false]);
  expect(subjects("subs_filter=.10")).toEqual([["s.10.>"], 1, false]);
  expect(subjects("subs_filter=nothing.of.it")).toEqual([[], 0, false]);
  const [list, total] = subjects("subs_limit=4&subs_offset=8") as [string[], number];
  expect([list.length, total]).toEqual([3, 11]);
});

test("leaf nodes can be sorted and paged, and one can be selected with its subjects", () => {
  const instance = new MonitoredInstance();
  instance.core.start(instance.now);
  const links = Array.from({ length: 5 }, (_, i) => instance.spoke(`edge-${i}`));
  links.forEach((link, i) => {
    for (let n = 0; n <= i; n++) instance.feed(link, `LS+ s.${i}.${n}\r\n`);
  });
  const leafs = (query: string): unknown[] => {
    const response = ask(instance, `leafz?${query}`);
    return [(response["leafs"] as { name: string }[]).map(({ name }) => name), response["total"]];
  };
  expect(leafs("limit=2&sort=subs")).toEqual([["edge-4", "edge-3"], 5]);
  expect(leafs("limit=2&offset=4&sort=name")).toEqual([["edge-4"], 5]);
  expect(leafs("filter=GE-3")).toEqual([["edge-3"], 1]);
  expect(leafs("solicited=1")).toEqual([[], undefined]);
  expect(leafs("")[0]).toHaveLength(5);
  const [one] = ask(instance, `leafz?id=${links[4]!.id}&subs=1&subs_filter=s.4.2`)["leafs"] as Account[];
  expect(one).toMatchObject({ name: "edge-4", subscriptions_list: ["s.4.2"], subscriptions_total: 1 });
});

test("account names and their statistics can be paged", () => {
  const instance = new MonitoredInstance();
  instance.core.start(instance.now);
  instance.client();
  expect(ask(instance, "accountz?limit=1&filter=s&sort=name")).toMatchObject({
    accounts: ["$SYS"],
    total: 2,
  });
  expect(ask(instance, "accountz")).not.toHaveProperty("total");
  const { account_statz, total } = ask(instance, "accstatz?unused=1&limit=1&sort=conns");
  expect(account_statz).toMatchObject([{ acc: "$G", conns: 1 }]);
  expect(total).toBe(3);
});

test("a gateway has the history of its accounts' interest modes", () => {
  const { instance } = told();
  const side = outbound(instance, "acc_name=A2");
  const [{ mode_history: history = [], mode } = {} as Account] = side.accounts!;
  expect(history.map((one) => one.mode)).toEqual(["Transitioning", "InterestOnly"]);
  expect(mode).toBe("InterestOnly");
  expect(Date.parse(history[1]!.at) - Date.parse(history[0]!.at)).toBe(10);
});

test("the history of interest modes has a maximum length, for each account and connection", () => {
  const { instance, session } = told();
  for (let i = 0; i < 100; i++) instance.feed(session, "RS- FLAP a\r\nA- FLAP\r\n");
  const side = outbound(instance, "acc_name=FLAP");
  expect(side.accounts![0]!.mode_history).toHaveLength(8);
  expect(session.modes.recent.toArray()).toHaveLength(64);
});
