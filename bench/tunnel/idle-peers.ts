// A gateway port gets 10,000 idle unauthenticated connections. Do the open links go on, and how soon does a
// region connect again?

import { join } from "node:path";
import { grouped } from "../../src/monitoring/api/format.ts";
import { totalOf } from "../../test/lab/traffic/delivery.ts";
import { Watched } from "../../test/lab/traffic/watched.ts";
import { memoryOf } from "../../test/lab/usage.ts";
import { killAtExit } from "../lib/interruption.ts";
import type { Both, SuiteOptions } from "../lib/report.ts";
import { both } from "../lib/systems.ts";
import { type Case, closedRow, faultsOf, lostRow, type Outcome, secondsRow } from "./case.ts";
import { requirePacketNetwork, startRegions } from "./regions.ts";

const CROWD = join(import.meta.dir, "../../test/lab/raw/crowd.ts");
const IDLE_PEERS = 10_000;

/** Several login timeouts, after each of which the idle peers connect again at once. */
const WATCHED_MILLIS = 8_000;
const RECONNECT_MILLIS_MAX = 5_000;

export const IDLE_PEER_CASES: readonly Case[] = [caseOf("with TLS", true), caseOf("without TLS", false)];

function caseOf(how: string, isSecure: boolean): Case {
  const measure = async (options: SuiteOptions): Promise<Outcome> => {
    requirePacketNetwork();
    // One after the other, because the idle peers need much processor time themselves.
    const nats = await besieged("nats", isSecure, options);
    const results = { nats, isthmus: await besieged("isthmus", isSecure, options) };
    const fared = both((system) => results[system].fared);
    const total = both((system) => totalOf(fared[system]));
    const gapMillis = both((system) => total[system].longestGapMillis);
    const reconnectMillis = both((system) => results[system].reconnectMillis);
    return {
      rows: [
        lostRow("messages lost", total),
        closedRow(fared),
        secondsRow("longest gap", gapMillis),
        secondsRow("from a server's restart until it is connected", reconnectMillis, RECONNECT_MILLIS_MAX),
        { name: "peak memory at that port, MiB", ...both((system) => grouped(results[system].peakMib)) },
        { name: "lines in its log", ...both((system) => grouped(results[system].logLines)) },
      ],
      failures: faultsOf(total.isthmus),
    };
  };
  const says = `${grouped(IDLE_PEERS)} idle unauthenticated connections, ${how}, with one server per region`;
  return { name: `unauthenticated: ${how}`, says, measure };
}

/** The idle peers run in west, so that they do not fill the WAN. */
async function besieged(system: keyof Both<unknown>, isSecure: boolean, options: SuiteOptions) {
  await using stack = new AsyncDisposableStack();
  const { cluster, sites } = await startRegions(stack, system, options, { servers: 1, isSecure });
  const target = cluster.tunnels("west")[0] ?? cluster.servers("west")[0]!;
  const connections = await Watched.all(cluster);
  const logged = target.logFromNow();
  const { enter, listenHost } = sites!.west;
  const command = [process.execPath, CROWD, listenHost, `${target.ports.gateway}`, `${IDLE_PEERS}`];
  killAtExit(stack.use(Bun.spawn([...enter, ...command])));
  await Bun.sleep(WATCHED_MILLIS);
  const fared = await Promise.all(connections.map((each) => each.recovered()));
  await cluster.servers("east")[0]!.restart();
  const restartedAt = performance.now();
  const reconnectMillis = await cluster.linked().then(
    () => performance.now() - restartedAt,
    () => Number.POSITIVE_INFINITY,
  );
  const peakMib = Math.round(memoryOf(target.process.pid).peak / 2 ** 20);
  return { fared, reconnectMillis, peakMib, logLines: logged().split("\n").length - 1 };
}
