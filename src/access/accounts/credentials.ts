// Parses .creds files, which contain a user JWT and the seed that proves its ownership.
// Source: client-and-auth.md §4.3.

import { isSeed } from "../jwt/nkey.ts";

export interface CredentialsFile {
  readonly jwt: string;
  readonly seed: string;
}

const CONTENT = /^[\w\-.=]+$/;
const JWT = /^[\w-]+\.[\w-]+\.[\w-]+$/;
const SEED = /^S[OAU]/;

/** Returns the JWT and the seed, which are the first and second blocks between lines of dashes. Without a
 *  second block, the seed is the first line that looks like a seed. Titles, line endings and surrounding
 *  spaces are ignored, as in NATS clients. Returns null if the JWT or the seed is missing or invalid. */
export function parseCredentials(text: string): CredentialsFile | null {
  const lines = text.replace(/^\uFEFF/, "").split(/\r?\n/);
  const trimmed = lines.map((line) => line.trim());
  const [jwt, second] = contentsOf(trimmed);
  const seed = second ?? trimmed.find((line) => SEED.test(line));
  if (jwt === undefined || !JWT.test(jwt)) return null;
  return seed === undefined || !isSeed(seed) ? null : { jwt, seed };
}

/** Returns the content of each block, in order. A block is a line of dashes, one line of content, optional
 *  blank lines, and another line of dashes. */
function contentsOf(lines: readonly string[]): string[] {
  const found: string[] = [];
  for (const [i, line] of lines.entries()) {
    const content = lines[i + 1];
    if (!isRule(line) || content === undefined || isRule(content) || !CONTENT.test(content)) continue;
    const end = lines.slice(i + 2, i + 6).find((after) => after !== "");
    if (end !== undefined && isRule(end)) found.push(content);
  }
  return found;
}

/** Reports whether the line starts and ends with dashes, with or without a title in between. */
function isRule(line: string): boolean {
  return line.length >= 6 && line.startsWith("---") && line.endsWith("---");
}
