// `isthmus status` in a large super-cluster: 10 regions of 9 nats-servers. Two of each region have a tunnel.

import { untilSuperCluster } from "../../test/lab/monitoring/commands.ts";
import { startLargeSuperCluster } from "../../test/lab/topology/large-super-cluster.ts";
import { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import type { SuiteOptions } from "../lib/report.ts";
import { isthmus } from "../lib/systems.ts";
import type { Case, Outcome, Row } from "./case.ts";

const REGIONS = Array.from({ length: 10 }, (_, at) => `region-${at}`);
const SERVERS = 9;

const SECONDS_MAX = 2;
const LINES_MAX = 23;

export const SUPER_CLUSTER_CASE: Case = {
  name: "super-cluster",
  says: "Status of 10 regions of 9 servers and 2 tunnels, on the loopback",
  measure,
};

async function measure({ isthmus: [path], env }: SuiteOptions): Promise<Outcome> {
  const { command } = isthmus(path, env);
  const layout = { regions: REGIONS, servers: SERVERS, tunnels: "beside", isSecure: true } as const;
  await using cluster = new SuperCluster({ ...layout, tunnelCommand: command });
  const withTunnel = REGIONS.flatMap((region) => [`${region}-1`, `${region}-2`]);
  await startLargeSuperCluster(cluster, withTunnel);
  const [first, second] = cluster.hosts().map(({ tunnel }) => tunnel);
  await untilSuperCluster(first!, "no problem", ({ problems }) => problems.length === 0);
  // The tunnels have polled each other at their start, and close those sockets after 90 s.
  await Bun.sleep(100_000);
  const failures: string[] = [];
  const timed = async (name: string, words: string[]): Promise<Row[]> => {
    const begun = performance.now();
    const child = Bun.spawn([...command, ...words, "--admin", second!.config["admin"] as string]);
    const text = await new Response(child.stdout).text();
    const [seconds, lines] = [(performance.now() - begun) / 1_000, text.trimEnd().split("\n").length];
    if ((await child.exited) !== 0 || !/ (90 servers|20 tunnels)/.test(text)) failures.push(text);
    const row = (what: string, figure: number, max: number): Row => {
      return {
        name: what,
        nats: "",
        isthmus: `${+figure.toFixed(2)}`,
        goal: { wanted: `≤ ${max}`, holds: figure <= max },
      };
    };
    // A result is cached for two seconds.
    await Bun.sleep(3_000);
    return [row(`${name}, s`, seconds, SECONDS_MAX), row("  lines", lines, LINES_MAX)];
  };
  const rows = [
    ...(await timed("status, with 89 TLS handshakes", ["status"])),
    ...(await timed("status again", ["status"])),
    ...(await timed("traffic", ["traffic"])),
  ];
  return { rows, failures };
}
