// Validates subjects in JWTs, with the messages of NATS's tools. Source: client-and-auth.md §4.

import { bytesOf } from "../../lib/bytes.ts";
import { hasWildcard, isValidSubject } from "../../protocol/subject/subject.ts";
import { SUBJECT_TOKENS_MAX } from "./limits.ts";
import { quoted } from "./refusal.ts";

/** Returns the errors in a subject, which may have wildcards. */
export function subjectFaults(subject: string): string[] {
  if (subject === "") return ["subject cannot be empty"];
  const faults: string[] = [];
  const name = `subject ${quoted(subject)}`;
  if (hasBlank(subject)) faults.push(`${name} cannot have spaces`);
  if (subject.startsWith(".") || subject.endsWith(".")) {
    faults.push(`${name} cannot start or end with a \`.\``);
  }
  if (subject.split(".").length > SUBJECT_TOKENS_MAX) faults.push(`${name} has too many tokens`);
  if (subject.includes("..")) faults.push(`${name} cannot contain consecutive \`.\``);
  return faults;
}

/** Reports whether the subject has white space. NATS's tools reject only spaces, but a tab or line break
 *  would also split a control line. */
function hasBlank(subject: string): boolean {
  return /[ \t\r\n]/.test(subject);
}

/** Reports whether the server can use the subject. It is stricter than subjectFaults(), which NATS's tools
 *  apply: for example, nothing may follow `>`. */
export function isSubject(subject: string): boolean {
  const bytes = bytesOf(subject);
  return isValidSubject(bytes, 0, bytes.length);
}

export function isPattern(subject: string): boolean {
  const bytes = bytesOf(subject);
  return hasWildcard(bytes, 0, bytes.length);
}

const REFERENCE = /^\$([+-]?\d+)$/;
const endsWide = (subject: string): boolean => subject === ">" || subject.endsWith(".>");

/** Returns the errors in an import's local subject. That subject must use each `*` in the exporter's subject
 *  once, either as `*` or as a reference such as `$1`. */
export function localSubjectFaults(local: string, subject: string): string[] {
  const faults = subjectFaults(local);
  if (subject === "") faults.push("subject cannot be empty");
  if (endsWide(local) !== endsWide(subject)) {
    faults.push("both, renaming subject and subject, need to end or not end in >");
  }
  const stars = subject.split(".").filter((token) => token === "*").length;
  let named = 0;
  for (const token of local.split(".")) {
    const number = REFERENCE.exec(token)?.[1];
    if (token === "*" || (number !== undefined && Number(number) <= stars)) named++;
    else if (number !== undefined) {
      const where = `${quoted(local)} reference * in ${quoted(subject)}`;
      faults.push(`Reference $${number} in ${where} that do not exist`);
    }
  }
  if (named !== stars) faults.push("subject does not contain enough * or reference wildcards $[0-9]");
  return faults;
}

/** Returns the local subject of an import as a pattern. */
export function localPattern(local: string): string {
  const tokens = local.split(".");
  return tokens.map((token) => (REFERENCE.test(token) ? "*" : token)).join(".");
}

/** Reports whether `outer` matches every subject that `inner` matches. */
export function covers(outer: string, inner: string): boolean {
  if (endsWide(inner) && !endsWide(outer)) return false;
  const mine = inner.split(".");
  const theirs = outer.split(".");
  if (mine.length < theirs.length) return false;
  if (mine.length > theirs.length && theirs.at(-1) !== ">") return false;
  for (const [i, token] of theirs.entries()) {
    if (i === theirs.length - 1 && token === ">") return true;
    if (token !== mine[i] && token !== "*") return false;
  }
  return true;
}

interface Node {
  readonly next: Map<string, Node>;
  /** The subject that ends at this node, and how often it is listed. */
  subject: string;
  count: number;
}

/** A search visits at most this many nodes, and this many more for each token. Only subjects that were made
 *  for it, with hundreds of combinations of `*` and the same literals, need more. */
const VISITS_MAX = 256;
const VISITS_PER_TOKEN = 4;

/** Finds the subjects that contain another, because comparing thousands of them pairwise takes seconds. */
class SubjectTree {
  readonly #root: Node = { next: new Map(), subject: "", count: 0 };

  constructor(subjects: Iterable<string>) {
    for (const subject of subjects) {
      let node = this.#root;
      for (const token of subject.split(".")) {
        const next: Node = node.next.get(token) ?? { next: new Map(), subject: "", count: 0 };
        node.next.set(token, next);
        node = next;
      }
      node.subject = subject;
      node.count++;
    }
  }

  /** Returns the subjects that contain `inner`, the widest first. It includes `inner` only if that is listed
   *  twice. A `*` contains `>` here, as in the validation of NATS's tools, so no access may depend on it.
   *  Beyond VISITS_MAX, the result is incomplete. */
  containing(inner: string): string[] {
    const tokens = inner.split(".");
    const found: string[] = [];
    let visits = VISITS_MAX + VISITS_PER_TOKEN * tokens.length;
    const take = ({ subject, count }: Node): void => {
      if (count > (subject === inner ? 1 : 0)) found.push(subject);
    };
    const visit = (node: Node | undefined, at: number): void => {
      if (node === undefined || visits-- <= 0) return;
      const token = tokens[at];
      if (token === undefined) return take(node);
      const wide = node.next.get(">");
      if (wide !== undefined) take(wide);
      if (token !== "*") visit(node.next.get("*"), at + 1);
      visit(node.next.get(token), at + 1);
    };
    visit(this.#root, 0);
    return found;
  }
}

/** Returns a function that finds the other subjects that cover a subject, the widest first. */
export function coverIndex(subjects: Iterable<string>): (inner: string) => string[] {
  const tree = new SubjectTree(subjects);
  // The tree has compared all tokens, and differs from covers() only in letting a `*` contain `>`. Calling
  // covers() for each result would take seconds for long subjects that hundreds of others cover.
  return (inner) => tree.containing(inner).filter((outer) => endsWide(outer) || !endsWide(inner));
}

/** Returns a pair of subjects of which `outer` contains `inner`, or null if it finds no such pair. */
export function overlap(subjects: readonly string[]): { inner: string; outer: string } | null {
  const tree = new SubjectTree(subjects);
  for (const inner of subjects) {
    const [outer] = tree.containing(inner);
    if (outer !== undefined) return { inner, outer };
  }
  return null;
}
