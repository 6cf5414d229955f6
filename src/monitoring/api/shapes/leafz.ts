// The shape of /leafz.

import type {
  ConnectionFields,
  PendingFields,
  RemoteFields,
  ResponseHead,
  SubjectFields,
  TcpFields,
  TrafficClassFields,
  WireFields,
} from "./parts.ts";

export interface Leafz extends ResponseHead {
  readonly leafnodes: number;
  readonly total?: number;
  readonly leafs: readonly Leaf[];
  readonly remotes: readonly LeafRemoteInfo[];
  readonly remotes_total?: number;
}

export interface Leaf
  extends ConnectionFields,
    PendingFields,
    TcpFields,
    WireFields,
    TrafficClassFields,
    SubjectFields,
    LeafPeer {
  readonly id: number;
  readonly name: string;
  /** As in nats-server, the role of this server: true if the peer is the hub. */
  readonly is_spoke: boolean;
  readonly is_isolated?: boolean;
  readonly account: string;
  readonly compression?: string;
  readonly websocket?: boolean;
  readonly dropped: number;
  readonly dropped_too_large: number;
  readonly refused: number;
  readonly loops: number;
  readonly last_error?: string;
}

/** The identity of the peer, and how the connection was made. */
export interface LeafPeer {
  readonly solicited: boolean;
  /** The index of its entry in `remotes`; absent for an accepted connection. */
  readonly remote?: number;
  readonly url?: string;
  readonly remote_id?: string;
  readonly version?: string;
  readonly remote_cluster?: string;
  readonly remote_account?: string;
  readonly authorized_user?: string;
}

/** A leaf node remote that the server dials, as hub or spoke. */
export interface LeafRemoteInfo extends RemoteFields {
  readonly remote: number;
  readonly name: string;
  readonly is_spoke: boolean;
  readonly account: string;
  readonly attempts: number;
  readonly loops: number;
  /** The name of the peer's cluster, or of the peer if it has none; absent before the first connection. */
  readonly remote_cluster?: string;
  readonly resumptions?: number;
  readonly last_url?: string;
}
