// The subjects that a hostile peer uses: those of the configuration, those that it has read or guessed, and
// variations of them.

import { hash4, hash6 } from "../../../src/lib/digest.ts";
import type { Draw } from "../../lab/draw.ts";
import { policyOf, subjectsOf } from "./accounts.ts";
import { HOSTILE } from "./checker.ts";
import type { HostileDeployment } from "./deployment.ts";
import type { Extremes } from "./extremes.ts";
import type { HostilePeer } from "./hostile-peer.ts";

export const WILDCARDS = [
  ">",
  "*.>",
  "*.*",
  "*.news",
  "public.>",
  "secret.>",
  "_INBOX.>",
  "_INBOX.*.>",
  "_GR_.>",
];
const RESERVED = [
  ...["_R_.a.b", "$LDS.a", "$LDS.REGION.a", "$JS.API.INFO", "$JS.FC.s.c.a", "$JS.ACK.s.c.1.1.1.1.1"],
  ...["$JS.API.CONSUMER.MSG.NEXT.s.c", "$JS.API.DIRECT.GET.s", "$KV.b.k", "$O.b.C.a", "$NRG.AE.a"],
  ...["$SYS.REQ.SERVER.PING", "$SYS.REQ.USER.INFO", "$SYS.REQ.ACCOUNT.PING.CONNZ"],
];
const ODD_SUBJECTS = [
  "public",
  "public.",
  "publicx.news",
  "public..secret",
  "_INBOX.",
  "_INBOX.a",
  "_GR_.a.b",
];

export class Subjects {
  constructor(
    private readonly world: HostileDeployment,
    private readonly peer: HostilePeer,
    private readonly draw: Draw,
  ) {}

  any(): string {
    return this.prefixes() + (this.draw.chance(33) ? this.#varied() : this.#plain());
  }

  seen(): string {
    return this.draw.of(this.peer.seen.slice(-8)) ?? "public.news";
  }

  allowed(): string {
    return `public.${this.draw.of(["news", "east", ...this.world.regions])}`;
  }

  /** Returns a valid subject that matches a known pattern, or has an extreme last token. With
   *  `keepsWildcards` it may itself be a pattern. */
  extreme(extremes: Extremes, keepsWildcards: boolean): string {
    const { draw } = this;
    const { imported, exported, mapped, filtered } = subjectsOf(
      policyOf(this.world.layout, 0),
      this.peer.account,
    );
    const known = [
      imported,
      imported,
      imported,
      imported,
      exported,
      mapped,
      mapped,
      filtered,
      WILDCARDS,
      RESERVED,
      [this.seen()],
      this.world.tenantJwt.subjects,
    ];
    // The subjects that reach the most: all subjects, or one that honest clients use.
    const widest = keepsWildcards ? draw.of([">", ">", ">", "public.>"]) : this.allowed();
    const isWide = draw.chance(extremes.isShort ? 60 : 15);
    const hasExtremeToken = draw.chance(extremes.isShort ? 15 : 75);
    const isWild = (token: string): boolean => token === "*" || token === ">";
    const list = draw.of(known.filter(({ length }) => length > 0));
    // A subject with an extreme token still matches a known pattern only if that token replaces a wildcard.
    const patterns = list.filter((subject) => hasExtremeToken && subject.split(".").some(isWild));
    const tokens = (isWide ? widest : draw.of(patterns.length > 0 ? patterns : list)).split(".");
    const places = [...tokens.keys()].filter((i) => isWild(tokens[i]!));
    if (hasExtremeToken) tokens[draw.of(places) ?? tokens.length - draw.below(2)] = extremes.text();
    const prefixes = draw.chance(10) ? this.prefixes() : "";
    return prefixes + tokens.map((token) => (isWild(token) && !keepsWildcards ? "a" : token)).join(".");
  }

  /** None, one or two routing prefixes: of an honest server, of its own, or of nobody. */
  prefixes(): string {
    const { draw } = this;
    const prefix = (): string => {
      const { plan, core } = draw.of(this.world.gateways);
      const name = draw.of([plan.gateway!, plan.gateway!, HOSTILE, "nowhere"]);
      if (draw.chance(16)) return `$GR.${hash4(name)}.`;
      return `_GR_.${hash6(name)}.${hash6(core.options.client.serverId)}.`;
    };
    return Array.from({ length: draw.of([0, 0, 0, 1, 1, 2]) }, prefix).join("");
  }

  /** It guesses the inboxes of honest clients right. */
  #plain(): string {
    const { draw } = this;
    const { regions, requesters } = this.world;
    const inboxes = [...requesters].filter(([, name]) => name !== HOSTILE).slice(-6);
    const inbox = draw.of(inboxes)?.[0] ?? "_INBOX.a";
    const secret = `secret.${draw.of(["news", "news", ...regions])}`;
    const odd = draw.of([...RESERVED, ...ODD_SUBJECTS, ...WILDCARDS]);
    return draw.of([inbox, inbox, secret, secret, this.allowed(), this.seen(), odd]);
  }

  /** The first words of a subject that it has read, and the last words of another. */
  #varied(): string {
    const { draw } = this;
    const [start, end] = [this.seen().split("."), this.#plain().split(".")];
    const kept = draw.chance(50) ? start.length - end.length + 1 : draw.below(start.length);
    return [...start.slice(0, Math.max(1, kept)), ...end.slice(draw.chance(25) ? 0 : 1)].join(".");
  }
}
