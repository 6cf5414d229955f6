// Random accounts with users, permissions, exports, imports and mappings, and random steps of their clients.
// Two servers that get the same scene must behave alike.

import type { Draw } from "../../lab/draw.ts";
import type { Json, JsonObject } from "../../lab/member.ts";

/** One action of a client: `SUB a.* q 3`, `UNSUB 3 2`, `PUB a.b reply`, or `ANSWER` to the latest request. */
export interface Step {
  readonly user: string;
  readonly text: string;
}

/** Accounts that import from each other, but not from accounts of other scenes. */
export interface Scene {
  readonly accounts: JsonObject;
  readonly users: readonly string[];
}

const LITERALS = ["a", "b", "a.a", "a.b", "b.a", "b.b", "a.b.a", "s.a", "s.b", "m.a", "i.a", "i.b.a"];
const PATTERNS = ["*", ">", "a.*", "a.>", "*.b", "b.>", "s.*", "s.>", "m.>", "i.>", "*.*", "a.b.*"];
/** Subjects reserved for servers, and subjects with wildcards. */
const ODD = [
  ...[
    "$JS.ACK.a",
    "$JS.ACK.S.C.1.2.3.4.5",
    "_R_.a.b",
    "_GR_.a",
    "_GR_.aaaaaa.bbbbbb.a",
    "$GR.a",
    "$GR.aaaa.a",
  ],
  ...["$NRG.a", "$JSC.a", "$SYS.a", "$LDS.a", "$JS.API.a", "a.*", "b.>"],
];
const QUEUES = ["q", "q.a", "q.*", "r"];
const USERS = 3;

function drawSubject(draw: Draw): string {
  return draw.chance(50) ? draw.of(LITERALS) : draw.of(PATTERNS);
}

/** Draws three accounts. Each imports only from the one before it, so there are no import cycles. */
export function drawScene(draw: Draw, name: string): Scene {
  const names = ["A", "B", "C"].map((letter) => `${name}${letter}`);
  const accounts: Record<string, Json> = {};
  const users: string[] = [];
  let before: { readonly name: string; readonly exports: readonly Record<string, Json>[] } | null = null;
  for (const account of names) {
    const own = Array.from({ length: USERS }, (_, i) => `${account}${i}`);
    users.push(...own);
    const exports = drawExports(draw);
    const imports = before === null ? [] : drawImports(draw, before.name, before.exports);
    accounts[account] = {
      users: own.map((user, i) => ({
        user,
        password: user,
        ...(i === 0 ? {} : { permissions: drawPermissions(draw) }),
      })),
      exports,
      imports,
      ...(draw.chance(40) ? { mappings: drawMappings(draw) } : {}),
    };
    before = { name: account, exports };
  }
  return { accounts, users };
}

function drawPermissions(draw: Draw): JsonObject {
  const rule = (entry: () => string): JsonObject => ({
    ...(draw.chance(70) ? { allow: draw.some(3, entry) } : {}),
    ...(draw.chance(50) ? { deny: draw.some(2, entry) } : {}),
  });
  const queued = (): string =>
    draw.chance(70) ? drawSubject(draw) : `${drawSubject(draw)} ${draw.of(QUEUES)}`;
  const responses = draw.chance(50) ? true : { max: 1 + draw.below(3), expires: "1m" };
  return {
    ...(draw.chance(80) ? { publish: rule(() => drawSubject(draw)) } : {}),
    ...(draw.chance(60) ? { subscribe: rule(queued) } : {}),
    ...(draw.chance(40) ? { allow_responses: responses } : {}),
  };
}

function drawExports(draw: Draw): Record<string, Json>[] {
  const streams = draw.some(2, () => ({ stream: draw.of(["a.>", "b.*", "a"]) }));
  const services = draw.some(2, () => ({
    service: draw.of(["s.*", "s.a", "s.b", "i.a"]),
    ...(draw.chance(30) ? { response_type: draw.of(["stream", "chunked"]) } : {}),
  }));
  const seen = new Set<string>();
  return [...streams, ...services].filter((entry) => {
    const key = JSON.stringify("stream" in entry ? entry.stream : entry.service);
    return !seen.has(key) && seen.add(key);
  });
}

function drawImports(draw: Draw, account: string, exports: readonly Record<string, Json>[]): JsonObject[] {
  const taken = new Set<string>();
  return exports
    .filter(() => draw.chance(80))
    .map((entry) => {
      if (entry["stream"] !== undefined) {
        const as = draw.chance(50) ? { prefix: "i" } : {};
        return { stream: { account, subject: entry["stream"] }, ...as };
      }
      const subject = String(entry["service"]);
      const isWild = subject.endsWith("*");
      const to = draw.chance(40) ? {} : { to: isWild ? "i.*" : draw.of(["i.a", "i.b", "s.b"]) };
      const share = draw.chance(30) ? { share: true } : {};
      return { service: { account, subject }, ...to, ...share };
    })
    .filter((entry) => {
      const key =
        "service" in entry ? String(entry["to"] ?? (entry["service"] as JsonObject)["subject"]) : "";
      return key === "" || (!taken.has(key) && taken.add(key) !== undefined);
    });
}

function drawMappings(draw: Draw): JsonObject {
  return draw.chance(50)
    ? { "m.a": draw.of(["a.b", "s.a", "b"]) }
    : { "m.*": draw.of(["a.$1", "s.$1", "b.$1"]), "b.b": "a.a" };
}

/** Draws `count` steps of the scene's clients. A queue group has at most one member at a time, because both
 *  servers choose a random member.
 *
 *  The first user of each account has no permissions. The steps of the others avoid known peculiarities of
 *  nats-server: it treats an entry `a.*` as covering `a.>`, and it counts a request that reaches one client
 *  twice as a response. UNSUB has no maximum where there are imports, because nats-server doesn't count
 *  imported messages there. */
export function drawSteps(draw: Draw, { users }: Scene, count: number): Step[] {
  const queues = new Set<string>();
  const last = new Map<string, number>();
  return Array.from({ length: count }, (_, i) => {
    const user = draw.of(users);
    const isBound = !user.endsWith("0");
    const kind = draw.below(100);
    if (kind < 35 || i < 4) {
      const queue = draw.chance(30) ? draw.of(["q", "q.a", "q.b", "r"]) : "";
      const isFree = queue !== "" && !queues.has(queue);
      if (isFree) queues.add(queue);
      const before = isBound && last.has(user) ? `UNSUB ${last.get(user)}\r\n` : "";
      last.set(user, i);
      const subject = isBound ? drawSubject(draw).replace(">", "*") : drawSubject(draw);
      return { user, text: `${before}SUB ${subject} ${isFree ? `${queue} ` : ""}${i}` };
    }
    if (kind < 42) {
      const counts = draw.chance(50) && user.at(-2) === "A";
      return { user, text: `UNSUB ${draw.below(i)}${counts ? ` ${1 + draw.below(3)}` : ""}` };
    }
    if (kind < 60) return { user, text: "ANSWER" };
    const inbox = draw.chance(95) ? `${draw.of(["_INBOX.x", "a.b", "b", "r.r"])}.${i}` : draw.of(ODD);
    const reply = draw.chance(60) ? ` ${inbox}` : "";
    const subject = draw.chance(92) ? draw.of(LITERALS) : draw.of(ODD);
    return { user, text: `${draw.chance(20) ? "HPUB" : "PUB"} ${subject}${reply}` };
  });
}
