// Isolates JetStream consumers and object stores that have the same name in different regions. The subjects
// of acknowledgements, flow control and objects contain no domain, so every region with a consumer or bucket
// of that name would process these messages as its own. The reasons for each part are in
// docs/develop/decisions/0034-equal-jetstream-names.md.
//
// A region *serves* a name if it has exactly the subscription that a nats-server makes for it. A name that
// two regions serve is a *clash*, in which each of them has a *claim*: clash.ts.

import { InterestKind, Source } from "../../../connection/session/kind.ts";
import type { Session } from "../../../connection/session/session.ts";
import { textOf } from "../../../lib/bytes.ts";
import type { Millis } from "../../../lib/clock.ts";
import { Count } from "../../../lib/counters.ts";
import { ACCOUNT_CLASHES_MAX, CLASHES_MAX } from "../../../lib/limits.ts";
import { regionOf } from "../../../lib/region-name.ts";
import type { Frame } from "../../../protocol/frame.ts";
import { type JetStreamName, jetStreamNameOf } from "../../../protocol/subject/jetstream-name.ts";
import { ackSubjectAt, afterPrefixes } from "../../../protocol/subject/reserved.ts";
import type { GatewaySession } from "../../gateway/session.ts";
import type { Clashes } from "../../routing/receivers/clashes.ts";
import type { RoutingCore } from "../../routing/receivers/core.ts";
import type { TargetSet } from "../../routing/receivers/targets.ts";
import { Clash, type Serving, type Standing } from "./clash.ts";

/** The interval at which each known clash is checked against the current interest. */
const REVIEW_MILLIS: Millis = 5_000;

const OWN_HOLDERS = [InterestKind.Hub, InterestKind.Spoke, InterestKind.Route];

export class NameClashes implements Clashes {
  /** The clashes, keyed by account name and then by subject pattern. */
  readonly accounts = new Map<string, Map<string, Clash>>();
  /** The number of deliveries that each connection has dropped, by account name. */
  readonly dropped = new WeakMap<Session, Map<string, number>>();
  #count = 0;

  constructor(
    private readonly core: RoutingCore,
    readonly ownRegion: string,
  ) {}

  /** Sets `clash` and `isRegionLocal` in the target set of the subject buf[from, to). These fields determine
   *  with which regions the subject's messages must not be exchanged. */
  restrict(set: TargetSet, account: number, source: Source, buf: Uint8Array, from: number, to: number): void {
    const name = jetStreamNameOf(buf, from, to);
    if (name === null) return;
    const serving = this.#serving(account, name);
    const clash = this.#update(account, name, serving);
    set.clash = clash;
    // Messages for a name that this region serves stay local even without a known clash. A region in
    // optimistic mode advertises no interest, so we would not notice a clash with that region.
    const staysHere = source !== Source.Gateway && (clash?.claims ?? serving).has(this.ownRegion);
    set.isRegionLocal = staysHere || clash?.blocks(this.ownRegion) === true;
  }

  /** @hot Reports whether the message must not pass to or from this gateway because of its reply: the
   *  acknowledgement would reach another region's consumer of the same name. If so, it counts the message
   *  as lost. */
  dropsDelivery({ account, buf, replyFrom, replyTo }: Frame, connection: GatewaySession): boolean {
    const clash = this.ofReply(account, buf, replyFrom, replyTo);
    if (clash === undefined || !clash.blocks(connection.gateway)) return false;
    clash.usedAt = clash.droppedAt = this.core.now();
    connection.counters[Count.NameClash]!++;
    // Allocates only for the first drop of a connection.
    if (!this.dropped.has(connection)) this.dropped.set(connection, new Map());
    const counts = this.dropped.get(connection)!;
    const name = this.core.accounts.text(account);
    counts.set(name, (counts.get(name) ?? 0) + 1);
    return true;
  }

  /** @hot Returns the clash of the consumer to which the reply buf[start, to) belongs. */
  ofReply(account: number, buf: Uint8Array, start: number, to: number): Clash | undefined {
    if (this.#count === 0 || to === start) return undefined;
    const from = afterPrefixes(buf, start, to);
    const at = ackSubjectAt(buf, from, to);
    // Allocates only while a name clashes.
    const name = jetStreamNameOf(buf, from, at < 0 ? to : at);
    return name === null ? undefined : this.#find(account, name);
  }

  /** Updates the clashes after interest in the pattern buf[from, to) was stored as `row`. */
  interestAdded(account: number, row: number, buf: Uint8Array, from: number, to: number): void {
    const name = jetStreamNameOf(buf, from, to);
    if (name !== null) this.#update(account, name, this.#serving(account, name, row));
  }

  /** Remembers claims that the active server has reported. */
  learn(account: number, pattern: string, claims: Serving, until: Millis): void {
    const name = jetStreamNameOf(Buffer.from(pattern, "latin1"), 0, pattern.length);
    if (name !== null)
      this.#claim(account, this.#find(account, name) ?? this.#add(account, name), claims, until);
  }

  /** Extends or expires the claims of each clash, and removes the clashes that no longer block any region. */
  review(now: Millis, isDown: (account: string, region: string) => boolean): void {
    for (const [name, clashes] of this.accounts) {
      const account = this.core.accounts.idOf(name);
      for (const [pattern, clash] of clashes) {
        if (now < clash.reviewAt) continue;
        const serving = this.#serving(account, clash.name);
        clash.review(serving, now, (region) => isDown(name, region));
        this.#claim(account, clash, serving);
        if ([...clash.claims.values()].every(({ until }) => until > 0)) clash.reviewAt = now + REVIEW_MILLIS;
        if (clash.blocked.length > 0) continue;
        clashes.delete(pattern);
        this.#count--;
      }
      if (clashes.size === 0) this.accounts.delete(name);
    }
  }

  #find(account: number, { pattern }: JetStreamName): Clash | undefined {
    return this.#count === 0 ? undefined : this.accounts.get(this.core.accounts.text(account))?.get(pattern);
  }

  /** Adds a claim for each serving region to the name's clash, and returns the clash; null if the name has
   *  none. */
  #update(account: number, name: JetStreamName, serving: Serving): Clash | null {
    const clash = this.#find(account, name) ?? (serving.size > 1 ? this.#add(account, name) : null);
    if (clash !== null) this.#claim(account, clash, serving);
    return clash;
  }

  /** Creates a clash. If the limits are reached, the clash is returned but not stored. */
  #add(account: number, name: JetStreamName): Clash {
    const clash = new Clash(name, this.ownRegion);
    const key = this.core.accounts.text(account);
    const clashes = this.accounts.get(key) ?? new Map<string, Clash>();
    if (this.core.hasAccount(account) && this.#count < CLASHES_MAX && clashes.size < ACCOUNT_CLASHES_MAX) {
      this.accounts.set(key, clashes.set(name.pattern, clash));
      this.#count++;
    }
    return clash;
  }

  #claim(account: number, clash: Clash, claims: Serving, until?: Millis): void {
    const known = clash.claims.size;
    for (const [region, standing] of claims) clash.claim(region, standing, this.core.now(), until);
    if (clash.claims.size > known) clash.reviewAt = 0;
    const isChanged = clash.decide();
    if (isChanged && account !== 0 && this.#find(account, clash.name) === clash)
      this.core.generations.bump(account);
  }

  /** Returns the regions that have exactly the subscription for this name. The region that owns `newRow`
   *  comes last. */
  #serving(account: number, { pattern }: JetStreamName, newRow = 0): Serving {
    const { store, outbounds } = this.core;
    const serving = new Map<string, Standing>();
    const node = store.node(account, Buffer.from(pattern, "latin1"), 0, pattern.length);
    if (node === 0) return serving;
    const isOwn = OWN_HOLDERS.some((holder) => store.groupOf(node, 0, holder) !== 0);
    if (isOwn) serving.set(this.ownRegion, "trusted");
    const group = store.groupOf(node, 0, InterestKind.Gateway);
    const rows: number[] = [];
    for (let row = group === 0 ? 0 : store.groupFirstRow(group); row !== 0; row = store.nextRow(row))
      if (row === newRow) rows.push(row);
      else rows.unshift(row);
    for (const row of rows) {
      const session = outbounds.find(({ id }) => id === store.rowOwner(row));
      if (session === undefined) continue;
      const { out } = session.state(account);
      const isListed = out.hasAllowList || out.opposite.hasAllowList;
      serving.set(regionOf(session.gateway), isListed ? "listed" : "trusted");
    }
    return serving;
  }
}

/** Returns the name for display: `stream/consumer`, or the bucket. */
export function shownName({ name }: JetStreamName): string {
  return textOf(Buffer.from(name.replace(".", "/"), "latin1"));
}
