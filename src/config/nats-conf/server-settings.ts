// The settings that a tunnel takes over from its nats-server. They are plain data, which a snapshot can keep.

import type { Loaded } from "../read/read.ts";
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

/** Every load with the option `tunnel` returns this. */
export interface LoadedTunnel extends Loaded {
  readonly serverSettings: ServerSettings;
  /** Whether all of them are from the current nats.conf, because the nats-server has just started. */
  readonly isOfNewServer: boolean;
}
