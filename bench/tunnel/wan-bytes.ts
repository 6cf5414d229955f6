// What the same events in JSON take on the WAN, in one account and spread over many. The second `--isthmus`
// is the baseline. The systems take turns, since a busy processor makes larger packets.

import { figureText } from "../../src/cli/load/chart.ts";
import { grouped } from "../../src/monitoring/api/format.ts";
import { sum } from "../../test/lab/traffic/delivery.ts";
import { until } from "../../test/lab/wait.ts";
import { payloadOf } from "../lib/payloads.ts";
import type { Both, SuiteOptions } from "../lib/report.ts";
import { isthmus } from "../lib/systems.ts";
import { type Case, faultsOf, lostRow, type Outcome, type Row } from "./case.ts";
import { MESSAGE_BYTES } from "./fillers.ts";
import { drained, Numbered, paced } from "./numbered.ts";
import { receivedBytes, requirePacketNetwork, SERVER_COUNT, startRegions } from "./regions.ts";

const SECONDS = 10;
/** Messages per second. The first round is not counted: it opens TCP's windows, and fills the
 *  compressors'. */
const [WARM_UP_RATE, ...RATES] = [2_500, 5_000, 500];
/** 200 Mbit/s. A link without a limit would carry packets of 64 KiB. */
const LINK_BYTES_PER_SECOND = 25_000_000;
/** The bytes with tunnels, divided by those of the baseline. */
const RATIO_MAX = 1.05;

export const WAN_BYTES_CASES: readonly Case[] = [caseOf("1 account", 1), caseOf("50 accounts", 50)];

function caseOf(text: string, accountCount: number): Case {
  const measure = async (options: SuiteOptions): Promise<Outcome> => {
    requirePacketNetwork();
    const seconds = Number(options.seconds ?? SECONDS);
    const length = RATES.reduce(
      (count, rate) => count + Math.ceil(rate * seconds),
      Math.ceil(WARM_UP_RATE * seconds),
    );
    // No payload is sent twice: a shared compressor would profit from the copy in another account.
    const payloads = Array.from({ length }, (_, at) =>
      Buffer.from(payloadOf("json", MESSAGE_BYTES, at, length)),
    );
    const run = (system: keyof Both<unknown>, paths = options.isthmus) =>
      bytesOf(system, { ...options, isthmus: paths }, accountCount, payloads, seconds);
    const [gateways, tunnels] = [await run("nats"), await run("isthmus")];
    const [, path] = options.isthmus;
    const baseline = path === undefined ? null : await run("isthmus", [path]);
    const rows = RATES.flatMap((rate, at): Row[] => {
      const [name, bytes] = [`${grouped(rate)}/s`, tunnels.bytes[at]!];
      const row = {
        name: `${name}: bytes on the WAN a message`,
        nats: figureText(gateways.bytes[at]!),
        isthmus: figureText(bytes),
      };
      if (baseline === null) return [row];
      const ratio = bytes / baseline.bytes[at]!;
      return [
        row,
        {
          name: `${name}: ÷ ${isthmus(path).title}`,
          nats: `baseline: ${figureText(baseline.bytes[at]!)}`,
          isthmus: `${ratio.toFixed(3)}×`,
          goal: { wanted: `≤ ${RATIO_MAX}×`, holds: ratio <= RATIO_MAX },
        },
      ];
    });
    const lost = lostRow("messages lost", { nats: gateways.delivery, isthmus: tunnels.delivery });
    return {
      rows: [...rows, lost],
      failures: faultsOf(tunnels.delivery),
    };
  };
  return { name: `bytes: ${text}`, says: `Events in JSON of ${text}, at 200 Mbit/s`, measure };
}

/** For each of RATES, the bytes of the IP packets in both directions for one message. */
async function bytesOf(
  system: keyof Both<unknown>,
  options: SuiteOptions,
  accountCount: number,
  payloads: readonly Buffer[],
  seconds: number,
) {
  await using stack = new AsyncDisposableStack();
  const accounts = Array.from({ length: accountCount }, (_, at) => `TENANT${at}`);
  const { cluster, sites } = await startRegions(stack, system, options, {
    accounts,
    bytesPerSecond: LINK_BYTES_PER_SECOND,
  });
  const publishers = await Promise.all(
    accounts.map((account) => Numbered.fromWest(cluster, "events", account)),
  );
  const wanBytes = () => receivedBytes(sites!.east) + receivedBytes(sites!.west);
  let sent = 0;
  const publish = () => publishers[sent % accountCount]![sent % SERVER_COUNT]!.publish(payloads[sent++]);
  const round = async (rate: number): Promise<number> => {
    const [before, sentBefore] = [wanBytes(), sent];
    await paced(rate, seconds, publish);
    await until(
      "the messages have arrived",
      () => sum(publishers.flat().map(({ arrivedCount }) => arrivedCount)) >= sent,
    ).catch(() => {});
    return (wanBytes() - before) / (sent - sentBefore);
  };
  await round(WARM_UP_RATE);
  const bytes = [];
  for (const rate of RATES) bytes.push(await round(rate));
  return { bytes, delivery: await drained(publishers.flat()) };
}
