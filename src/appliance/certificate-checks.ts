// Finds out whether peers will refuse a certificate of this server, before a handshake shows it.

import type { Millis } from "../lib/clock.ts";
import { leadsToAuthority, validityOf } from "../net/tls/certificate.ts";
import type { TlsFiles } from "../net/tls/options.ts";
import { isAddress } from "../sessions/dialing/tls-name.ts";
import type { TlsUse } from "./tls-contexts.ts";

const FOREIGN = "is not signed by an authority of ca_file";

/**
 * Throws an Error that says why the certificate of `next` must not replace the one in use. ca_file is for the
 * certificates of peers, so it need not have our own authority. If it had it so far, peers probably use the
 * same file.
 */
export function checkReplacement(inUse: TlsFiles, next: TlsFiles, date: Millis): void {
  if (next.cert === inUse.cert) return;
  const outOfDate = dateProblem(next, date);
  if (outOfDate !== null) throw new Error(`the certificate ${outOfDate}`);
  if (isForeign(next) && leadsToAuthority(inUse)) {
    throw new Error(`the certificate ${FOREIGN}; add its authority to ca_file on all servers first`);
  }
}

/** Whether the certificate is replaced, and ca_file loses the authority of the previous one with it. */
export function dropsAuthority(before: TlsFiles, next: TlsFiles): boolean {
  return next.cert !== before.cert && leadsToAuthority(before) && isForeign({ ...before, ca: next.ca });
}

/** Such as "expired at …"; null if the certificate is valid at this date, or if there is none. */
export function dateProblem({ cert }: TlsFiles, date: Millis): string | null {
  if (cert === null) return null;
  const { from, to } = validityOf(cert);
  if (to <= date) return `expired at ${dateText(to)}`;
  return from > date ? `is not valid before ${dateText(from)}` : null;
}

/** Warnings about the names and the authority of a certificate. If an IP address is advertised, peers may
 *  verify another name of the region. */
export function certificateWarnings(use: TlsUse): string[] {
  const { context, advertised, tls } = use;
  const problems: string[] = [];
  if (advertised !== null && !isAddress(advertised) && !context.covers(advertised)) {
    problems.push(`is not valid for ${advertised}, which is advertised: peers will refuse it`);
  }
  // Listeners with `verify` often have a public certificate, and a private authority for their clients.
  if (!("verify" in tls) && isForeign(context.files)) {
    problems.push(`${FOREIGN}: peers with the same ca_file will refuse it`);
  }
  return problems.map((problem) => aboutCertificate(use, problem));
}

export function aboutCertificate({ who, tls }: Pick<TlsUse, "who" | "tls">, problem: string): string {
  return `TLS of ${who}: the certificate ${tls.certFile} ${problem}`;
}

export function dateText(at: Millis): string {
  return new Date(at).toISOString();
}

function isForeign(files: TlsFiles): boolean {
  return files.cert !== null && files.ca !== null && !leadsToAuthority(files);
}
