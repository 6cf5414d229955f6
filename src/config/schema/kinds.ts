// Defines the kinds of values that several blocks use, each with its parser and its error messages.

import { bytesOf } from "../../lib/bytes.ts";
import { ACCOUNT_HASH } from "../../protocol/subject/placeholder.ts";
import { isValidSubject } from "../../protocol/subject/subject.ts";
import {
  type AdvertisedAddress,
  type ListenAddress,
  type Parsed,
  PORT_PROBLEM,
  parseAdvertise,
  parseListen,
  portToBind,
} from "./address.ts";
import { choice, ignored, list, OTHER_KIND, type Range, scalar } from "./schema.ts";
import { parseDurationMillis, parseSuffixedInteger } from "./units.ts";

export const HOUR_MILLIS = 3_600_000;

export function flag() {
  return scalar(["boolean"], { wants: "true or false", example: "true" }, (value) => ({ value }));
}

/** Any non-empty string. */
export function text(wants: string, example: string) {
  return scalar(["string"], { wants, example }, (value): Parsed<string> => {
    return value === "" ? { problem: "cannot be empty" } : { value };
  });
}

/** A password or token: plain text or a bcrypt hash. */
export function secret(wants: string) {
  const note = { wants, example: '"..."', secret: true };
  return scalar(["string"], note, (value): Parsed<string> => {
    if (/[\r\n]/.test(value)) return { problem: "cannot contain line breaks" };
    return value === "" ? { problem: "cannot be empty" } : { value };
  });
}

/** A name without spaces, because names are separated by spaces in the protocol. */
export function name(wants: string, example: string) {
  return scalar(["string"], { wants, example }, (value): Parsed<string> => {
    const problem = nameProblem(value);
    return problem === null ? { value } : { problem };
  });
}

/** Returns why the text is not a valid name, or null if it is. */
export function nameProblem(value: string): string | null {
  if (value === "") return "a name cannot be empty";
  // A control character in a name would end or split a control line.
  const bad = /[\s\p{Cc}]/u.test(value);
  return bad ? "a name cannot contain spaces or control characters" : null;
}

/** A whole number, optionally with a suffix such as 10k, as in nats-server. */
export function count(unit: string, range: Range) {
  const note = { wants: `a whole number of ${unit}`, example: "1000", unit, range };
  return scalar(["string", "number"], note, (value) => inRange(parseSuffixedInteger(value), range, String));
}

/** A number of bytes. */
export function size(range: Range) {
  const note = { wants: "a size in bytes such as 64KB or 1MB", example: "1MB", unit: "bytes", range };
  return scalar(["string", "number"], note, (value) => {
    return inRange(parseSuffixedInteger(value), range, (bytes) => `${bytes} bytes`);
  });
}

/** A duration; the parsed value is in milliseconds. */
export function duration(range: Range) {
  const note = { wants: "a duration such as 500ms, 2s or 1m30s", example: "2s", unit: "milliseconds", range };
  return scalar(["string", "number"], note, (value) => {
    return inRange(parseDurationMillis(value), range, (millis) => `${millis / 1_000}s`);
  });
}

function inRange(value: number | null, range: Range, say: (value: number) => string): Parsed<number> {
  if (value === null) return { problem: OTHER_KIND };
  if (value < range.min) return { problem: `too small: the minimum is ${say(range.min)}` };
  if (value > range.max) return { problem: `too large: the maximum is ${say(range.max)}` };
  return { value };
}

export function port() {
  const note = { wants: "a port", example: "4222" };
  return scalar(["number"], note, (value): Parsed<number> => {
    const bound = portToBind(value);
    return bound === null ? { problem: `${PORT_PROBLEM}, not ${value}` } : { value: bound };
  });
}

export function host() {
  return scalar(
    ["string"],
    { wants: "a host name or address", example: "127.0.0.1" },
    (value): Parsed<string> => {
      const listen = parseAdvertise(value);
      if ("value" in listen && listen.value.port === null) return { value: listen.value.host };
      return { problem: "expected a host name or address without a port; write 127.0.0.1" };
    },
  );
}

export function listen() {
  const note = { wants: "a port or host:port", example: "127.0.0.1:4222" };
  return scalar(["string", "number"], note, (value): Parsed<ListenAddress> => parseListen(value));
}

export function advertise() {
  const note = { wants: "host or host:port", example: "gw.example.org:7222" };
  return scalar(["string"], note, (value): Parsed<AdvertisedAddress> => parseAdvertise(value));
}

/** Reports whether the text is a valid subject, possibly with wildcards. */
function isSubject(text: string): boolean {
  const bytes = bytesOf(text);
  return isValidSubject(bytes, 0, bytes.length) && !/\p{Cc}/u.test(text);
}

/** Warns about a wildcard character inside a token: `orders>` is a literal subject, not a wildcard. */
function wildcardCaution(value: unknown): string | null {
  const wrong = String(value)
    .split(/[.\s]/)
    .find((token) => token.length > 1 && /[*>]/.test(token));
  if (wrong === undefined) return null;
  const meant = wrong.replace(/^(.+)([*>])$/, "$1.$2");
  return `${wrong} is not a wildcard, because a wildcard must be a whole token; write ${meant}`;
}

/** A subject, possibly with wildcards. */
export function subject() {
  const note = { wants: "a subject", example: '"orders.>"', caution: wildcardCaution };
  return scalar(["string"], note, (value): Parsed<string> => {
    if (ACCOUNT_HASH.test(value)) return { problem: HASH_PROBLEM };
    if (isSubject(value)) return { value };
    const words = wordsOf(value);
    return { problem: words.length === 2 && words.every(isSubject) ? GROUP_PROBLEM : SUBJECT_PROBLEM };
  });
}

/** A subject, optionally followed by a queue group. */
export function subjectOrGroup() {
  const example = '"orders.> workers"';
  const note = { wants: "a subject, with a queue group or without", example, caution: wildcardCaution };
  return scalar(["string"], note, (value): Parsed<string> => {
    if (ACCOUNT_HASH.test(value)) return { problem: HASH_PROBLEM };
    const words = wordsOf(value);
    if (words.length <= 2 && words.every(isSubject)) return { value: words.join(" ") };
    return { problem: SUBJECT_PROBLEM };
  });
}

const SUBJECT_PROBLEM = 'not a subject: tokens are separated by dots and have no spaces; write "orders.>"';

export const HASH_PROBLEM =
  "not supported yet: the account-hash function; write the hash itself, or * in its place";

const GROUP_PROBLEM = "only subscriptions have queue groups; write the subject alone";

const wordsOf = (value: string): string[] => value.trim().split(/\s+/);

export function subjects(one: ReturnType<typeof subject> = subject()) {
  const wants = "a subject or a list of subjects";
  const example = '["orders.>"]';
  return choice([one, list(one, wants, example)], { wants, example });
}

/** The values that turn an unsupported feature off. Isthmus accepts the feature's key with such a value. */
export const OFF: readonly unknown[] = [false];

export const CERT_STORE = { what: "the Windows certificate store" };

export const OCSP = { what: "OCSP", off: OFF };

/** The advice for the features that need a nats-server. */
export const ON_NATS_SERVER =
  "keep it on a nats-server, either behind a gateway box (docs/how-to/storage.md) or beside a sidecar (docs/tutorials/sidecar.md)";

export const JETSTREAM = {
  what: "JetStream",
  advice: ON_NATS_SERVER,
  off: [false, "disabled", "disable"],
};

export const NO_STREAMS = ignored("Isthmus has no JetStream of its own", false);

export const SLOW_WRITES = { what: "other behaviour on slow writes", off: ["default"] };

export const PROXY_REQUIRED = { what: "trusted proxies", off: OFF };
