// Reads the header `Nats-Request-Info`, which a nats-server adds to each call of an imported service,
// JetStream's API included. Such a call travels in the exporting account, and only this header names the
// caller's. Source: processServiceImport in client.go of nats-server.

import { LF } from "../lib/ascii.ts";
import { bytesOf, startsWith, textOf } from "../lib/bytes.ts";

const HEADER = "Nats-Request-Info: ";
/** It cannot occur inside another field, because JSON escapes the quotes of a string. */
const FIELD = bytesOf('"acc":"');
const FIELD_VALUE = /^"acc":("(?:[^"\\]|\\.)*")/;
/** Maximum bytes that are read of the account's name. */
const NAME_BYTES_MAX = 1_024;

/** Returns the account that the headers buf[from, to) name as the caller; "" if they name none. Any client
 *  can write this header, so the name alone proves nothing. The last name counts: a nats-server appends its
 *  header to those of the client, whose last line may lack its end and hold a forged name. */
export function callerOf(buf: Uint8Array, from: number, to: number): string {
  let at = to - FIELD.length;
  while (at > from && !(buf[at] === FIELD[0] && startsWith(buf, at, to, FIELD))) at--;
  if (at <= from || !textOf(buf, buf.lastIndexOf(LF, at), at).includes(HEADER)) return "";
  const [, quoted = '""'] = FIELD_VALUE.exec(textOf(buf, at, Math.min(to, at + NAME_BYTES_MAX))) ?? [];
  try {
    return JSON.parse(quoted);
  } catch {
    return "";
  }
}
