// The settings that a tunnel takes over from its nats-server. They are plain data, which a snapshot can keep.

import type { ConfMap, ConfValue } from "./tree.ts";

/** All that a tunnel takes from nats.conf, with its variables and includes resolved. */
export interface ServerSettings {
  readonly gateway: ConfMap;
  readonly serverName: string;
  readonly writeDeadline: ConfValue | undefined;
  readonly systemAccount: string;
  readonly routePorts: readonly number[];
  readonly accountNames: readonly string[] | null;
  /** The paths of nats.conf and of its includes. */
  readonly files: readonly string[];
}

/** How a tunnel's configuration relates to nats.conf. */
export interface NatsConfInUse {
  readonly settings: ServerSettings;
  /** Whether all settings are from the current nats.conf, because the nats-server has just started. */
  readonly isNew: boolean;
  /** The keys whose edits wait for the next restart of the nats-server, such as `gateway.authorization`. */
  readonly waitingKeys: readonly string[];
}
