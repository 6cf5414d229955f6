// Keeps equal names of JetStream domains apart. Acknowledgements, flow control and objects name no domain, so
// every region with such a consumer or bucket would take them for its own. The reasons for each part are in
// docs/develop/decisions/0034-equal-jetstream-names.md.
//
// A region *serves* a name if it has exactly the subscription that a nats-server makes for it. A name that
// two regions serve is a *clash*.

import { textOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { ACCOUNT_CLASHES_MAX, CLASH_MILLIS, CLASHES_MAX } from "../../lib/limits.ts";
import { regionOf } from "../../lib/region-name.ts";
import type { Frame } from "../../protocol/frame.ts";
import { type JetStreamName, jetStreamNameOf } from "../../protocol/subject/jetstream-name.ts";
import { ackSubjectAt, behindPrefixes } from "../../protocol/subject/reserved.ts";
import { InterestKind, Source } from "../../sessions/common/kind.ts";
import type { RoutingHost } from "./host.ts";

/** A shorter clash is not remembered: a leader has moved, or interest was on its way out. */
const LASTING_MILLIS: Millis = 2_000;
/** A remembered clash is compared with the interest this often. */
const REVIEW_MILLIS: Millis = 10_000;

const OWN_HOLDERS = [InterestKind.Hub, InterestKind.Spoke, InterestKind.Route];

export interface Clash extends JetStreamName {
  /** Two or more, sorted. */
  regions: readonly string[];
  readonly since: Millis;
  /** It is remembered until then, whatever the interest; 0: not remembered. */
  until: Millis;
  /** When it last kept a message from crossing; null: never. */
  stoppedAt: Millis | null;
}

export class NameClashes {
  /** By the name of the account, and by pattern. */
  readonly accounts = new Map<string, Map<string, Clash>>();
  #count = 0;

  constructor(
    private readonly host: RoutingHost,
    readonly ownRegion: string,
  ) {}

  /** Whether a message with this subject must not pass between this side and the regions. Returns the clash
   *  that is the reason, or true if there is none in the list. */
  stops(account: number, source: Source, buf: Uint8Array, from: number, to: number): Clash | boolean {
    const name = jetStreamNameOf(buf, from, to);
    if (name === null) return false;
    const regions = this.#servedBy(account, name.pattern);
    const clash = regions.length > 1 ? this.#add(account, name, regions) : this.#find(account, name);
    // A region in optimistic mode reports no interest, so own names stay here without a clash too.
    return clash ?? (regions.length > 1 || (source !== Source.Gateway && regions[0] === this.ownRegion));
  }

  /** @hot Whether the message must not pass either, because the acknowledgement that its reply asks for would
   *  reach the wrong consumer. */
  stopsReply({ account, buf, replyFrom, replyTo }: Frame, now: Millis): boolean {
    const clash = this.ofReply(account, buf, replyFrom, replyTo);
    if (clash !== undefined) clash.stoppedAt = now;
    return clash !== undefined;
  }

  /** @hot Returns the clash of the consumer to which the reply buf[start, to) belongs. */
  ofReply(account: number, buf: Uint8Array, start: number, to: number): Clash | undefined {
    if (this.#count === 0 || to === start) return undefined;
    const from = behindPrefixes(buf, start, to);
    const at = ackSubjectAt(buf, from, to);
    const name = jetStreamNameOf(buf, from, at < 0 ? to : at);
    return name === null ? undefined : this.#find(account, name);
  }

  /** Interest in the pattern buf[from, to) was stored. */
  interestAdded(account: number, buf: Uint8Array, from: number, to: number): void {
    this.stops(account, Source.Gateway, buf, from, to);
  }

  /** Remembers a clash that the active server has reported. */
  learn(account: number, pattern: string, regions: readonly string[], until: Millis): void {
    const name = jetStreamNameOf(Buffer.from(pattern, "latin1"), 0, pattern.length);
    const clash = name === null ? undefined : this.#add(account, name, regions);
    if (clash !== undefined) clash.until = until;
  }

  /** Remembers the clashes that last, and forgets those that have ended. While one of its regions is down,
   *  the end of its interest says nothing. */
  review(now: Millis, isDown: (account: string, region: string) => boolean): void {
    for (const [name, clashes] of this.accounts) {
      const account = this.host.accounts.idOf(name);
      for (const clash of clashes.values()) {
        if (clash.until - now > CLASH_MILLIS - REVIEW_MILLIS) continue;
        const isWaiting = clash.until > 0 && clash.regions.some((region) => isDown(name, region));
        if (isWaiting || this.#servedBy(account, clash.pattern).length > 1) {
          if (now - clash.since >= LASTING_MILLIS) clash.until = now + CLASH_MILLIS;
        } else if (now >= clash.until) {
          clashes.delete(clash.pattern);
          this.#count--;
          if (account !== 0) this.host.generations.bump(account);
        }
      }
      if (clashes.size === 0) this.accounts.delete(name);
    }
  }

  #find(account: number, { pattern }: JetStreamName): Clash | undefined {
    return this.#count === 0 ? undefined : this.accounts.get(this.host.accounts.text(account))?.get(pattern);
  }

  /** Returns undefined if there is no room. */
  #add(account: number, name: JetStreamName, regions: readonly string[]): Clash | undefined {
    const { host } = this;
    const known = this.#find(account, name);
    if (known !== undefined) return Object.assign(known, { regions });
    const key = host.accounts.text(account);
    const clashes = this.accounts.get(key) ?? new Map<string, Clash>();
    if (!host.hasAccount(account) || this.#count >= CLASHES_MAX || clashes.size >= ACCOUNT_CLASHES_MAX)
      return;
    const clash = { ...name, regions, since: host.now(), until: 0, stoppedAt: null };
    this.accounts.set(key, clashes.set(name.pattern, clash));
    this.#count++;
    host.generations.bump(account);
    return clash;
  }

  /** Returns the regions that have exactly this subscription, sorted. */
  #servedBy(account: number, pattern: string): string[] {
    const { store, outbounds, switchoverGroups } = this.host;
    const node = store.node(account, Buffer.from(pattern, "latin1"), 0, pattern.length);
    if (node === 0) return [];
    const regions = new Set<string>();
    // Early in a switchover, the successor cannot tell the cluster's interest from the regions'.
    const isOwn = OWN_HOLDERS.some((holder) => store.groupOf(node, 0, holder) !== 0);
    if (isOwn && switchoverGroups.get(account)?.phase.isSilent !== true) regions.add(this.ownRegion);
    const group = store.groupOf(node, 0, InterestKind.Gateway);
    for (let row = group === 0 ? 0 : store.groupFirstRow(group); row !== 0; row = store.nextRow(row)) {
      const session = outbounds.find(({ id }) => id === store.rowOwner(row));
      if (session !== undefined) regions.add(regionOf(session.gateway));
    }
    return [...regions].sort();
  }
}

/** Returns `stream/consumer`, or the bucket, for people. */
export function shownName({ name }: JetStreamName): string {
  return textOf(Buffer.from(name.replace(".", "/"), "latin1"));
}
