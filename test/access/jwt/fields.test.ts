// The reference page says what Isthmus does with each field that NATS's Go library can write in a JWT.
// test/interop/accounts/jwt-library.test.ts checks that the recorded library is recent enough.

import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { kinds } from "../../corpus/jwt/fields.json";

const page = readFileSync(join(import.meta.dir, "../../../docs/reference/jwt.md"), "utf8");

/** Returns the fields in the rows of a section that have a verdict and a note. */
function listedIn(title: string): string[] {
  const section = page.split(/^## /m).find((each) => each.toLowerCase().startsWith(title))!;
  const rows = [...section.matchAll(/^\| (`.*?) \| (?:Enforced|Not needed|Refused) \| \w.* \|$/gm)];
  return rows.flatMap(([, names]) => names!.replaceAll("`", "").split(", "));
}

/** These objects repeat fields that have rows of their own: a user's, or an account's limits. */
const REPEATING = [
  ["signing_keys.template", "user", ""],
  ["default_permissions", "user", ""],
  ["limits.tiered_limits", "account", "limits."],
] as const;

function rowOf(path: string): string {
  const field = path.replace(/^nats\./, "");
  for (const [object, kind, prefix] of REPEATING) {
    const isInside = field.startsWith(`${object}.`);
    if (isInside && kinds[kind].includes(`nats.${prefix}${field.slice(object.length + 1)}`)) return object;
  }
  return field;
}

test.each(Object.entries(kinds))(
  "the reference has one verdict for each field of the %s JWT",
  (kind, paths) => {
    expect([...listedIn("all jwts"), ...listedIn(kind)].sort()).toEqual(
      [...new Set(paths.map(rowOf))].sort(),
    );
  },
);
