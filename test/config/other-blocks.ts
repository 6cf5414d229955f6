// Makes tsc check that each key that a block reads from another block exists. Otherwise it would accept an
// optional key that was renamed, which would then always read as absent.

import type { Settings } from "../../src/config/blocks/config.ts";
import type { GatewayEntries } from "../../src/config/blocks/gateway-remotes.ts";
import type { OtherBlocks } from "../../src/config/blocks/other-blocks.ts";
import type { TrafficSettings } from "../../src/config/blocks/traffic.ts";
import type { UserSettings } from "../../src/config/blocks/users.ts";

/** The type with every key present, at all depths. */
type Complete<T> = T extends readonly (infer Item)[]
  ? Complete<Item>[]
  : T extends object
    ? { [Key in keyof T]-?: Complete<Exclude<T[Key], undefined>> }
    : T;

declare const settings: Complete<Settings>;

settings satisfies Complete<OtherBlocks>;
settings satisfies Complete<UserSettings>;
settings satisfies Complete<TrafficSettings>;
settings.gateway satisfies Complete<GatewayEntries>;
