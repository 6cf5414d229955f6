// The shape of /routez.

import type { ConnectionFields, RemoteFields, ResponseHead, SubjectFields, WireFields } from "./parts.ts";

export interface Routez extends ResponseHead {
  readonly server_name: string;
  readonly num_routes: number;
  readonly routes: readonly RouteConnection[];
  readonly remotes?: readonly RouteRemoteInfo[];
}

export interface RouteConnection extends ConnectionFields, WireFields, SubjectFields {
  readonly rid: number;
  readonly remote_id: string;
  readonly remote_name: string;
  readonly did_solicit: boolean;
  readonly is_configured: boolean;
  readonly pending_size: number;
  readonly compression: string;
  readonly account?: string;
  readonly version?: string;
  readonly dropped?: number;
}

/** A configured or discovered server that this server dials. */
export interface RouteRemoteInfo
  extends Pick<RemoteFields, "reason" | "down_since" | "last_error" | "next_attempt"> {
  readonly url: string;
  readonly configured: boolean;
  readonly state: "waiting" | "dialing" | "connected" | "joined" | "itself";
}
