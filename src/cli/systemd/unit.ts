// A nats-server's systemd unit, from which the tunnel's drop-ins and restrictions are derived.

import type { UnitProperties } from "./systemctl.ts";
import type { UnitSetting } from "./unit-syntax.ts";

export interface NatsUnit {
  /** The unit's name without ".service". */
  readonly name: string;
  readonly properties: UnitProperties;
  /** The settings in the unit's own files, excluding our drop-ins. */
  readonly settings: readonly UnitSetting[];
  /** The paths of the drop-ins that would override one of our settings. */
  readonly overriding: readonly string[];
}
