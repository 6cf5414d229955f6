// Describes the settings that a tunnel takes from its nats-server. They are plain data, so they can be saved
// in a snapshot.

import type { Loaded } from "../read/read.ts";
import type { ConfMap, ConfValue } from "./tree.ts";

/** All that a tunnel takes from nats.conf, with its variables and includes resolved. */
export interface ServerSettings {
  readonly gateway: ConfMap;
  readonly serverName: string;
  readonly writeDeadline: ConfValue | undefined;
  readonly systemAccount: string;
  /** The ports on which the nats-server listens, except for its gateway port. */
  readonly serverPorts: readonly number[];
  readonly accountNames: readonly string[] | null;
  /** The paths of nats.conf and of its includes. */
  readonly files: readonly string[];
}

/** The result of loading a configuration with the `tunnel` option. */
export interface LoadedTunnel extends Loaded {
  readonly serverSettings: ServerSettings;
  /** Whether the nats-server has just started, so that all settings come from the current nats.conf. */
  readonly isOfNewServer: boolean;
}
