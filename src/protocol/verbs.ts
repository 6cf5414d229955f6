// Describes each protocol's verbs and their arguments as a table. line-reader.ts parses all protocols from
// these tables.

import { bytesOf } from "../lib/bytes.ts";
import { Op } from "./op.ts";

/** Describes the arguments of one verb. If `names`, `counts` and `sizes` are all absent, the rest of the line
 *  is one text, such as JSON. */
interface Arguments {
  readonly op: Op;
  /** The meaning of the line's leading arguments, in order. "subject" is always the last of them. */
  readonly names?: readonly ("origin" | "account" | "subject")[];
  /** The allowed numbers of arguments. Message verbs omit it: their number follows from `names`, `queues` and
   *  `sizes`. */
  readonly counts?: readonly number[];
  /** For message verbs, whether the line may list queue groups after a `+` or `|`. */
  readonly queues?: boolean;
  /** For message verbs, the number of sizes at the end of the line: 1 for the total size alone, or 2 for the
   *  header size followed by the total size. */
  readonly sizes?: 1 | 2;
}

/** A verb and its Arguments, compiled to bytes and numbers for the parser. */
export interface Verb {
  readonly upper: Uint8Array;
  readonly lower: Uint8Array;
  readonly op: Op;
  /** The number of leading arguments, up to and including the subject. */
  readonly names: number;
  /** The account's index among the arguments, or -1 if the line names no account. */
  readonly account: number;
  /** Whether the first argument is the cluster of the leaf node that sent the message or the interest. */
  readonly hasOrigin: boolean;
  readonly counts: readonly number[];
  readonly queues: boolean;
  /** The number of sizes at the end of the line. It is 0 for lines that are not messages. */
  readonly sizes: number;
}

export function verbTable(table: Readonly<Record<string, Arguments>>): readonly Verb[] {
  return Object.entries(table).map(([verb, { op, names = [], counts = [], queues = false, sizes = 0 }]) => ({
    upper: bytesOf(verb),
    lower: bytesOf(verb.toLowerCase()),
    op,
    names: names.length,
    account: names.indexOf("account"),
    hasOrigin: names[0] === "origin",
    counts,
    queues,
    sizes,
  }));
}

const CONTROL = {
  PING: { op: Op.Ping },
  PONG: { op: Op.Pong },
  "+OK": { op: Op.Ok },
  "-ERR": { op: Op.Err },
  INFO: { op: Op.Info },
  CONNECT: { op: Op.Connect },
};

/** Source: client-and-auth.md §1.1. */
export const CLIENT = verbTable({
  PUB: { op: Op.Message, names: ["subject"], sizes: 1 },
  HPUB: { op: Op.Message, names: ["subject"], sizes: 2 },
  SUB: { op: Op.Subscribe, counts: [2, 3] },
  UNSUB: { op: Op.Unsubscribe, counts: [1, 2] },
  ...CONTROL,
});

/** Source: gateway.md §2. */
export const GATEWAY = verbTable({
  RMSG: { op: Op.Message, names: ["account", "subject"], queues: true, sizes: 1 },
  HMSG: { op: Op.Message, names: ["account", "subject"], queues: true, sizes: 2 },
  "RS+": { op: Op.Subscribe, names: ["account", "subject"], counts: [2, 4] },
  "RS-": { op: Op.Unsubscribe, names: ["account", "subject"], counts: [2, 3] },
  "A+": { op: Op.AccountAdd },
  "A-": { op: Op.AccountRemove },
  ...CONTROL,
});

/** Source: leafnode.md §1, §3, §4. */
export const LEAF = verbTable({
  LMSG: { op: Op.Message, names: ["subject"], queues: true, sizes: 1 },
  HMSG: { op: Op.Message, names: ["subject"], queues: true, sizes: 2 },
  "LS+": { op: Op.Subscribe, names: ["subject"], counts: [1, 3] },
  "LS-": { op: Op.Unsubscribe, names: ["subject"], counts: [1, 2] },
  ...CONTROL,
});

const ROUTE_VERBS = {
  RMSG: { op: Op.Message, names: ["account", "subject"], queues: true, sizes: 1 },
  HMSG: { op: Op.Message, names: ["account", "subject"], queues: true, sizes: 2 },
  LMSG: { op: Op.Message, names: ["origin", "account", "subject"], queues: true, sizes: 2 },
  "RS+": { op: Op.Subscribe, names: ["account", "subject"], counts: [2, 4] },
  "RS-": { op: Op.Unsubscribe, names: ["account", "subject"], counts: [2, 3] },
  "LS+": { op: Op.Subscribe, names: ["origin", "account", "subject"], counts: [3, 5] },
  "LS-": { op: Op.Unsubscribe, names: ["origin", "account", "subject"], counts: [3, 4] },
  // Only gateways use A+ and A-, so routes ignore them.
  "A+": { op: Op.Ok },
  "A-": { op: Op.Ok },
  ...CONTROL,
} as const;

/** Source: route.md §3, §4. */
export const ROUTE = verbTable(ROUTE_VERBS);

/** The verbs of a route dedicated to one account, whose lines do not name the account. */
export const DEDICATED_ROUTE = verbTable({
  ...ROUTE_VERBS,
  RMSG: { ...ROUTE_VERBS.RMSG, names: ["subject"] },
  HMSG: { ...ROUTE_VERBS.HMSG, names: ["subject"] },
  LMSG: { ...ROUTE_VERBS.LMSG, names: ["origin", "subject"] },
  "RS+": { op: Op.Subscribe, names: ["subject"], counts: [1, 3] },
  "RS-": { op: Op.Unsubscribe, names: ["subject"], counts: [1, 2] },
  "LS+": { op: Op.Subscribe, names: ["origin", "subject"], counts: [2, 4] },
  "LS-": { op: Op.Unsubscribe, names: ["origin", "subject"], counts: [2, 3] },
});

/** The route verbs of servers without `lnocu` in INFO, which omit the origin in LS-. */
export const OLD_ROUTE = verbTable({ ...ROUTE_VERBS, "LS-": ROUTE_VERBS["RS-"] });
