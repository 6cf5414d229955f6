// The shape of /explainz. docs/reference/endpoints.md describes its parameters and reasons.

import type { ResponseHead } from "./parts.ts";
import type { Problem } from "./servers.ts";

export interface Explainz extends ResponseHead, ExplainedSubject {
  readonly account: string;
  readonly subject: string;
  readonly from: "client" | "leaf" | "gateway" | "route";
  readonly size: number;
  /** The leaf node or hub that sends the message; absent if none is connected. */
  readonly leaf?: string;
  /** If this server is a standby: the name of the active server. */
  readonly standby_of?: string;
  readonly reply?: ExplainedReply;
  /** The problems of this account, and of the `inspect` remote, which reads the cluster's imports. */
  readonly problems?: readonly Problem[];
  /** The cluster's imports that prevent the subject from crossing regions in this account. */
  readonly blocked_by?: readonly BlockingImport[];
  /** The number of copies that are sent, and their total size before compression and TLS. */
  readonly receivers: number;
  readonly bytes: number;
}

export interface BlockingImport {
  readonly type: "stream" | "service";
  /** The exporting account, by its local name if it has one. */
  readonly account: string;
  readonly subject: string;
}

export interface ExplainedReply {
  readonly subject: string;
  /** Whether the subject gets a gateway reply prefix; `why` gives the reason. */
  readonly mapped: boolean;
  readonly why: string;
  /** The regions for which the reply subject is tagged, so that the response can pass an allow list. */
  readonly tagged?: readonly string[];
}

/** The receivers of one subject in one account. */
export interface ExplainedSubject {
  /** For a message from a gateway: the regions from which this server does not accept it. */
  readonly denied?: readonly DeniedRegion[];
  /** Only for a tunnel: the regions from which the message passes to the cluster. */
  readonly passed_from?: readonly string[];
  /** The subject mapping that applies, and each new subject with its receivers. */
  readonly mapping?: { readonly by: string; readonly to: readonly MappedReceivers[] };
  readonly clients?: readonly ExplainedReceiver[];
  readonly clients_total?: number;
  readonly queues?: readonly ExplainedQueue[];
  readonly routes?: readonly ExplainedReceiver[];
  readonly leafs?: readonly ExplainedReceiver[];
  readonly gateways?: readonly ExplainedRegion[];
  /** The receivers in accounts that import the subject. */
  readonly imported_clients?: readonly ExplainedReceiver[];
  readonly imported_leafs?: readonly ExplainedReceiver[];
  /** The imported services that would answer. */
  readonly services?: readonly ServiceReceivers[];
  /** Present if the subject is the reply subject of a request to an imported service. */
  readonly answers?: string;
  /** Why the explanation stops here. */
  readonly ends?: string;
}

export interface DeniedRegion {
  readonly name: string;
  readonly rule: string;
}

export interface MappedReceivers extends ExplainedSubject {
  readonly subject: string;
  readonly percent: number;
}

export interface ServiceReceivers extends ExplainedSubject {
  readonly account: string;
  readonly subject: string;
  readonly by: string;
}

/** A client (`cid`), a leaf node (`lid`) or another server of the cluster (`rid`). */
export interface ExplainedReceiver {
  readonly cid?: number;
  readonly lid?: number;
  readonly rid?: number;
  readonly name?: string;
  readonly user?: string;
  readonly sid?: string;
  readonly is_spoke?: boolean;
  /** The subscriptions that match. */
  readonly by?: string | readonly string[];
  /** The size of the message as it would be delivered. */
  readonly bytes?: number;
  /** True if the receiver's send buffer is full. */
  readonly slow?: boolean;
  /** For a server in a queue group, the number of members on that server. */
  readonly weight?: number;
  /** Why a leaf node with interest does not get the message. */
  readonly refused?: string;
  /** For a receiver in an importing account, that account and the message's subject in it. */
  readonly account?: string;
  readonly subject?: string;
}

export interface ExplainedQueue {
  readonly queue: string;
  readonly bytes: number;
  readonly members?: readonly ExplainedReceiver[];
  readonly members_total?: number;
  readonly routes?: readonly ExplainedReceiver[];
  readonly leafs?: readonly ExplainedReceiver[];
  /** How a member is selected. */
  readonly chosen: string;
}

export interface ExplainedRegion {
  readonly name: string;
  readonly sends: boolean;
  /** A stable key for tools; `says` is the same reason as text for people. */
  readonly reason: string;
  readonly says: string;
  readonly state?: string;
  /** Why that region's connection to its cluster is down, as the region reports it. */
  readonly code?: string;
  readonly gid?: number;
  readonly mode?: string;
  readonly by?: readonly string[];
  readonly queues?: readonly string[];
  readonly rule?: string;
  /** Only for a tunnel: the traffic class in which the message waits if the link is congested. */
  readonly traffic_class?: string;
  readonly bytes?: number;
  /** The cost of a million such messages; absent if the link has no price. */
  readonly cost_per_million?: number;
  readonly slow?: boolean;
}
