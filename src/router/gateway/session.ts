// The base class of inbound and outbound gateway sessions. It holds what the peer has said about itself.

import { reasonOfError } from "../../connection/session/close.ts";
import { ProtocolSession } from "../../connection/session/protocol-session.ts";
import { type GatewayInfo, gatewayInfo } from "../../protocol/documents.ts";

/** A peer's identity and capabilities. They come from its first INFO, and later INFOs do not change them. */
type PeerInfo = Readonly<Omit<GatewayInfo, "urls">>;

const UNIDENTIFIED = peerInfoOf(gatewayInfo(new Map()));

export abstract class GatewaySession extends ProtocolSession {
  readonly label = "gid";
  #peer = UNIDENTIFIED;

  /** The remote's gateway name. */
  abstract get gateway(): string;

  /** Until the peer has identified itself, its names are empty and it has no capabilities. */
  get peer(): PeerInfo {
    return this.#peer;
  }

  get serverId(): string {
    return this.#peer.serverId;
  }

  get serverName(): string {
    return this.#peer.serverName;
  }

  get version(): string {
    return this.#peer.version;
  }

  /** Called by the handshake when it has accepted the peer's first INFO. */
  identified(info: GatewayInfo): void {
    this.#peer = peerInfoOf(info);
  }

  /** Handles the -ERR in the frame. */
  protected refusedByPeer(): void {
    this.lastError = this.errorText;
    this.refuse(reasonOfError(this.lastError) ?? "Client Closed", `Gateway Error ${this.lastError}`, null);
  }
}

/** Leaves out the URLs, because they change. remotes.ts keeps them, and limits their number. */
function peerInfoOf({ urls: _, ...peer }: GatewayInfo): PeerInfo {
  return peer;
}
