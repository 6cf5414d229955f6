// What can happen to a server or its connections. Each function begins a fault and returns its repair;
// `during` repairs it after a time.

import type { Member } from "../member.ts";
import type { World } from "../topology/world.ts";
import type { LinkTap, Way } from "./link-tap.ts";

export type Repair = () => unknown;

/** The connections through a tap: those of one dialing server, or all. */
export type Cable = readonly [LinkTap, dialer?: string];

/** Lets a fault last for so many milliseconds, or until the promise settles. */
export async function during(
  fault: Repair | Promise<Repair>,
  time: number | Promise<unknown>,
): Promise<void> {
  const repair = await fault;
  try {
    await (typeof time === "number" ? Bun.sleep(time) : time);
  } finally {
    await repair();
  }
}

/** SIGKILL. The repair starts the server again. */
export async function kill(server: Member): Promise<Repair> {
  await server.kill();
  return () => server.start();
}

/** SIGSTOP: its sockets stay open, but it doesn't read them. */
export function freeze({ process }: Member): Repair {
  process.signal("SIGSTOP");
  return () => process.signal("SIGCONT");
}

/** "unplug" is a black hole: no byte passes, and both ends keep their sockets. "sever" resets the
 *  connections, and new ones too. */
export function cut(how: "unplug" | "sever", cables: readonly Cable[]): Repair {
  for (const [tap, dialer] of cables) tap[how](dialer);
  return () => {
    for (const [tap, dialer] of cables) tap.restore(dialer);
  };
}

/** Nothing is read in these directions, so that the sender's socket fills up. */
export function stall(taps: readonly LinkTap[], ...ways: readonly Way[]): Repair {
  const set = (how: "stall" | "resume"): void => {
    for (const tap of taps) for (const way of ways) tap[how](way);
  };
  set("stall");
  return () => set("resume");
}

/** Delays each byte in both directions. */
export function delay(taps: readonly LinkTap[], millis: number): Repair {
  for (const tap of taps) tap.delay(millis);
  return () => delay(taps, 0);
}

/** Limits the rate from the dialing server. */
export function throttle(taps: readonly LinkTap[], bytesPerSecond: number): Repair {
  for (const tap of taps) tap.throttle("forth", bytesPerSecond);
  return () => throttle(taps, Number.POSITIVE_INFINITY);
}

/** The leaf node connections that a cabled server dials. */
export function hubCables(world: World, { name }: Member): Cable[] {
  return world.cables(name).hubs.map((tap) => [tap]);
}

/** The gateway connections between some cabled servers and others, in both dial directions. */
export function gatewayCables(world: World, some: readonly Member[], others: readonly Member[]): Cable[] {
  const dialed = (to: Member, from: Member): Cable => [world.cables(to.name).gateways[0]!, from.name];
  return some.flatMap((a) => others.flatMap((b) => (a === b ? [] : [dialed(a, b), dialed(b, a)])));
}

/** A black hole for all leaf node and gateway connections of a cabled server. */
export function isolate(world: World, server: Member): Repair {
  const others = world.members().filter(({ config }) => "gateway" in config);
  return cut("unplug", [...hubCables(world, server), ...gatewayCables(world, [server], others)]);
}
