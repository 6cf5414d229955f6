// Describes an invalid value and what to write instead, without quoting secrets.

import { accepts, OTHER_KIND, type ValueKind } from "./schema.ts";
import { withoutSecrets } from "./secrets.ts";
import type { OpenedScalar, OpenedValue } from "./written.ts";

/** Maximum length of a value quoted in a diagnostic. Unit: characters. */
const SHOWN_MAX = 60;

/** Matches a URL that holds only a scheme, a host and a port; anything more may contain a password. */
const PLAIN_URL = /^([a-z+-]+:\/\/[\w.-]+|[\w.-]+:\d{4,5})$|^[a-z+-]+:\/\/[\w.-]+:\d{4,5}$/i;

/** Returns the message of the diagnostic. `problem` is the error that the kind's parser returned. */
export function wrongValue(kind: ValueKind, opened: OpenedValue, problem: string): string {
  if (opened.is !== "scalar") {
    const got = opened.is === "list" ? "a list" : "a block of keys";
    return `expected ${kind.wants}, got ${got}; write ${kind.example}`;
  }
  const from = opened.origin === null ? "" : ` (from ${opened.origin})`;
  const got = quoted(kind, opened);
  if (problem === OTHER_KIND) {
    return `expected ${kind.wants}, got ${described(opened, got)}${from}; write ${instead(kind, opened)}`;
  }
  const [what, ...advice] = problem.split("; ");
  const isSaid = got === null || [`not ${got}`, `"${got}"`].some((text) => problem.includes(text));
  return [isSaid ? what : `${what}, got ${got}`, ...advice].join("; ") + from;
}

function described({ value }: OpenedScalar, got: string | null): string {
  if (value === null) return "nothing";
  const type = typeof value === "string" ? "text" : typeof value;
  return got === null ? `a ${type}` : `the ${type} ${got}`;
}

/** Returns a value as quoted in diagnostics, or null if it is or may contain a secret. */
function quoted({ secret = false }: ValueKind, { value, source, origin }: OpenedScalar): string | null {
  const isUrl = secret === "in URL" && typeof value === "string" && PLAIN_URL.test(value);
  if ((secret && !isUrl) || origin !== null) return null;
  const text = typeof value === "string" ? JSON.stringify(value) : source;
  if (withoutSecrets(text) !== text) return null;
  return text.length <= SHOWN_MAX ? text : `${text.slice(0, SHOWN_MAX)}..."`;
}

/** Suggests what to write: the corrected value if it is known and no secret, else an example. */
function instead(kind: ValueKind, opened: OpenedScalar): string {
  const { value, source } = opened;
  if (kind.secret || value === null || quoted(kind, opened) === null) return kind.example;
  if (typeof value !== "string") return accepts(kind, "text") ? JSON.stringify(source) : kind.example;
  if (/^(yes|on|y|no|off|n|true|false)$/i.test(value) && accepts(kind, true)) {
    return `${/^(yes|on|y|true)$/i.test(value)} (YAML has no yes, no, on and off)`;
  }
  if (accepts(kind, Number(value))) return value;
  return kind.is === "list" ? `[${JSON.stringify(value)}]` : kind.example;
}
