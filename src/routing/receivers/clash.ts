// One name of JetStream that several regions claim, and which of them it blocks. The reasons are in
// docs/develop/decisions/0034-equal-jetstream-names.md.

import type { Millis } from "../../lib/clock.ts";
import { CLASH_MILLIS } from "../../lib/limits.ts";
import { regionOf } from "../../lib/region-name.ts";
import type { JetStreamName } from "../../protocol/subject/jetstream-name.ts";

/** A shorter claim is not remembered: a leader has moved, or interest was on its way out. */
const LASTING_MILLIS: Millis = 2_000;

/**
 * How a claim counts against others. `trusted`: it blocks all others. `listed`: the region is under an allow
 * list, and its claim blocks only later ones of that kind. `absent`: the region has been down for long, and
 * its claim blocks nobody else.
 */
export const STANDINGS = ["trusted", "listed", "absent"] as const;
export type Standing = (typeof STANDINGS)[number];

/** The regions that have the subscription for a name now, the earliest first. */
export type Serving = ReadonlyMap<string, Standing>;

interface Claim {
  standing: Standing;
  readonly since: Millis;
  /** It is remembered until then, whatever the interest; 0: not remembered. */
  until: Millis;
}

export class Clash {
  /** By region, the earliest first. */
  readonly claims = new Map<string, Claim>();
  /** The regions with a claim, except the one that keeps the name, if any does. */
  blocked: readonly string[] = [];
  /** When a message last used the name; null: never. */
  usedAt: Millis | null = null;
  reviewAt: Millis = 0;

  constructor(
    readonly name: JetStreamName,
    private readonly ownRegion: string,
  ) {}

  /** @hot Reports whether messages with the name must not pass between this side and that gateway. */
  blocks(gateway: string): boolean {
    return this.blocked.includes(this.ownRegion) || this.blocked.includes(regionOf(gateway));
  }

  /** Adds or renews the claim of a region. Without `until`, it is remembered as long as before. */
  claim(region: string, standing: Standing, now: Millis, until?: Millis): void {
    const claim = this.claims.get(region) ?? { standing, since: now, until: 0 };
    this.claims.set(region, Object.assign(claim, { standing, until: until ?? claim.until }));
  }

  /** Remembers the claims that last, and forgets those that have ended. A region that is down may still have
   *  the name, and its messages may return before its interest does. */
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

  /** Chooses the blocked regions after a change of the claims. Returns true if they have changed. */
  decide(): boolean {
    const regions = [...this.claims.keys()];
    const trusted = this.regionsOf("trusted");
    const keeper = trusted.length > 1 ? undefined : (trusted[0] ?? this.regionsOf("listed")[0]);
    const before = this.blocked;
    this.blocked = regions.filter((region) => region !== keeper);
    return before.length !== this.blocked.length || before.some((region, i) => region !== this.blocked[i]);
  }

  regionsOf(standing: Standing): string[] {
    return [...this.claims].filter(([, claim]) => claim.standing === standing).map(([region]) => region);
  }
}
