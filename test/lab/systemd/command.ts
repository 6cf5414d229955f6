// `bun run lab machines HOST…`: machines on which to try the packages and the guide by hand.

import { Machines, whyNoMachines } from "./machines.ts";

/** Ends only by a signal, which removes the machines. */
export async function machinesCommand(hosts: string[]): Promise<boolean> {
  const why = hosts.length === 0 ? "name the machines, such as gw-1 gw-2" : whyNoMachines();
  if (why !== undefined) throw new Error(why);
  const machines = new Machines();
  for (const host of hosts) await machines.boot(host);
  console.log(`The machines run until Ctrl-C. In another shell:
  export PATH=${machines.programs}:$PATH
  scp dist/*.deb root@${hosts[0]}:/srv/
  ssh root@${hosts[0]} [COMMAND]`);
  return new Promise(() => {});
}
