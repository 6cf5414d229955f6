// The core of a server that is either a router or a tunnel.

import { Core } from "./core.ts";
import type { CoreOptions, Environment } from "./options.ts";
import { TunnelCore } from "./tunnel-core.ts";

/** Code that takes it can use only what both cores have, until it asks `isTunnel`. */
export type AnyCore = Core | TunnelCore;

export function createCore(options: CoreOptions, world: Environment): AnyCore {
  return options.tunnel ? new TunnelCore(options, world) : new Core(options, world);
}
