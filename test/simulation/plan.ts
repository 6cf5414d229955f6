// Description of a simulated world: places, links between them, load and faults.

import type { Millis } from "../../src/lib/clock.ts";
import type { Habits } from "./workload.ts";

export interface RegionPlan {
  readonly name: string;
  /** isthmus: the appliance. iom: a modelled nats-server with gateways, 2.9 or later; old: before 2.9. leaf:
   *  a modelled nats-server with leaf node links only. */
  readonly kind: "isthmus" | "iom" | "old" | "leaf";
  readonly accounts: readonly string[];
  /** For an isthmus: false if it has leaf node links only. */
  readonly gateway?: boolean;
  /** Cluster name announced to leaf nodes, may be ""; default: the region's name. */
  readonly cluster?: string;
}

/** Leaf node links between two places, one per account. */
export interface LinkPlan {
  readonly spoke: string;
  readonly hub: string;
  readonly accounts: readonly string[];
  /** The end that dials; default: the spoke. */
  readonly dialer?: "hub" | "spoke";
  /** The end that does not forward interest of other leaf nodes; the dialer requests this from an
   *  acceptor. */
  readonly isolated?: "dialer" | "acceptor";
}

export interface Plan extends Habits {
  readonly seed: number;
  /** All regions with gateways are connected with each other. */
  readonly regions: readonly RegionPlan[];
  readonly links?: readonly LinkPlan[];
  /** Compression setting of appliances; models do not support compression, so links to them use none. */
  readonly compression?: "off" | "s2_auto" | "s2_fast";
  /** The links form a loop: traffic is counted but not checked. */
  readonly ring?: boolean;
  /** Whether appliances use the fast path. */
  readonly fastPath: boolean;
  /** Whether gateway connections between appliances are resumable links that survive them. */
  readonly resumable?: boolean;
  /** links: only faults between regions. */
  readonly faults: boolean | "links";
  /** Duration of the load without faults, in milliseconds; it follows the period with faults. */
  readonly calmMillis: Millis;
  readonly faultMillis: Millis;
  /** Number of users per account and region. */
  readonly users: number;
  /** Number of subjects without interest after which an appliance, or a model of the old kind, switches an
   *  account to interest-only mode; 0 for an appliance: at once. */
  readonly isthmusThreshold: number;
  readonly modelThreshold: number;
}

/** The server name in handshakes. */
export const serverName = (place: string): string => `${place}1`;
