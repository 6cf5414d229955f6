// The core of a server that is either a router or a tunnel.

import type { Core } from "./router-core.ts";
import type { TunnelCore } from "./tunnel-core.ts";

/** Code that takes it can use only what both cores have, until it asks `isTunnel`. */
export type AnyCore = Core | TunnelCore;
