// Recognizes a sidecar. No key says that a server is one, because the role follows from its connections.

import type { OtherBlocks } from "./other-blocks.ts";

/** Reports whether the server has gateways and is also the spoke of at least one hub. */
export function isSidecar({ gateway, leafnodes }: Pick<OtherBlocks, "gateway" | "leafnodes">): boolean {
  return gateway !== undefined && (leafnodes?.remotes ?? []).some(({ hub }) => !hub);
}
