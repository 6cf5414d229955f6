// The transport of a resumable link. To the session it looks like a single connection, but it runs over a
// series of connections. It passes bytes between the current connection and the framing, compression and
// acknowledgements in src/wan, and gives up if the link is not resumed in time.

import { textOf } from "../../lib/bytes.ts";
import { type Clock, type Millis, NEVER } from "../../lib/clock.ts";
import type { EncoderPool } from "../../wan/compression/compression.ts";
import { CompressionLevel } from "../../wan/compression/compression-level.ts";
import type { Carries } from "../../wan/compression/line-owners.ts";
import { PLAIN_BYTES_MAX } from "../../wan/compression/zstd.ts";
import {
  type ChunkFrame,
  End,
  endFrame,
  FrameType,
  INITIAL_LIMITS,
  type Limits,
  limitsBody,
} from "../../wan/frame.ts";
import type { ResumableOptions } from "../../wan/options.ts";
import type { Fragment } from "../../wan/queueing/fragment.ts";
import { ChunkReader } from "../../wan/resumption/chunk-reader.ts";
import { ChunkWriter } from "../../wan/resumption/chunk-writer.ts";
import { MessageMarks } from "../../wan/resumption/message-marks.ts";
import { ENDINGS, type Ending, ResumableLink } from "../../wan/resumption/resumable-link.ts";
import {
  ACKNOWLEDGE_MILLIS,
  SILENCE_MILLIS,
  SilenceWatch,
  SUSPECT_MILLIS,
} from "../../wan/resumption/timeouts.ts";
import type { CarriedLink, Link } from "../link/link.ts";
import { fdOf, type Transport } from "../link/transport.ts";
import type { CloseReason } from "../session/close.ts";

interface ChunkSettings {
  /** The limits for what the peer may send; INITIAL_LIMITS if this end receives no messages. */
  readonly limits: Limits;
  readonly carries: Carries;
  readonly pool: EncoderPool;
}

/** The calls through which the transport reports to its session. */
export interface ResumableEvents {
  data(bytes: Uint8Array): void;
  /** More bytes can be written again. */
  writable(): void;
  /** The connection was lost but the link can still be resumed, or an attempt to resume it has failed. `why`
   *  is a close reason, or the text of the peer's error. */
  paused(why: string): void;
  /** The peer refused a new connection, and the link continues on its current one. */
  refused(why: string): void;
  resumed(): void;
  /** An acknowledgement has become overdue, or no longer is. */
  overdue(isOverdue: boolean): void;
  /** Returns the round-trip time, which is used to choose the compression level. */
  rttMillis(): Millis;
  /** The link has ended. `why` says why it was given up, and is "" if either side closed it on purpose. */
  over(reason: CloseReason, why: string): void;
}

/** The first byte of -ERR. No frame begins with it. */
const MINUS = 0x2d;

/** A new connection on which we have asked the peer to resume the link. The peer has not answered yet. */
interface ResumeAttempt {
  readonly link: Link;
  readonly since: Millis;
}

export class ResumableTransport implements Transport, CarriedLink {
  readonly #resumable: ResumableLink;
  readonly #writer: ChunkWriter;
  readonly marks = new MessageMarks();
  readonly #level = new CompressionLevel();
  readonly #reader: ChunkReader;
  readonly #receivesMessages: boolean;
  #connection: Link | null = null;
  #attempt: ResumeAttempt | null = null;
  /** Why the last connection was lost. It is set only while some of that connection's input is still
   *  unread. */
  #lossReason: CloseReason | null = null;
  #isEnding = false;
  #isOver = false;
  /** Whether we have ended the link and sent all output that preceded the end. */
  #hasSentAll = false;
  /** Whether we have refused some of the session's output, and so owe it a `writable` event. */
  #isFull = false;
  /** When the link lost its connection; NEVER while it has a connection that can send. */
  #disconnectedAt: Millis = NEVER;
  /** When a connection was lost, and how many bytes the peer had acknowledged by then. It is used to give up
   *  on a link that keeps resuming without progress. It becomes null once the peer acknowledges more, or
   *  nothing is outstanding. */
  #broken: { readonly at: Millis; readonly acknowledged: number } | null = null;
  readonly #silence = new SilenceWatch();
  #acknowledgedAt: Millis = 0;
  /** When input last arrived. */
  #readAt: Millis = 0;
  /** Whether we dialed the first connection and have not received anything yet. */
  #isUnanswered: boolean;
  /** Bytes sent on the wire, including framing, TLS and retransmitted chunks. */
  wireBytes = 0;
  /** See ResumableRequest. */
  keepsSilentSocket = false;
  readonly chunkBytes = PLAIN_BYTES_MAX;
  /** The most chunks that one write may offer. Compressing them takes about one turn's time for output. */
  readonly chunksMax = 4;

  constructor(
    id: string,
    /** The only login that may resume the link; "" if this end dials. */
    readonly owner: string,
    private readonly options: () => ResumableOptions,
    private readonly clock: Clock,
    private readonly events: ResumableEvents,
    { limits, carries, pool }: ChunkSettings,
  ) {
    this.#resumable = new ResumableLink(id, options().unacknowledgedBytesMax);
    this.#reader = new ChunkReader(limits, events.data, () => this.#resumable.isPaused);
    this.#writer = new ChunkWriter(this.#resumable, carries, pool);
    this.#receivesMessages = limits !== INITIAL_LIMITS;
    if (this.#receivesMessages) this.#resumable.write(FrameType.Limits, limitsBody(limits));
    this.#isUnanswered = owner === "";
    this.#chooseLevel(clock.now(), 0);
  }

  get id(): string {
    return this.#resumable.id;
  }

  /** Bytes that were sent and may not have arrived; 0 after an orderly end with a responsive peer. */
  get unconfirmedBytes(): number {
    return this.#hasSentAll && !this.#silence.isOverdue ? 0 : this.#resumable.unacknowledgedBytes;
  }

  get heldBytes(): number {
    return this.#resumable.heldBytes + this.#writer.compression.heldBytes + this.#reader.heldBytes;
  }

  get unfinishedBytesMax(): number {
    return this.#reader.peerLimits.unfinishedBytesMax;
  }

  get confirmedMessages(): number {
    return this.marks.acknowledged;
  }

  tookMessages(count: number): void {
    this.#writer.endOfLine();
    this.marks.add(this.#resumable.acknowledged + this.#resumable.unacknowledgedBytes, count);
  }

  get connection(): Link | null {
    return this.#connection;
  }

  /** Whether bytes are outstanding, and none were acknowledged since a connection was lost. */
  get isStuck(): boolean {
    return this.#broken !== null;
  }

  // ---- connections ----

  /** Begins a new link on a connection that we dialed. */
  begin(link: Link): void {
    this.#attach(link);
    this.#resumable.dialed();
    this.#opened();
  }

  /** Asks the peer to continue the link on this connection, which we dialed. If we dialed only to log in
   *  again, the old connection still works, and is used until the peer answers. */
  ask(link: Link): void {
    this.#dropAttempt();
    this.#attempt = { link, since: this.clock.now() };
    link.carry({ drained() {}, disconnected: (reason) => this.#refused(reason) }, (input) =>
      this.#answered(link, input),
    );
    const opening = this.#resumable.ask();
    this.wireBytes += opening.length;
    if (link.write(opening, 0, opening.length) < opening.length) link.close("Write Error");
  }

  #answered(link: Link, input: Uint8Array): void {
    // Instead of a frame, the peer sent a line that says why it refuses the login.
    if (input[0] === MINUS) return this.#refused(textOf(input).trim());
    this.#attempt = null;
    this.#disconnectedAt = Math.min(this.#disconnectedAt, this.clock.now());
    this.#attach(link);
    this.#resumable.answered();
    this.#silence.restart(this.clock.now());
    this.#feed(input);
  }

  /** Handles the refusal or loss of the connection on which we asked to resume. */
  #refused(why: string): void {
    this.#dropAttempt();
    this.#resumable.refused();
    if (this.#connection !== null) this.events.refused(why);
    else if (this.#lossReason === null) this.events.paused(why);
  }

  #dropAttempt(): void {
    const link = this.#attempt?.link;
    this.#attempt = null;
    link?.stopCarrying();
  }

  /** Begins or resumes the link on a connection that we accepted. `received` is the number of the link's
   *  bytes that the dialer has received. Returns false, and changes nothing, if the link cannot continue from
   *  that position. */
  accepted(link: Link, received: number): boolean {
    if (!this.#resumable.accepted(received)) return false;
    this.marks.acknowledge(received);
    this.#attach(link);
    this.#opened();
    return true;
  }

  #attach(link: Link): void {
    this.#connection?.stopCarrying();
    this.#connection = link;
    link.carry(this, (input) => this.#feed(input));
    this.#lossReason = null;
    if (this.#resumable.isPaused) link.transport.pause?.();
  }

  #opened(): void {
    this.#silence.restart(this.clock.now());
    this.#pump();
    this.#noteProgress();
  }

  /** Notes progress on an open link, and tells the session once that the link has resumed. */
  #noteProgress(): void {
    const { isOpen, unacknowledgedBytes, acknowledged } = this.#resumable;
    if (!isOpen) return;
    if (unacknowledgedBytes === 0 || acknowledged !== this.#broken?.acknowledged) this.#broken = null;
    if (this.#disconnectedAt === NEVER) return;
    this.#disconnectedAt = NEVER;
    this.events.resumed();
    this.#notifyIfWritable();
  }

  disconnected(reason: CloseReason): void {
    if (this.#isOver) return;
    this.#connection = null;
    // Unless we are ending, delay reporting the loss until all input is read: it may hold the peer's End.
    const hasUnread = this.#resumable.hasUnread || this.#reader.hasUnread;
    this.#lossReason = hasUnread && !this.#isEnding ? reason : null;
    if (this.#lossReason !== null) return;
    this.#resumable.disconnected();
    this.#silence.restart(NEVER);
    const { resumeMillisMax } = this.options();
    if (this.#isEnding || resumeMillisMax === 0) return this.giveUp("");
    if (this.clock.now() - (this.#broken?.at ?? NEVER) >= resumeMillisMax)
      return this.giveUp(`resumed, but nothing was acknowledged within ${resumeMillisMax / 1_000} s`);
    if (this.#disconnectedAt === NEVER) this.#disconnectedAt = this.clock.now();
    this.#broken ??= { at: this.#disconnectedAt, acknowledged: this.#resumable.acknowledged };
    if (this.#attempt === null) this.events.paused(reason);
  }

  get isDisconnected(): boolean {
    return this.#disconnectedAt !== NEVER;
  }

  /** Ends the link. `why` is the reason for giving up, or "" if either side closed the link on purpose. */
  giveUp(why: string, reason: CloseReason = why === "" ? "Client Closed" : "Not Resumed"): void {
    if (this.#isOver) return;
    this.#isOver = true;
    // No limit counts the link from here on, but closeInOrder() can keep it in memory for two more seconds.
    this.#resumable.release();
    this.#writer.compression.close();
    this.#reader.close();
    this.#dropAttempt();
    if (reason === "Protocol Violation") this.#connection?.write(endFrame(End.Violation), 0, 2);
    this.#connection?.endOutput();
    this.events.over(reason, why);
  }

  /** Runs the link's timers. Call it several times per second, or at the time that idleUntil() returns.
   *  `load` says how busy this thread is; see ThreadLoad. */
  tick(now: Millis, load = 0): void {
    const { resumeMillisMax, unacknowledgedBytesMax } = this.options();
    if (now - this.#disconnectedAt >= resumeMillisMax)
      return this.giveUp(`not resumed within ${resumeMillisMax / 1_000} s`);
    this.#resumable.unacknowledgedBytesMax = unacknowledgedBytesMax;
    this.#resumable.trim();
    this.#chooseLevel(now, load);
    if (this.#attempt !== null && now - this.#attempt.since >= SILENCE_MILLIS)
      this.#attempt.link.close("Stale Connection");
    const expectsAck = this.#resumable.unacknowledgedBytes > 0 || !this.#resumable.isOpen;
    // Silence does not count while we are paused: the acknowledgement may be waiting in our socket.
    if (this.#silence.check(expectsAck && !this.#resumable.isPaused, this.isDisconnected, now))
      this.events.overdue(this.#silence.isOverdue);
    const mayClose = !this.keepsSilentSocket || this.#isEnding;
    if (mayClose && this.#silence.isBroken(now)) this.#connection?.close("Stale Connection");
    else if (this.#resumable.owesAcknowledgement && now - this.#acknowledgedAt >= ACKNOWLEDGE_MILLIS) {
      this.#acknowledgedAt = now;
      this.#resumable.acknowledge();
      this.#pump();
    }
  }

  /** Returns the time until which tick() is not needed. Call it after each input and output, because it also
   *  starts the wait for an acknowledgement, as the next tick would. */
  idleUntil(now: Millis): Millis {
    const { isIdle, unacknowledgedBytes, owesAcknowledgement } = this.#resumable;
    if (!isIdle || this.isDisconnected || this.#attempt !== null) return now;
    if (unacknowledgedBytes > 0) this.#silence.expect(now);
    const acknowledgesAt = owesAcknowledgement ? this.#acknowledgedAt + ACKNOWLEDGE_MILLIS : NEVER;
    return Math.min(acknowledgesAt, this.#silence.overdueAt);
  }

  // ---- input ----

  #feed(input: Uint8Array): void {
    const link = this.#connection;
    if (link === null) return; // A late tick closed the connection. The peer will resend this input.
    // Instead of the first frame, the peer sent a line that says why it refuses the login.
    if (this.#isUnanswered && input[0] === MINUS) {
      link.divert("Refusal", this.events.data);
      return this.events.data(input);
    }
    this.#isUnanswered = false;
    if (this.#isAbandoned(link)) return link.close("Read Error");
    this.#afterInput(link, this.#resumable.feed(input, this.#deliver));
  }

  /** Whether the peer has reset the connection after a long gap in our reads, as when this process was
   *  paused. The unread input must then be discarded. If the peer resumes the link, it sends that input
   *  again. If it has failed over, newer messages have already arrived by another path. This applies only to
   *  tunnels. */
  #isAbandoned(link: Link): boolean {
    if (!this.keepsSilentSocket) return false;
    const [before, now] = [this.#readAt, this.clock.now()];
    this.#readAt = now;
    return now - before >= SUSPECT_MILLIS && fdOf(link.transport) >= 0 && link.tcp?.isReset === true;
  }

  #afterInput(link: Link | null, ending: Ending | null): void {
    // The session may have closed the connection meanwhile.
    if (link !== this.#connection) return;
    this.marks.acknowledge(this.#resumable.acknowledged);
    // Only the sender of a gateway's messages may take several encoders. Otherwise a peer that dials us could
    // empty the shared EncoderPool.
    if (!this.#receivesMessages) this.#writer.compression.contextsMax = this.#reader.peerLimits.contextsMax;
    this.#silence.restart(NEVER);
    if (ending === "closed") return this.giveUp("");
    if (ending !== null)
      return this.giveUp(ENDINGS[ending], ending === "unknown" ? "Not Resumed" : "Protocol Violation");
    this.#noteProgress();
    this.#pump();
    this.#notifyIfWritable();
  }

  /** Ignores input after the link has ended, because it would open decoders that are never closed. */
  readonly #deliver = (frame: ChunkFrame, body: Uint8Array): Ending | null =>
    this.#isOver ? "closed" : this.#reader.read(frame, body);

  // ---- output ----

  /** Takes all bytes or none, so the caller decides how much is committed to the link at once. */
  write(buf: Uint8Array, from: number, length: number): number {
    if (this.#isOver || this.#isEnding) return -1;
    if (!this.isReady()) return 0;
    for (let at = from, to = from + length; at < to; at += PLAIN_BYTES_MAX)
      this.#writer.write(buf, at, Math.min(to, at + PLAIN_BYTES_MAX), this.#level.value);
    this.#pump();
    return length;
  }

  writeFragment(fragment: Fragment): void {
    this.#writer.writeFragment(fragment, this.#level.value);
    this.#pump();
  }

  isReady(): boolean {
    this.#isFull = !this.#takesMore;
    return !this.#isFull;
  }

  #chooseLevel(now: Millis, load: number): void {
    const { compression, isMetered } = this.options();
    const isBlocked = this.#resumable.isOpen && !this.#takesMore;
    this.#level.update({ compression, isMetered, rttMillis: this.events.rttMillis(), isBlocked, load }, now);
  }

  /** Whether write() accepts more bytes. While it does not, output stays with the session, where urgent lines
   *  can overtake it. */
  get #takesMore(): boolean {
    return !this.#isOver && this.#resumable.isIdle && !this.#resumable.isFull;
  }

  #notifyIfWritable(): void {
    if (!this.#isFull || !this.#takesMore) return;
    this.events.writable();
  }

  /** Writes frames until the connection takes no more. */
  #pump(): void {
    const link = this.#connection;
    if (link === null) return;
    for (let head = this.#resumable.head(); head !== null; head = this.#resumable.head()) {
      const taken = link.write(head, 0, head.length);
      // The socket is closed. Its close event will report that.
      if (taken < 0) return;
      this.wireBytes += taken + link.tlsBytesOf(taken);
      this.#resumable.consumed(taken);
      if (taken < head.length) return;
    }
    if (!this.#isEnding) return;
    this.#hasSentAll = true;
    link.endOutput();
  }

  drained(): void {
    this.#pump();
    this.#notifyIfWritable();
  }

  /** Ends the link in an orderly way. Call it once the session has closed and all its output has been
   *  accepted. */
  end(): void {
    if (this.#isEnding || this.#isOver) return;
    this.#isEnding = true;
    this.#resumable.end();
    if (this.#connection === null) this.giveUp("");
    else this.#pump();
  }

  terminate(): void {
    this.#isEnding = true;
    if (this.#connection === null) this.giveUp("");
    else this.#connection.transport.terminate();
  }

  pause(): void {
    this.#resumable.isPaused = true;
    this.#connection?.transport.pause?.();
  }

  resume(): void {
    this.#resumable.isPaused = false;
    this.#reader.passOn();
    if (this.#reader.hasUnread) return;
    // The session may resume us while a chunk is being delivered. `hasUnread` is false then, and the loop
    // that is delivering continues by itself.
    if (this.#resumable.hasUnread)
      this.#afterInput(this.#connection, this.#resumable.readBuffered(this.#deliver));
    if (this.#resumable.isPaused) return;
    this.#connection?.transport.resume?.();
    if (this.#lossReason !== null) this.disconnected(this.#lossReason);
  }
}
