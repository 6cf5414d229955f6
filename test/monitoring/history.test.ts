// What the server remembers: traffic, and events.

import { describe, expect, test } from "bun:test";
import type { Session } from "../../src/connection/session/session.ts";
import type { EventKind } from "../../src/monitoring/api/shapes/history.ts";
import type { RegionProblem, Statusz } from "../../src/monitoring/api/shapes/statusz.ts";
import { StatusEvents } from "../../src/monitoring/history/status-events.ts";
import { EVENTS_MAX, Timeline } from "../../src/monitoring/history/timeline.ts";
import { SAMPLES_MAX, SERIES_MAX } from "../../src/monitoring/history/traffic.ts";
import { dialing, MonitoredInstance } from "./support.ts";

const MESSAGE = "LMSG a 10\r\n0123456789\r\n";

const seriesOf = ({ history }: MonitoredInstance) => history.traffic("", Number.POSITIVE_INFINITY).series;

function close(instance: MonitoredInstance, session: Session): void {
  instance.now++;
  session.lost("Stale Connection", instance.now);
}

describe("the traffic", () => {
  test("of all connections to a cluster is one series, which goes on after a reconnect", () => {
    const instance = new MonitoredInstance();
    const spoke = (name: string) => instance.spoke(name, "ann", { cluster: "edge" });
    const [one, two] = [spoke("edge-1"), spoke("edge-2")];
    for (const leaf of [one, two]) instance.feed(leaf, MESSAGE.repeat(50));
    instance.sample();
    instance.feed(one, MESSAGE.repeat(5));
    instance.sample();
    for (const leaf of [one, two]) close(instance, leaf);
    instance.now -= 2;
    instance.sample();
    instance.feed(spoke("edge-1"), MESSAGE.repeat(10));
    instance.sample();
    expect(seriesOf(instance)).toMatchObject({
      "spoke:edge": { in_msgs: [20, 1, null, 2], in_bytes: [200, 10, null, 20] },
      total: { in_msgs: [20, 1, 0, 2] },
    });
  });

  test("is kept for an hour, also of a peer that has left", () => {
    const instance = new MonitoredInstance();
    const leaf = instance.spoke("edge");
    instance.sample();
    close(instance, leaf);
    instance.sample(SAMPLES_MAX - 1);
    expect(seriesOf(instance)["spoke:edge-cluster"]!.in_msgs[0]).toBe(0);
    instance.sample();
    const { at, series } = instance.history.traffic("", Number.POSITIVE_INFINITY);
    expect([at.at(-1)! - at[0]!, Object.keys(series)]).toEqual([3_595, ["total"]]);
  });

  test("of constantly changing leaf nodes is bounded, includes the busiest, and displaces no region", () => {
    const instance = new MonitoredInstance();
    const east = instance.accepted("EAST");
    instance.sample();
    close(instance, east);
    for (let i = 1; i <= 400; i++) {
      instance.feed(instance.spoke(`edge-${i}`), MESSAGE.repeat(i));
      if (i % 100 === 0) instance.sample();
    }
    const series = seriesOf(instance);
    expect(Object.keys(series)).toHaveLength(SERIES_MAX);
    expect(series["spoke:edge-400-cluster"]!.in_msgs.at(-1)).toBe(80);
    expect(series["gateway:EAST"]).toBeDefined();
  });
});

describe("the events", () => {
  const textsOf = ({ history }: MonitoredInstance, ...kinds: EventKind[]): string[] =>
    history
      .events()
      .filter(({ kind }) => kinds.includes(kind))
      .map(({ kind, text, cause }) => `${kind} | ${text} | ${cause}`)
      .reverse();

  test("have one entry for many accounts that go down together, and one for their return", () => {
    const names = Array.from({ length: 200 }, (_, i) => `A${100 + i}`);
    const options = dialing(...names.map((account) => ({ account })));
    const accounts = { ...options.accounts, names: [...options.accounts.names, ...names] };
    const instance = new MonitoredInstance({ ...options, accounts, gateway: null });
    instance.core.start(instance.now);
    const hubs = names.map(() => instance.hub("hub"));
    instance.sample(2);
    for (const hub of hubs) close(instance, hub);
    instance.sample(3);
    instance.core.tick(instance.now);
    for (const [i] of names.entries()) {
      instance.hub("hub");
      if (i % 50 === 0) instance.sample();
    }
    instance.sample(2);
    expect(textsOf(instance, "closed", "problem", "problem ended")).toEqual([
      "closed | leaf connections with hub | Stale Connection",
      "problem | account down: A100, A101, A102 and 197 more | not connected to hub.example:7422: Stale Connection",
      "problem ended | account down: A100, A101, A102 and 197 more | ",
    ]);
  });

  test("have one entry for connections that close again and again", () => {
    const instance = new MonitoredInstance();
    for (let i = 0; i < 30; i++) {
      close(instance, instance.accepted("EAST"));
      instance.sample();
    }
    const closed = instance.history.events().filter(({ kind }) => kind === "closed");
    expect(closed).toMatchObject([
      { text: "gateway connections with EAST", repeated_since: "2026-01-02T03:04:05.679Z" },
    ]);
  });

  test("have one entry for the accounts that change their interest mode together", () => {
    const instance = new MonitoredInstance();
    instance.core.start(instance.now);
    const east = instance.dialed("EAST");
    for (const account of ["A", "B", "C", "D"])
      for (const command of [2, 3] as const) instance.command(east, command, account);
    instance.sample(2);
    expect(textsOf(instance, "mode")).toEqual([
      "mode | InterestOnly for messages to EAST: A, B, C and 1 more | ",
    ]);
  });

  test("show a problem whose accounts change at every check, once", () => {
    const timeline = new Timeline();
    const events = new StatusEvents(timeline);
    for (let now = 1; now < 10; now++) {
      const problems = [{ kind: "account down", reason: "", accounts: ["A"], account_count: now }];
      events.check({ regions: [], problems } as unknown as Statusz, now);
    }
    expect(timeline.read({ now: () => 0 })).toMatchObject([{ text: "account down: A and 2 more" }]);
  });

  test("of another region are bounded, are attributed to that region, and displace none of ours", () => {
    const timeline = new Timeline();
    const events = new StatusEvents(timeline);
    const problem = (more: Partial<RegionProblem>) => ({ accounts: [], account_count: 0, ...more });
    const check = (now: number, ...problems: object[]) =>
      events.check({ regions: [], problems } as unknown as Statusz, now);
    const own = problem({
      region: "east",
      kind: "no standby",
      reason: "there is no standby",
      reported: false,
    });
    for (let now = 1; now < 10 * EVENTS_MAX; now++) {
      const about = `${now >> 1}`;
      check(
        now,
        own,
        problem({ region: "west", kind: "loop", about, reason: "x".repeat(9_999), reported: true }),
      );
    }
    const all = timeline.read({ now: () => 0 });
    expect([all.length, all[0]!.cause.length, all[0]!.reported]).toEqual([EVENTS_MAX + 1, 401, true]);
    expect(all.at(-1)).toMatchObject({ region: "east", text: "no standby" });
  });
});
