// Removes the subjects of messages and subscriptions from the archive of `isthmus diag`. Applications put
// session ids, access tokens and personal data in subjects, and such tokens cannot be recognized. Subjects
// from the configuration are not removed.

import { HIDDEN } from "../config/schema/secrets.ts";

/** The words after which a log line, an error or a problem quotes a peer's subject or its raw input. The rest
 *  of the line is removed, because a subject may contain any delimiter. */
const LEADS = [
  /Permissions Violation for [\w ]+/,
  / at byte \d+, near /,
  / with an invalid name: /,
  / - <<- \[[\w+-]+ /,
  /System request /,
  /the queue group .*? on /,
];

const QUOTING = new RegExp(`(${LEADS.map(({ source }) => source).join("|")}).*`, "g");

export function withoutSubjects(text: string): string {
  return text.replace(QUOTING, `$1${HIDDEN}`);
}

/** A replacer for JSON.stringify that hides subjects. It removes a traffic row's example, and keeps at most
 *  the first token of its pattern, because a rare subject's pattern is the whole subject. */
export function hideSubjects(name: string, value: unknown): unknown {
  if (typeof value !== "string") return value;
  if (name === "example") return undefined;
  if (name !== "pattern" || value === ">") return withoutSubjects(value);
  return value.slice(0, value.indexOf(".") + 1) + HIDDEN;
}
