// A clash is a JetStream consumer or object store name that several regions claim. This file decides for
// which of these regions the name's messages are blocked. The reasons are in
// docs/develop/decisions/0034-equal-jetstream-names.md.

import type { Millis } from "../../../lib/clock.ts";
import { CLASH_MILLIS } from "../../../lib/limits.ts";
import { regionOf } from "../../../lib/region-name.ts";
import type { JetStreamName } from "../../../protocol/subject/jetstream-name.ts";

/** A claim is remembered after its subscription ends only if it has lasted at least this long. A shorter
 *  overlap only means that a JetStream leader has moved, or that the interest was about to be removed. */
const LASTING_MILLIS: Millis = 2_000;

/** The precedence of a region's claim. A `trusted` claim blocks all others. A `listed` claim comes from a
 *  region under an allow list, and blocks only later `listed` claims and `absent` ones. An `absent` claim
 *  comes from a region that has been down for a long time, and blocks no other claim. */
export const STANDINGS = ["trusted", "listed", "absent"] as const;
export type Standing = (typeof STANDINGS)[number];

/** The regions that currently subscribe to a name, in the order in which they subscribed. */
export type Serving = ReadonlyMap<string, Standing>;

interface Claim {
  standing: Standing;
  readonly since: Millis;
  /** Time until which the claim is kept even without a subscription; 0 if it ends with the subscription. */
  until: Millis;
}

export class Clash {
  /** The claims by region, the earliest first. */
  readonly claims = new Map<string, Claim>();
  /** The regions for which the name's messages are blocked: all that have a claim, except a region whose
   *  claim has precedence over all others. */
  blocked: readonly string[] = [];
  /** When a message last used the name, or null if none has. */
  usedAt: Millis | null = null;
  /** When a delivery of this consumer was last dropped, or null if none was. */
  droppedAt: Millis | null = null;
  reviewAt: Millis = 0;

  constructor(
    readonly name: JetStreamName,
    private readonly ownRegion: string,
  ) {}

  /** @hot Reports whether messages that use the name must not be sent to or accepted from the gateway. */
  blocks(gateway: string): boolean {
    return this.blocked.includes(this.ownRegion) || this.blocked.includes(regionOf(gateway));
  }

  /** Adds or renews the claim of a region. Without `until`, the claim keeps its previous expiry time. */
  claim(region: string, standing: Standing, now: Millis, until?: Millis): void {
    const claim = this.claims.get(region) ?? { standing, since: now, until: 0 };
    this.claims.set(region, Object.assign(claim, { standing, until: until ?? claim.until }));
  }

  /** Extends the claims that have lasted LASTING_MILLIS, and removes expired ones. The expired claim of a
   *  region that is down is not removed but becomes `absent`. That region may still use the name, and after a
   *  reconnect its messages may arrive before its interest. */
  review(serving: Serving, now: Millis, isDown: (region: string) => boolean): void {
    for (const [region, claim] of this.claims) {
      const isExpired = now >= claim.until;
      if (serving.has(region)) {
        if (now - claim.since >= LASTING_MILLIS) claim.until = now + CLASH_MILLIS;
      } else if (claim.until > 0 && (isExpired || claim.standing === "absent") && isDown(region)) {
        this.claim(region, "absent", now, now + CLASH_MILLIS);
      } else if (isExpired) this.claims.delete(region);
    }
  }

  /** Chooses the blocked regions after a change of the claims. Returns true if the blocked regions have
   *  changed. */
  decide(): boolean {
    const regions = [...this.claims.keys()];
    const trusted = this.regionsOf("trusted");
    const winner = trusted.length > 1 ? undefined : (trusted[0] ?? this.regionsOf("listed")[0]);
    const before = this.blocked;
    this.blocked = regions.filter((region) => region !== winner);
    return before.length !== this.blocked.length || before.some((region, i) => region !== this.blocked[i]);
  }

  regionsOf(standing: Standing): string[] {
    return [...this.claims].filter(([, claim]) => claim.standing === standing).map(([region]) => region);
  }
}
