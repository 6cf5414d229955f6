// Asks a nats-server or its tunnel which gateways are connected, and waits until they are back.

import { networkInterfaces } from "node:os";
import { type HttpRequest, parseJson, readText, sendRequest } from "../../connection/net/http-client.ts";
import { authority } from "../../lib/system-error.ts";
import type { Statusz } from "../../monitoring/api/shapes/statusz.ts";
import type { Dismissal } from "../../monitoring/api/shapes/superclusterz.ts";
import type { GatewayRegions } from "./drop-ins.ts";
import type { NatsFlags } from "./nats-flags.ts";

const RESPONSE_MILLIS = 2_000;
const ANNOUNCEMENT_MILLIS = 10_000;
const POLL_MILLIS = 100;

/** A gateway counts as connected only after this long, because a remote server may still refuse the login. */
const STABLE_MILLIS = 1_000;

export const NO_REGIONS: GatewayRegions = { outbound: [], inbound: [] };

/** The gateways of the nats-server with this monitoring URL; null if it does not answer. */
export async function natsRegions(monitor: string): Promise<GatewayRegions | null> {
  type Gatewayz = Partial<
    Record<`${keyof GatewayRegions}_gateways`, Record<string, { connection?: object }>>
  >;
  const found = await jsonAt<Gatewayz>(`${monitor}/gatewayz`);
  if (found === null) return null;
  const outbound = Object.entries(found.outbound_gateways ?? {}).filter(([, { connection }]) => connection);
  return { outbound: outbound.map(([name]) => name), inbound: Object.keys(found.inbound_gateways ?? {}) };
}

/** Returns the gateways that must reconnect after a restart. In a cluster that excludes inbound gateways,
 *  because they move to other servers and stay there. */
export async function lastingRegions(monitor: string): Promise<GatewayRegions | null> {
  const regions = await natsRegions(monitor);
  const isAlone = (await jsonAt<{ routes?: number }>(`${monitor}/varz`))?.routes === 0;
  return regions === null || isAlone ? regions : { ...regions, inbound: [] };
}

/** Finds the URL of a monitoring port that was set by a flag. The port binds to the same host as the client
 *  port, so each of this machine's addresses is tried. The loopback address comes first, and is the
 *  default. */
export async function findMonitor({ scheme, port }: NonNullable<NatsFlags["monitor"]>): Promise<string> {
  const addresses = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
  for (const host of new Set(["127.0.0.1", ...addresses.map(({ address }) => address)])) {
    const url = `${scheme}://${authority(host, port)}`;
    if ((await natsRegions(url)) !== null) return url;
  }
  return `${scheme}://127.0.0.1:${port}`;
}

/** Returns the tunnel's /statusz, or null if it does not respond. */
export function tunnelStatus(socket: string): Promise<Statusz | null> {
  return jsonAt("http://admin/statusz", { unix: socket });
}

export async function tunnelRegions(socket: string): Promise<GatewayRegions | null> {
  const regions = (await tunnelStatus(socket))?.regions;
  if (!Array.isArray(regions)) return null;
  const names = (direction: keyof GatewayRegions): string[] =>
    regions.filter(({ connections }) => connections?.[direction] > 0).map(({ name }) => name);
  return { outbound: names("outbound"), inbound: names("inbound") };
}

/** Makes the tunnel at this admin socket tell all others that it is being removed on purpose, so that they do
 *  not report its server as in bypass. Returns whether all of them have confirmed that. */
export async function announceRemoval(socket: string): Promise<boolean> {
  const request = { unix: socket, method: "POST", timeoutMillis: ANNOUNCEMENT_MILLIS };
  return (await jsonAt<Partial<Dismissal>>("http://admin/-/retire", request))?.unreached?.length === 0;
}

export interface GatewayWait {
  /** The gateways that are not back, such as "to west". Empty if all are. */
  readonly missing: readonly string[];
  /** Null if the last request had no answer. */
  readonly connected: GatewayRegions | null;
  /** The time until all gateways had reconnected, or until the wait ended. */
  readonly tookMillis: number;
}

/** Polls until all `wanted` gateways are connected and stay so, the time is up, or `hasFailed`. */
export async function awaitRegions(
  wanted: GatewayRegions,
  ask: () => Promise<GatewayRegions | null>,
  timeoutMillis: number,
  hasFailed = async () => false,
): Promise<GatewayWait> {
  const start = performance.now();
  let backSince: number | null = null;
  for (;;) {
    const connected = await ask();
    const missing = [
      ...wanted.outbound.filter((name) => !connected?.outbound.includes(name)).map((name) => `to ${name}`),
      ...wanted.inbound.filter((name) => !connected?.inbound.includes(name)).map((name) => `from ${name}`),
    ];
    const waited = performance.now() - start;
    backSince = connected === null || missing.length > 0 ? null : (backSince ?? waited);
    const isOver =
      backSince === null
        ? waited >= timeoutMillis || (await hasFailed())
        : waited - backSince >= STABLE_MILLIS;
    if (isOver) return { missing, connected, tookMillis: backSince ?? waited };
    await Bun.sleep(POLL_MILLIS);
  }
}

/** Fetches JSON, and returns null after any failure. TLS certificates are not verified, because a monitoring
 *  port's certificate rarely names the loopback address. */
async function jsonAt<Body>(url: string, more: Partial<HttpRequest> = {}): Promise<Body | null> {
  if (!/^https?:/.test(url)) return null;
  try {
    const request = { tls: { rejectUnauthorized: false }, timeoutMillis: RESPONSE_MILLIS, ...more };
    const response = await sendRequest(url, request);
    const text = await readText(response);
    return response.ok ? (parseJson(text) as Body) : null;
  } catch {
    return null;
  }
}
