// Derives the names, ports and paths of one pair of sidecars from the file that all pairs share. The pair's
// accounts are selected later, in appliance/secrets/credentials.ts, because a folder may define them.
// Several gateway boxes on one host share a file in the same way, and use the same letters.

import { FIRST_PAIR, fileInPair, nameInPair } from "../../lib/pair-name.ts";
import { clientPort } from "../blocks/clients.ts";
import type { Settings } from "../blocks/config.ts";
import { ALL_OTHERS, type RemoteSettings } from "../blocks/gateway-remotes.ts";
import type { OperatorConfiguration } from "../blocks/operator.ts";
import { isClusteredBox, portInPair } from "../blocks/pairs.ts";

/** Returns the settings as `pair` uses them. They must have passed checkPairs(). */
export function withOwnPair(settings: Settings, pair: string): Settings {
  if (pair === FIRST_PAIR) return settings;
  const { server_name, admin, pid_file, log_file, http, https, http_port, https_port } = settings;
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
    ...(isClusteredBox(settings) ? listenersOfBox(settings, pair) : gatewayOfPair(settings, pair)),
  };
}

/** Gives a further box its own directory of JWTs, because a resolver assumes it is the only writer. */
export function withOwnResolver(operator: OperatorConfiguration | null, settings: Settings, pair: string) {
  if (operator === null || operator.directory === null || !isClusteredBox(settings)) return operator;
  // With a trailing slash, the new directory would lie inside that of the first box.
  const dir = fileInPair(operator.directory.dir.replace(/(?<=[^/])\/+$/, ""), pair);
  return { ...operator, directory: { ...operator.directory, dir } };
}

/** All boxes belong to one cluster and one region, so the URLs that they dial stay as they are. */
function listenersOfBox(settings: Settings, box: string): Partial<Settings> {
  const { listen, client_advertise, cluster, gateway, leafnodes, websocket } = settings;
  return {
    port: portInPair(clientPort(settings)!, box),
    listen: listen && addressInPair(listen, box),
    client_advertise: client_advertise && addressInPair(client_advertise, box),
    cluster: cluster && listenerInPair(cluster, box),
    gateway: gateway && listenerInPair(gateway, box),
    leafnodes: leafnodes && listenerInPair(leafnodes, box),
    websocket: websocket && listenerInPair(websocket, box),
  };
}

function gatewayOfPair(settings: Settings, pair: string): Partial<Settings> {
  const gateway = settings.gateway!;
  const gateways = gateway.gateways?.map((entry) => entryInPair(entry, pair));
  return { gateway: { ...listenerInPair(gateway, pair), name: nameInPair(gateway.name!, pair), gateways } };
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

interface Address {
  readonly port?: number | null | undefined;
}

interface Listener extends Address {
  readonly listen?: Address | undefined;
  readonly advertise?: Address | undefined;
}

function listenerInPair<T extends Listener>(block: T, pair: string): T {
  const { listen, advertise } = block;
  return {
    ...addressInPair(block, pair),
    listen: listen && addressInPair(listen, pair),
    advertise: advertise && addressInPair(advertise, pair),
  };
}

function addressInPair<T extends Address>(address: T, pair: string): T {
  return { ...address, port: address.port && portInPair(address.port, pair) };
}
