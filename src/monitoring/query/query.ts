// Parser for query parameters, with nats-server's syntax and error texts. Source: monitoring.md.

import { IsthmusError } from "../../lib/errors.ts";

/** An invalid parameter. The response has status 400 and this error's message. */
export class QueryError extends IsthmusError {
  readonly code = "query";
}

/** How subscriptions are listed. */
export type Subs = "none" | "list" | "detail";

const TRUE = new Set(["1", "t", "T", "TRUE", "true", "True"]);
const FALSE = new Set(["", "0", "f", "F", "FALSE", "false", "False"]);
const UINT64_MAX = (1n << 64n) - 1n;
const INT64_MAX = (1n << 63n) - 1n;

export class Query {
  constructor(private readonly params: URLSearchParams) {}

  /** The first value of this name, or "". */
  text(name: string): string {
    return this.params.get(name) ?? "";
  }

  flag(name: string): boolean {
    const value = this.text(name);
    if (TRUE.has(value)) return true;
    if (FALSE.has(value)) return false;
    throw new QueryError(`Error decoding boolean for '${name}': ${unreadable("ParseBool", value, "syntax")}`);
  }

  /** A signed integer; 0 if absent. */
  int(name: string): number {
    return this.#integer(name, "int", "Atoi", /^[+-]?[0-9]+$/, -INT64_MAX - 1n, INT64_MAX);
  }

  /** An unsigned integer; 0 if absent. */
  uint(name: string): number {
    return this.#integer(name, "uint64", "ParseUint", /^[0-9]+$/, 0n, UINT64_MAX);
  }

  subs(): Subs {
    if (this.text("subs").toLowerCase() === "detail") return "detail";
    return this.flag("subs") ? "list" : "none";
  }

  /** The connections to list; as in nats-server, `any` means all. */
  state(): "open" | "closed" | "all" {
    const value = this.text("state");
    const state = value.toLowerCase() || "open";
    if (state === "open" || state === "closed" || state === "all") return state;
    if (state === "any") return "all";
    throw new QueryError(`Error decoding state for ${value}`);
  }

  #integer(name: string, type: string, parser: string, shape: RegExp, min: bigint, max: bigint): number {
    const value = this.text(name);
    if (value === "") return 0;
    const fail = (why: "syntax" | "range"): never => {
      throw new QueryError(`Error decoding ${type} for '${name}': ${unreadable(parser, value, why)}`);
    };
    if (!shape.test(value)) return fail("syntax");
    if (value.length > 64) return fail("range"); // Leading zeros are legal, but the length is bounded.
    const exact = BigInt(value.replace(/^\+/, ""));
    return exact < min || exact > max ? fail("range") : Number(exact);
  }
}

function unreadable(parser: string, value: string, why: "syntax" | "range"): string {
  const text = why === "syntax" ? "invalid syntax" : "value out of range";
  return `strconv.${parser}: parsing ${quoted(value)}: ${text}`;
}

/** Quotes a string in Go's syntax. */
function quoted(value: string): string {
  return JSON.stringify(value)
    .replace(/\\u00([0-9a-f]{2})/g, "\\x$1")
    .replaceAll("\x7f", "\\x7f");
}
