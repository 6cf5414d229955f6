// The base class of a connection's two sockets, AcceptedSession and DialedSession. It has the read loop, the
// backpressure between the two sockets, and the parsing of INFO and -ERR.

import { reasonOfError } from "../../connection/session/close.ts";
import { aliveAt } from "../../connection/session/keepalive.ts";
import { ProtocolSession } from "../../connection/session/protocol-session.ts";
import type { Connection } from "../../connection/session/session.ts";
import type { Millis } from "../../lib/clock.ts";
import type { Fields } from "../../protocol/documents.ts";
import { Op } from "../../protocol/op.ts";
import { GATEWAY } from "../../protocol/verbs.ts";
import type { TunnelingCore, TunnelPartCore } from "../base/core.ts";
import type { SeenNames } from "../base/seen-names.ts";
import type { Side } from "../lines/addresses.ts";
import { isUnknownCommand, type JsonVerb, READERS, unknownParts } from "../lines/known-fields.ts";

/** This many messages or interest lines count as one line towards the limit of lines per event loop turn,
 *  because copying them is cheap. */
const COPIED_LINES = 256;

/** A connection that has been silent for this long is closed, in case both nats-servers have disappeared.
 *  Running servers send at least four PINGs per minute. */
const SILENT_MILLIS: Millis = 300_000;

export interface SocketCore extends TunnelPartCore {
  /** The unknown parts of INFO and CONNECT lines that the tunnel has dropped. */
  readonly unknown: SeenNames;
}

export abstract class TunnelSession extends ProtocolSession<TunnelingCore> {
  readonly label = "gid";
  /** The identity of the nats-server that this socket leads to. The fields are "" until its INFO arrives. */
  serverId = "";
  serverName = "";
  version = "";
  /** The text of the -ERR with which the peer closed the connection, or null if it sent none. */
  peerError: string | null = null;
  /** The connection's other socket, or null while there is none. */
  abstract readonly opposite: TunnelSession | null;
  /** The backpressure limit. The opposite socket is paused while this socket has more pending bytes than
   *  this, not counting its WAN queue. */
  abstract readonly unsortedBytesMax: number;
  readonly #unknown: SeenNames;

  constructor(
    connection: Connection,
    tunnel: SocketCore,
    readonly side: Side,
  ) {
    super(connection, tunnel.options, tunnel.core, GATEWAY);
    this.#unknown = tunnel.unknown;
  }

  /** Whether traffic from the opposite socket may be written to this socket now. */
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
    for (let copied = 0; copied > 0 ? this.reads : this.readsNext();) {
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

  /** Does nothing, because a tunnel generates no replies of its own, and `awaitsRoom` already limits what it
   *  forwards. */
  override enforcePendingMax(): void {}

  /** When the connection will be closed as stale, unless the peer sends something first. */
  protected get silentAt(): Millis {
    return aliveAt(this, this.core.now()) + SILENT_MILLIS;
  }

  /** Returns the fields of the INFO that was just parsed. Closes the connection and returns null if the INFO
   *  is malformed, or if it is the first INFO and has an unknown command. A first INFO cannot simply be
   *  dropped, because a nats-server would then take the peer's name from the next one. */
  readInfo(which: "first" | "later"): Fields | null {
    const fields = this.readDocument(READERS.INFO);
    if (fields === null) return null;
    this.logUnknown("INFO", fields);
    if (which === "later" || !isUnknownCommand(fields)) return fields;
    this.closeForFault("verb-unknown");
    return null;
  }

  /** Logs the parts of the line that will not be forwarded. Each part is logged only once. */
  logUnknown(verb: JsonVerb, fields: Fields): void {
    for (const part of unknownParts(verb, fields)) this.#unknown.note(part, this.name, this.core.now());
  }

  /** Closes the connection because the peer has sent an -ERR. */
  protected closeForError(): void {
    const text = this.errorText.replace(/^'(.*)'$/, "$1");
    this.peerError = text;
    this.lastError = text;
    this.close(reasonOfError(text) ?? "Client Closed");
  }
}
