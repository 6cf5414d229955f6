// Counts messages by link, account and subject pattern for one interval of about ten seconds. The data path
// calls it for the messages that cross the border between regions.

import { Crossing, type MeteredMessage, type TrafficMeter } from "../../../access/border/traffic-meter.ts";
import { bytesOf } from "../../../lib/bytes.ts";
import type { Millis } from "../../../lib/clock.ts";
import { hashBytes } from "../../../lib/hash.ts";
import type { NameTable } from "../../../lib/intern.ts";
import { SeededRandom } from "../../../lib/random.ts";
import { regionOf } from "../../../lib/region-name.ts";
import type { TrafficDirection } from "../../api/shapes/trafficz.ts";
import { PatternTree, type TrafficGroup } from "./pattern-tree.ts";
import { type CountedLink, NO_COUNTS, type Row, type RowCounts, remainderRow } from "./row.ts";
import { byStream, readDeliveringStream } from "./streams.ts";
import { Tokens } from "./tokens.ts";

/** The maximum sizes of the two pattern trees. Denied messages have their own tree, so that other traffic
 *  cannot crowd them out. */
const PASSED_NODES_MAX = 16_384;
const DENIED_NODES_MAX = 2_048;
/**
 * Target number of sampled messages per account and interval under steady traffic. With more traffic, each
 * sample represents several messages. For a pattern with 1 % of the bytes, the standard deviation is then at
 * most 4 %.
 */
const SAMPLES = 65_536;

/** One account's traffic in an interval, from which its sampling rate is computed. */
interface Volume {
  bytes: number;
  /** Counted only by sample(), not by the fast path. */
  messages: number;
}

/** The counts of one link that are not attributed to a subject pattern. */
class LinkCounts implements CountedLink {
  readonly key: string;
  readonly hash: number;
  /** The allowed and the denied messages for which the pattern trees had no room. */
  readonly passed: RowCounts = { ...NO_COUNTS };
  readonly denied: RowCounts = { ...NO_COUNTS };
  /** Messages in which the region has no interest. */
  readonly unwanted: RowCounts = { ...NO_COUNTS };

  constructor(
    readonly region: string,
    readonly direction: TrafficDirection,
    seed: number,
    readonly isDirect = false,
  ) {
    this.key = `${isDirect ? "direct" : direction} ${region}`;
    const bytes = bytesOf(this.key);
    this.hash = hashBytes(seed, bytes, 0, bytes.length);
  }
}

export class Interval implements TrafficMeter {
  /** The links, keyed by `LinkCounts.key`. */
  readonly #links = new Map<string, LinkCounts>();
  /** The entries of `#links` again, keyed by gateway name. All gateways of a region share one entry. */
  readonly #outbound = new Map<string, LinkCounts>();
  readonly #inbound = new Map<string, LinkCounts>();
  readonly #direct = new Map<string, LinkCounts>();
  /** The volumes, keyed by account id. */
  readonly #volumes = new Map<number, Volume>();
  /** The previous interval's `#volumes`. */
  readonly #previousVolumes: ReadonlyMap<number, Volume>;
  readonly #tokens: Tokens;
  readonly #passed: PatternTree;
  readonly #denied: PatternTree;
  readonly #group: TrafficGroup;
  /** Each message subtracts its probability of being sampled from this value. The message that takes the
   *  value below 0 is sampled. */
  #untilSample = 1;
  readonly #random: SeededRandom;

  constructor(
    private readonly accounts: Pick<NameTable, "text">,
    private readonly seed: number,
    readonly from: Millis,
    previous: Interval | null = null,
  ) {
    this.#previousVolumes = previous === null ? new Map() : previous.#volumes;
    this.#tokens = new Tokens(seed);
    this.#random = new SeededRandom(seed + from);
    this.#passed = new PatternTree(PASSED_NODES_MAX, this.#tokens);
    this.#denied = new PatternTree(DENIED_NODES_MAX, this.#tokens);
    const link = new LinkCounts("", "outbound", seed);
    this.#group = { link, accountId: 0, account: "", streamFrom: 0, streamTo: 0 };
  }

  /** @hot */
  count(crossing: Crossing, gateway: string, account: number, message: MeteredMessage, weight: number): void {
    const isInbound = crossing === Crossing.Received || crossing === Crossing.DeniedInbound;
    const others = crossing === Crossing.ReceivedDirect ? this.#direct : this.#outbound;
    const links = isInbound ? this.#inbound : others;
    const link = links.get(gateway) ?? this.#add(gateway, links);
    const bytes = message.size * weight;
    let counts = link.unwanted;
    if (crossing === Crossing.DeniedOutbound || crossing === Crossing.DeniedInbound)
      counts = this.#find(this.#denied, link, account, message, bytes + weight) ?? link.denied;
    else if (crossing !== Crossing.Unwanted)
      counts = this.#find(this.#passed, link, account, message, bytes + weight) ?? link.passed;
    if (crossing === Crossing.Dropped) {
      counts.droppedMessages += weight;
      counts.droppedBytes += bytes;
    } else {
      counts.messages += weight;
      counts.bytes += bytes;
    }
  }

  /** @hot Counts a message. If the account has more than SAMPLES messages in this interval or the previous
   *  one, only a sample is counted, in which larger messages are more likely. `meter` in fast-path.as does
   *  the same. */
  sample(crossing: Crossing, gateway: string, account: number, message: MeteredMessage): void {
    const bytes = message.size + message.subjectTo - message.subjectFrom;
    const volume = this.#volumeOf(account);
    const isHeavy = Math.max(++volume.messages, this.#previousVolumes.get(account)?.messages ?? 0) > SAMPLES;
    const chance = isHeavy ? bytes * this.samplesPerByte(account) : 1;
    let weight = 1;
    if (chance < 1) {
      this.#untilSample -= chance;
      if (this.#untilSample >= 0) return;
      // Random gaps keep the sampling from locking onto a publisher that repeats a sequence of messages.
      for (weight = 0; this.#untilSample < 0; weight += 1 / chance)
        this.#untilSample += 0.5 + this.#random.uint32() / 2 ** 32;
    }
    this.count(crossing, gateway, account, message, weight);
    volume.bytes += weight * bytes;
  }

  /** @hot */
  #find(
    tree: PatternTree,
    link: CountedLink,
    id: number,
    message: MeteredMessage,
    weight: number,
  ): RowCounts | null {
    const { buf, subjectFrom, subjectTo } = message;
    if (subjectTo === subjectFrom) return null;
    const group = this.#group;
    group.link = link;
    group.accountId = id;
    group.account = this.accounts.text(id);
    readDeliveringStream(message, group);
    this.#tokens.read(buf, subjectFrom, subjectTo);
    return tree.find(group, buf, Math.abs(weight));
  }

  /** @cold */
  #add(gateway: string, links: Map<string, LinkCounts>): LinkCounts {
    const direction = links === this.#outbound ? "outbound" : "inbound";
    const made = new LinkCounts(regionOf(gateway), direction, this.seed, links === this.#direct);
    const link = this.#links.getOrInsert(made.key, made);
    links.set(gateway, link);
    return link;
  }

  /** @hot */
  samplesPerByte(account: number): number {
    const before = this.#previousVolumes.get(account)?.bytes ?? 0;
    return SAMPLES / Math.max(1, before, this.#volumes.get(account)?.bytes ?? 0);
  }

  /** @hot */
  sampled(account: number, bytes: number): void {
    this.#volumeOf(account).bytes += bytes;
  }

  /** @hot */
  #volumeOf(account: number): Volume {
    let volume = this.#volumes.get(account);
    if (volume !== undefined) return volume;
    // Allocates only for the first sample of an account.
    volume = { bytes: 0, messages: 0 };
    this.#volumes.set(account, volume);
    return volume;
  }

  /** Yields the rows counted in this interval. Several rows may have the same pattern. */
  *rows(): Generator<Row, void> {
    yield* this.#passed.rows(false).map(byStream);
    yield* this.#denied.rows(true).map(byStream);
    for (const link of this.#links.values()) {
      const { passed, denied } = link;
      if (passed.messages !== 0 || passed.droppedMessages > 0) yield remainderRow(link, false, "", passed);
      if (denied.messages > 0) yield remainderRow(link, true, "", denied);
    }
  }

  /** The messages that were not sent for lack of interest. */
  unwanted(): (Readonly<RowCounts> & { readonly region: string })[] {
    return Array.from(new Set(this.#outbound.values()), ({ region, unwanted }) => ({ region, ...unwanted }));
  }
}
