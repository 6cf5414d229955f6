// A slice of an interest snapshot stays short, however a tenant arranges its subscriptions.

import { expect, spyOn, test } from "bun:test";
import { SubjectRules } from "../../../src/access/border/rules.ts";
import type { Session } from "../../../src/connection/session/session.ts";
import { SNAPSHOT_SLICE_BYTES } from "../../../src/lib/limits.ts";
import { InterestSender } from "../../../src/router/inter-server/interest-sender.ts";
import { PacedInterestSender } from "../../../src/router/inter-server/paced-interest-sender.ts";
import { LeafSession } from "../../../src/router/leaf/session.ts";
import { RouteSession } from "../../../src/router/route/session.ts";
import type { Peer } from "../../support/peer.ts";
import { connectOf, infoOf, routeInfoOf, TestServer } from "../../support/test-server.ts";

const GROUPS = 10_000;
const times = <T>(count: number, make: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => make(at));

/** Reads nothing more, and then sends the lines. */
function blocked(peer: Peer<Session>, ...lines: string[]): Peer<Session> {
  peer.received();
  peer.readableBytes = 0;
  peer.send(...lines);
  return peer;
}

const RECEIVERS: Record<string, (server: TestServer) => Peer<Session>> = {
  "a region": (server) => blocked(server.rawInbound(), 'CONNECT {"gateway":"B"}', infoOf("B")),
  "a leaf node": (server) => blocked(server.rawLeaf(), connectOf("edge")),
  "a route": (server) => blocked(server.rawRoute(), 'CONNECT {"name":"NB","cluster":"A"}', routeInfoOf("B")),
};

/** Returns the queue groups in which these lines leave interest. */
function groupsAfter(lines: readonly string[]): Set<string> {
  const groups = new Set<string>();
  for (const line of lines) {
    const [, sign, group] = /^[LR]S([+-]) .* (q\d+)\b/.exec(line) ?? [];
    if (sign === "+") groups.add(group!);
    if (sign === "-") groups.delete(group!);
  }
  return groups;
}

test.each(Object.keys(RECEIVERS))("%s gets the queue groups of one subject in slices", (name) => {
  const server = new TestServer({ route: {} });
  const client = server.client();
  client.send(...times(GROUPS, (at) => `SUB orders.> q${at} ${at}`));
  const peer = RECEIVERS[name]!(server);
  expect(peer.session.egress.pendingBytes).toBeWithin(SNAPSHOT_SLICE_BYTES, SNAPSHOT_SLICE_BYTES + 4_096);
  // The groups change between two slices. The new ones take the places of the old ones in the store.
  client.send(...times(GROUPS / 2, (at) => `UNSUB ${2 * at}`));
  client.send(...times(100, (at) => `SUB orders.> q${GROUPS + at} ${GROUPS + at}`));
  peer.resumeReading();
  const expected = [...times(GROUPS / 2, (at) => 2 * at + 1), ...times(100, (at) => GROUPS + at)];
  expect(groupsAfter(peer.received())).toEqual(new Set(expected.map((at) => `q${at}`)));
});

test.each(Object.keys(RECEIVERS))("%s keeps no group of a subject that ends between two slices", (name) => {
  const server = new TestServer({ route: {} });
  const client = server.client();
  client.send(...times(GROUPS, (at) => `SUB orders.> q${at} ${at}`));
  const peer = RECEIVERS[name]!(server);
  client.send(...times(GROUPS, (at) => `UNSUB ${at}`), "SUB others.> q1 1");
  peer.resumeReading();
  const lines = peer.received();
  expect(groupsAfter(lines.filter((line) => line.includes("orders.>"))).size).toBe(0);
  expect(groupsAfter(lines.filter((line) => line.includes("others.>")))).toEqual(new Set(["q1"]));
});

test("the work for a route grows only linearly with the leaf node clusters that want one subject", () => {
  const server = new TestServer({ route: {}, maxConnections: 1_000 });
  for (const name of times(100, (at) => `edge${at}`)) server.spoke(name).send("LS+ orders");
  using originFor = spyOn(RouteSession.prototype, "originFor");
  const route = RECEIVERS["a route"]!(server);
  route.resumeReading();
  expect(route.received().filter((line) => line.endsWith(" orders")).length).toBe(100);
  expect(originFor.mock.calls.length).toBeLessThan(1_000);
});

/** A server whose regions are under these rules. Each account in `names` has a user of the same name. */
function allowing(allow: string[] | null, deny: string[] = [], names: string[] = []): TestServer {
  const rules = [{ name: "rule", permission: { allow, deny } }];
  const others = { in: rules, out: [], accounts: null, accountsName: "" };
  const users = names.map((account) => ({ user: account, password: "p", account }));
  const accounts = names.length === 0 ? {} : { accounts: { names, users } };
  return new TestServer({ gateway: { rules: { others, remotes: new Map() } }, ...accounts });
}

test.each([
  ["queue groups", (at: number) => `SUB > q${at} ${at}`],
  ["patterns", (at: number) => `SUB *.${at} ${at}`],
])("a region gets the allowed parts of many %s in slices", (_, subscription) => {
  const server = allowing(times(10, (at) => `public${at}.>`));
  server.client().send(...times(2_000, subscription));
  const peer = RECEIVERS["a region"]!(server);
  expect(peer.session.egress.pendingBytes).toBeLessThan(SNAPSHOT_SLICE_BYTES + 4_096);
  peer.resumeReading();
  expect(new Set(peer.received().filter((line) => line.startsWith("RS+ $G public"))).size).toBe(20_000);
});

test("narrowing long patterns to a new allow list is spread over time slices, even if nothing is sent", () => {
  const server = allowing(["a.>", "b.>"]);
  server.inbound("B");
  server.client().send(...times(100, (at) => `SUB *${".x".repeat(1_900)} q${at} ${at}`));
  const { options } = server.core;
  using narrowed = spyOn(SubjectRules.prototype, "advertisedParts");
  server.core.reconfigure({ ...options, gateway: allowing(["a.>", "b.>", "c"]).core.options.gateway });
  expect(narrowed.mock.calls.length).toBeWithin(1, 50);
});

test("checking long subjects against new rules is spread over time slices, even if nothing is sent", () => {
  const server = allowing(["a.>"]);
  server.inbound("B");
  server.spoke("edge").send(...times(200, (at) => `LS+ b.${at}.${"x".repeat(60_000)}`));
  const { options } = server.core;
  using checked = spyOn(SubjectRules.prototype, "allowsInterest");
  server.core.reconfigure({ ...options, gateway: allowing(["a.>", "c"]).core.options.gateway });
  expect(checked.mock.calls.length).toBeWithin(1, 50);
});

test("checking deferred changes of long subjects is spread over time slices, even if nothing is sent", () => {
  const server = allowing(["a.>"]);
  const region = blocked(server.inbound("B"), "PING");
  const edge = server.spoke("edge");
  edge.send(...times(300, (at) => `LS+ a.${at}.${"x".repeat(60_000)}`));
  const { options } = server.core;
  server.core.reconfigure({ ...options, gateway: allowing(["c"]).core.options.gateway });
  using checked = spyOn(SubjectRules.prototype, "allowsInterest");
  const counts: number[] = [];
  const { pump } = PacedInterestSender.prototype;
  using _ = spyOn(PacedInterestSender.prototype, "pump").mockImplementation(function (this: never) {
    checked.mockClear();
    pump.call(this);
    counts.push(checked.mock.calls.length);
  });
  region.resumeReading();
  expect(Math.max(...counts)).toBeWithin(1, 50);
});

test("slow permission checks cannot make a leaf node's snapshot overrun its time slice", () => {
  const server = new TestServer({});
  server.client().send(...times(500, (at) => `SUB a.${at} ${at}`));
  // Each check takes a millisecond, as it can with thousands of permissions that begin with a wildcard.
  using _ = spyOn(LeafSession.prototype, "maySendInterest").mockImplementation(() => ++server.now > 0);
  const counts: number[] = [];
  const { continueSlice } = InterestSender.prototype;
  using _slices = spyOn(InterestSender.prototype, "continueSlice").mockImplementation(function (this: never) {
    const from = server.now;
    continueSlice.call(this);
    counts.push(server.now - from);
  });
  const edge = server.rawLeaf();
  edge.send(connectOf("edge"));
  expect(edge.received().filter((line) => line.startsWith("LS+ a.")).length).toBe(500);
  expect(Math.max(...counts)).toBeWithin(1, 60);
});

/** Returns the duration of the longest slice for a region during `act`, if each check of the rules takes a
 *  millisecond. */
function longestSlowSlice(server: TestServer, act: () => void): number {
  using _ = spyOn(SubjectRules.prototype, "allowsInterest").mockImplementation(() => ++server.now > 0);
  let longest = 0;
  const timed = (write: () => void) =>
    function (this: never) {
      const from = server.now;
      write.call(this);
      longest = Math.max(longest, server.now - from);
    };
  const [{ pump }, { continueSlice }] = [PacedInterestSender.prototype, InterestSender.prototype];
  using _begun = spyOn(PacedInterestSender.prototype, "pump").mockImplementation(timed(pump));
  using _continued = spyOn(InterestSender.prototype, "continueSlice").mockImplementation(
    timed(continueSlice),
  );
  act();
  return longest;
}

test("a slow deny list cannot make a region's snapshot overrun its time slice", () => {
  const server = allowing(null, ["b"]);
  server.client().send(...times(500, (at) => `SUB a.${at} ${at}`));
  const region = server.rawInbound();
  const connect = () => region.send('CONNECT {"gateway":"B"}', infoOf("B"));
  expect(longestSlowSlice(server, connect)).toBeWithin(1, 60);
  expect(region.received().filter((line) => line.startsWith("RS+ $G a.")).length).toBe(500);
});

test("slow rule checks cannot make deferred changes overrun their time slice", () => {
  const server = allowing(["a.>"]);
  const region = blocked(server.inbound("B"), "PING");
  const edge = server.spoke("edge");
  edge.send(...times(100, (at) => `LS+ a.${at}.${"x".repeat(60_000)}`));
  edge.send(...times(500, (at) => `LS+ a.short.${at}`));
  expect(longestSlowSlice(server, () => region.resumeReading())).toBeWithin(1, 60);
  expect(region.received().filter((line) => line.startsWith("RS+ $G a.short.")).length).toBe(500);
});

test("all accounts that a reload changes share one time slice", () => {
  const names = times(30, (at) => `T${at}`);
  const server = allowing(["a.>"], [], names);
  for (const user of names)
    server.client({ user, pass: "p" }).send(...times(10, (at) => `SUB c.${at} ${at}`));
  const region = server.inbound("B");
  const { gateway } = allowing(["a.>", "c.>"]).core.options;
  using checked = spyOn(SubjectRules.prototype, "allowsInterest").mockImplementation(() => ++server.now > 0);
  const from = server.now;
  server.core.reconfigure({ ...server.core.options, gateway });
  expect(server.now - from).toBeWithin(1, 60);
  checked.mockRestore();
  region.send("PING");
  expect(region.received()).toContain("RS+ T29 c.9");
});
