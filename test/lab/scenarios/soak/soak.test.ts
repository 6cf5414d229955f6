// The verdicts of the soak on messages, and its plans.

import { expect, test } from "bun:test";
import type { Fate } from "../../traffic/delivery.ts";
import { FAULTS } from "./faults.ts";
import { growingIn } from "./memory.ts";
import { hasTls, planOf } from "./plan.ts";
import { type Circumstances, type Effect, type Event, judge, type Path } from "./promises.ts";
import { recover } from "./round.ts";

const LOST = { arrivedAt: Number.POSITIVE_INFINITY, copies: 0 };

/** From second 2 to 8. */
const fault = (effect: Effect, part: Event["parts"][0] = "east"): Event => ({
  parts: [part],
  effect,
  holds: [effect === "delay" || effect === "wait" ? `taps of ${part}` : `${part} active`],
  from: 2_000,
  to: 8_000,
});

/** The broken promises if one message of 20 seconds has this fate. */
function broken(
  second: number,
  fate: Partial<Fate>,
  round: Partial<Circumstances> = {},
  details: Partial<Path> = {},
): string {
  const fates = Array.from({ length: 200 }, (_, i): Fate => {
    const usual = { since: i * 100, sentAt: i * 100, arrivedAt: i * 100 + 1, copies: 1 };
    return i === second * 10 ? { ...usual, ...fate } : usual;
  });
  const path = { name: "flow", kind: "messages", parts: ["east", "SOUTH"], ...details } as const;
  const [, texts] = judge(path, fates, { begunAt: 0, events: [], changed: [], machineMillis: 0, ...round });
  return texts.map((text) => text.replace(/^flow: 1 |, sent from.*/g, "")).join();
}

test("a message may be lost only in the gap of a fault on its own path", () => {
  expect(broken(4, LOST, { events: [fault(3_000)] })).toBe("");
  expect(broken(1, LOST, { events: [fault(3_000)] })).toBe("were lost");
  expect(broken(6, LOST, { events: [fault(3_000)] })).toBe("were lost after the promised time");
  expect(broken(4, LOST, { events: [fault(3_000, "west")] })).toBe("were lost");
  expect(broken(4, LOST, { events: [fault("wait")] })).toBe("were lost");
});

test("a lost message counts as excused only if it breaks no promise", () => {
  const fates = [1_000, 3_000, 4_000, 6_000].map((at): Fate => ({ since: at, sentAt: at, ...LOST }));
  const path = { name: "flow", kind: "messages", parts: ["east", "SOUTH"] } as const;
  const round = { begunAt: 0, events: [fault(3_000)], changed: [], machineMillis: 0 };
  const [{ lost }, , excused] = judge(path, fates, round);
  expect([lost, excused]).toEqual([4, 2]);
});

test("the traffic goes on until the damping of yields has ended", async () => {
  const steps: string[] = [];
  const whole = async (_: number, isUndamped = false) =>
    void steps.push(isUndamped ? "undamped" : "recovered");
  await recover({ whole }, { flows: [], stop: () => void steps.push("stop") });
  expect(steps).toEqual(["recovered", "undamped", "stop"]);
});

test("the machine makes a gap longer by its delay, and opens none", () => {
  expect(broken(6, LOST, { events: [fault(3_000)], machineMillis: 1_000 })).toBe("");
  expect(broken(6, LOST, { machineMillis: 10_000 })).toBe("were lost");
});

test("of two faults in one pair, only the recovery is promised", () => {
  expect(broken(12, LOST, { events: [fault(3_000), fault("lossless")] })).toBe("");
  expect(broken(14, LOST, { events: [fault(3_000), fault("lossless")] })).not.toBe("");
  expect(broken(12, LOST, { events: [fault(3_000), fault("nothing")] })).not.toBe("");
});

test("two faults of the links of a pair excuse no more than each alone", () => {
  expect(broken(4, LOST, { events: [fault("wait"), fault("wait")] })).toBe("were lost");
  expect(broken(4, LOST, { events: [fault("delay"), fault("lossless")] })).toBe("were lost");
});

test("a frozen sender misses a failover until it runs again, and a frozen receiver excuses nothing", () => {
  const events = [fault(500), fault("wait", "SOUTH")];
  const fromSouth = { parts: ["SOUTH", "east"] } as const;
  expect(broken(7, LOST, { events }, fromSouth)).toBe("");
  expect(broken(9, LOST, { events }, fromSouth)).toBe("were lost after the promised time");
  expect(broken(7, LOST, { events })).toBe("were lost after the promised time");
});

test("only a yield may wait two more seconds for a frozen region", () => {
  const yielded: Event = { ...fault(500), isYield: true };
  const frozen: Event = { ...fault(3_000, "west"), pausesRegion: true };
  expect(broken(4, LOST, { events: [yielded, frozen] })).toBe("");
  expect(broken(5, LOST, { events: [yielded, frozen] })).not.toBe("");
  expect(broken(4, LOST, { events: [fault(500), frozen] })).not.toBe("");
  expect(broken(4, LOST, { events: [yielded, fault("wait", "edge")] })).not.toBe("");
});

test("a yield for a lost region may come later if the standby has lost that region too", () => {
  const [cut, path] = [{ ...fault(3_000), needs: "SOUTH" } as const, { parts: ["east", "west"] } as const];
  const killed = fault("loss", "SOUTH");
  const lostAt = (second: number, other: Event) => broken(second, LOST, { events: [cut, other] }, path);
  expect([6, 13, 17].map((second) => lostAt(second, killed) === "")).toEqual([false, true, false]);
  expect(lostAt(13, { ...killed, parts: ["north", "SOUTH"] })).not.toBe("");
});

test("a slow link may delay a message by a second, and an outage may delay it until the link is back", () => {
  expect(broken(3, { arrivedAt: 5_000 }, { events: [fault("delay")] })).not.toContain("arrived late");
  expect(broken(3, { arrivedAt: 7_000 }, { events: [fault("delay")] })).toContain("arrived late");
  expect(broken(3, { arrivedAt: 7_000 }, { events: [fault("wait")] })).not.toContain("arrived late");
});

test("no fault excuses a second copy", () => {
  expect(broken(4, { copies: 2 }, { events: [fault("loss")], changed: ["east"] })).toBe("arrived twice");
});

test("a message may be reordered only briefly, when the active server changes", () => {
  expect(broken(4, { arrivedAt: 4_150 }, { changed: ["east"] })).toBe("");
  expect(broken(4, { arrivedAt: 4_150 }, { changed: ["west"] })).toBe("were reordered");
  expect(broken(4, { arrivedAt: 4_900 }, { changed: ["east"] })).toBe("were reordered");
});

test("a seed decides its faults and the next seed, and a run comes to each fault", () => {
  const seen = new Set<string>();
  for (let seed = 1, round = 0; round < 500; round++) {
    const { planned, next } = planOf(seed, "");
    expect(planOf(seed, "")).toEqual({ planned, next });
    expect(hasTls(next)).toBe(true);
    const held = planned.flatMap(({ fault }) => fault.holds);
    expect(new Set(held).size).toBe(held.length);
    for (const { fault } of planned) seen.add(fault.name);
    seed = next;
  }
  expect(seen).toEqual(new Set(FAULTS.map(({ name }) => name)));
});

test("memory must reach a plateau within an hour, and a peak is no growth", () => {
  const findings = (minutes: number, mibAt: (minute: number) => number): string[] =>
    growingIn(
      Array.from({ length: minutes + 1 }, (_, minute) => ({
        seconds: minute * 60,
        residentBytes: { north: mibAt(minute) * 2 ** 20 },
      })),
    );
  expect(findings(60, (minute) => 100 + minute)).toEqual([
    "north has reached no plateau: its resident memory grew from 138 to 153 MiB between the last two quarters",
  ]);
  expect(findings(60, (minute) => 100 + Math.min(minute, 30))).toEqual([]);
  expect(findings(60, (minute) => (minute > 57 ? 200 : 100))).toEqual([]);
  expect(findings(30, (minute) => 100 + 2 * minute)).toEqual([]);
});
