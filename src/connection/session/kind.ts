// Enumerates the kinds of connections, message sources and interest holders, as small integers.

export const Kind = {
  Client: 0,
  /** A remote gateway that connected to this server: it sends messages and receives interest. */
  GatewayInbound: 1,
  /** A remote gateway to which this server connected: it receives messages and sends interest. */
  GatewayOutbound: 2,
  /** A leaf node connection. The session knows which side is the hub. */
  Leaf: 3,
  /** Another server of this cluster. */
  Route: 4,
} as const;

export type Kind = (typeof Kind)[keyof typeof Kind];

/** The name of each kind of connection in the log. */
export const KIND_WORDS = {
  [Kind.Client]: "client",
  [Kind.GatewayInbound]: "gateway",
  [Kind.GatewayOutbound]: "gateway",
  [Kind.Leaf]: "leaf",
  [Kind.Route]: "route",
} as const;

/** The kind of source for which the receivers of a message are looked up; see
 *  router/routing/receivers/resolve.ts. */
export const Source = {
  /** A client or leaf node of this server. */
  Local: 0,
  /** A remote cluster. */
  Gateway: 1,
  /** A routed reply addressed to this cluster (gateway.md §4.5). It goes to all local receivers, and to
   *  gateways with interest. Queue groups get it too, although the message lists no queue group. */
  PrefixedResponse: 2,
  /** Another server of this cluster. */
  Route: 3,
} as const;

export type Source = (typeof Source)[keyof typeof Source];

/** The kinds of row in the interest store, according to who holds the interest. */
export const InterestKind = {
  Client: 0,
  Gateway: 1,
  /** A leaf node connection on which this server is the hub. */
  Spoke: 2,
  /** A leaf node connection on which this server is the spoke. */
  Hub: 3,
  /** A client's or spoke's interest in another account's subjects, through a stream import. */
  Import: 4,
  /** A hub's interest in another account's subjects, through a stream import. */
  HubImport: 5,
  /** Internal subscriptions of this server: for responses to imported requests, and for requests to the
   *  system account. */
  Internal: 6,
  /** The subjects to which a service import or a mapping applies. */
  Service: 7,
  /** The interest of clients and leaf nodes that are connected to another server of this cluster. */
  Route: 8,
} as const;

export type InterestKind = (typeof InterestKind)[keyof typeof InterestKind];
