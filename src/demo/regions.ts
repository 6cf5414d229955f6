// The two regions of the demo: an Isthmus server each, in this process. They write no file.

import { IsthmusServer } from "../appliance/appliance.ts";
import { loadText } from "../config/load.ts";
import { LOOPBACK, openWan } from "./wan.ts";

export const ACCOUNT = "SHOP";
/** The subjects that a rule keeps in east. */
export const PRIVATE = "customers.>";
/** Unwanted subjects after which west switches to interest-only mode. Source: gateway.md §3.4. */
export const THRESHOLD = 1_000;

export interface DemoRegion {
  /** host:port for clients. */
  readonly clients: string;
  /** URL of the monitoring port. */
  readonly monitoring: string;
}

/** Resolves when both listen; they connect to each other afterwards. They run until the process ends. */
export async function startRegions(): Promise<{ east: DemoRegion; west: DemoRegion }> {
  const [east, west] = [await gatewayOf("east"), await gatewayOf("west")];
  // The WAN must be able to read east's INFO.
  const toWest = { ...entryOf(west), export: { deny: [PRIVATE] }, link: { compression: "off" } };
  return {
    east: await start(1, { ...east, gateways: [toWest] }),
    west: await start(2, { ...west, gateways: [entryOf(east)], interest_only_threshold: THRESHOLD }),
  };
}

/** A gateway that the other region reaches through the WAN. */
async function gatewayOf(name: string) {
  const port = freePort(0);
  return { name, listen: `${LOOPBACK}:${port}`, advertise: `${LOOPBACK}:${await openWan(port)}` };
}

function entryOf({ name, advertise }: { name: string; advertise: string }): object {
  return { name, url: `nats://${advertise}` };
}

async function start(number: number, gateway: { name: string; [key: string]: unknown }): Promise<DemoRegion> {
  const [listen, http] = [4230, 8230].map((base) => `${LOOPBACK}:${freePort(base + number)}`);
  const settings = {
    server_name: gateway.name,
    listen,
    http,
    log_file: "/dev/null",
    accounts: { [ACCOUNT]: { users: [{ user: "demo" }] } },
    no_auth_user: "demo",
    gateway,
  };
  const loaded = loadText(JSON.stringify(settings), gateway.name, { environment: {} });
  await new IsthmusServer(loaded, async () => loaded).start();
  return { clients: listen!, monitoring: `http://${http}` };
}

/** The preferred port if it is free, else any; 0 prefers none. */
function freePort(preferred: number): number {
  try {
    const listener = Bun.listen({ hostname: LOOPBACK, port: preferred, socket: { data: () => {} } });
    const { port } = listener;
    listener.stop(true);
    return port;
  } catch (error) {
    if (preferred === 0) throw error;
    return freePort(0);
  }
}
