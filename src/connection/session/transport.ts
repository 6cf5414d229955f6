// Describes a session's transport: whether it uses TLS or WebSocket, and the names in the peer's certificate.

import { subjectTexts } from "../../access/accounts/distinguished-name.ts";

/** The names in a certificate. Source: gateway.md §6. */
export interface CertificateNames {
  /** DNS names, which may begin with `*.`, and IP addresses as they are written in a URL. */
  readonly hosts: readonly string[];
  /** E-mail, DNS and URI names, and the whole subject. */
  readonly all: readonly string[];
  /** The whole subject in the format of RFC 4514; absent or empty if there is none. */
  readonly subject?: string;
}

/** Returns the e-mail, DNS and URI names, in this order. */
export function alternativeNamesOf({ all, subject }: CertificateNames): string[] {
  return all.filter((name) => name !== subject);
}

/** Returns the user names that verify_and_map derives from a certificate, in the order in which nats-server
 *  tries them. */
export function userNamesOf(certificate: CertificateNames | null): string[] {
  if (certificate === null) return [];
  return [...alternativeNamesOf(certificate), ...subjectTexts(certificate.subject ?? "")];
}

/** The transport of a leaf node or client when its session begins. */
export interface SessionTransport {
  /** Whether TLS is already established, by handshake_first, wss or a TLS proxy. */
  readonly secure: boolean;
  readonly webSocket: boolean;
  /** The names in the peer's certificate; null without TLS or certificate. */
  readonly certificate: CertificateNames | null;
}

/** A TCP connection without TLS. */
export const CLEAR: SessionTransport = { secure: false, webSocket: false, certificate: null };
