// Reads the interest that a remote gateway sends on an outbound connection, and follows the interest mode
// that the remote chooses for each account. WebAssembly parses most lines in batches, and the rest are
// handled one by one. remote-rows.ts stores the result. Source: gateway.md §3.

import type { RemoteRules, SubjectRules } from "../../access/border/rules.ts";
import type { Charge } from "../../access/budgets/allowance.ts";
import { MEMORY_KEY } from "../../access/budgets/region-budget.ts";
import { ModeHistory, ModeSwitchLog, type TransitionCause } from "../../connection/gateway/mode-history.ts";
import {
  causeOfStart,
  OUTBOUND_TRANSITIONS,
  type OutboundAction,
  type OutboundEvent,
} from "../../connection/gateway/outbound-modes.ts";
import type { RulesChange } from "../../connection/gateway/waiting-denied.ts";
import type { SessionCore } from "../../connection/session/core.ts";
import { TEMPLATE_BYTES } from "../../interest/wasm/interest-layout.ts";
import { CR, LF } from "../../lib/ascii.ts";
import { bytesOf, rangeEquals, textOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { NO_INTEREST_COUNT_MAX } from "../../lib/limits.ts";
import type { LineReader } from "../../protocol/line-reader.ts";
import { addNoInterest, clearNoInterest, removeNoInterest } from "./no-interest.ts";
import type { GatewayOutbound } from "./outbound.ts";
import { newAccount, type OutboundAccount, OutboundAccounts } from "./outbound-account.ts";
import type { RemoteRows } from "./remote-rows.ts";

const R = 0x52;
const S = 0x53;
const I = 0x49;
/** Length of the shortest interest line: `RS+ A b` and a line end. */
const INTEREST_LINE_BYTES_MIN = 9;
/** The estimated memory of an account: the bytes of its state, the bytes of its compiled rules, and the
 *  number of copies of its name. */
const ACCOUNT_BYTES = 1_024;
const RULES_BYTES = 2_048;
const NAME_COPIES = 6;

export class RemoteInterest {
  readonly accounts = new OutboundAccounts(
    (account) => newAccount(account, !this.session.peer.interestOnly, this.rules.out(account)),
    (account) => {
      this.core.accounts.hold(account);
      // The region is not charged for accounts that exist on this server: our configuration limits them.
      if (this.core.hasAccount(account)) return;
      const cost = this.#costOf(this.core.accounts.length(account));
      this.#chargeOf(this.rules.out(account).isClosed).add(cost);
    },
  );
  readonly modes = new ModeHistory();
  readonly switchLog = new ModeSwitchLog();
  /** The peer's format of the start and complete commands. */
  readonly shapes = new CommandTemplates();
  /** The account of the previous line, which is cached because the next line probably has the same
   *  account. */
  #recent: OutboundAccount | null = null;

  constructor(
    private readonly core: SessionCore,
    private readonly session: GatewayOutbound,
    public rules: RemoteRules,
    readonly rows: RemoteRows,
  ) {}

  /** Applies new rules to messages immediately, and to the stored interest in slices. Returns the accounts
   *  whose rules have changed. */
  setRules(rules: RemoteRules): Map<number, RulesChange> {
    const changes = new Map<number, RulesChange>();
    for (const account of [...this.accounts.keys()]) {
      const [before, after] = [this.rules.out(account), rules.out(account)];
      if (after.isLike(before)) continue;
      changes.set(account, { before, after });
      this.session.finishLine(this.#review(this.accounts.state(account), before, after));
    }
    this.rules = rules;
    for (const state of this.accounts.kept.values()) {
      state.out = rules.out(state.account);
      state.ruleHits = state.ruleHits.under(state.out);
    }
    return changes;
  }

  /** Converts the account's rows to the new rules, or closes the connection if some of its denied interest
   *  was discarded. lacksInterestFor() has checked that already, but the review for an earlier reload may
   *  have discarded more interest since. */
  *#review(state: OutboundAccount, before: SubjectRules, after: SubjectRules): Generator<void, void> {
    if (this.session.memory.forgotten.has(state.account)) this.session.close("Configuration Changed");
    else yield* this.rows.review(state, before, after);
  }

  /** Whether these rules change an account whose denied interest we have discarded for lack of room.
   *  setRules() could not restore that interest. */
  lacksInterestFor(rules: RemoteRules): boolean {
    const changes = (account: number): boolean => !rules.out(account).isLike(this.rules.out(account));
    return this.session.memory.forgotten.values().some((account) => account === 0 || changes(account));
  }

  /** @hot Consumes as much from the front of the input as WebAssembly can parse: interest lines of accounts,
   *  and the start and complete commands of their snapshots. */
  readBatch(reader: LineReader, now: Millis): void {
    const { store, arena } = this.core;
    const { batchReader } = store;
    let state = this.#recent;
    if (state === null) return;
    const stagedBytes = reader.stage();
    if (!mayBeInterest(arena.bytes, reader.from, stagedBytes)) return;
    batchReader.expect(this.shapes);
    // Forget the account's id: it may have been reused for another account since the last call.
    batchReader.account = 0;
    do {
      batchReader.feed(arena.bytes, reader.from, reader.to);
      for (;;) {
        if (state !== null) this.rows.readBatch(state);
        const command = batchReader.command();
        if (command === 0) break;
        if (batchReader.account === 0)
          batchReader.account = batchReader.lookUp(command === 1 ? this.#peek : this.accountOf);
        const { account } = batchReader;
        if (command === 1) state = this.#select(account);
        else state = command === 2 ? this.#begin(account, now) : this.command(account, command, now);
        if (this.session.closing !== null) return;
        if (this.session.hasUnfinishedLine) return reader.passed(reader.from + batchReader.consumed);
      }
      reader.passed(reader.from + batchReader.consumed);
    } while (batchReader.consumed > 0 && reader.from < reader.to);
  }

  /** @hot Handles the start of an account's snapshot. Returns null if this batch held the whole snapshot, so
   *  that the account needs no state object. That often happens for thousands of accounts in a row. */
  #begin(account: number, now: Millis): OutboundAccount | null {
    const isUsual = account !== 0 && !this.accounts.has(account) && this.rows.hasRoom(account);
    if (!isUsual || !this.rules.out(account).isOpen) {
      return this.command(account, 2, now);
    }
    const rows = this.rows.readNewAccount();
    if (!this.core.store.batchReader.isComplete()) {
      const state = this.command(account, 2, now)!;
      state.plainRows += rows;
      return state;
    }
    this.accounts.snapshotReceived(account, rows, now);
    this.modes.snapshotReceived(account, now);
    this.switchLog.ended(account, rows, 0);
    this.core.generations.bump(account);
    return null;
  }

  /** Handles an account's start (2) or complete (3) command. Returns the account's state, or null if the
   *  account is not stored. */
  command(account: number, command: number, now: Millis): OutboundAccount | null {
    const state = this.#select(account);
    if (state === null) return null;
    const cause = causeOfStart(state.mode);
    this.#apply(state, this.#transition(state, command === 2 ? "Start" : "Complete"), now, cause);
    this.core.generations.bump(account);
    return state;
  }

  /** @hot Handles the RS+ or RS- in the frame. The caller must have validated its subject. */
  line(added: boolean): void {
    const { frame, generations } = this.core;
    const { buf, subjectFrom, subjectTo, account } = frame;
    const recent = this.#recent;
    const state =
      recent !== null && recent.account === account
        ? recent
        : this.#select(this.accountOf(buf, frame.accountFrom, frame.accountTo));
    if (state === null) return;
    if (frame.queuesTo > frame.queuesFrom) return this.#queueLine(added, state);
    const action = this.#transition(state, added ? "RS+" : "RS-");
    if (action === "drop") return this.rows.drop(state, 0);
    if (action === "add") this.#add(state, 0);
    // Do not store an RS- for an account that does not exist here, or for a denied subject. We never send
    // such messages, so the RS- would have no effect.
    else if (
      action === "addNoInterest" &&
      state.noInterest.size < NO_INTEREST_COUNT_MAX &&
      this.core.hasAccount(state.account) &&
      state.out.passes(buf, subjectFrom, subjectTo)
    ) {
      // Allocates only in optimistic mode.
      addNoInterest(state, this.session.memory.tables, textOf(buf, subjectFrom, subjectTo));
    }
    if (action === "removeNoInterest")
      removeNoInterest(state, this.session.memory.tables, buf, subjectFrom, subjectTo);
    if (action !== "add") generations.bump(state.account);
  }

  /** Queue group interest is stored in every mode. Source: gateway.md §3.3. */
  #queueLine(added: boolean, state: OutboundAccount): void {
    const { frame, queues } = this.core;
    const { buf, queuesFrom, queuesTo } = frame;
    const queue = added
      ? queues.internBytes(buf, queuesFrom, queuesTo, this.rows.quotaOf(state.account))
      : queues.find(buf, queuesFrom, queuesTo);
    // Allocates only for a queue group that has no id.
    if (queue === 0) {
      // The limit on queue group names is per account, so other accounts are not affected.
      const { account } = state;
      const whose = this.core.hasAccount(account) ? ` of account "${this.core.accounts.text(account)}"` : "";
      if (added) this.session.warnOfLimit(`queue groups${whose}`);
      // The group has no id, but we may still hold the line: denied interest is kept by the group's name.
      else this.rows.dropRecord(state, 0);
      return;
    }
    if (added) {
      this.#apply(state, this.#transition(state, "Queue"), 0);
      this.#add(state, queue);
    } else this.rows.drop(state, queue);
    this.core.generations.bump(state.account);
  }

  #add(state: OutboundAccount, queue: number): void {
    if (!this.rows.hasRoom(state.account)) this.session.warnOfLimit("subjects");
    else this.rows.add(state, queue);
  }

  /** Handles the A+ or A- in the frame. */
  accountLine(what: "A+" | "A-", now: Millis): void {
    const { frame, generations } = this.core;
    const account = this.accountOf(frame.buf, frame.lineFrom, frame.lineTo);
    const state = this.#select(account);
    if (state === null) return;
    // If the remote has queue groups in the account, A- only clears the no-interest subjects, and A+ changes
    // nothing (gateway.md §3.3).
    if (state.queueRows === 0) this.#apply(state, this.#transition(state, what), now);
    else if (what === "A-") clearNoInterest(state, this.session.memory.tables);
    generations.bump(account);
  }

  /** Makes this the current account, and returns its state. Returns null for the id 0, whose lines are
   *  ignored. */
  #select(account: number): OutboundAccount | null {
    if (account === 0) return null;
    const recent = this.#recent;
    const state = recent !== null && recent.account === account ? recent : this.accounts.state(account);
    this.#recent = state;
    return state;
  }

  /** Returns the id of the account with the name buf[from, to); 0 if nothing is stored for it. We also keep
   *  the interest of an account that this server does not have, or that the rules deny entirely. A reload may
   *  add or allow the account, and a nats-server does not send its interest again (gateway.md §3.7). */
  readonly accountOf = (buf: Uint8Array, from: number, to: number, isCounted = true): number => {
    const { accounts } = this.core;
    const { memory } = this.session;
    const charge = this.#chargeOf(this.rules.closes(buf, from, to));
    if (this.#costOf(to - from) <= charge.allowance.room) {
      const account = accounts.internBytes(buf, from, to, memory.budget.id);
      if (account === 0) this.session.warnOfLimit("accounts");
      return account;
    }
    const known = accounts.find(buf, from, to);
    if (known !== 0 && (this.core.hasAccount(known) || this.accounts.has(known))) return known;
    if (charge === memory.withheld) memory.forgotten.add(0);
    else if (isCounted) memory.refuse("lines for unknown accounts", MEMORY_KEY);
    return 0;
  };

  /** Like accountOf, but does not report a refused account: line() parses that line again, and reports it. */
  readonly #peek = (buf: Uint8Array, from: number, to: number): number =>
    this.accountOf(buf, from, to, false);

  /** Returns the memory budget to charge for an account that this server does not have: `withheld` if the
   *  rules deny the account, and `tables` otherwise. */
  #chargeOf(isDenied: boolean): Charge {
    const { withheld, tables } = this.session.memory;
    return isDenied ? withheld : tables;
  }

  #costOf(nameBytes: number): number {
    return ACCOUNT_BYTES + (this.rules.isEmpty ? 0 : RULES_BYTES) + NAME_COPIES * nameBytes;
  }

  #transition(state: OutboundAccount, what: OutboundEvent): OutboundAction {
    const step = OUTBOUND_TRANSITIONS[state.mode][what];
    if (step === null) {
      state.ignored++;
      return "none";
    }
    this.modes.enter(state.account, state, step[0], this.session.lastActivity);
    return step[1];
  }

  #apply(
    state: OutboundAccount,
    action: OutboundAction,
    now: Millis,
    cause: TransitionCause = "again",
  ): void {
    if (action === "forget" || action === "open") clearNoInterest(state, this.session.memory.tables);
    if (this.rows.hasPlain(state) && (action === "forget" || action === "open" || action === "snapshot"))
      this.session.finishLine(this.rows.dropPlain(state));
    if (action === "open") state.optimistic = true;
    if (action === "snapshot") {
      state.optimistic = !this.session.peer.interestOnly;
      state.transitions.began(cause, now);
    }
    if (action === "finish") {
      clearNoInterest(state, this.session.memory.tables);
      state.transitions.ended(now);
      this.switchLog.ended(state.account, state.plainRows, state.transitions.lastMillis);
    }
  }
}

/** @hot Whether the line at `at` may be an RS+, an RS-, or an INFO with a start or complete command. */
function mayBeInterest(bytes: Uint8Array, at: number, length: number): boolean {
  return length >= INTEREST_LINE_BYTES_MIN && (bytes[at] === I || (bytes[at] === R && bytes[at + 1] === S));
}

const INFO = bytesOf("INFO ");
const KEY = '"gateway_cmd_payload":"';
/** The offset in bytes of a template's two texts, which follow their lengths as 32-bit integers. */
const TEXTS_OFFSET = 8;

/** Templates of the peer's start and complete commands, with which WebAssembly recognizes these INFO lines
 *  without parsing JSON. A template consists of the text before the account's name and the text after it. */
export class CommandTemplates {
  /** The start template followed by the complete template, in the layout that WebAssembly reads. */
  readonly bytes = new Uint8Array(2 * TEMPLATE_BYTES);
  /** Increases with each learned template; 0 while there is none. */
  version = 0;

  /** Learns a template. buf[from, to) is the JSON of `command`, with `payload` in base64. */
  learn(buf: Uint8Array, from: number, to: number, command: 2 | 3, payload: string): void {
    const start = from - INFO.length;
    if (!rangeEquals(buf, start, from, INFO) || buf[to] !== CR || buf[to + 1] !== LF) return;
    const text = textOf(buf, start, to + 2);
    const at = text.indexOf(`${KEY}${payload}"`) + KEY.length;
    if (at < KEY.length || text.indexOf(`"${payload}"`, at) >= 0) return;
    const before = bytesOf(text.slice(0, at));
    const after = bytesOf(text.slice(at + payload.length));
    if (TEXTS_OFFSET + before.length + after.length > TEMPLATE_BYTES) return;
    const shape = this.bytes.subarray((command - 2) * TEMPLATE_BYTES);
    new Uint32Array(shape.buffer, shape.byteOffset).set([before.length, after.length]);
    shape.set(before, TEXTS_OFFSET);
    shape.set(after, TEXTS_OFFSET + before.length);
    this.version++;
  }
}
