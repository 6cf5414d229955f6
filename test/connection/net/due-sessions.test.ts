// A tick looks only at the sessions that may have something to do.

import { expect, test } from "bun:test";
import { DueSessions } from "../../../src/connection/net/due-sessions.ts";
import type { Session } from "../../../src/connection/session/session.ts";

function sessionWith(state: object = {}): Session {
  const idle = { ended: false, deadline: 60_000, isLongDistance: false, resumable: null };
  return { ...idle, egress: { pendingBytes: 0 }, ...state } as unknown as Session;
}

/** The times of the ticks in two seconds that look at the session. */
function looks(session: Session, act: (due: DueSessions, now: number) => void = () => {}): number[] {
  const due = new DueSessions();
  const ticks = Array.from({ length: 20 }, (_, tick) => tick * 100);
  return ticks.filter((now) => {
    act(due, now);
    return [...due.take([session], now)].length > 0;
  });
}

test("an idle session is checked once per second, and at the first tick after it has input", () => {
  const session = sessionWith();
  expect(looks(session, (due, now) => now === 300 && due.add(session))).toEqual([0, 300, 1_000]);
});

test("a session is checked at the tick in which its deadline falls", () => {
  expect(looks(sessionWith({ deadline: 1_450 }))).toContain(1_500);
});

test.each([{ egress: { pendingBytes: 1 } }, { isLongDistance: true }, { resumable: {} }])(
  "every tick checks a session with %j",
  (state) => expect(looks(sessionWith(state))).toHaveLength(20),
);

test("a session that has ended is no longer checked", () => {
  expect(looks(sessionWith({ ended: true, isLongDistance: true }))).toEqual([]);
});
