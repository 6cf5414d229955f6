// The upper layer of the parser for all four protocols. scanner.ts splits the input into lines, and this file
// interprets each line according to the protocol's table in verbs.ts, and fills in the Frame.
//
// The fast path has a second parser for message lines, in WebAssembly. test/support/line-vectors.ts contains
// the lines that both parsers must read identically.

import type { Arena } from "../lib/arena.ts";
import { CR, PIPE, PLUS, SP } from "../lib/ascii.ts";
import { parseDecimal } from "../lib/decimal.ts";
import { hashBytes, hashStart } from "../lib/hash.ts";
import type { NameTable } from "../lib/intern.ts";
import type { Frame } from "./frame.ts";
import { Op } from "./op.ts";
import { Scanner } from "./scanner.ts";
import type { Verb } from "./verbs.ts";

const NO_NAME = new Uint8Array(0);

/** The state that all of a server's readers share. */
interface ReaderCore {
  readonly frame: Frame;
  readonly arena: Arena;
  readonly accounts: NameTable;
  /** The seed for subject hashes. */
  readonly seed: number;
}

export class LineReader extends Scanner {
  /** The connection's account id. In protocols whose lines name an account, it is the account of the last
   *  such line, or 0 if that account is unknown. */
  account = 0;
  #accountHash = 0;
  /** The account name of the last line, cached because the next line probably has the same one. */
  #accountName: Uint8Array = NO_NAME;
  /** The account table's `epoch` when `#accountName` was looked up. If it has changed, the id may be
   *  stale. */
  #epoch = 0;

  constructor(
    /** The protocol's verb table. */
    public verbs: readonly Verb[],
    private readonly core: ReaderCore,
  ) {
    super(core.frame, core.arena);
  }

  /** Sets the connection's account. */
  bind(account: number): void {
    this.account = account;
    this.#accountHash = hashStart(this.core.seed, account);
  }

  /** Updates the frame's account and subject hash, after bind() has changed the account of a line that is
   *  already parsed. */
  rebindFrame(): void {
    const { frame } = this;
    frame.account = this.account;
    frame.hash = hashBytes(this.#accountHash, frame.buf, frame.subjectFrom, frame.subjectTo);
  }

  /** @hot */
  protected scan(): Op {
    if (this.at >= this.end) return Op.Starved;
    const to = this.line();
    if (to === -1) return Op.Starved;
    if (to === -2) return this.broken("line-too-long", this.at);
    const verb = this.#verbOf(to);
    if (verb === undefined) return this.broken("verb-unknown", this.at);
    if (!this.isPlain && this.lineEnd - 1 - this.at > this.lineMax) return this.#skipLine(verb);
    // Allocates only for a line that is not plain.
    if (!this.isPlain && this.#isAmbiguous(verb)) return this.#skipAmbiguous(verb);
    if (verb.sizes > 0) return this.#message(verb);
    const { counts } = verb;
    if (counts.length > 0 && !counts.includes(this.frame.tokenCount))
      return this.broken("arguments-miscounted", this.at);
    if (verb.names > 0) this.#setInterest(verb);
    return this.lineDone(verb.op);
  }

  /** Skips a message or interest line that is too long, and reports a fault for any other verb. The payload
   *  size is read from the end of the line, because the line may have more arguments than the frame can
   *  hold. */
  #skipLine({ names, sizes }: Verb): Op {
    if (names === 0) return this.broken("line-too-long", this.at);
    if (sizes === 0) return this.skip("line-too-long", -1);
    return this.#readSize() ? this.skip("line-too-long", this.frame.size) : Op.Broken;
  }

  /** Reports whether the arguments contain a carriage return. nats-server treats it as part of a word in PUB,
   *  but as a separator in all other lines. So the next server might act on a different subject than the one
   *  checked here. */
  #isAmbiguous({ names, counts }: Verb): boolean {
    const { buf, lineFrom, lineTo } = this.frame;
    return (names > 0 || counts.length > 0) && buf.subarray(lineFrom, lineTo).includes(CR);
  }

  /** Skips an ambiguous line and its payload. Sets `frame.size` to the payload size, or to -1 if the line is
   *  not a message. */
  #skipAmbiguous({ sizes }: Verb): Op {
    if (sizes === 0) this.frame.size = -1;
    else if (!this.#readSize()) return Op.Broken;
    this.discard(this.frame.size);
    return Op.Ambiguous;
  }

  /** Parses only the last word of a message line into `frame.size`. Returns false after a fault. */
  #readSize(): boolean {
    const { frame } = this;
    const { buf, lineFrom, lineTo } = frame;
    let from = lineTo;
    while (from > lineFrom && buf[from - 1]! > SP) from--;
    frame.size = parseDecimal(buf, from, lineTo);
    if (this.messageFault !== null) this.broken(this.messageFault, this.at);
    else if (frame.size < 0) this.broken("size-unreadable", from);
    return this.messageFault === null && frame.size >= 0;
  }

  /** @hot Looks up the verb buf[at, to) in the table, ignoring case. */
  #verbOf(to: number): Verb | undefined {
    const { buf, at, verbs } = this;
    const length = to - at;
    for (let row = 0; row < verbs.length; row++) {
      const { upper, lower } = verbs[row]!;
      if (upper.length !== length) continue;
      let i = 0;
      while (i < length && (buf[at + i] === upper[i] || buf[at + i] === lower[i])) i++;
      if (i === length) return verbs[row];
    }
    return undefined;
  }

  /** @hot Sets the frame's account, subject, queue group and weight from an interest line. */
  #setInterest(verb: Verb): void {
    const { frame } = this;
    const { tokens, tokenCount: count, buf } = frame;
    const { names } = verb;
    this.#setNames(verb);
    const hasQueue = count > names;
    frame.queuesFrom = hasQueue ? tokens[names * 2]! : 0;
    frame.queuesTo = hasQueue ? tokens[names * 2 + 1]! : 0;
    const hasWeight = count > names + 1;
    const weight = hasWeight ? parseDecimal(buf, tokens[count * 2 - 2]!, tokens[count * 2 - 1]!) : 1;
    // An invalid number parses as -1 and, like 0, means one member (leafnode.md §3).
    frame.weight = Math.max(1, weight);
  }

  /** @hot Parses a message line and its payload. After the subject, the line may have `reply`, `+ reply
   *  queues…` or `| queues…`. It ends with the sizes. */
  #message(verb: Verb): Op {
    const { frame } = this;
    const { tokens, tokenCount: count, buf } = frame;
    const { names, sizes } = verb;
    const first = count - sizes;
    const middle = first - names;
    if (middle < 0 || (middle > 1 && !verb.queues)) return this.broken("arguments-miscounted", this.at);
    frame.replyFrom = frame.replyTo = frame.queuesFrom = frame.queuesTo = 0;
    // A single argument between the subject and the sizes is a reply, even if it is `+` or `|`.
    if (middle > 1) {
      if (!this.#setQueues(names, first)) return this.broken("queues-unmarked", tokens[names * 2]!);
    } else if (middle === 1) {
      frame.replyFrom = tokens[names * 2]!;
      frame.replyTo = tokens[names * 2 + 1]!;
    }
    const sizesFrom = tokens[first * 2]!;
    const size = parseDecimal(buf, tokens[count * 2 - 2]!, tokens[count * 2 - 1]!);
    const header = sizes === 2 ? parseDecimal(buf, sizesFrom, tokens[first * 2 + 1]!) : 0;
    if (size < 0 || header < 0) return this.broken("size-unreadable", sizesFrom);
    if (header > size) return this.broken("header-size-wrong", sizesFrom);
    frame.sizesFrom = sizesFrom;
    frame.size = size;
    frame.setHeaderBytes(sizes === 2 ? header : -1);
    this.#setNames(verb);
    frame.hash = hashBytes(this.#accountHash, buf, frame.subjectFrom, frame.subjectTo);
    frame.tailCanonical = this.isPlain && (sizes === 1 || header > 0);
    frame.canonical = this.isPlain && sizes === 1 && middle < 2;
    return this.payload(this.lineEnd);
  }

  /** @hot Sets the frame's reply and queue groups from the arguments with indexes [from, to). Returns false
   *  unless the first of them is `+` or `|`. */
  #setQueues(from: number, to: number): boolean {
    const { frame } = this;
    const { tokens, buf } = frame;
    const mark = tokens[from * 2 + 1]! - tokens[from * 2]! === 1 ? buf[tokens[from * 2]!] : 0;
    if (mark !== PLUS && mark !== PIPE) return false;
    let first = from + 1;
    if (mark === PLUS) {
      frame.replyFrom = tokens[first * 2]!;
      frame.replyTo = tokens[first * 2 + 1]!;
      first++;
    }
    if (first < to) {
      frame.queuesFrom = tokens[first * 2]!;
      frame.queuesTo = tokens[to * 2 - 1]!;
    }
    return true;
  }

  /** @hot Sets the frame's origin, account and subject. The account's range is empty if the line names
   *  none. */
  #setNames({ names, account, hasOrigin }: Verb): void {
    const { frame } = this;
    const { tokens } = frame;
    frame.subjectFrom = tokens[names * 2 - 2]!;
    frame.subjectTo = tokens[names * 2 - 1]!;
    frame.accountFrom = frame.accountTo = frame.subjectFrom;
    frame.originFrom = hasOrigin ? tokens[0]! : 0;
    frame.originTo = hasOrigin ? tokens[1]! : 0;
    if (account >= 0) {
      frame.accountFrom = tokens[account * 2]!;
      frame.accountTo = tokens[account * 2 + 1]!;
      this.#bindNamed(frame.accountFrom, frame.accountTo);
    }
    frame.account = this.account;
  }

  /** @hot Switches to the account named in buf[from, to), or to 0 if that name is unknown. */
  #bindNamed(from: number, to: number): void {
    const { buf } = this;
    const { accounts } = this.core;
    const name = this.#accountName;
    // Use the cached id only if the account table's `epoch` is unchanged. Otherwise the id may have been
    // given to another account.
    if (this.#epoch === accounts.epoch && to - from === name.length) {
      let i = 0;
      while (i < name.length && buf[from + i] === name[i]) i++;
      if (i === name.length) return;
    }
    this.#epoch = accounts.epoch;
    this.bind(accounts.find(buf, from, to));
    this.#accountName = this.account === 0 ? NO_NAME : accounts.bytes(this.account);
  }
}
