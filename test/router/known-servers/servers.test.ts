// Which servers of other regions and of our own cluster a box reports, and when, in virtual time.

import { describe, expect, test } from "bun:test";
import { REFUSED_DIAL } from "../../support/dial-failure.ts";
import { routeInfoOf, url } from "../../support/test-server.ts";
import { Box, NO_ROUTE, WITH_B } from "./support.ts";

const CUT_OFF = "server cut off: no messages arrive from n2 (n2.b), which B lists as running";

/** A box to which both servers of B have been connected for a minute. */
function linked() {
  const box = new Box("gw-1", WITH_B);
  const outbound = box.dialB(["n1.b", "n2.b"]);
  const [one, two] = [box.fromB("n1"), box.fromB("n2")];
  box.pass(60);
  return { box, outbound, one, two };
}

describe("a server of another region", () => {
  test("that does not redial is critical within a minute, until it returns", () => {
    const { box, two } = linked();
    expect(box.serversOf("B")).toEqual(["n1 up", "n2 up"]);
    two.disconnect();
    box.pass(30);
    expect(box.status).not.toHaveProperty("notices");
    box.pass(20);
    expect([box.problems, box.status.problems[0]!.critical]).toEqual([[CUT_OFF], true]);
    expect(box.serversOf("B")).toEqual(["n1 up", "n2 missing"]);
    box.fromB("n2");
    box.pass(1);
    expect(box.problems).toEqual([]);
  });

  test.each([0, 5, 10, 14])("whose packets are dropped is reported within a minute (phase %d)", (phase) => {
    const { box, two } = linked();
    box.pass(phase);
    two.answersPings = false;
    box.pass(60);
    expect(box.problems).toEqual([CUT_OFF]);
  });

  test("is reported within a minute even if it is the server that we have dialed", () => {
    const { box, outbound, two } = linked();
    const start = box.now;
    outbound.answersPings = two.answersPings = false;
    while (box.dials.length === 0) box.pass(1);
    box.dialB(["n1.b", "n2.b"]);
    box.pass(60 - (box.now - start) / 1_000);
    expect(box.problems).toEqual([CUT_OFF]);
  });

  test("that has never connected is reported by its host", () => {
    const box = new Box("gw-1", WITH_B);
    box.dialB(["n1.b", "[fd00::2]"]);
    box.fromB("n1");
    box.pass(50);
    expect(box.status.problems).toMatchObject([{ kind: "server cut off", about: "fd00::2" }]);
  });

  test("counts as connected while it is connected to any box, and not after that box has left", () => {
    const [box, other] = [new Box("gw-1", WITH_B), new Box("gw-2", WITH_B)];
    for (const each of [box, other]) each.dialB(["n1.b", "n2.b"]);
    box.fromB("n1");
    other.fromB("n2");
    const route = box.join(other);
    box.pass(300);
    for (const each of [box, other])
      expect([each.serversOf("B"), [...each.everReported]]).toEqual([["n1 up", "n2 up"], []]);
    route.disconnect();
    box.pass(50);
    expect([box.problems, box.status.problems[0]!.critical]).toEqual([[`${NO_ROUTE} n2`], true]);
    box.core.knownServers.dismiss("gw-2");
    expect(box.problems).toEqual([CUT_OFF]);
  });

  const QUIET: [string, (box: Box) => unknown][] = [
    [
      "our cluster has a nats-server",
      (box) => [box.dialB(["n1.b", "n2.b"]), box.route("M", { gateway_url: "m:1" })],
    ],
    [
      "a box does not share its list",
      (box) => [box.dialB(["n1.b", "n2.b"]), box.route("M", { gateway_url: "m:1", isthmus: true })],
    ],
    [
      "the servers share an address",
      (box) => [box.dialB(["n1.b"]), box.fromB("n2", { gateway_url: "n1.b:7222" }).disconnect()],
    ],
    ["a tunnel lists its own hosts", (box) => box.dialB(["n1.b", "tunnel-2.b"], { isthmus_tunnel: {} })],
    [
      "a proxy has changed its address",
      (box) => [box.dialB(["n1.b", "n2.b"]), box.fromB("n2", { gateway_url: "x:1" })],
    ],
  ];
  test.each(QUIET)("is not reported if %s", (_, arrange) => {
    const box = new Box("gw-1", WITH_B);
    box.fromB("n1");
    arrange(box);
    box.pass(300);
    expect([...box.everReported]).toEqual([]);
  });

  test("is reported even if a server that its region does not list is connected", () => {
    const { box, two } = linked();
    box.fromB("n3");
    box.pass(10);
    two.disconnect();
    box.pass(50);
    expect(box.problems).toEqual([CUT_OFF]);
  });

  test("is not reported if it returns through a proxy that changes its address", () => {
    const { box, two } = linked();
    two.disconnect();
    box.pass(10);
    box.fromB("n2", { gateway_url: "x:1" });
    box.pass(300);
    expect([...box.everReported]).toEqual([]);
  });

  test("is not reported in a rolling restart that takes 100 s for each server", () => {
    const { box, outbound, one, two } = linked();
    two.disconnect();
    box.listB("n1.b");
    box.pass(100);
    box.listB("n1.b", "n2.b");
    box.pass(5);
    box.fromB("n2", { server_id: "NEW" });
    box.pass(10);
    for (const each of [outbound, one]) each.disconnect();
    expect(box.problems).toEqual([]);
    box.pass(2);
    box.dialB(["n2.b"]);
    box.pass(100);
    box.listB("n2.b", "10.1.1.1");
    box.fromB("NRANDOM", { server_id: "NRANDOM", gateway_url: "10.1.1.1:7222" });
    box.pass(300);
    expect([box.serversOf("B"), [...box.everReported]]).toEqual([["10.1.1.1 up", "n2 up"], []]);
  });

  test("that was stopped causes a warning after two minutes, until it is dismissed", () => {
    const { box, two } = linked();
    two.disconnect();
    box.listB("n1.b");
    box.pass(125);
    expect([box.problems, box.status.problems[0]!.critical]).toEqual([
      ["server missing: B no longer lists n2 (n2.b)"],
      false,
    ]);
    const { knownServers } = box.core;
    expect(["n1", "n2.b", "n2"].map((name) => knownServers.dismiss(name))).toEqual([null, "B", null]);
    box.pass(300);
    expect([box.problems, box.serversOf("B")]).toEqual([[], ["n1 up"]]);
  });

  test("that was stopped is not reported here if its region consists of boxes", () => {
    const box = new Box("gw-1", WITH_B);
    box.dialB(["n1.b", "n2.b"], { isthmus_reports: true });
    const [, two] = [box.fromB("n1"), box.fromB("n2")];
    box.pass(10);
    two.disconnect();
    box.listB("n1.b");
    box.pass(200);
    expect([box.serversOf("B"), [...box.everReported]]).toEqual([["n1 up"], []]);
  });

  test("is not reported during its region's outage, or while it reconnects afterwards", () => {
    const { box, outbound, one, two } = linked();
    for (const each of [outbound, one, two]) each.disconnect();
    box.pass(10);
    expect(box.status.problems).toMatchObject([{ kind: "region down", critical: true }]);
    box.pass(200);
    box.dialB(["n1.b", "n2.b"]);
    box.fromB("n1");
    box.pass(30);
    expect([...box.everReported]).toEqual(["region down"]);
  });

  test("a region that invents servers gets one line and a bounded list", () => {
    const { box } = linked();
    for (let round = 0; round < 5; round++) {
      box.listB("n1.b", "n2.b", ...Array.from({ length: 1_000 }, (_, i) => `x${round}-${i}`));
      box.pass(1);
    }
    box.pass(50);
    expect(box.problems).toHaveLength(1);
    expect(box.serversOf("B").length).toBeLessThanOrEqual(250);
  });
});

describe("another box", () => {
  const MISSING = /^server missing: not connected to gw-2 of this cluster/;

  /** A box that lists `gw-2`. Its dials fail, so only gw-2 can open a route. */
  function listing() {
    const box = new Box("gw-1", { gateway: null, route: { urls: [url("gw-1", 6222), url("gw-2", 6222)] } });
    box.core.start(box.now);
    const pass = (seconds: number, failure = REFUSED_DIAL): void => {
      for (let i = 0; i < seconds; i++) {
        for (const remote of box.routeDials.splice(0))
          box.core.routes.dialFailed(remote, remote.url.host === "gw-2" ? failure : REFUSED_DIAL, box.now);
        box.pass(1);
      }
    };
    const join = () => box.route("gw-2", { ip: "nats-route://gw-2:6222/" });
    const list = (...hosts: string[]): void => {
      const { options } = box.core;
      box.core.reconfigure({
        ...options,
        route: { ...options.route!, urls: hosts.map((host) => url(host, 6222)) },
      });
    };
    return { box, pass, join, list };
  }
  const LAME_DUCK = routeInfoOf("gw-2", { ldm: true });

  test("that never came up causes a notice at first, and a problem within a minute", () => {
    const { box, pass, join } = listing();
    pass(5);
    expect([box.problems, box.status.notices]).toMatchObject([[], [{ kind: "server down", about: "gw-2" }]]);
    pass(45);
    expect(box.problems).toEqual([expect.stringMatching(MISSING)]);
    join();
    expect([box.problems, box.serversOf("")]).toEqual([[], ["gw-1 up", "gw-2 up"]]);
  });

  test("that has failed is reported until it is dismissed, and again if it returns and fails", () => {
    const { box, pass, join } = listing();
    for (let round = 0; round < 2; round++) {
      join().disconnect();
      pass(50);
      expect([box.problems, box.serversOf("")]).toEqual([
        [expect.stringMatching(MISSING)],
        ["gw-1 up", "gw-2 missing"],
      ]);
      expect(box.core.knownServers.dismiss("gw-2")).toBe("A");
      pass(200);
      expect([box.problems, box.serversOf("")]).toEqual([[], ["gw-1 up"]]);
    }
  });

  test("that was drained causes a notice for two minutes", () => {
    const { box, pass, join } = listing();
    const route = join();
    route.send(LAME_DUCK);
    route.disconnect();
    pass(115);
    expect([[...box.everReported], box.status.notices?.length]).toEqual([[], 1]);
    pass(10);
    expect(box.problems).toEqual([expect.stringMatching(MISSING)]);
  });

  test("that was drained is not said to have a broken connection", () => {
    const { box, join } = listing();
    const route = join();
    route.send(LAME_DUCK);
    route.disconnect();
    expect(box.status.notices?.filter(({ about }) => about === "gw-2")).toMatchObject([
      { reason: "not connected to gw-2 of this cluster, which has announced its stop" },
    ]);
  });

  test("that closes every route after a drain gets that cause once its two minutes are over", () => {
    const { box, pass, join } = listing();
    const route = join();
    route.send(LAME_DUCK);
    route.disconnect();
    pass(130, { ...REFUSED_DIAL, reason: "Read Error", why: "connection reset" });
    expect(box.status.problems).toMatchObject([{ about: "gw-2", code: "Read Error" }]);
  });

  test("that returns from a drain with a bad certificate is a problem within a minute", () => {
    const { box, pass, join } = listing();
    const route = join();
    route.send(LAME_DUCK);
    route.disconnect();
    pass(10);
    pass(45, { ...REFUSED_DIAL, reason: "TLS Handshake Failure", why: "certificate has expired" });
    expect(box.status.problems).toMatchObject([{ about: "gw-2", code: "TLS Handshake Failure" }]);
  });

  test.each(["before", "after"])("is forgotten if its route is removed %s it is drained", (when) => {
    const { box, pass, join, list } = listing();
    const route = join();
    pass(10);
    if (when === "before") list("gw-1");
    route.send(LAME_DUCK);
    route.disconnect();
    pass(90);
    list("gw-1");
    pass(300);
    expect([[...box.everReported], box.status.notices, box.serversOf("")]).toEqual([
      [],
      undefined,
      ["gw-1 up"],
    ]);
  });

  test("gets two minutes to start if a reload has added it", () => {
    const { box, pass, join, list } = listing();
    join();
    pass(60);
    list("gw-1", "gw-2", "gw-3");
    pass(115);
    expect([...box.everReported]).toEqual([]);
    pass(10);
    expect(box.status.problems).toMatchObject([{ kind: "server missing", about: "gw-3" }]);
  });
});
