// What can happen to the packets between a site and the rest of a WAN, in both directions. Each function
// begins a fault and returns its repair.

import type { Member } from "../member.ts";
import { HOP_PORT } from "../topology/host-tunnel.ts";
import type { Conditions, Direction } from "../wan/uplink.ts";
import type { Site } from "../wan/wan.ts";
import type { Repair } from "./faults.ts";

/** Loses this share of the packets, from 0 to 1. */
export function lose(site: Site, share: number, seed = 1): Repair {
  return changed(site, { loss: share, seed });
}

/** A bottleneck. Its buffer holds what it sends in `bufferMillis`, and drops the rest. */
export function narrow(site: Site, bytesPerSecond: number, bufferMillis: number): Repair {
  return changed(site, { rate: { bytesPerSecond, bufferBytes: (bytesPerSecond * bufferMillis) / 1_000 } });
}

/** All packets vanish. */
export function blackHole(site: Site): Repair {
  return changed(site, { loss: 1 });
}

/** The packets to the site, or those from it, vanish. */
export function oneWay(site: Site, mute: Direction): Repair {
  return changed(site, { mute });
}

/** Adds this time to each round trip. */
export function lengthen(site: Site, millis: number): Repair {
  return changed(site, { delayMillis: millis / 2 });
}

/** Packets over this size vanish, as in a tunnel whose ICMP is filtered. The sites have an MTU of 1,500. */
export function mtuBlackHole(site: Site, mtuBytes = 1_400): Repair {
  return changed(site, { mtuBytes });
}

/** The firewall forgets all connections, and drops their packets or answers with a reset. New ones pass. */
export function forget(site: Site, how: "drop" | "reset"): Repair {
  return changed(site, { forgotten: how });
}

/** The firewall resets all connections, and each new one before its handshake is over. */
export function resetAll(site: Site): Repair {
  forget(site, "reset");
  const timer = setInterval(() => forget(site, "reset"), 10);
  return () => clearInterval(timer);
}

/** The host of one process falls silent: no packet leaves any of its sockets, not even to its own site. */
export function silence(site: Site, { process }: Member): Repair {
  process.signal("SIGSTOP");
  // All tunnels and nats-servers of a site share the port of the loopback hop.
  const ports = portsOf(site, process.pid).filter((port) => port !== HOP_PORT);
  const rules = ports.map((port) => `pref 1 ipproto tcp sport ${port} blackhole`);
  const ip = (command: string): string => site.run("ip", "rule", ...command.split(" "));
  // The rule for local addresses comes first, unless it is moved.
  for (const command of ["add pref 2 lookup local", "del pref 0", ...rules.map((rule) => `add ${rule}`)])
    ip(command);
  return () => {
    for (const command of [...rules.map((rule) => `del ${rule}`), "add pref 0 lookup local", "del pref 2"])
      ip(command);
    process.signal("SIGCONT");
  };
}

/** The local ports of the TCP sockets of a process. */
export function portsOf(site: Site, pid: number): number[] {
  const lines = site.run("ss", "-Htanp").split("\n");
  const ports = lines.flatMap((line) =>
    line.includes(`pid=${pid},`) ? Number(/:(\d+) /.exec(line)![1]) : [],
  );
  return [...new Set(ports)];
}

/** The firewall drops attempts to connect to the site. */
export function dialOutOnly(site: Site): Repair {
  return changed(site, { dialsOnly: true });
}

/** The site's NAT gets a new address, and its host name follows. Packets to the old address vanish. */
export function renumber(site: Site): Repair {
  return changed(site, { host: site.conditions.host + 1 });
}

function changed(site: Site, change: Partial<Conditions>): Repair {
  const before = Object.entries(site.conditions).filter(([key]) => key in change);
  site.change(change);
  return () => site.change(Object.fromEntries(before));
}
