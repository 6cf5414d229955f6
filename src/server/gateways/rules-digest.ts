// By this digest the servers of a region find out that their rules differ. Only monitoring uses it.

import { digest } from "../../lib/digest.ts";
import { isOwnRegion } from "../../lib/region-name.ts";
import type { GatewayOptions } from "../../sessions/gateway/options.ts";
import type { DirectionRules } from "../../sessions/gateway/rules.ts";

export class RulesDigest {
  #last: { readonly options: GatewayOptions; readonly digest: string } | null = null;

  /** Computed once for each configuration. */
  of(options: GatewayOptions): string {
    if (this.#last?.options !== options) this.#last = { options, digest: digestOfRules(options) };
    return this.#last.digest;
  }
}

/** Of the rules for other regions, whatever the order of regions, accounts and subjects. */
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
