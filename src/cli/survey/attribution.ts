// Divides each link's traffic among accounts, JetStream transfers (mirrors, sources and consumers) and
// sampled subjects. It also adds the bytes that nats-server does not count: control lines, and the overhead
// of TLS and TCP.

import { overheadOf, PACKET, TLS_RECORD } from "../../lib/wire-overhead.ts";
import {
  type Amount,
  bestFit,
  bestPartialFit,
  byWeight,
  hasSameSize,
  NOTHING,
  plus,
  sumOf,
  times,
  total,
  weightOf,
} from "./amount.ts";
import type { Sample } from "./compression-trial.ts";
import { BACKLOG_BYTES_MIN, type WatchedLink } from "./gateway-counters.ts";
import type { Transfer } from "./streams.ts";
import type { Watch } from "./watch.ts";

/** If the identified traffic makes up at least this share of an account's total on a link, it is scaled up to
 *  that total. Some difference is expected, because the two are measured at slightly different times. */
const WHOLE_SHARE = 0.8;

/** The maximum number of streams that each sampler reads. */
const READ_STREAMS_MAX = 4;

/** The protocol overhead assumed without a sample: "RMSG", a subject of 20 characters, the size, spaces and
 *  line ends. A consumer's delivery adds an inbox and an ack subject. Neither figure includes the account
 *  name. */
const LINE_BYTES = 34;
const DELIVERY_LINE_BYTES = 100;

/** Traffic of one kind on one link. */
export interface Part {
  readonly link: WatchedLink;
  /** "" if the servers do not report it. */
  readonly account: string;
  readonly rate: Amount;
  readonly transfer?: Transfer;
  readonly sample?: Sample | undefined;
}

/** Splits the links' rates into parts. `rates` must exclude the survey's own traffic. This reads samples from
 *  streams, which takes a few round trips, or longer while JetStream elects a leader. */
export async function partsOf(watch: Watch, rates: ReadonlyMap<WatchedLink, Amount>): Promise<Part[]> {
  const wholes = watch.accounts.divide(rates);
  const transfers = placed(watch.streams.transfers(), wholes);
  const samples = await storedSamples(watch, [...transfers.values()].flat());
  const rests = wholes.map((whole) => ({ ...whole, rate: restOf(whole, transfers.get(whole)) }));
  const subjects = crossingSubjects(watch, rests);
  return wholes.flatMap((whole, at) => {
    const stored = (transfers.get(whole) ?? []).map((transfer): Part => {
      const { messages, bytes } = transfer.rate;
      const sample = samples.get(transfer);
      const rate = { messages, bytes: sample === undefined ? bytes : messages * sample.sizeBytes };
      return { ...whole, rate, transfer, sample };
    });
    return completed(whole, [...stored, ...subjects(rests[at]!)]);
  });
}

/** A part's traffic in bytes per second. */
interface PartBytes {
  /** The bytes on the wire, including control lines and TLS, as `isthmus status` counts them. */
  readonly wire: number;
  /** Also includes the TCP and IP headers. */
  readonly packets: number;
  /** By how much tunnels would lower `wire`; 0 without a sample. */
  readonly saved: number;
}

export function bytesOf({ link, account, rate, transfer, sample }: Part): PartBytes {
  if (rate.messages <= 0) return { wire: rate.bytes, packets: rate.bytes, saved: 0 };
  const guess = (transfer === undefined ? LINE_BYTES : DELIVERY_LINE_BYTES) + (account.length || 8);
  const plain = rate.bytes + rate.messages * (sample?.lineBytes ?? guess);
  const withTls = (bytes: number, writes: number): number =>
    bytes + (link.hasTls ? writes * overheadOf(TLS_RECORD, bytes / writes) : 0);
  // Without a sample, assume that each connection writes at most 1,000 times a second.
  const writes =
    rate.messages / (sample?.messagesPerWrite ?? 1 + rate.messages / (1_000 * (link.dialers.size || 1)));
  const wire = withTls(plain, writes);
  const tunneled =
    sample === undefined
      ? wire
      : withTls(plain * sample.compressedShare, rate.messages / sample.messagesPerChunk);
  return {
    wire,
    packets: wire + writes * overheadOf(PACKET, wire / writes),
    saved: Math.max(0, wire - tunneled),
  };
}

function isOf(whole: Part, account: string): boolean {
  return whole.account === account || whole.account === "";
}

function restOf({ rate }: Part, parts: readonly { readonly rate: Amount }[] = []): Amount {
  return plus(rate, total(parts.map((part) => part.rate)), -1);
}

/** Assigns each mirror, source and consumer to a link. If the region at one of its ends is unknown, it goes
 *  to the busiest link whose traffic matches its rate. */
function placed(transfers: readonly Transfer[], wholes: readonly Part[]): Map<Part, Transfer[]> {
  const left = new Set(transfers);
  const result = new Map<Part, Transfer[]>();
  for (const whole of wholes.toSorted(byWeight)) {
    const { from, to, pending } = whole.link;
    const ours = [...left].filter(
      (each) => (each.from ?? from) === from && (each.to ?? to) === to && isOf(whole, each.account),
    );
    const known = ours.filter((each) => each.from && each.to && each.rate.messages > 0);
    const open = ours.filter((each) => !known.includes(each));
    const rest = restOf(whole, known);
    // On a link with a backlog, a mirror receives its messages in bursts. The whole survey may fall between
    // two bursts, and the mirror then looks idle.
    const isBlocked =
      known.length === 0 && pending.some((bytes) => bytes > whole.rate.bytes + BACKLOG_BYTES_MIN);
    const behind = open.filter(
      (each) => each.kind === "mirror" && each.lag * each.sizeBytes > BACKLOG_BYTES_MIN,
    );
    // A mirror can appear twice: as a stream, and as an unnamed consumer of its origin. Prefer the stream.
    const named = behind.filter((each) => each.to !== undefined);
    const waiting = !isBlocked ? [] : named.length > 0 ? named : behind;
    const fit = bestFit(open, rest);
    // A consumer with a low rate fits into the unexplained traffic of any busy link, even if its client is
    // local. So accept the matches only if they make up at least half of that traffic.
    const isExplained =
      waiting.length === 0 && sumOf(fit, ({ rate }) => weightOf(rate)) >= weightOf(rest) / 2;
    const found = [...known, ...(isExplained ? fit : [])];
    for (const transfer of [...found, ...waiting]) left.delete(transfer);
    const bytes = rest.bytes / waiting.length;
    result.set(whole, [
      ...found,
      ...waiting.map((each) => ({ ...each, rate: { messages: bytes / each.sizeBytes, bytes } })),
    ]);
  }
  return result;
}

async function storedSamples({ samplers }: Watch, transfers: Transfer[]): Promise<Map<Transfer, Sample>> {
  const samples = new Map<Transfer, Sample>();
  transfers.sort(byWeight);
  for (const sampler of samplers.keys()) {
    const open = transfers.filter((transfer) => !samples.has(transfer));
    const byStream = [...Map.groupBy(open, (transfer) => sampler.storeOf(transfer))];
    for (const [stream, readers] of byStream.filter(([store]) => store).slice(0, READ_STREAMS_MAX)) {
      const sample = await sampler.read(stream!, readers[0]!);
      if (sample !== null) for (const transfer of readers) samples.set(transfer, sample);
    }
  }
  return samples;
}

/** Returns a function that divides an account's non-JetStream traffic on a link among the sampled subjects.
 *  It prefers samples taken in the receiving region. Otherwise it uses another region's samples with a
 *  similar message size. The sending region's samples qualify only if their subjects are also published in
 *  that region. */
function crossingSubjects({ samplers }: Watch, rests: readonly Part[]): (rest: Part) => Part[] {
  const fits = [...samplers].map(([{ account, server }, subjects]) => {
    const arriving = rests.filter((rest) => rest.link.to === server.region && isOf(rest, account));
    const target = total(arriving.map(({ rate }) => rate));
    const { whole, partial } = bestPartialFit(subjects, target);
    const isAlsoLocal = partial.length > 0;
    return { account, region: server.region, target, subjects: [...whole, ...partial], isAlsoLocal };
  });
  return (rest) => {
    const ours = fits.filter(({ account, subjects }) => isOf(rest, account) && subjects.length > 0);
    const here = ours.filter(({ region }) => region === rest.link.to);
    const alike = ours.filter(
      ({ region, target, isAlsoLocal }) =>
        (region !== rest.link.from || isAlsoLocal) && hasSameSize(rest.rate, target),
    );
    return (here.length > 0 ? here : alike.slice(0, 1)).flatMap(({ target, subjects }) =>
      subjects.map(({ rate, sample }) => ({
        ...rest,
        rate: times(rate, weightOf(rest.rate) / weightOf(target)),
        sample,
      })),
    );
  };
}

/** Makes the parts add up to `whole` by appending a part for the remainder. If the parts already cover most
 *  of `whole`, they are first scaled to match its bytes. */
function completed(whole: Part, parts: readonly Part[]): Part[] {
  const sum = total(parts.map(({ rate }) => rate));
  if (sum.messages === 0 || weightOf(sum) < WHOLE_SHARE * weightOf(whole.rate))
    return [...parts, { ...whole, rate: restOf(whole, parts) }];
  // Any messages that the parts do not explain are assumed to be small, such as acknowledgements.
  const factor = Math.min(whole.rate.messages / sum.messages, whole.rate.bytes / sum.bytes || 1);
  const scaled = parts.map((part) => {
    const bytes = (part.rate.bytes * whole.rate.bytes) / (sum.bytes || 1);
    return { ...part, rate: { messages: part.rate.messages * factor, bytes } };
  });
  return [...scaled, { ...whole, rate: { ...NOTHING, messages: restOf(whole, scaled).messages } }];
}
