// A bridge line by line: the only server of its cluster with gateways, between another server and a region.

import { expect, test } from "bun:test";
import { hash6 } from "../../src/lib/digest.ts";
import { problemsOf } from "../../src/monitoring/problems/problems.ts";
import type { RouteSession } from "../../src/sessions/route/session.ts";
import type { Peer } from "../support/peer.ts";
import { complete, SERVER_ID, start, TestServer, url } from "../support/test-server.ts";

const OWN = `_GR_.${hash6("A")}.${hash6(SERVER_ID)}.`;
const THEIRS = `_GR_.${hash6("B")}.zzzzzz.`;
const BRIDGE = { route: { bridge: "A-1" }, gateway: { remotes: [{ name: "B", urls: [url("b", 7222)] }] } };

function world(fastPath = false) {
  const server = new TestServer({ ...BRIDGE, fastPath });
  const member = server.route("M");
  server.core.start(server.now);
  // Until then, the bridge waits.
  server.wait(5_000);
  const region = server.outbound("B", { gateway_iom: true });
  const from = server.inbound("B", { gateway_iom: true });
  for (const account of ["$SYS", "ACC", "OTHER"]) region.send(start("B", account), complete("B", account));
  for (const peer of [region, from, member]) peer.received();
  return { server, region, from, member };
}

/** What the other server received, without PINGs and the system account. */
const advertised = (member: Peer<RouteSession>): string[] =>
  member.received().filter((line) => !/^$|^PING$|\$SYS/.test(line));

test("the cluster hears what regions want, and of their queue groups as those of a leaf node", () => {
  const { server, region, member } = world();
  region.send("RS+ ACC orders.*", "RS+ ACC jobs crew 1");
  const wanted = ["RS+ ACC orders.*", "LS+ A-1 ACC jobs crew 1"];
  expect(advertised(member)).toEqual(wanted);
  const later = server.rawRoute();
  later.received();
  later.send(
    'CONNECT {"name":"NL","cluster":"A"}',
    'INFO {"server_id":"NL","cluster":"A","lnoc":true,"lnocu":true}',
  );
  expect(advertised(later).toSorted()).toEqual(wanted.toSorted());
  member.received();
  region.send("RS- ACC orders.*", "RS- ACC jobs crew");
  expect(member.received()).toEqual(["RS- ACC orders.*", "LS- A-1 ACC jobs crew"]);
});

test("the cluster does not hear of the system account, JetStream and unknown accounts of regions", () => {
  const { region, member } = world();
  region.send("RS+ $SYS a", "RS+ ACC $JS.API.INFO", "RS+ ACC $KV.a.>", "RS+ OTHER a", "RS+ ACC a");
  expect(member.received()).toEqual(["RS+ ACC a"]);
});

test.each([false, true])("a request of the cluster names the way back (fast path: %p)", (fastPath) => {
  const { server, region, member } = world(fastPath);
  region.send("RS+ ACC svc");
  member.received();
  for (let i = 0; i < 4; i++) {
    member.send(`RS+ ACC _INBOX.${i}`, `RMSG ACC svc _INBOX.${i} 1\r\nx`);
    expect(region.received()).toEqual([`RMSG ACC svc ${OWN}_INBOX.${i} 1`, "x"]);
  }
  server.wait(3_000);
  region.received();
  // By now the region knows who wants the answer.
  member.send("RMSG ACC svc _INBOX.1 1\r\nx");
  expect(region.received()).toEqual(["RMSG ACC svc _INBOX.1 1", "x"]);
});

test.each([false, true])(
  "the reply of a region is advertised without its prefix (fast path: %p)",
  (fastPath) => {
    const { server, region, from, member } = world(fastPath);
    member.send("RS+ ACC svc");
    for (let i = 0; i < 4; i++) {
      from.send(`RMSG ACC svc ${THEIRS}_INBOX.${i} 1\r\nx`);
      expect(member.received()).toEqual([`RS+ ACC _INBOX.${i}`, `RMSG ACC svc _INBOX.${i} 1`, "x"]);
      member.send(`RMSG ACC _INBOX.${i} 1\r\ny`);
      expect(region.received()).toEqual([`RMSG ACC ${THEIRS}_INBOX.${i} 1`, "y"]);
    }
    server.wait(5_000);
    expect(advertised(member)).toEqual([0, 1, 2, 3].map((i) => `RS- ACC _INBOX.${i}`));
  },
);

test("another server with gateways is refused, because messages would cross twice", () => {
  const { server } = world();
  const other = server.route("X", { gateway_url: "x:7222" });
  expect(other.ended).toBe("Cluster Name Conflict");
  expect(server.logged("has gateways too")).toHaveLength(1);
});

const bridgeInfo = (since: number) => ({ isthmus: true, isthmus_bridge: "A-1", isthmus_bridge_since: since });

test("an active bridge that meets an older one closes its connections, and sends it no interest of regions", () => {
  const { server, region, from, member } = world();
  region.send("RS+ ACC orders");
  expect(server.route("YOUNGER", bridgeInfo(Number.MAX_SAFE_INTEGER)).ended).toBeNull();
  expect(region.ended).toBeNull();
  const older = server.rawRoute();
  const info = { server_id: "NO", cluster: "A", ...bridgeInfo(0) };
  older.send('CONNECT {"name":"NO","cluster":"A"}', `INFO ${JSON.stringify(info)}`);
  expect(older.receivedRaw()).not.toContain("orders");
  for (const peer of [region, from, member, older]) expect(peer.ended).toBe("Bridge Waits");
});

test("a bridge that loses the cluster has no regions until it is the oldest bridge there again", () => {
  const { server, region, member } = world();
  member.disconnect();
  server.settle();
  expect(region.ended).toBe("Bridge Waits");
  const again = server.route("M");
  const lists = (...ids: string[]): void => {
    const answer = JSON.stringify({ data: { routes: ids.map((id) => ({ remote_id: id })) } });
    again.send(`RMSG $SYS $SYS._INBOX.${SERVER_ID}.bridge.NM ${answer.length}`, answer);
  };
  const older = server.route("OLDER", bridgeInfo(0));
  server.dials.length = 0;
  server.wait(10_000);
  expect([server.dials.length, server.inbound("B").ended]).toEqual([0, "Bridge Waits"]);
  older.disconnect();
  server.wait(5_000);
  lists(SERVER_ID, "NOLDER");
  server.wait(5_000);
  lists(SERVER_ID);
  server.wait(1_900);
  expect(server.dials).toEqual([]);
  server.wait(1_200);
  expect(server.dials.map(({ remote }) => remote)).toContain("B");
});

test("the log says what to do if no server answers in the system account", () => {
  expect(world().server.logged("write the cluster's system_account")).toHaveLength(1);
});

test("a dial that succeeds after the bridge began to wait is closed", () => {
  const server = new TestServer(BRIDGE);
  const member = server.route("M");
  server.core.start(server.now);
  server.wait(5_000);
  member.disconnect();
  expect(server.outbound("B").ended).toBe("Bridge Waits");
});

test("a bridge that has lost its cluster has a problem, and one that waits for an older bridge has none", () => {
  const { server, member } = world();
  expect(problemsOf(server.core)).toEqual([]);
  member.disconnect();
  const reason = "this bridge waits: it has no route to the cluster";
  expect(problemsOf(server.core)).toMatchObject([{ kind: "no active server", reason }]);
  server.route("M");
  server.route("older", bridgeInfo(1));
  server.wait(5_000);
  expect([server.core.routes.isActiveBridge, problemsOf(server.core)]).toEqual([false, []]);
});
