// Warns about rules that give another region more access than they appear to, or that cut off a resolver. The
// subjects come from jetstream_api.go, stream.go and events.go in nats-server 2.15.4.

import { SubjectFilter } from "../../access/permissions/permission.ts";
import { bytesOf } from "../../lib/bytes.ts";
import { intersection } from "../../protocol/subject/match.ts";
import type { RemoteSettings } from "../blocks/gateway-remotes.ts";
import { listOf } from "../blocks/permissions.ts";
import type { Path } from "../schema/diagnostic.ts";
import type { LintInput } from "./input.ts";
import { isOurs } from "./links.ts";

const DIRECTIONS = ["export", "import"] as const;
type Direction = (typeof DIRECTIONS)[number];

/**
 * A risk that an entry of an allow list creates if it overlaps one of `subjects`. The fields `export` and
 * `import` say what the other region can then do, for an entry in that direction.
 */
interface Risk extends Partial<Record<Direction, string>> {
  readonly subjects: readonly string[];
  readonly remedy: string;
}

/**
 * In the subjects below, `?` is a placeholder for a token that a server chooses, or for an arbitrary name.
 * `?` is not a wildcard, so an allow entry overlaps it only if the entry has a wildcard at that position. An
 * entry that names one consumer, for example, gets no warning.
 */
const api = (...requests: string[]): string[] => requests.map((request) => `$JS.*.API.${request}`);
const SINGLE_CONSUMERS = "list single consumers that you create, as in docs/how-to/jetstream.md";

/**
 * The risks, most dangerous first, because each entry gets a warning only for the first risk that matches.
 */
const RISKS: readonly Risk[] = [
  {
    subjects: ["_INBOX.>", "_R_.>"],
    export: "read the responses and fetched messages of clients here that use these inboxes",
    import: "send forged responses to clients here that use these inboxes",
    remedy: "remove it, because responses need no entry",
  },
  {
    subjects: api("STREAM.CREATE.*", "STREAM.UPDATE.*", "STREAM.RESTORE.*"),
    import: "create streams, and through them read and publish any subject",
    remedy: "list only the requests that it needs",
  },
  {
    subjects: api("CONSUMER.CREATE.>", "CONSUMER.DURABLE.CREATE.>", "STREAM.SNAPSHOT.*"),
    import: "choose a deliver subject, and so send messages to any service or stream here",
    remedy: SINGLE_CONSUMERS,
  },
  {
    subjects: api("CONSUMER.MSG.NEXT.*.?", "CONSUMER.RESET.*.?"),
    import: "take or skip the messages of your own consumers",
    remedy: SINGLE_CONSUMERS,
  },
  {
    subjects: api("STREAM.MSG.GET.?", "DIRECT.GET.?", "DIRECT.GET.?.>"),
    import: "read the stored messages of every stream",
    remedy: "name the streams that it may read",
  },
  {
    // The acknowledgement and flow control subjects, each without and with `js_ack_fc_v2`.
    subjects: ["$JS.ACK.*.?.?.?.?.?.?", "$JS.ACK.*.?.*.?.?.?.?.?.?", "$JS.FC.*.?.?", "$JS.FC.*.?.*.?.?"],
    export: "make clients here acknowledge messages of your own consumers",
    import: "acknowledge the messages of your own consumers",
    remedy: SINGLE_CONSUMERS,
  },
  {
    // The reply subjects of JetStream's internal API requests, without and with `js_api_reply_v2`.
    subjects: ["$JSC.R.?", "$JSC.R.*.?.*.?.?"],
    export: "read the responses to your own mirrors and sources",
    import: "send forged responses to your own mirrors and sources",
    remedy: SINGLE_CONSUMERS,
  },
  {
    subjects: ["$JS.M.?", "$JS.S.?"],
    export: "learn the deliver subjects of your own mirrors and sources",
    import: "stop your own mirrors and sources, or store forged messages in them",
    remedy: SINGLE_CONSUMERS,
  },
  {
    subjects: ["$JS.EVENT.ADVISORY.API"],
    export: "read the JetStream API requests and responses of the whole account",
    remedy: "list only the advisories that it needs",
  },
  {
    subjects: ["$SYS.REQ.*.PING.CONNZ"],
    import: "list the connections and subscriptions of the account, also those of the sidecars",
    remedy: "list only the requests that it needs",
  },
  {
    subjects: ["$LDS.>"],
    export: "report a loop of leaf nodes, which stops the account",
    remedy: "remove it",
  },
];

/**
 * Subjects that overlap `$JS.*.API.>` but are not API requests, because their second token is not a domain.
 */
const NOT_API = /^\$JS\.(ACK|FC|M|S|EVENT|SNAPSHOT)\.API\./;

/** One pair of allow and deny lists, and the directions to which it applies. */
interface Lists {
  readonly path: Path;
  readonly directions: readonly Direction[];
  readonly allow: readonly string[];
  readonly deny: readonly string[];
  readonly filter: SubjectFilter;
}

export function lintAllowLists({ settings: { gateway }, locations }: LintInput): void {
  for (const [at, remote] of (gateway?.gateways ?? []).entries()) {
    const crossings = crossingsOf(remote, at);
    for (const lists of new Set(crossings.flat())) {
      const applying = crossings.filter((crossing) => crossing.includes(lists));
      for (const entry of lists.allow) {
        const warning = warningOf(entry, lists.directions, applying);
        if (warning !== null) locations.danger("wide-allow-list", [...lists.path, "allow"], warning);
      }
    }
  }
}

/** The requests that return stored messages, or that have them sent somewhere. */
const READS = api(
  ...["MSG.GET", "SNAPSHOT", "CREATE", "UPDATE"].map((request) => `STREAM.${request}.*`),
  ...["CREATE", "DURABLE.CREATE", "MSG.NEXT"].map((request) => `CONSUMER.${request}.>`),
  "DIRECT.GET.>",
);

/** Subjects of NATS's own protocols. A rule that denies them is not meant to protect a stream. */
const NOT_STORED = /^(\$(JS|JSC|SYS|LDS)|_INBOX|_R_)\./;

/** Warns about rules that keep a subject from leaving, but let the region read it from a stream. A tunnel has
 *  no remedy for this, so `isthmus check` prints a note for it instead. */
export function lintStoredMessages({ settings: { gateway }, locations }: LintInput): void {
  if (gateway === undefined || gateway.tunnel !== undefined) return;
  const bypassed = new Set((gateway.gateways ?? []).flatMap(crossingsOf).flatMap(bypassedLists));
  const paths = [...bypassed].map(({ path, deny }) => [...path, deny.length > 0 ? "deny" : "allow"]);
  const message =
    "the region can still read stored messages through the JetStream API; to keep them here, write an " +
    "allow list for both directions without $JS subjects, as in docs/how-to/data-in-a-region.md";
  locations.dangers("stored-messages", paths, message);
}

/** Returns the lists for leaving messages that a request to the JetStream API can get around. */
function bypassedLists(crossing: readonly Lists[]): Lists[] {
  const listsFor = (direction: Direction) =>
    crossing.filter(({ directions }) => directions.includes(direction));
  const leaving = listsFor("export");
  if (leaving.some(({ deny }) => deny.includes(">"))) return [];
  if (!READS.some((request) => passes(request, "import", crossing))) return [];
  const admitsAnyRequest = !listsFor("import").some(({ filter }) => filter.hasAllowList);
  // A subject that is both allowed and denied is meant to cross only from a stream.
  const allowed = new Set(leaving.flatMap(({ allow }) => allow));
  const isPrivate = (entry: string): boolean => !allowed.has(entry) && !NOT_STORED.test(entry);
  return leaving.filter(
    ({ deny, filter }) => deny.some(isPrivate) || (filter.hasAllowList && admitsAnyRequest),
  );
}

const RESOLVER_REQUESTS = ["$SYS.REQ.CLAIMS.UPDATE", "$SYS.REQ.CLAIMS.DELETE"];

/** Warns if the rules let no region's pushes and deletions reach a box's resolver. */
export function lintCutOffResolver({
  settings: { gateway, leafnodes },
  operator,
  locations,
}: LintInput): void {
  const system = operator?.trust.systemAccount;
  if (gateway === undefined || operator?.directory == null || system == null) return;
  // A sidecar receives JWTs from its own cluster.
  if (leafnodes?.remotes?.some(({ disabled, hub }) => !disabled && !hub)) return;
  const paths: Path[] = [];
  for (const [at, remote] of (gateway.gateways ?? []).entries()) {
    if (remote.other_operator || isOurs(gateway, remote.name)) continue;
    const place = remote.accounts === undefined ? 0 : Object.keys(remote.accounts).indexOf(system);
    const crossing = crossingsOf(remote, at)[place];
    if (crossing !== undefined && RESOLVER_REQUESTS.every((each) => passes(each, "import", crossing))) return;
    paths.push(["gateway", "gateways", at]);
  }
  const message =
    "the rules keep other regions' account JWTs, revocations and deletions from this resolver; let the system " +
    `account ${system} cross, or push each change to this region too`;
  locations.dangers("resolver-cut-off", paths, message);
}

/** Returns the lists that apply to each account. A message must pass the region's lists and its account's. */
function crossingsOf(remote: RemoteSettings, at: number): Lists[][] {
  const path = ["gateway", "gateways", at];
  const common = listsOf(remote, path);
  const accounts = Object.entries(remote.accounts ?? {});
  const own = accounts.map(([name, rules]) => listsOf(rules, [...path, "accounts", name]));
  return own.length === 0 ? [common] : own.map((lists) => [...common, ...lists]);
}

function listsOf(rules: Pick<RemoteSettings, "allow" | "deny" | Direction>, path: Path): Lists[] {
  const of = (written: RemoteSettings[Direction], at: Path, directions: readonly Direction[]): Lists => {
    const allow = written?.allow === undefined ? null : listOf(written.allow);
    const deny = listOf(written?.deny);
    const filter = new SubjectFilter({ allow, deny });
    // An allow list with `>` deliberately allows everything, so its entries get no warning.
    return { path: at, directions, allow: filter.hasAllowList ? allow! : [], deny, filter };
  };
  return [
    of(rules, path, DIRECTIONS),
    ...DIRECTIONS.map((direction) => of(rules[direction], [...path, direction], [direction])),
  ];
}

function warningOf(
  entry: string,
  directions: readonly Direction[],
  crossings: readonly Lists[][],
): string | null {
  for (const risk of RISKS) {
    const overlaps = risk.subjects
      .flatMap((subject) => intersection(entry, subject) ?? [])
      .filter((overlap) => !NOT_API.test(overlap));
    const effects = directions
      .filter((direction) =>
        crossings.some((crossing) => overlaps.some((overlap) => passes(overlap, direction, crossing))),
      )
      .flatMap((direction) => risk[direction] ?? []);
    if (effects.length > 0) return `${entry} lets the region ${effects.join(", and ")}; ${risk.remedy}`;
  }
  return null;
}

/** Reports whether any subject that matches the pattern passes all lists for this direction. */
function passes(pattern: string, direction: Direction, crossing: readonly Lists[]): boolean {
  const bytes = bytesOf(pattern);
  return crossing.every(
    ({ directions, filter }) =>
      !directions.includes(direction) || filter.allowsInterest(bytes, 0, bytes.length),
  );
}
