// One of the two sockets of a tunneled connection: what the accepted and the dialed one have in common.

import type { Millis } from "../../lib/clock.ts";
import type { Fields } from "../../protocol/documents.ts";
import { Op } from "../../protocol/op.ts";
import { GATEWAY } from "../../protocol/verbs.ts";
import { type CloseReason, reasonOfError } from "../../sessions/common/close.ts";
import { aliveAt } from "../../sessions/common/keepalive.ts";
import { ProtocolSession } from "../../sessions/common/protocol-session.ts";
import type { Connection } from "../../sessions/common/session.ts";
import type { TunnelContext, TunnelHost } from "../common/host.ts";
import type { SeenNames } from "../common/seen-names.ts";
import type { Side } from "../lines/addresses.ts";
import { isUnknownCommand, type JsonVerb, READERS, unknownParts } from "../lines/known-fields.ts";

/** This many messages or interest lines count as one line towards the limit of lines per event loop turn,
 *  because copying them is cheap. */
const COPIED_LINES = 256;

/** A tunnel closes a connection that has been silent for this long, in case both nats-servers are gone. They
 *  send at least four PINGs a minute. */
const SILENT_MILLIS: Millis = 300_000;

export interface SocketContext extends TunnelContext {
  /** What the tunnel has left out of INFO and CONNECT. */
  readonly unknown: SeenNames;
}

/** What either socket uses of its connection. TunnelConnection describes the members. */
export interface SocketPair {
  readonly direction: "outbound" | "inbound";
  readonly region: string;
  readonly ready: boolean;
  readonly accepted: TunnelSession;
  readonly dialed: TunnelSession | null;
  readonly wan: TunnelSession | null;
  readonly closedBy: TunnelSession | null;
  readonly remoteEnd: { readonly isReturning: boolean; released(now: Millis): void } | null;
  closing(first: TunnelSession, reason: CloseReason): void;
  ended(session: TunnelSession, reason: CloseReason, now: Millis): void;
}

export abstract class TunnelSession extends ProtocolSession<TunnelHost> {
  readonly label = "gid";
  /** The nats-server that this socket leads to, from its INFO; "" until the INFO arrives. */
  serverId = "";
  serverName = "";
  version = "";
  /** The text of the -ERR with which the peer has closed; null for none. */
  peerError: string | null = null;
  /** The other socket of the connection; null while there is none. */
  abstract readonly opposite: TunnelSession | null;
  /** The opposite socket is paused while more bytes than this are pending for this socket outside its
   *  queue. */
  abstract readonly unsortedBytesMax: number;
  readonly #unknown: SeenNames;

  constructor(
    connection: Connection,
    tunnel: SocketContext,
    readonly side: Side,
  ) {
    super(connection, tunnel.options, tunnel.host, GATEWAY);
    this.#unknown = tunnel.unknown;
  }

  /** Whether lines of the opposite socket may be written to this one now. */
  get takesLines(): boolean {
    return this.closing === null;
  }

  override get isLongDistance(): boolean {
    return this.side === "wan";
  }

  /** A tunnel keeps the system's congestion control instead of BBR. Each nats-server has its own connection
   *  over the WAN link, and several BBR connections would keep overflowing the link's buffer. Urgent messages
   *  would then wait behind the retransmissions. */
  override get prefersBbr(): boolean {
    return false;
  }

  override get awaitsRoom(): boolean {
    const { opposite } = this;
    const isFull = opposite !== null && opposite.egress.bytesBeforeLines > opposite.unsortedBytesMax;
    return super.awaitsRoom || (this.closing === null && isFull);
  }

  protected override readLines(now: Millis): void {
    const { reader } = this;
    for (let copied = 0; copied > 0 ? this.reads : this.readsNext(); ) {
      const op = reader.next();
      if (op === Op.Starved) return;
      if (this.isTraced) this.trace(op, this.core.frame);
      if (op === Op.Message) this.onMessage(now);
      else if (op === Op.Ambiguous) this.dropInvalid(this.core.frame.size >= 0);
      else this.onLine(op, now);
      const isCopied = op === Op.Message || op === Op.Subscribe || op === Op.Unsubscribe;
      copied = isCopied ? (copied + 1) % COPIED_LINES : 0;
      if (copied === 0) this.stopIfOutOfTime();
    }
  }

  /** Does nothing: a tunnel generates no replies of its own, and `awaitsRoom` bounds what it passes on. */
  override enforcePendingMax(): void {}

  /** The time at which the connection is closed as stale, unless the peer sends something before. */
  protected get silentAt(): Millis {
    return aliveAt(this, this.core.now()) + SILENT_MILLIS;
  }

  /** Returns the fields of the INFO in the frame. If it is unreadable, closes the connection, as a
   *  nats-server does, and returns null. The first INFO cannot be left out, because a nats-server would take
   *  the peer's name from the next one. So it must not be an unknown command. */
  readInfo(which: "first" | "later"): Fields | null {
    const fields = this.readDocument(READERS.INFO);
    if (fields === null) return null;
    this.logUnknown("INFO", fields);
    if (which === "later" || !isUnknownCommand(fields)) return fields;
    this.closeForFault("verb-unknown");
    return null;
  }

  /** Logs what will not be passed on, unless the tunnel has logged it before. */
  logUnknown(verb: JsonVerb, fields: Fields): void {
    for (const part of unknownParts(verb, fields)) this.#unknown.note(part, this.name, this.core.now());
  }

  /** The peer has sent the -ERR in the frame. */
  protected closeForError(): void {
    const text = this.errorText.replace(/^'(.*)'$/, "$1");
    this.lastError = this.peerError = text;
    this.close(reasonOfError(text) ?? "Client Closed");
  }
}
