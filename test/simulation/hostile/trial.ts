// What a seed chooses: the deployment, its features, the hostile peers, and the steps that they take.

import type { Millis } from "../../../src/lib/clock.ts";
import { Draw } from "../../lab/draw.ts";

export const DEPLOYMENTS = ["box", "cluster", "spoke", "sidecars", "tunnels"] as const;
export const ROLES = ["client", "edge", "hub", "region"] as const;
/** A server of the cluster, and a client of the system account. Few properties hold against them, so they
 *  attack alone. */
export const TRUSTED_ROLES = ["route", "system"] as const;
export type Role = (typeof ROLES | typeof TRUSTED_ROLES)[number];

export function isTrustedRole(role: Role): boolean {
  return TRUSTED_ROLES.some((each) => each === role);
}

/** After any other attack, a hostile peer may have lost its own connections or interest. */
export const CAREFUL_ATTACKS = [
  "interest",
  "message",
  "reply",
  "ack",
  "trace",
  "header",
  "request",
  "gossip",
] as const;
const COMMON_ATTACKS = ["extreme", "flood", "login", "frames", "garbage", "outage", "deafness"] as const;
const REGION_ATTACKS = ["gossip", "withdrawal", "info", "names", "impersonation"] as const;
const ROUTE_ATTACKS = ["info", "impersonation", "stranger"] as const;
const OWN_ATTACKS: Partial<Record<Role, readonly AttackName[]>> = {
  region: REGION_ATTACKS,
  route: ROUTE_ATTACKS,
};
const ATTACKS = [...new Set([...CAREFUL_ATTACKS, ...COMMON_ATTACKS, ...REGION_ATTACKS, ...ROUTE_ATTACKS])];
export type AttackName = (typeof ATTACKS)[number] | "jwt";

export const TRAFFIC_MILLIS = 4_000;
const FLOODS_MILLIS = 1_000;
const STEP_COUNT = 600;
const JWT_COUNT = 12;
const KIB = 1024;
/** How much an ordinary step sends, and how much one of the few large floods sends. */
export const STEP_BYTES = 16 * KIB;
const FLOOD_BYTES = [2_048 * KIB, 32_768 * KIB] as const;

/** A large flood takes as long as all other steps of a seed together. To get the most out of it, its seed has
 *  more of the features that make a server work, and more rarely an attack that closes the flooded
 *  connection. */
const PERCENT_WITH_FLOODS = 85;
const COSTLY_FEATURES: ReadonlySet<string> = new Set<keyof typeof FEATURES>(["hasImports", "hasRules"]);

/** The percentage of the seeds that have each feature, where the deployment allows it. */
const FEATURES = {
  hasPair: 33,
  hasTwoHubs: 25,
  /** A third honest region. */
  hasAp: 15,
  /** An honest edge server. */
  hasEdge: 20,
  hasFastPath: 50,
  /** The connections of eu are like those of a nats-server. */
  isPlain: 50,
  /** The hostile region poses as a nats-server before 2.9, which sends its interest only on request. */
  isOptimistic: 16,
  /** Some honest messages are large. They soon make a peer with many subscriptions a slow consumer. */
  hasLargeMessages: 40,
  /** Some honest clients subscribe to `>`. */
  hasWildcards: 33,
  hasSlowResponses: 15,
  hasImports: 60,
  hasMappings: 40,
  hasPermissions: 33,
  /** The permissions include `allow_responses`. */
  allowsResponses: 33,
  /** The honest regions restrict the hostile tenant's account with an `allow` list. */
  hasRules: 66,
  hasCompression: 60,
  hasWebSocket: 30,
  /** The tenant writes its account JWT, and the operator signs it unread. */
  writesJwt: 18,
  /** The hostile peers also pass the limits at which a server closes the connection. */
  exceedsLimits: 40,
} as const;

export interface Layout extends Readonly<Record<keyof typeof FEATURES, boolean>> {
  readonly deployment: (typeof DEPLOYMENTS)[number];
  readonly roles: readonly Role[];
  readonly hasFloods: boolean;
  /** The resolver of east in operator mode; null if the files list the accounts. */
  readonly resolver: "memory" | "cache" | "full" | null;
}

/** Each step has random numbers of its own, so that it stays about the same when others are left out. */
export type Step = { readonly at: Millis; readonly seed: number } & (
  | { readonly name: AttackName; readonly role: Role; readonly bytes: number }
  /** The operators reload a server, eu restarts, or the active sidecar of a pair yields. */
  | { readonly name: "reload" | "restart" | "yield" }
);

export interface HostileTrial {
  readonly seed: number;
  readonly layout: Layout;
  /** Ordered by time, which counts from the start of the traffic. */
  readonly steps: readonly Step[];
}

export function hostileTrialOf(seed: number): HostileTrial {
  const draw = new Draw(seed);
  // Some seeds begin with large floods, so that all other steps meet the state that those have left. They
  // have fewer steps, each of which then takes longer.
  const hasFloods = draw.chance(50);
  const layout = layoutOf(draw, hasFloods);
  const between = (from: Millis, to: Millis) => ({
    at: from + draw.below(to - from),
    seed: draw.below(2 ** 32),
  });
  const stepCount = (hasFloods ? STEP_COUNT / 8 : STEP_COUNT) / layout.roles.length;
  const later = () => between(hasFloods ? FLOODS_MILLIS : 0, TRAFFIC_MILLIS);
  const steps: Step[] = [];
  for (const role of layout.roles) {
    const isCareful = draw.chance(hasFloods ? PERCENT_WITH_FLOODS : role === "region" ? 25 : 0);
    const names = attacksOf(role, isCareful, draw);
    for (let i = 0; i < stepCount; i++)
      steps.push({ name: draw.of(names), role, bytes: STEP_BYTES, ...later() });
    const flood = (): Step => ({
      name: "flood",
      role,
      bytes: draw.of(FLOOD_BYTES),
      ...between(0, FLOODS_MILLIS),
    });
    if (hasFloods) steps.push(...draw.some(4, flood));
  }
  const role = layout.roles.find((each) => each !== "region")!;
  for (let i = 0; i < JWT_COUNT && layout.writesJwt; i++) {
    const bytes = hasFloods && i % 4 === 0 ? FLOOD_BYTES[0] : STEP_BYTES;
    steps.push({ name: "jwt", role, bytes, ...between(0, TRAFFIC_MILLIS) });
  }
  const percent = hasFloods ? PERCENT_WITH_FLOODS : 33;
  if (draw.chance(percent)) steps.push(...draw.some<Step>(4, () => ({ name: "reload", ...later() })));
  if (draw.chance(percent)) steps.push({ name: "restart", ...later() });
  if (layout.hasPair && draw.chance(50)) steps.push({ name: "yield", ...later() });
  return { seed, layout, steps: steps.sort((a, b) => a.at - b.at) };
}

function layoutOf(draw: Draw, hasFloods: boolean): Layout {
  const entries = Object.entries(FEATURES).map(([name, percent]) => [
    name,
    draw.chance(hasFloods && COSTLY_FEATURES.has(name) ? PERCENT_WITH_FLOODS : percent),
  ]);
  const features: Record<keyof typeof FEATURES, boolean> = Object.fromEntries(entries);
  const deployment = draw.of(DEPLOYMENTS);
  // Only a region reaches a tunnel directly, and the border of sidecars has the most promises to keep.
  const isForRegion = (deployment === "tunnels" || deployment === "sidecars") && draw.chance(50);
  // Clients are the most numerous peers, and the only ones that can repeat a subscription.
  const first = isForRegion ? "region" : draw.of([...ROLES, "client"] as const);
  const untrusted = [...new Set(draw.chance(25) ? [first, draw.of(ROLES)] : [first])];
  const roles: Role[] = draw.chance(20) ? [draw.of(TRUSTED_ROLES)] : untrusted;
  const hasTenant = roles.some((role) => role !== "region" && !isTrustedRole(role));
  const writesJwt = features.writesJwt && hasTenant && deployment !== "tunnels";
  const isSidecars = deployment === "sidecars";
  const hasOperator = deployment !== "tunnels" && draw.chance(hasFloods ? 100 - PERCENT_WITH_FLOODS : 40);
  return {
    deployment,
    roles,
    hasFloods,
    resolver: hasOperator || writesJwt ? draw.of(["memory", "cache", "cache", "full"] as const) : null,
    ...features,
    writesJwt,
    // By design, a pair fails over when one of its hubs closes the connection.
    hasPair: isSidecars && features.hasPair && !roles.includes("hub"),
    hasTwoHubs: isSidecars && features.hasTwoHubs,
    hasAp: deployment !== "tunnels" && features.hasAp,
    hasEdge: !isSidecars && (deployment === "spoke" || roles.includes("hub") || features.hasEdge),
  };
}

/** Each seed uses only some kinds of attack: together they would keep closing each other's connections. */
function attacksOf(role: Role, isCareful: boolean, draw: Draw): AttackName[] {
  const special = Object.values(OWN_ATTACKS).flat();
  const possible = (isCareful ? CAREFUL_ATTACKS : ATTACKS).filter(
    (name) => OWN_ATTACKS[role]?.includes(name) || !special.includes(name),
  );
  const names = possible.filter((name) =>
    draw.chance(isCareful ? 85 : name === "extreme" || name === "flood" ? 70 : 45),
  );
  // Extreme lines are the most varied attack, and cost little.
  if (names.includes("extreme")) names.push("extreme", "extreme", "extreme");
  if (role === "system") names.push("request", "request", "request");
  return names.length > 0 ? names : [draw.of(possible)];
}
