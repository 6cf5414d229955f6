// The demo's last scenario, in which a gateway switches from optimistic to interest-only mode. It starts two
// Isthmus routers, because a tunnel routes nothing, and nats-servers since 2.9 never send optimistically.

import { connect } from "@nats-io/transport-node";
import { eventOf } from "./events.ts";
import type { FreePorts } from "./ports.ts";
import { type DemoSettings, gatewayzOf, startIsthmus } from "./server.ts";
import { until } from "./wait.ts";
import { Wan } from "./wan.ts";

/** The number of subjects without interest after which west switches. Source: gateway.md §3.4. */
export const THRESHOLD = 1_000;
const ACCOUNT = "$G";
const TICK_MILLIS = 100;
const CLICKS_PER_TICK = 50;
/** The seconds to report after the switch. The first may still count messages that were in flight. */
const INTEREST_ONLY_SECONDS = 2;

/** Optimistic mode is used only with a peer whose INFO lacks this flag, so the simulated WAN clears the
 *  flag. */
const [FLAG, NO_FLAG] = ['"gateway_iom":true', '"gateway_iom":null'];

export interface Second {
  /** East's interest mode, or "(switching)" if it has changed in this second. */
  readonly mode: string;
  /** The messages that west received without a subscriber, and those that east did not send. */
  readonly unwanted: number;
  readonly suppressed: number;
}

/** Publishes to subjects without subscribers, and calls `report` each second until shortly after the
 *  switch. */
export async function runModeTransition(ports: FreePorts, report: (second: Second) => void): Promise<void> {
  const [east, west] = await settingsOfRegions(ports);
  const servers = [await startIsthmus(west), await startIsthmus(east)];
  await until("the regions did not connect", async () => {
    return (await gatewayzOf(east.http, ACCOUNT)).regions?.["west"]?.state === "up";
  });
  const client = await connect({ servers: east["listen"] as string });
  let page = 0;
  const clicks = setInterval(() => {
    for (let i = 0; i < CLICKS_PER_TICK; i++) client.publish(`clicks.page.${page}`, eventOf(page++));
  }, TICK_MILLIS);
  let before: Second = { mode: "Optimistic", unwanted: 0, suppressed: 0 };
  let secondsLeft = INTEREST_ONLY_SECONDS;
  const isOver = async (): Promise<boolean> => {
    const now = await totalsOf(east, west);
    const mode = now.mode === before.mode ? now.mode : "(switching)";
    report({
      mode,
      unwanted: now.unwanted - before.unwanted,
      suppressed: now.suppressed - before.suppressed,
    });
    before = now;
    return mode === "Interest-Only" && --secondsLeft === 0;
  };
  await until("the interest mode did not change", isOver, 1_000);
  clearInterval(clicks);
  await client.close();
  await Promise.all(servers.map((server) => server.stop()));
}

async function settingsOfRegions(ports: FreePorts): Promise<[east: DemoSettings, west: DemoSettings]> {
  const wan = new Wan(ports, (bytes) => {
    if (bytes.includes(FLAG)) bytes.write(NO_FLAG, bytes.indexOf(FLAG));
  });
  const gatewayOf = async (name: string) => {
    const listen = ports.address();
    return { name, listen, advertise: await wan.open(listen) };
  };
  const [east, west] = [await gatewayOf("east"), await gatewayOf("west")];
  const settingsOf = (own: typeof east, other: typeof east): DemoSettings => ({
    server_name: own.name,
    listen: ports.address(),
    http: ports.address(),
    gateway: {
      ...own,
      gateways: [{ name: other.name, url: `nats://${other.advertise}` }],
      // Keep the bytes in plain form, so that the simulated WAN can edit each INFO.
      link: { compression: "off", resume: false },
      interest_only_threshold: THRESHOLD,
    },
  });
  return [settingsOf(east, west), settingsOf(west, east)];
}

/** Returns the current mode, and the counts since the start. */
async function totalsOf(east: DemoSettings, west: DemoSettings): Promise<Second> {
  const [atEast, atWest] = await Promise.all([east, west].map(({ http }) => gatewayzOf(http, ACCOUNT)));
  const sent = atEast!.outbound_gateways?.["west"]?.accounts?.[0];
  const received = atWest!.inbound_gateways["east"]?.[0]?.accounts?.[0];
  const mode = sent?.interest_mode ?? "Unknown";
  return { mode, unwanted: received?.unwanted ?? 0, suppressed: sent?.suppressed ?? 0 };
}
