// Cost of sending many subscriptions to another region: when the regions connect, and again after an outage.

import type { Kind } from "../../test/lab/member.ts";
import { connectRaw } from "../../test/lab/raw/raw-client.ts";
import { loginOf } from "../../test/lab/topology/description.ts";
import { ACCOUNTS, LinkWorld } from "../../test/lab/topology/link-world.ts";
import { reaches } from "../../test/lab/traffic/messages.ts";
import type { Measured } from "./measured.ts";

const SUBSCRIPTIONS = 50_000;
/** 8 Mbit/s. */
const BYTES_PER_SECOND = 1_000_000;
const CUT_MILLIS = 5_000;
const SUBSCRIBED_MILLIS = 60_000;
const TOLD_MILLIS_MAX = 45_000;
/** Nothing more comes after this time without bytes. Heartbeats don't count. */
const QUIET_MILLIS = 1_500;
const HEARTBEAT_BYTES = 500;

export async function interest(kind: Kind, quick: boolean): Promise<Measured> {
  const world = await LinkWorld.start(kind, BYTES_PER_SECOND);
  try {
    const [account] = ACCOUNTS;
    const [east, west] = [await world.client("EAST", account), await world.client("WEST", account)];
    await reaches(east, west);
    world.sever();
    const { link } = await connectRaw(world.member("WEST").ports.client, loginOf(account));
    const lines = deviceIds().map((device, i) => `SUB devices.${device}.commands ${i}\r\n`);
    link.send(`${lines.join("")}PING\r\n`);
    await link.next("PONG", SUBSCRIBED_MILLIS);
    // A new process knows nothing of the other region.
    await world.member("EAST").restart();
    const first = await sentInterest(world);
    world.sever();
    await Bun.sleep(quick ? 1_000 : CUT_MILLIS);
    const again = await sentInterest(world);
    await reaches(east, west);
    const values = {
      "sent at connect": first.bytes / 1_000,
      "sent at connect, time": first.seconds,
      "sent again after an outage": again.bytes / 1_000,
      "sent again after an outage, time": again.seconds,
    };
    return { values, points: [] };
  } finally {
    await world.stop();
  }
}

/** Different random names, which compression can't guess. */
function deviceIds(): string[] {
  const ids = new Set<string>();
  while (ids.size < SUBSCRIPTIONS) ids.add(crypto.randomUUID().slice(0, 8));
  return [...ids];
}

/** Restores the link and waits until the east knows all interest. The time is that from the first connection
 *  to the last byte. */
async function sentInterest(world: LinkWorld): Promise<{ bytes: number; seconds: number }> {
  const before = world.wireBytes;
  const opened = world.connections;
  world.restore();
  const until = performance.now() + TOLD_MILLIS_MAX;
  let [from, last, bytes] = [0, 0, 0];
  while (from === 0 || performance.now() - last < QUIET_MILLIS || !(await isKnown(world))) {
    await Bun.sleep(10);
    if (performance.now() > until) throw new Error("the interest did not arrive");
    const now = world.wireBytes - before;
    if (from === 0 && world.connections > opened) from = last = performance.now();
    if (now - bytes < HEARTBEAT_BYTES) continue;
    bytes = now;
    last = performance.now();
  }
  return { bytes: world.wireBytes - before, seconds: (last - from) / 1_000 };
}

interface Gatewayz {
  readonly outbound_gateways?: {
    readonly WEST?: { readonly accounts?: readonly { readonly num_subs?: number }[] };
  };
}

async function isKnown(world: LinkWorld): Promise<boolean> {
  const answer = await fetch(`${world.member("EAST").monitorUrl}/gatewayz?acc_name=${ACCOUNTS[0]}`);
  const { outbound_gateways: regions } = (await answer.json()) as Gatewayz;
  return (regions?.WEST?.accounts?.[0]?.num_subs ?? 0) >= SUBSCRIPTIONS;
}
