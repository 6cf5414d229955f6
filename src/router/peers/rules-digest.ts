// Computes a digest of the rules, which a region's servers compare to find out whether their rules differ.

import type { DirectionRules } from "../../access/border/rules.ts";
import type { GatewayOptions } from "../../connection/gateway/options.ts";
import type { Millis } from "../../lib/clock.ts";
import { digest } from "../../lib/digest.ts";
import { isOwnRegion } from "../../lib/region-name.ts";
import type { Pair } from "../sidecar/failover/failover.ts";

export class RulesDigest {
  #last: { readonly options: GatewayOptions; readonly digest: string } | null = null;

  /** Returns the digest, which is computed once per configuration. */
  of(options: GatewayOptions): string {
    if (this.#last?.options !== options) this.#last = { options, digest: digestOfRules(options) };
    return this.#last.digest;
  }
}

/** Returns the peer's name if a recent heartbeat from it has a rules digest other than `own`; else null. */
export function peerWithOtherRules({ election: { peer } }: Pair, own: string, now: Millis): string | null {
  return (peer?.recentHeartbeat(now)?.rules ?? own) === own ? null : peer!.name;
}

/** Returns a digest of the rules for other regions. It does not depend on the order of regions, accounts or
 *  subjects. */
export function digestOfRules(options: GatewayOptions): string {
  const ofSet = (texts: readonly string[]): string => digest(...[...new Set(texts)].sort());
  const ofRules = (name: string, rules: DirectionRules): string => {
    const lists = [rules.in, rules.out].map((way) =>
      ofSet(way.map(({ permission: { allow, deny } }) => digest(ofSet(allow ?? [">"]), ofSet(deny)))),
    );
    return digest(name, ...lists);
  };
  const regions = [...options.rules.remotes].filter(([name]) => !isOwnRegion(options.identity.gateway, name));
  const all = regions.map(([name, rules]) => {
    const accounts = rules.accounts && ofSet([...rules.accounts].map((each) => ofRules(...each)));
    return digest(ofRules(name, rules), accounts ?? "");
  });
  return ofSet(all);
}
