// Leaf node options of the core, made from the configuration.

import { readFileSync } from "node:fs";
import { parseCredentials } from "../accounts/credentials.ts";
import type { LeafRemoteConfiguration } from "../config/blocks/leaf-remotes.ts";
import type { LeafListenerConfiguration } from "../config/blocks/leafnodes.ts";
import type { Configuration } from "../config/config.ts";
import type { AdvertisedAddress, BoundAddress } from "../config/schema/address.ts";
import type { Log } from "../lib/log.ts";
import { urlKey } from "../sessions/gateway/options.ts";
import {
  type LeafCredentials,
  type LeafListenOptions,
  type LeafOptions,
  type LeafRemoteOptions,
  loginCluster,
} from "../sessions/leaf/options.ts";
import type { Identity } from "./build.ts";

/** Maximum line length for servers as a multiple of that for clients. Source: leafnode.md §1. */
const CONTROL_LINE_FACTOR = 16;

/** The ports in use; ignored for listeners that do not exist. */
interface LeafPorts {
  readonly leaf: number;
  readonly webSocket: number;
}

/** Null if leaf nodes are neither accepted nor dialed. Reads the .creds files of enabled remotes: throws an
 *  Error that names a file that cannot be read or has no credentials. */
export function leafOptions(
  configuration: Configuration,
  identity: Identity,
  ports: LeafPorts,
): LeafOptions | null {
  const { leaf, client, gateway } = configuration;
  if (leaf === null || (leaf.listener === null && leaf.remotes.length === 0)) return null;
  return {
    identity: {
      ...identity,
      cluster: configuration.clusterName ?? identity.serverName,
      ...(gateway === null ? {} : { loginCluster: loginCluster(gateway.name, identity.serverName) }),
      maxPayload: client.maxPayload,
    },
    limits: {
      pingMillis: client.pingMillis,
      pingMax: client.pingMax,
      pendingMax: leaf.pendingMax,
      link: leaf.link,
      maxControlLine: CONTROL_LINE_FACTOR * client.maxControlLine,
    },
    stream: leaf.stream,
    listen: leaf.listener && listenOptions(leaf.listener, configuration.webSocket, ports),
    remotes: leaf.remotes.map(remoteOptions),
  };
}

function listenOptions(
  listener: LeafListenerConfiguration,
  webSocket: Configuration["webSocket"],
  ports: LeafPorts,
): LeafListenOptions {
  const { listen, advertise, tls, noAdvertise, ...rest } = listener;
  const { host, port } = reachable({ listen, advertise }, ports.leaf);
  const isTold = !noAdvertise && webSocket !== null;
  return {
    ...rest,
    host,
    port,
    urls: noAdvertise ? [] : urlsOf({ host, port }),
    webSocketUrls: isTold ? urlsOf(reachable(webSocket, ports.webSocket)) : [],
    tlsRequired: tls !== null,
    tlsVerify: tls?.verify ?? false,
    handshakeFirst: tls?.handshakeFirst ?? false,
    verifyAndMap: tls?.verifyAndMap ?? false,
  };
}

interface Advertised {
  readonly listen: BoundAddress;
  readonly advertise: AdvertisedAddress | null;
}

function reachable({ listen, advertise }: Advertised, port: number): BoundAddress {
  return { host: advertise?.host ?? listen.host, port: advertise?.port ?? port };
}

/** Unspecified addresses are not announced, since a leaf node would dial itself; it keeps the URL it has. */
function urlsOf(address: BoundAddress): string[] {
  return address.host === "0.0.0.0" || address.host === "::" ? [] : [urlKey(address)];
}

function remoteOptions(remote: LeafRemoteConfiguration, index: number): LeafRemoteOptions {
  const { credentialsFile, tls, proxyTls: _, ...rest } = remote;
  return {
    ...rest,
    ...(credentialsFile === null ? {} : { credentialsFile }),
    index,
    credentials: credentialsFile === null || rest.disabled ? null : readCredentials(credentialsFile),
    tlsRequired: tls !== null || rest.urls.some(({ scheme }) => scheme === "tls" || scheme === "wss"),
    handshakeFirst: tls?.handshakeFirst ?? false,
  };
}

/** The same remote with the current content of its credentials file, which may be renewed while the server
 *  runs. If the file is unusable, logs a warning and keeps the previous credentials. */
export function withFreshCredentials(remote: LeafRemoteOptions, log: Log): LeafRemoteOptions {
  const { credentialsFile = null } = remote;
  if (credentialsFile === null) return remote;
  try {
    return { ...remote, credentials: readCredentials(credentialsFile) };
  } catch (error) {
    log.warn(`${(error as Error).message}; the previous credentials stay in use`);
    return remote;
  }
}

function readCredentials(file: string): LeafCredentials {
  const credentials = parseCredentials(readFileSync(file, "utf8"));
  if (credentials !== null) return credentials;
  throw new Error(`${file}: not a .creds file with a user JWT and its seed`);
}
