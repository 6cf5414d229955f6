// The remote server at which a gateway connection ends is paused and then resumes, with old messages still in
// its sockets. Are more messages lost or reordered than with gateways?

import type { JetStreamClient } from "@nats-io/jetstream";
import { grouped } from "../../src/monitoring/api/format.ts";
import { during, freeze } from "../../test/lab/faults/faults.ts";
import type { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import { deliveryOf } from "../../test/lab/traffic/delivery.ts";
import { remoteHost, Watched } from "../../test/lab/traffic/watched.ts";
import type { Both, SuiteOptions } from "../lib/report.ts";
import { both } from "../lib/systems.ts";
import {
  type Case,
  closedRow,
  none,
  noWorse,
  type Row,
  type SharingCase,
  secondsRow,
  sharing,
  together,
} from "./case.ts";
import { managerOf } from "./fillers.ts";
import { paced } from "./numbered.ts";
import { placedOn, startJetStream } from "./regions.ts";

const STREAM = "JOURNAL";
const WRITES_PER_SECOND = 50;
/** The traffic runs for this long before and after a pause. */
const MARGIN_SECONDS = 2;
/** A write times out if it is not acknowledged within the length of the pause plus this time. */
const ACK_SECONDS = 5;

type Setup = Both<{ readonly cluster: SuperCluster; readonly writer: JetStreamClient }>;

export const PAUSE_CASES: readonly Case[] = sharing(setUp, [
  ...[2, 6, 12, 25].map((seconds) => caseOf("server", seconds)),
  ...[6, 25].map((seconds) => caseOf("host", seconds)),
]);

/** The stream is on the server in west that has the clients, which is never paused. */
function setUp(stack: AsyncDisposableStack, options: SuiteOptions): Promise<Setup> {
  return together(async (system) => {
    const { cluster } = await startJetStream(stack, system, options, { hidesFirst: true });
    const manager = await managerOf(await cluster.client("east"));
    await manager.streams.add({ name: STREAM, subjects: [STREAM], ...placedOn("west-1") });
    return { cluster, writer: manager.jetstream() };
  });
}

/** A paused host stops both the nats-server and its tunnel. */
function caseOf(what: "server" | "host", seconds: number): SharingCase<Setup> {
  const measure = async (setup: Setup) => {
    const measured = await together(async (system) => {
      const { cluster, writer } = setup[system];
      const watched = await Watched.start(cluster);
      const { server, tunnel } = await remoteHost(cluster);
      const paused = what === "host" && system === "isthmus" ? [server, tunnel] : [server];
      const writing = write(writer, seconds + 2 * MARGIN_SECONDS, seconds + ACK_SECONDS);
      await Bun.sleep(MARGIN_SECONDS * 1_000);
      await Promise.all(paused.map((member) => during(freeze(member), seconds * 1_000)));
      return { writes: await writing, core: await watched.recovered() };
    });
    const row = (name: string, traffic: "core" | "writes", key: "lost" | "reordered"): Row => ({
      name,
      ...both(
        (system) =>
          `${grouped(measured[system][traffic][key])} of ${grouped(measured[system][traffic].sent)}`,
      ),
      goal: noWorse(both((system) => measured[system][traffic][key])),
    });
    const core = both((system) => measured[system].core);
    const rows = [
      row("core messages lost", "core", "lost"),
      row("core messages out of order", "core", "reordered"),
      {
        name: "core messages duplicated",
        ...both((system) => grouped(core[system].duplicated)),
        goal: none(core.isthmus.duplicated),
      },
      row("writes that are not acknowledged", "writes", "lost"),
      row("acknowledged writes stored out of order", "writes", "reordered"),
      secondsRow(
        "longest time without a message",
        both((system) => core[system].longestGapMillis),
      ),
      closedRow(both((system) => [core[system]])),
    ];
    return { rows };
  };
  return {
    name: `pause: ${what} for ${seconds} s`,
    says: `A remote ${what} pauses for ${seconds} s`,
    measure,
  };
}

/** Publishes to the stream without waiting for earlier acknowledgements. A write counts as lost if it is not
 *  acknowledged, and as reordered if a later write has a lower sequence number. */
async function write(writer: JetStreamClient, seconds: number, timeoutSeconds: number) {
  const sequences: Promise<number | null>[] = [];
  await paced(WRITES_PER_SECOND, seconds, (at) => {
    const ack = writer.publish(STREAM, `${at}`, { timeout: timeoutSeconds * 1_000 });
    sequences.push(ack.then(({ seq }) => seq).catch(() => null));
  });
  // The sequence number takes the place of the time of arrival.
  const fates = (await Promise.all(sequences)).map((sequence, at) => ({
    since: at,
    sentAt: at,
    arrivedAt: sequence ?? Number.POSITIVE_INFINITY,
    copies: sequence === null ? 0 : 1,
  }));
  const { sent, lost, reordered } = deliveryOf(fates);
  return { sent, lost, reordered };
}
