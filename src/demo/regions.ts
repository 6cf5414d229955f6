// The two regions of the demo. Each is one Isthmus server that runs in this process and writes no files.

import { IsthmusServer } from "../appliance/appliance.ts";
import { loadText } from "../config/load.ts";
import { LOOPBACK, Wan } from "./wan.ts";

export const ACCOUNT = "SHOP";
/** The tenant that fills the link. */
export const BULK_ACCOUNT = "ANALYTICS";
export const BULK_LOGIN = { user: "analytics", password: "analytics" };
/** The subjects that east's export rule keeps from crossing to west. */
export const PRIVATE = "customers.>";
/** The number of subjects without interest after which west switches to interest-only mode. Source:
 *  gateway.md §3.4. */
export const THRESHOLD = 1_000;
/** The rate of the link from east to west, in bytes a second; null where the system cannot limit it. */
export const LINK_RATE = process.platform === "linux" ? 250_000 : null;

export interface DemoRegion {
  /** host:port for clients. */
  readonly clients: string;
  /** URL of the monitoring port. */
  readonly monitoring: string;
}

export interface DemoRegions {
  readonly east: DemoRegion;
  readonly west: DemoRegion;
  readonly wan: Wan;
  /**
   * Turns on compression from east to west. It starts disabled, because the WAN relay must be able to read
   * east's handshake.
   */
  compress(): Promise<void>;
}

/** Resolves when both servers listen; they connect to each other afterwards. They run until the process
 *  ends. */
export async function startRegions(): Promise<DemoRegions> {
  const wan = new Wan();
  const [eastGateway, westGateway] = [await gatewayOf("east", wan), await gatewayOf("west", wan)];
  const link = { compression: "off", ...(LINK_RATE === null ? {} : { max_rate: LINK_RATE }) };
  const toWest = { ...entryOf(westGateway), export: { deny: [PRIVATE] }, link };
  const east = await start(1, { ...eastGateway, gateways: [toWest] });
  const toEast = entryOf(eastGateway);
  const west = await start(2, { ...westGateway, gateways: [toEast], interest_only_threshold: THRESHOLD });
  const compress = async (): Promise<void> => {
    link.compression = "auto";
    await east.server.control.reload();
  };
  return { east, west, wan, compress };
}

/** A gateway that the other region reaches through the WAN. */
async function gatewayOf(name: string, wan: Wan) {
  const port = freePort(0);
  return { name, listen: `${LOOPBACK}:${port}`, advertise: `${LOOPBACK}:${await wan.open(port)}` };
}

function entryOf({ name, advertise }: { name: string; advertise: string }): object {
  return { name, url: `nats://${advertise}` };
}

/**
 * Starts a region's server. Each reload reads the `gateway` object again, so it applies changes to that
 * object.
 */
async function start(number: number, gateway: { name: string; [key: string]: unknown }) {
  const [listen, http] = [4230, 8230].map((base) => `${LOOPBACK}:${freePort(base + number)}`);
  const settings = {
    server_name: gateway.name,
    listen,
    http,
    log_file: "/dev/null",
    accounts: { [ACCOUNT]: { users: [{ user: "demo" }] }, [BULK_ACCOUNT]: { users: [BULK_LOGIN] } },
    no_auth_user: "demo",
    gateway,
  };
  const load = () => loadText(JSON.stringify(settings), gateway.name, { environment: {} });
  const server = new IsthmusServer(load(), async () => load());
  await server.start();
  return { server, clients: listen!, monitoring: `http://${http}` };
}

/** Returns the preferred port if it is free, and otherwise any free port. Pass 0 for no preference. */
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
