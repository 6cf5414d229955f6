// Declares the keys that all listeners share (addresses and PINGs), and computes the default login timeout.

import type { AdvertisedAddress, BoundAddress, ListenAddress } from "../schema/address.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import { count, duration, HOUR_MILLIS, host, listen, port } from "../schema/kinds.ts";
import { type Key, key } from "../schema/schema.ts";

const KEEPS_CONNECTIONS = { touches: "keeps existing connections open" };

/**
 * Returns a listener's keys. `what` is a plural noun for the peers that it accepts. If `portOptions` has no
 * default, the listener is disabled unless the file sets a port. `usualPort` and `otherwise` appear only in
 * the help text for `port`, as the conventional port and as what happens without a port.
 */
export function listenerKeys<const P extends { default?: number }>(
  what: string,
  portOptions: P,
  usualPort?: number,
  otherwise = "no listener",
) {
  const usually = usualPort === undefined ? "" : `, usually ${usualPort}`;
  const absent = portOptions.default === undefined ? ` (default: ${otherwise})` : "";
  return {
    host: key(host(), `Address to listen on for ${what} (default: ${LOOPBACK}).`, {
      aliases: ["net"],
      ...KEEPS_CONNECTIONS,
    }),
    port: key(port(), `Port to listen on for ${what}${usually}; -1 selects a free port${absent}.`, {
      ...portOptions,
      ...KEEPS_CONNECTIONS,
    }),
    listen: key(listen(), `host:port to listen on for ${what}, instead of host and port.`, KEEPS_CONNECTIONS),
    connection_rate: key(
      count("connections per second", { min: 1, max: 1_000_000 }),
      `Maximum number of new ${what} per second; others are closed (default: no limit).`,
    ),
  };
}

/**
 * Returns the keys of a listener whose address is announced to other servers. They learn it only when they
 * connect, and would keep dialing the old address after a reload. So, as in nats-server, a change needs a
 * restart.
 */
export function announcedListenerKeys<const P extends { default?: number }>(
  ...parameters: Parameters<typeof listenerKeys<P>>
) {
  const keys = listenerKeys(...parameters);
  const fixed = <K extends Key>(key: K) => ({ ...key, restart: true }) as const;
  return { ...keys, host: fixed(keys.host), port: fixed(keys.port), listen: fixed(keys.listen) };
}

/**
 * Returns the keys that override the top-level PING settings for one kind of connection. `connection` names
 * that kind, and `longest` is its maximum interval; both are for the help text.
 */
export function pingKeys(connection: string, longest?: string) {
  const atMost = longest === undefined ? "" : `, at most ${longest}`;
  return {
    ping_interval: key(
      duration({ min: 1, max: 24 * HOUR_MILLIS }),
      `Time between two PINGs on ${connection}${atMost} (default: ping_interval).`,
    ),
    ping_max: key(
      count("PINGs", { min: 1, max: 1_000 }),
      `Number of unanswered PINGs after which ${connection} is closed (default: ping_max).`,
    ),
  };
}

/**
 * The default host. nats-server listens on 0.0.0.0 by default. Isthmus accepts connections from other
 * machines only if a host is configured.
 */
export const LOOPBACK = "127.0.0.1";

export interface HostAndPort {
  readonly host?: string | undefined;
  readonly port?: number | undefined;
  readonly listen?: ListenAddress | undefined;
}

/** Returns the host from `listen` or `host`, or null if neither has one. */
export function writtenHost(block: HostAndPort): string | null {
  return block.listen?.host ?? block.host ?? null;
}

/** Returns the address to listen on. Without a port it returns null, which disables the listener. */
export function listenAddress(block: HostAndPort & { readonly port: number }): BoundAddress;
export function listenAddress(block: HostAndPort): BoundAddress | null;
export function listenAddress(block: HostAndPort): BoundAddress | null {
  const port = block.listen?.port ?? block.port;
  return port === undefined ? null : { host: writtenHost(block) ?? LOOPBACK, port };
}

/** The addresses of a listener in a Configuration. */
export interface ListenerAddresses {
  readonly listen: BoundAddress;
  readonly advertise: AdvertisedAddress | null;
}

/** Returns the advertised address. A missing host or port is taken from `listen`. */
export function advertisedAddress({ listen, advertise }: ListenerAddresses): BoundAddress {
  return { host: advertise?.host ?? listen.host, port: advertise?.port ?? listen.port };
}

/** Checks the address keys of the listener at `path`. If no host is set, it records a warning at `at` that
 *  includes the phrase `who`, such as "gateways are accepted". */
export function checkListener(
  block: HostAndPort,
  { path, at, who }: { path: Path; at: Path; who: string },
  locations: Locations,
): void {
  const isGiven = (key: string): boolean => locations.isGiven([...path, key]);
  checkBesideListen(block, path, locations);
  const isRead = !isGiven("host") && (block.listen !== undefined || !isGiven("listen"));
  if (writtenHost(block) !== null || !isRead) return;
  const message = `without a host ${who} on ${LOOPBACK} only; write host: 0.0.0.0 for all`;
  locations.onKey(at, message, "warning");
}

export function checkBesideListen(block: HostAndPort, path: Path, locations: Locations): void {
  for (const key of ["host", "port"] as const)
    checkSame([...path, key], block[key], ["listen", block.listen?.[key] ?? undefined], locations);
}

/**
 * Reports two keys that set different values for the same host or port. nats-server would pick one of them at
 * random at each start.
 */
export function checkSame<T>(
  path: Path,
  value: T | undefined,
  [name, other]: [string, T | undefined],
  locations: Locations,
): void {
  if (value === undefined || other === undefined || value === other || !locations.isGiven(path)) return;
  locations.onKey(path, `contradicts ${name}; remove one of the two`);
}

/** Time for a peer to authenticate. Source: nats-server 2.15, AUTH_TIMEOUT. */
const AUTH_TIMEOUT_MILLIS = 2_000;

/** With TLS, the authentication timeout is the handshake timeout plus this. Source: nats-server 2.15. */
const AUTH_AFTER_TLS_MILLIS = 1_000;

/** Returns the default authentication timeout. `tlsMillis` is the handshake timeout, or null without TLS. */
export function authTimeout(tlsMillis: number | null): number {
  return tlsMillis === null ? AUTH_TIMEOUT_MILLIS : tlsMillis + AUTH_AFTER_TLS_MILLIS;
}
