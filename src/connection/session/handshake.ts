// Runs the handshake between two servers from a table of transitions. Rows are steps, columns are events, and
// each cell names the next step and the method to call. A method that decides something reports its result as
// another event, or closes the connection. Lines whose cell is null, and all -ERR lines, are left to the
// session.

import type { Millis } from "../../lib/clock.ts";
import { Op } from "../../protocol/op.ts";
import type { SessionBase } from "./core.ts";
import type { ProtocolSession } from "./protocol-session.ts";

/** The events that all protocols share, besides the CONNECT and INFO lines:
 *  - Ping: a PING, PONG or +OK line.
 *  - Interest: a line that adds or removes interest.
 *  - Broken: input that cannot be parsed, or a message that arrives too early.
 *  - Late: the deadline has passed. */
type CommonEvent = "CONNECT" | "INFO" | "Ping" | "Interest" | "Broken" | "Late";

const LINE_EVENTS: Readonly<Partial<Record<Op, CommonEvent>>> = {
  [Op.Broken]: "Broken",
  [Op.Connect]: "CONNECT",
  [Op.Info]: "INFO",
  [Op.Ping]: "Ping",
  [Op.Pong]: "Ping",
  [Op.Ok]: "Ping",
  [Op.Subscribe]: "Interest",
  [Op.Unsubscribe]: "Interest",
  [Op.AccountAdd]: "Interest",
  [Op.AccountRemove]: "Interest",
};

type HandshakeAction = (now: Millis) => void;

/** The names of the methods that a cell may call. */
export type ActionOf<H> = { [Name in keyof H]: H[Name] extends HandshakeAction ? Name : never }[keyof H];

type Cell<Step, Action> = readonly [next: Step | "Closed", action: Action];

/** A protocol's transitions. Each step must have a cell for every common event, so that no line reaches the
 *  session by omission. `Result` lists the protocol's own events, which only the steps that await them have
 *  a cell for. */
export type HandshakeTable<Step extends string, Result extends string, Action> = Readonly<
  Record<Step, Record<CommonEvent, Cell<Step, Action> | null> & Partial<Record<Result, Cell<Step, Action>>>>
>;

/** The transitions shared by all steps before the peer's login. */
export const BEFORE_LOGIN = {
  INFO: ["Closed", "refuseLine"],
  Ping: ["Closed", "refuseLine"],
  Interest: ["Closed", "refuseLine"],
  Broken: ["Closed", "refuseFault"],
  Late: ["Closed", "timeOut"],
} as const;

/** The cells of a step that leaves lines to the session, and has no deadline. */
export const LEFT_TO_SESSION = {
  CONNECT: null,
  INFO: null,
  Ping: null,
  Interest: null,
  Broken: null,
  Late: null,
} as const;

export abstract class Handshake<
  S extends ProtocolSession<SessionBase>,
  Step extends string,
  Result extends string,
> {
  constructor(
    protected readonly session: S,
    private readonly table: HandshakeTable<Step, Result, string>,
    protected step: Step | "Closed",
    /** The time at which the session must raise the event Late if the handshake is not done. */
    public deadline: Millis,
  ) {}

  /** Handles the line in the frame. Returns false if the session must handle it instead. */
  takes(op: Op, now: Millis): boolean {
    const event = LINE_EVENTS[op];
    return event !== undefined && this.#perform(event, now);
  }

  /** Raises an event. Does nothing if the step does not await it, or the connection is closing. */
  on(event: "Late" | Result, now: Millis): void {
    if (this.session.closing === null) this.#perform(event, now);
  }

  #perform(event: CommonEvent | Result, now: Millis): boolean {
    const cell = this.step === "Closed" ? null : this.table[this.step][event];
    if (!cell) return false;
    this.step = cell[0];
    // The cast is safe: ActionOf checks the method names where each table is defined.
    (this as unknown as Record<string, HandshakeAction>)[cell[1]]!(now);
    return true;
  }

  // ---- actions of all protocols ----

  none(): void {}

  timeOut(): void {
    this.session.close("Authentication Timeout", "Authentication Timeout");
  }

  refuseLine(): void {
    this.session.close("Authentication Failure", "Authorization Violation");
  }

  /** Closes an unauthenticated connection whose input is invalid. The -ERR reports an authorization
   *  violation, unless the line was too long. Source: gateway.md §1.4. */
  refuseFault(): void {
    const { fault } = this.session.reader;
    if (fault === "line-too-long") this.session.closeForFault(fault);
    else this.session.closeForFault(fault, "Authorization Violation");
  }

  unexpected(): void {
    this.session.closeForFault("verb-unknown");
  }
}
