// What gateways and tunnels give the network driver to open a connection to a region.

import type { Outage } from "../dialing/outage.ts";
import type { ServerUrl } from "../dialing/server-url.ts";

export interface DialRequest {
  readonly remote: string;
  readonly outage: Outage;
  readonly url: ServerUrl;
  /** The host name for certificate verification. */
  readonly tlsName: string;
}
