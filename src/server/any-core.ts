// The type for code that works with both a router's and a tunnel's core.

import type { Core } from "./router-core.ts";
import type { TunnelCore } from "./tunnel-core.ts";

/** Only the members that both cores share are available until `isTunnel` narrows the type. */
export type AnyCore = Core | TunnelCore;
