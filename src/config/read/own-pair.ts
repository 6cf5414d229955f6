// Derives the names, ports and paths of one pair of sidecars from the file that all pairs share. The pair's
// accounts are selected later, in appliance/secrets/credentials.ts, because a folder may define them.

import { FIRST_PAIR, fileInPair, nameInPair } from "../../lib/pair-name.ts";
import type { Settings } from "../blocks/config.ts";
import { ALL_OTHERS, type RemoteSettings } from "../blocks/gateway-remotes.ts";
import { portInPair } from "../blocks/pairs.ts";

/** Returns the settings as `pair` uses them. They must have passed checkPairs(). */
export function withOwnPair(settings: Settings, pair: string): Settings {
  if (pair === FIRST_PAIR) return settings;
  const { server_name, admin, pid_file, log_file, http, https, http_port, https_port } = settings;
  const gateway = settings.gateway!;
  return {
    ...settings,
    server_name: server_name && nameInPair(server_name, pair),
    admin: admin && fileInPair(admin, pair),
    pid_file: pid_file && fileInPair(pid_file, pair),
    log_file: log_file && fileInPair(log_file, pair),
    http: http && addressInPair(http, pair),
    https: https && addressInPair(https, pair),
    http_port: http_port && portInPair(http_port, pair),
    https_port: https_port && portInPair(https_port, pair),
    gateway: {
      ...addressInPair(gateway, pair),
      name: nameInPair(gateway.name!, pair),
      listen: gateway.listen && addressInPair(gateway.listen, pair),
      advertise: gateway.advertise && addressInPair(gateway.advertise, pair),
      gateways: gateway.gateways?.map((entry) => entryInPair(entry, pair)),
    },
  };
}

function entryInPair(entry: RemoteSettings, pair: string): RemoteSettings {
  if (entry.name === ALL_OTHERS || entry.undivided) return entry;
  return {
    ...entry,
    name: nameInPair(entry.name!, pair),
    url: entry.url && addressInPair(entry.url, pair),
    urls: entry.urls?.map((url) => addressInPair(url, pair)),
  };
}

function addressInPair<T extends { readonly port: number | null }>(address: T, pair: string): T {
  return { ...address, port: address.port && portInPair(address.port, pair) };
}
