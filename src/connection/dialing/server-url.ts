// Parses the URL of another server. The URL comes from the configuration or from a peer, which may send any
// text.

import { withoutBrackets } from "../../lib/host-name.ts";

export interface ServerUrl {
  readonly host: string;
  readonly port: number;
  /** The credentials in the URL, or null if it has none. */
  readonly user: string | null;
  readonly password: string | null;
}

/** Longer URLs are refused without parsing. This is ample: a host name has at most 253 characters. */
const URL_LENGTH_MAX = 1_024;

/** Parses a URL of any scheme; null if it is invalid. If `defaultPort` is 0, the URL must have a port. */
export function parseServerUrl(text: string, defaultPort: number): ServerUrl | null {
  const url = text.length > URL_LENGTH_MAX ? null : URL.parse(text);
  if (url === null || url.hostname === "") return null;
  const host = withoutBrackets(url.hostname);
  const port = url.port === "" ? defaultPort : Number(url.port);
  if (port === 0) return null;
  return { host, port, user: decoded(url.username) || null, password: decoded(url.password) || null };
}

/** Percent-decodes the text. Returns it unchanged if it is not valid. */
export function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
