import { expect, test } from "bun:test";
import type { CloseReason } from "../../../src/connection/session/close.ts";
import { HeldInput } from "../../../src/connection/session/held-input.ts";
import { Kind } from "../../../src/connection/session/kind.ts";
import { Session } from "../../../src/connection/session/session.ts";
import { CLEAR } from "../../../src/connection/session/transport.ts";
import { Arena } from "../../../src/lib/arena.ts";
import { NEVER } from "../../../src/lib/clock.ts";
import { Log, SILENT } from "../../../src/lib/log.ts";
import { DirtyList, Egress } from "../../../src/wan/queueing/egress.ts";
import { countBlocks } from "../../support/blocks.ts";
import { latin } from "../../support/bytes.ts";
import { retainedBytes } from "../../support/heap.ts";
import { makeResumable } from "../../support/resumable-session.ts";

const arena = new Arena(1024 * 1024);
const log = new Log(SILENT, { now: () => 0 });

class Plain extends Session {
  readonly kind = Kind.Client;
  readonly label = "cid";
  readonly seen: string[] = [];

  constructor(readonly dirties = new DirtyList()) {
    super(
      {
        id: 7,
        egress: new Egress(arena, dirties, 1e6),
        remote: { ip: "10.0.0.1", port: 50 },
        transport: CLEAR,
        log,
        now: 0,
      },
      { pingMillis: 100, pingMax: 2 },
    );
  }

  read(): void {}

  tick(now: number): void {
    this.checkHeartbeat(now);
  }

  protected onClosing(): void {
    this.seen.push("closing");
  }

  protected onEnd(reason: CloseReason): void {
    this.seen.push(`end: ${reason}`);
  }
}

/** Acts as a transport that accepts all pending output. */
function flush(session: Session, now: number): string {
  let out = "";
  for (let head = session.egress.head(); head !== null; head = session.egress.head()) {
    out += latin(head.buf, head.from, head.to);
    session.egress.consumed(head.to - head.from);
  }
  session.flushed(now);
  return out;
}

test("a session reports its first close reason once, and then only its end", () => {
  const session = new Plain();
  session.close("Parse Error", "Unknown Protocol Operation");
  session.close("Stale Connection", "Stale Connection");
  expect(session.seen).toEqual(["closing"]);
  expect([session.closing, session.abort, session.lastError, session.deadline]).toEqual([
    "Parse Error",
    false,
    "Unknown Protocol Operation",
    NEVER,
  ]);
  expect(session.dirties.list).toEqual([session.egress]);
  expect(flush(session, 0)).toBe("-ERR 'Unknown Protocol Operation'\r\n");
  session.lost("Client Closed", 1);
  session.lost("Client Closed", 2);
  expect(session.seen).toEqual(["closing", "end: Parse Error"]);
});

test("a session that closes without an -ERR still asks its driver for a flush", () => {
  const session = new Plain();
  session.close("Client Closed", null, true);
  expect([session.dirties.list, session.abort]).toEqual([[session.egress], true]);
});

test("a closing session that loses its connection does not wait for its link to resume", () => {
  const session = new Plain();
  session.egress.text("rest");
  session.close("Client Closed");
  session.dirties.list.length = 0;
  session.egress.dirty = false;
  makeResumable(session);
  session.linkPaused("Read Error", 1);
  expect(session.dirties.list).toEqual([session.egress]);
});

test("PINGs that wait through outages of a resumable link do not show a slow round trip", () => {
  const session = new Plain();
  const { keepalive } = session;
  makeResumable(session);
  const delays = [true, true, false, false].map((hasOutage, i) => {
    const now = 15_000 * i;
    keepalive.asked();
    keepalive.sent();
    keepalive.flushed(now);
    if (hasOutage) session.linkPaused("Read Error", now + 1);
    if (hasOutage) session.linkResumed(now + 3_999);
    keepalive.pong(now + 4_000);
    return keepalive.steadyDelayMillis(now + 4_000);
  });
  expect(delays).toEqual([0, 0, 0, 4_000]);
});

test("a session releases its blocks when its transport is lost", () => {
  const before = countBlocks(arena);
  const session = new Plain();
  session.egress.bytes(new Uint8Array(500_000));
  session.lost("Read Error", 0);
  expect(session.seen).toEqual(["closing", "end: Read Error"]);
  expect([countBlocks(arena), session.ended]).toEqual([before, true]);
});

test("PING is sent when due, measured from its own last byte, and closes the session if unanswered", () => {
  const session = new Plain();
  session.keepalive.start(0, 10);
  session.tick(9);
  expect(flush(session, 9)).toBe("");
  session.egress.text("x".repeat(50_000));
  session.tick(10);
  expect(flush(session, 40)).toEndWith("xPING\r\n");
  session.keepalive.pong(43);
  expect(session.keepalive.rttMillis).toBe(3);
  for (const now of [110, 210]) session.tick(now);
  expect(flush(session, 210)).toBe("PING\r\nPING\r\n");
  session.tick(309);
  expect(session.closing).toBeNull();
  session.tick(310);
  expect([session.closing, flush(session, 310)]).toEqual(["Stale Connection", "-ERR 'Stale Connection'\r\n"]);
});

test("the name of a connection contains its remote address and its id", () => {
  expect(new Plain().name).toBe("10.0.0.1:50 - cid:7");
});

test("input that waits for a login takes little more memory than its bytes, however it is cut", () => {
  const held = new HeldInput(Buffer.from("a"), null);
  const grownBytes = retainedBytes(() => {
    for (let i = 0; i < 130_000; i++) held.add(Buffer.alloc(i % 2, "b"));
  });
  expect(grownBytes).toBeLessThan(1_000_000);
  expect(latin(held.take())).toBe(`a${"b".repeat(65_000)}`);
});
