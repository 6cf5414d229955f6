import { expect, test } from "bun:test";
import type { Permission } from "../../../src/access/permissions/permission.ts";
import { LISTED_MILLIS, StoppedTraffic } from "../../../src/monitoring/status/stopped-traffic.ts";
import type { Core } from "../../../src/server/router-core.ts";
import { TestServer } from "../../support/test-server.ts";

/** A server that gets 100 messages in each sample from region B. */
function receiving() {
  const server = new TestServer();
  const { core } = server;
  server.outbound("B");
  let region = server.inbound("B");
  const traffic = new StoppedTraffic(core);
  const samples = (count: number, messages: number): number => {
    for (let i = 0; i < count; i++) {
      for (let n = 0; n < messages; n++) region.send("RMSG $G x 0", "");
      server.now += 5_000;
      traffic.sample();
    }
    return traffic.all.length;
  };
  /** Only the options change: the test decides how many messages still pass. */
  const reload = (permission: Permission): void => {
    const others = { in: [{ name: "rule", permission }], out: [], accounts: null, accountsName: "" };
    const gateway = { ...core.options.gateway!, rules: { others, remotes: new Map() } };
    core.options = { ...core.options, gateway } satisfies Core["options"];
  };
  const reconnect = (): void => {
    region.disconnect();
    region = server.inbound("B");
  };
  samples(4, 100);
  return { traffic, samples, reload, reconnect };
}

test("a narrower rule that stops most messages is listed until it is corrected", () => {
  const { traffic, samples, reload } = receiving();
  reload({ allow: ["y"], deny: [] });
  samples(3, 40);
  expect(traffic.all).toMatchObject([
    { region: "B", direction: "inbound", account: "$G", before: 20, after: 8 },
  ]);
  reload({ allow: ["y", "x"], deny: [] });
  expect([samples(1, 100), samples(5, 100)]).toEqual([0, 0]);
});

test("an intended rule is no lasting problem", () => {
  const { samples, reload } = receiving();
  reload({ allow: null, deny: ["x"] });
  expect([samples(3, 0), samples(LISTED_MILLIS / 5_000, 0)]).toEqual([1, 0]);
});

test("a rule that stops few messages is not blamed for a later pause", () => {
  const { samples, reload } = receiving();
  reload({ allow: null, deny: ["rare"] });
  expect([samples(3, 90), samples(12, 0)]).toEqual([0, 0]);
});

test("a reload that narrows nothing is not blamed, and a burst before a rule is not the usual rate", () => {
  const { samples, reload } = receiving();
  samples(1, 2_000);
  reload({ allow: ["x"], deny: [] });
  expect(samples(8, 100)).toBe(0);
  reload({ allow: ["x", "y"], deny: [] });
  expect(samples(4, 0)).toBe(0);
});

test("a reconnection between two samples is not blamed on a rule, and does not hide one", () => {
  for (const [messages, listed] of [
    [100, 0],
    [0, 1],
  ] as const) {
    const { samples, reload, reconnect } = receiving();
    reload({ allow: null, deny: ["rare"] });
    samples(2, messages);
    reconnect();
    expect([samples(1, 10), samples(2, messages)]).toEqual([0, listed]);
  }
});
