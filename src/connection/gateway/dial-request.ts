// The requests with which a router or a tunnel asks the network driver to dial a region, or to open a
// loopback listener for a region.

import type { Outage } from "../dialing/outage.ts";
import type { ServerUrl } from "../dialing/server-url.ts";

export interface DialRequest {
  readonly remote: string;
  readonly outage: Outage;
  readonly url: ServerUrl;
  /** The host name for certificate verification. */
  readonly tlsName: string;
}

/** The loopback address at which the co-located nats-server dials one region. */
export interface LoopbackListener {
  readonly host: string;
  readonly port: number;
  /** The region's host names, which the listener's certificate must include. A nats-server that dials an IP
   *  address verifies the certificate against the first host name that it learned for the region. Source:
   *  gateway.md §6. */
  readonly names: readonly string[];
  /** The name of the local cluster, which selects the TLS settings for the loopback hop. */
  readonly cluster: string;
}
