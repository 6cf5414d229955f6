// When a box is ready, and when it lets itself be drained, given what the other boxes report.

import { describe, expect, test } from "bun:test";
import { drain } from "../../../src/appliance/drain.ts";
import type { DialFailure } from "../../../src/connection/session/close.ts";
import { dateOf } from "../../../src/lib/clock.ts";
import { readPeerChanges } from "../../../src/protocol/route-peers.ts";
import { REFUSED_DIAL } from "../../support/dial-failure.ts";
import { routeInfoOf, url } from "../../support/test-server.ts";
import { Box, WITH_B } from "./support.ts";

const ALONE = "missing connections, and no other server confirms an outage";

/** Starts boxes that list each other, themselves and the region B. All their first dials fail. */
function boxes(count: number, routeFailure: DialFailure = REFUSED_DIAL) {
  const names = Array.from({ length: count }, (_, at) => `gw-${at + 1}`);
  return names.map((name) => {
    const box = new Box(name, { ...WITH_B, route: { urls: names.map((host) => url(host, 6222)) } });
    box.core.start(box.now);
    for (const remote of box.routeDials.splice(0)) box.core.routes.dialFailed(remote, routeFailure, box.now);
    box.failDial("B");
    box.wait(2_000);
    return box;
  }) as [Box, Box, Box];
}

/** The answers of /readyz and of `healthcheck --ready`. */
function readiness(box: Box): (string | null)[] {
  box.pass(5);
  const why = box.core.readiness.whyNot();
  return [why, why ?? box.core.readiness.missing()];
}

const both = (text: string) => [expect.stringContaining(text), expect.stringContaining(text)];

describe("the readiness of a box", () => {
  test("that reaches nobody is enough for a load balancer, but not for a restart of the next box", () => {
    const [one] = boxes(2);
    const down = "route gw-2:6222 (connection refused), region B (B: connection refused)";
    expect(readiness(one)).toEqual([null, `${ALONE}: ${down}`]);
  });

  test("without a route fails even if it reaches every region", () => {
    const [one] = boxes(2);
    one.dialB(["n1.b"]);
    one.fromB("n1");
    expect(readiness(one)).toEqual([null, `${ALONE}: route gw-2:6222 (connection refused)`]);
  });

  test("without a route does not blame a region that may have dialed the other box", () => {
    const [one] = boxes(2);
    one.dialB(["n1.b"]);
    expect(readiness(one)).toEqual([null, `${ALONE}: route gw-2:6222 (connection refused)`]);
  });

  test("that a running box refuses is not enough for a load balancer, until it reaches its regions", () => {
    const [one] = boxes(2, { reason: "TLS Handshake Failure", kind: "other", why: "expired" });
    expect(readiness(one)).toEqual(both("missing connections: route gw-2:6222 (expired), region B"));
    one.dialB(["n1.b"]);
    expect(readiness(one)[0]).toBeNull();
  });

  test("that is alone needs its regions in both directions, and no route to itself", () => {
    const one = new Box("gw-1", { ...WITH_B, route: { urls: [url("alias", 6222)] } });
    one.dialB(["n1.b"]);
    one.rawRoute(one.routeDials[0]!).send(routeInfoOf("gw-1"));
    expect(readiness(one)).toEqual([null, expect.stringContaining(`${ALONE}: region B (it has not dialed`)]);
    const inbound = one.fromB("n1");
    expect(readiness(one)).toEqual([null, null]);
    inbound.disconnect();
    expect(readiness(one)).toEqual([null, expect.stringContaining(ALONE)]);
  });

  test("does not count a route on which the other box is still checking the password", () => {
    const one = new Box("gw-1", { route: { urls: [url("gw-2", 6222)] } });
    one.core.start(one.now);
    const route = one.rawRoute(one.routeDials[0]!);
    route.send(routeInfoOf("gw-2"));
    expect(one.core.readiness.missing()).toBe('waiting for "gw-2" to accept the route');
    route.send("PING");
    expect(one.core.readiness.missing()).toBeNull();
  });

  test("does not need a dedicated route, which a box lacks until a rolling update has reached it", () => {
    const route = { urls: [url("gw-2", 6222)], poolSize: 1, dedicated: new Set(["ACC"]) };
    const [one, two] = [new Box("gw-1", { ...WITH_B, route }), new Box("gw-2", { route: { poolSize: 1 } })];
    one.dialB(["n1.b"]);
    one.join(two, { route_pool_size: 1 }, one.routeDials[0]).send("PING");
    expect(readiness(one)).toEqual([null, null]);
  });

  test("does not need a region or a box that is down for another box too", () => {
    const [one, two] = boxes(3);
    one.join(two);
    expect(readiness(one)).toEqual([null, null]);
  });

  test("needs a region that another box has dialed, wherever that region has connected", () => {
    const [one, two] = boxes(2);
    two.dialB(["n1.b"]);
    one.fromB("n1");
    two.join(one);
    one.wait(2_000);
    expect(one.core.readiness.whyNot()).toBe('waiting for the report of "gw-2"');
    expect(readiness(one)).toEqual(both('missing connections that "gw-2" has: region B'));
    one.dialB(["n1.b"]);
    expect(readiness(one)).toEqual([null, null]);
  });

  test("needs a box that another box reaches", () => {
    const [one, two, three] = boxes(3);
    two.join(three);
    two.join(one);
    expect(readiness(one)).toEqual(both('missing connections that "gw-2" has: route gw-3:6222'));
  });

  test("is unknown beside a nats-server while a region is down, whatever the other boxes say", () => {
    const [one, two] = boxes(2);
    one.join(two);
    one.route("nats-3").send('INFO {"server_id":"Nnats-3","isthmus_peers":{"links":{"up":[]}}}');
    expect(readiness(one)).toEqual([
      null,
      expect.stringContaining('unknown what "nats-3" reaches: region B'),
    ]);
    one.dialB(["n1.b"]);
    expect(readiness(one)).toEqual([null, null]);
  });

  test("does not depend on links that another box invents", () => {
    const [one, two] = boxes(2);
    one.dialB(["n1.b"]);
    two.outbound("C");
    two.route("gw-9");
    one.join(two);
    expect(readiness(one)).toEqual([null, null]);
  });

  test("is not confirmed by a malformed report, and a report is bounded", () => {
    for (const links of [null, 7, {}, { up: "all" }]) expect(readPeerChanges({ links }).links).toBeNull();
    const up = [7, "short", ...Array.from({ length: 9_000 }, () => "abcdefABCDEF")];
    expect(readPeerChanges({ links: { up } }).links!.up).toHaveLength(3_998);
  });
});

describe("a drain", () => {
  /** Drains these boxes at the same moment, and lets time pass until all have decided. */
  async function drained(...all: Box[]): Promise<(string | null)[]> {
    const times = { durationMillis: 30_000, gracePeriodMillis: 10_000 };
    const results = Promise.all(
      all.map((box) => {
        const lameDuck = (): void => box.core.lameDuck(times, box.now, () => {});
        const { core, ownProblems: problems } = box;
        return drain({ core, clock: core.environment.clock, problems, planTurn() {}, lameDuck });
      }),
    );
    do all[0]!.pass(1);
    while ((await Promise.race([results, Bun.sleep(25)])) === undefined);
    return results;
  }

  function cluster(): [Box, Box] {
    const [one, two] = boxes(2);
    one.join(two);
    one.dialB(["n1.b"]);
    return [one, two];
  }

  /** Interrupts the link from `box` to B for 2 s in every 6 s, and leaves it up. `other` is joined to it. */
  function flapGateway(box: Box, other: Box): void {
    for (let round = 0; round < 7; round++) {
      const gateway = box.dialB(["n1.b"]);
      other.pass(4);
      gateway.disconnect();
      other.pass(2);
    }
    box.dialB(["n1.b"]);
  }

  test("needs a box that reaches the same regions, and is not in lame duck mode", async () => {
    const [one, two] = cluster();
    expect(await drained(one)).toEqual(['"gw-2" does not reach region B']);
    expect(one.core.lame).toBeNull();
    expect(await drained(two)).toEqual([null]);
    two.dialB(["n1.b"]);
    expect(await drained(one)).toEqual(['"gw-2" is being drained too']);
  });

  test("refuses while the other box has a critical problem that this one does not have", async () => {
    const one = new Box("gw-1");
    const two = new Box("gw-2", { leaf: { remotes: [{ account: "ACC" }] } });
    one.join(two);
    expect(await drained(one)).toEqual([expect.stringMatching(/^"gw-2" has a problem \(account down\): /)]);
    expect(await drained(two)).toEqual([null]);
  });

  test("refuses while a link of the other box keeps failing, even at a moment when it is up", async () => {
    const [one, two] = cluster();
    flapGateway(two, one);
    one.fromB("n1");
    expect(await drained(one)).toEqual([expect.stringContaining('"gw-2" has a problem (link unstable)')]);
    one.pass(25);
    expect(await drained(one)).toEqual([null]);
  });

  test("is not prevented by an unstable link to a region that this box does not reach at all", async () => {
    const [one, two] = boxes(2);
    one.join(two);
    flapGateway(two, one);
    two.fromB("n1");
    one.pass(5);
    expect(one.ownProblems).toContainEqual(expect.objectContaining({ kind: "region down", about: "B" }));
    expect(two.ownProblems).toContainEqual(expect.objectContaining({ kind: "link unstable", about: "B" }));
    expect(await drained(one)).toEqual([null]);
  });

  test("is not prevented by an unstable route, which the remaining box does not need", async () => {
    const [one, two] = boxes(2);
    for (let round = 0; round < 7; round++) {
      one.join(two);
      one.pass(4);
      for (const box of [one, two]) box.core.routes.servers[0]!.close("Read Error");
      one.pass(2);
    }
    one.join(two);
    expect(two.ownProblems).toContainEqual(expect.objectContaining({ kind: "link unstable", about: "gw-1" }));
    expect(await drained(one)).toEqual([null]);
  });

  test("is not prevented by an outage that both boxes have", async () => {
    const [one, two] = boxes(2);
    one.join(two);
    one.pass(10);
    expect(one.status.problems).toMatchObject([{ kind: "region down", servers: ["gw-1", "gw-2"] }]);
    expect(await drained(one)).toEqual([null]);
  });

  test("is not prevented by a cut-off server that the other box knows by another name", async () => {
    const [one, two] = boxes(2);
    one.join(two);
    for (const box of [one, two]) box.dialB(["n1.b", "n2.b"]);
    one.fromB("n1");
    const second = one.fromB("n2");
    one.pass(3);
    second.disconnect();
    const restarted = new Box("gw-3", WITH_B);
    for (const box of [one, two]) box.join(restarted);
    restarted.dialB(["n1.b", "n2.b"]);
    one.pass(60);
    const namesAt = (box: Box) => box.ownProblems.map(({ kind, about }) => `${kind}: ${about}`);
    expect([one, restarted].map(namesAt)).toEqual([["server cut off: n2"], ["server cut off: n2.b"]]);
    expect(await drained(restarted)).toEqual([null]);
  });

  test("refuses once the other box's certificate has expired, but not before", async () => {
    const [one, two] = [new Box("gw-1"), new Box("gw-2")];
    one.join(two);
    const date = dateOf(two.core.environment.clock);
    for (const box of [one, two]) box.running = { ...box.running, notAfter: { leafnode: date - 1 } };
    one.pass(2);
    expect(await drained(one)).toEqual([expect.stringContaining("the leafnode certificate has expired")]);
    two.running = { ...two.running, notAfter: { leafnode: date + 3_600_000 } };
    expect(await drained(one)).toEqual([null]);
  });

  test("does not count on a box whose report is missing, or may have been truncated", async () => {
    const [one, two] = boxes(2);
    const route = one.join(two);
    two.sendsReports = false;
    expect(await drained(one)).toEqual(['"gw-2" has sent no recent report']);
    const problems = Array.from({ length: 16 }, (_, at) => ({ kind: "over budget", about: `region ${at}` }));
    route.send(`INFO ${JSON.stringify({ server_id: "Ngw-2", isthmus_report: { problems } })}`);
    expect(await drained(one)).toEqual(['"gw-2" has more problems than it can report']);
  });

  test("of two boxes at the same moment stops at most one", async () => {
    const [one, two] = cluster();
    two.dialB(["n1.b"]);
    one.pass(2);
    expect(await drained(one, two)).toContainEqual(expect.stringContaining("is being drained too"));
  });

  test("counts neither on a box that has fallen silent nor on a nats-server", async () => {
    const [one, two] = boxes(2);
    const route = one.join(two);
    one.route("nats-3");
    one.pass(2);
    route.answersPings = false;
    expect(await drained(one)).toEqual([
      '"gw-2" does not answer; it is unknown what "nats-3" reaches, because only a box reports that',
    ]);
  });
});

test("a sidecar that has no standby is ready while a region that is being added is still down", () => {
  const sidecar = new Box("east", { ...WITH_B, leaf: { remotes: [{}] } });
  sidecar.hub("cluster");
  sidecar.failDial("B");
  expect(readiness(sidecar)).toEqual([null, null]);
});
