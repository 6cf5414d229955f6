// What most parts use of their tunnel. A part that needs more extends it.

import type { TunnelHost } from "./host.ts";
import type { TunnelOptions } from "./options.ts";

export interface TunnelContext {
  readonly host: TunnelHost;
  /** The current options; a reload replaces them. */
  readonly options: TunnelOptions;
}
