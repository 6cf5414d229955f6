// Turns the health of the links, which src/server/link-watch.ts measures, into problems.

import type { Millis } from "../../../lib/clock.ts";
import type { AnyCore } from "../../../server/any-core.ts";
import type { MeasuredLink } from "../../../server/link-watch.ts";
import type { Found } from "./kinds.ts";
import { withFault } from "./servers.ts";

/** An unstable link explains an outage until that has lasted this long. */
const EXPLAINED_MILLIS: Millis = 10_000;

const HOPS = {
  route: { hop: "routes" },
  local: { hop: "local server" },
  gateway: {},
  hub: {},
  edge: {},
} as const;

/** The kinds that an unstable link causes again and again, for a moment each time. */
const MOMENTARY_KINDS = /^(region|server|account|cluster|local server) down$/;

/** The kinds that say better why a link keeps falling silent. */
const CAUSING_KINDS = /^(no progress|(heavy )?packet loss|slow round trip|link too slow)$/;

/** An edge server chooses its own name, but cannot pose as another link, because it has an account. */
const keyOf = ({ account, about }: Pick<Found, "account" | "about">): string => `${account}\n${about}`;

/** Lists the unstable links before the other problems, and removes the outages that they explain. All edge
 *  servers share one entry, and so do unlisted regions, because a peer can invent any number of them. */
export function withUnstableLinks(core: AnyCore, others: readonly Found[]): Found[] {
  const now = core.now();
  const causes = new Set(others.flatMap((each) => (CAUSING_KINDS.test(each.kind) ? keyOf(each) : [])));
  const hasCause = ({ name, health }: MeasuredLink): boolean =>
    health.fault?.reason === "Stale Connection" && causes.has(keyOf(name));
  const isRecent = ({ upAt }: MeasuredLink): boolean => now - upAt < EXPLAINED_MILLIS;
  // A link that has stayed down is left to the entry of its outage, unless that begins as a notice.
  const outages = others.filter(({ kind }) => MOMENTARY_KINDS.test(kind) && kind !== "server down");
  const links = core.linkWatch
    .unstable(now)
    .filter((link) => !hasCause(link) && (isRecent(link) || !outages.some((each) => isAbout(link, each))));
  const groups = Map.groupBy(links, ({ name: { kind, owner, account, about } }) =>
    kind === "edge" || owner === "*" ? kind : `${kind}\n${account ?? about}`,
  );
  const found = Array.from(groups.values(), (all): Found => {
    const { name, health } = all[0]!;
    const share = `was up for ${Math.floor(100 * health.share(now))} % of the last minute`;
    const more = all.length === 1 ? "" : ` (like ${all.length - 1} more)`;
    const text = `the link ${name.words}${more} ${share}, with ${health.interruptions(now)} interruptions`;
    const kind = name.kind === "edge" ? "edge unstable" : "link unstable";
    const about = name.kind === "edge" && all.length > 1 ? { about: "several edge servers" } : {};
    return { kind, ...whoseLink(all[0]!), ...about, ...withFault(text, health.fault) };
  });
  // A sidecar that loses its cluster becomes a standby, and so also closes its gateway connections.
  const explains = (link: MeasuredLink, each: Found): boolean =>
    isAbout(link, each) || (link.name.kind === "hub" && each.code === "Standby");
  const isExplained = (each: Found): boolean =>
    MOMENTARY_KINDS.test(each.kind) && links.some((link) => isRecent(link) && explains(link, each));
  return [...found, ...others.filter((each) => !isExplained(each))];
}

function isAbout({ name }: MeasuredLink, { about, account }: Found): boolean {
  if (name.kind === "edge") return false;
  return name.kind === "hub" && account !== undefined ? account === name.account : about === name.about;
}

export function whoseLink({ name: { kind, about, account } }: MeasuredLink) {
  return { about, ...HOPS[kind], ...(account === undefined ? {} : { account }) };
}
