// What the boxes of a cluster report about other regions while one of them restarts, in virtual time.

import { describe, expect, test } from "bun:test";
import { reportLine } from "../../../src/protocol/report.ts";
import { url } from "../../support/test-server.ts";
import { Box, NO_ROUTE, WITH_B } from "./support.ts";

const ONE_WAY = "region down: B does not connect to this server, so its messages do not arrive";

describe("a box that has just started", () => {
  test("reports no problem before it learns that the region is connected to another box", () => {
    const other = new Box("gw-2", WITH_B);
    other.dialB(["n1.b"]);
    other.fromB("n1");
    const box = new Box("gw-1", WITH_B);
    box.dialB(["n1.b"]);
    expect(box.problems).toEqual([]);
    box.pass(2);
    box.join(other);
    box.pass(60);
    expect([[...box.everReported], box.status.notices]).toEqual([[], undefined]);
  });

  test("soon reports a region that does not connect", () => {
    const box = new Box("gw-1", WITH_B);
    box.dialB(["n1.b"]);
    box.pass(5);
    expect([box.problems, box.status.problems[0]!.critical]).toEqual([[ONE_WAY], true]);
  });

  test("soon reports a region that refuses its connections", () => {
    const box = new Box("gw-1", WITH_B);
    box.core.start(box.now);
    box.wait(1_000);
    box.failDial("B");
    expect(box.problems).toEqual([]);
    box.pass(4);
    expect(box.status.problems).toMatchObject([{ kind: "region down", critical: true }]);
  });
});

describe("when the box stops to which a region is connected", () => {
  test("another box gives a region of sidecars a few seconds to reconnect", () => {
    const options = { gateway: { remotes: [{ name: "B/1", urls: [url("one.b")] }] } };
    const [box, other] = [new Box("gw-1", options), new Box("gw-2", options)];
    for (const each of [box, other]) each.outbound("B/1");
    other.inbound("B/1");
    const route = box.join(other);
    box.pass(60);
    route.disconnect();
    box.pass(3);
    expect([...box.everReported]).toEqual([]);
    box.pass(3);
    expect(box.problems).toEqual([`${NO_ROUTE} B`]);
  });

  test("two short interruptions of a region of boxes are not reported, even if two checks see them", () => {
    const box = new Box("gw-1", WITH_B);
    const outbound = box.dialB(["n1.b"], { isthmus_reports: true });
    const report = { active: "B", standbys: 0, accounts: 0, accountsUp: 0, removed: [], problems: [] };
    let inbound = box.fromB("n1");
    box.pass(10);
    while (box.now % 5_000 !== 4_000) box.pass(1);
    for (let round = 0; round < 2; round++) {
      outbound.send(reportLine(report).trimEnd());
      inbound.disconnect();
      box.pass(2);
      expect(box.status.regions[1]).toMatchObject({ link: "one way", report: { active: "B" } });
      inbound = box.fromB("n1");
      box.pass(3);
    }
    expect([...box.everReported]).toEqual([]);
  });

  test("that box does not report the connections that it has closed", () => {
    const box = new Box("gw-1", WITH_B);
    box.dialB(["n1.b"]);
    box.fromB("n1");
    box.pass(60);
    box.core.stop();
    box.settle();
    box.pass(6);
    expect([[...box.everReported], box.status.notices]).toEqual([[], undefined]);
  });
});
