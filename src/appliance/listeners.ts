// Opens the listeners for NATS connections at the start, and changes them at a reload.

import { isDeepStrictEqual } from "node:util";
import type { Configuration } from "../config/blocks/config.ts";
import type { GatewayConfiguration } from "../config/blocks/gateway.ts";
import type { Ports } from "../config/running.ts";
import { type BoundAddress, formatAddress } from "../config/schema/address.ts";
import { urlKey } from "../connection/gateway/options.ts";
import type { Driver } from "../connection/net/driver.ts";
import type { StagedListener } from "../connection/net/listener-set.ts";
import { listenerTls, type TlsSettings } from "../connection/tls/settings.ts";
import type { Log } from "../lib/log.ts";
import { Stage } from "../lib/staged.ts";
import { announcedAddress } from "./announced-addresses.ts";
import type { TlsContexts } from "./secrets/tls-contexts.ts";

/** The listeners' names in log lines. */
const LOG_NAMES = {
  gateway: "gateway",
  leaf: "leafnode",
  route: "route",
  webSocket: "websocket",
  client: "client",
} as const;

type ListenerName = keyof typeof LOG_NAMES;

const KINDS = Object.keys(LOG_NAMES) as ListenerName[];

const NO_PORTS: Ports = { client: 0, gateway: 0, leaf: 0, route: 0, webSocket: 0 };

export class Listeners {
  #ports = NO_PORTS;
  /** The configuration of the open listeners; null before the start. */
  #opened: Configuration | null = null;

  constructor(
    private readonly driver: Driver,
    private readonly log: Log,
  ) {}

  /** The ports in use, including those that the operating system chose. */
  get ports(): Ports {
    return this.#ports;
  }

  /** Opens the new listeners. The returned `use` closes the listeners that are no longer configured, and
   *  updates `ports`. If a listener cannot be opened, closes the new ones again and throws an Error that
   *  names it. */
  stage(next: Configuration, tls: TlsContexts): { ports: Ports; use(): void; drop(): void } {
    const stage = new Stage();
    const ports = { ...NO_PORTS };
    try {
      for (const kind of KINDS) ports[kind] = this.#stage(stage, kind, next, tls) ?? 0;
      const { listen, tunnel } = next.gateway ?? {};
      stage.add(
        this.driver.tunnelPorts.stage(
          listen?.host ?? "",
          tunnel?.ports ?? new Map(),
          listenerTls(tlsSettings(next, tls), "gateway"),
        ),
      );
    } catch (error) {
      stage.drop();
      throw error;
    }
    const use = (): void => {
      stage.use();
      for (const kind of KINDS)
        if (addressOf(kind, next) === null)
          this.driver.listeners.stop(kind === "webSocket" ? "websocket" : kind);
      this.#logNew(next, ports);
      this.#ports = ports;
      this.#opened = next;
    };
    return { ports, use, drop: () => stage.drop() };
  }

  /** Returns the port; undefined if the listener is not configured. */
  #stage(stage: Stage, kind: ListenerName, next: Configuration, tls: TlsContexts): number | undefined {
    const address = addressOf(kind, next);
    if (address === null) return undefined;
    if (kind === "webSocket") {
      const { tls: _, ...rest } = next.webSocket!;
      const options = { ...rest, ...address, tls: tls.webSocket };
      return stage.add(openNamed(kind, () => this.driver.listeners.stageWebSocket(options))).port;
    }
    if (this.#isAt(kind, address)) return this.#ports[kind];
    const { host, port } = address;
    return stage.add(openNamed(kind, () => this.driver.listeners.stage(kind, host, port))).port;
  }

  #isAt(kind: ListenerName, { host, port }: BoundAddress): boolean {
    const at = this.#opened && addressOf(kind, this.#opened);
    return at !== null && at.host === host && at.port === port;
  }

  /** Logs each listener that is new or has moved. */
  #logNew(next: Configuration, ports: Ports): void {
    for (const kind of KINDS) {
      const address = addressOf(kind, next);
      if (address === null || this.#isAt(kind, address)) continue;
      const scheme = kind === "webSocket" ? (next.webSocket!.tls === null ? "ws://" : "wss://") : "";
      const who = kind === "webSocket" ? "websocket clients" : `${LOG_NAMES[kind]} connections`;
      if (kind === "gateway") this.#logGateway(next.gateway!, ports.gateway);
      this.log.info(`Listening for ${who} on ${scheme}${address.host}:${ports[kind]}`);
    }
    for (const [region, port] of next.gateway?.tunnel?.ports ?? []) {
      const address = `${next.gateway!.listen.host}:${port}`;
      if (this.#opened?.gateway?.tunnel?.ports.get(region) !== port)
        this.log.info(`Listening for this cluster's connections to "${region}" on ${address}`);
    }
    const { tls, hasListener } = next.client;
    if (tls === null || !hasListener || isDeepStrictEqual(tls, this.#opened?.client.tls)) return;
    this.log.info(`TLS ${tls.allowClear ? "available" : "required"} for client connections`);
    if (tls.handshakeFirst !== true) return;
    this.log.warn('Clients that are not using "TLS Handshake First" option will fail to connect');
  }

  #logGateway({ name, listen, advertise, tunnel }: GatewayConfiguration, port: number): void {
    const address = announcedAddress({ listen: { ...listen, port }, advertise });
    this.log.info(`Gateway name is ${name}`);
    this.log.info(`Address for gateway "${name}" is ${formatAddress(address)}`);
    if (tunnel === null) return;
    const servers = tunnel.clusterUrls.map(urlKey).join(", ");
    this.log.info(`Tunnel for the nats-servers at ${servers}, with system account "${tunnel.systemAccount}"`);
  }
}

/** Combines the TLS contexts with the options that say when each listener starts a handshake. */
export function tlsSettings({ client, leaf }: Configuration, contexts: TlsContexts): TlsSettings {
  const { clients, routes, gateways, remotes, leafs, hubs, proxies } = contexts;
  return {
    clients: {
      context: clients,
      handshakeFirst: client.tls?.handshakeFirst ?? false,
      allowClear: client.tls?.allowClear ?? false,
      handshakesPerSecondMax: client.tls?.handshakesPerSecondMax ?? null,
    },
    routes,
    gateways,
    remotes,
    leafs: {
      context: leafs,
      handshakeFirst: leaf?.listener?.tls?.handshakeFirst ?? false,
      handshakesPerSecondMax: leaf?.listener?.tls?.handshakesPerSecondMax ?? null,
      remotes: hubs,
      proxies,
    },
  };
}

function addressOf(kind: ListenerName, configuration: Configuration): BoundAddress | null {
  const { client, cluster, gateway, leaf, webSocket } = configuration;
  if (kind === "client") return client.hasListener ? client.listen : null;
  if (kind === "gateway") return gateway?.listen ?? null;
  if (kind === "leaf") return leaf?.listener?.listen ?? null;
  if (kind === "route") return cluster?.listen ?? null;
  return webSocket?.listen ?? null;
}

/** Opens a listener, and adds its kind to the error message if that fails. */
function openNamed(kind: ListenerName, open: () => StagedListener): StagedListener {
  try {
    return open();
  } catch (error) {
    throw new Error(`Error listening for ${LOG_NAMES[kind]} connections: ${(error as Error).message}`);
  }
}
