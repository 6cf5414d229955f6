// Predicts whether peers will refuse one of this server's certificates, before a handshake fails.

import { X509Certificate } from "node:crypto";
import type { TlsConfiguration } from "../../config/blocks/tls.ts";
import { isAddress } from "../../connection/dialing/tls-name.ts";
import { leadsToAuthority, type TlsFiles, validityOf } from "../../connection/tls/certificate.ts";
import { isFor, type TlsContext } from "../../connection/tls/context.ts";
import { unsupportedInChain, unsupportedInOwn, unsupportedUsage } from "../../connection/tls/unsupported.ts";
import type { Millis } from "../../lib/clock.ts";

const FOREIGN = "is not signed by an authority of ca_file";

/** A tls block and its context. */
export interface TlsUse {
  /** What the tls block is used for, as shown in log lines, such as `clients`. */
  readonly who: string;
  readonly tls: TlsConfiguration;
  readonly context: TlsContext;
  /** The host that this server advertises to its peers; null: none is configured. */
  readonly advertised: string | null;
  readonly isTunnel: boolean;
}

/**
 * Throws an Error that says why the certificate of `next` must not replace the one in use. ca_file is for
 * verifying peers, so it need not contain the CA of our own certificate. But if it contains the CA of the
 * certificate in use, peers probably use the same ca_file, and would refuse a certificate from another CA.
 */
export function checkReplacement(inUse: TlsFiles, next: TlsFiles, date: Millis): void {
  if (next.cert === inUse.cert) return;
  const outOfDate = dateProblem(next, date);
  if (outOfDate !== null) throw new Error(`the certificate ${outOfDate}`);
  if (isForeign(next) && leadsToAuthority(inUse)) {
    throw new Error(`the certificate ${FOREIGN}; add its authority to ca_file on all servers first`);
  }
}

/** Throws an Error if the certificate in use is valid for the advertised host name and `next` is not. Such a
 *  certificate is loaded only by an explicit reload, as it would be in a nats-server. */
export function checkKeepsName(inUse: TlsFiles, next: TlsFiles, advertised: string | null): void {
  if (!lacksName(inUse, advertised) && lacksName(next, advertised))
    throw new Error(
      `the certificate is not valid for ${advertised}, which is advertised; reload to use it anyway`,
    );
}

/** Throws an Error if, with these files, Isthmus and a nats-server would admit different gateways or routes.
 *  A tunnel is checked more strictly: its CAs must work for every peer that its nats-server would admit. */
export function checkSupported({ who, tls, isTunnel }: Omit<TlsUse, "context">, files: TlsFiles): void {
  const ofRoutes = who === "routes" ? unsupportedUsage(files) : null;
  const ofOwn = who.startsWith("gateway") ? unsupportedInOwn(files) : ofRoutes;
  if (ofOwn !== null) throw new Error(`Isthmus cannot use ${tls.certFile}, because it ${ofOwn}`);
  const ofChain = isTunnel ? unsupportedInChain(files) : null;
  if (ofChain !== null) throw new Error(`a tunnel cannot verify peers as nats-server does: ${ofChain}`);
}

/**
 * Whether the certificate is replaced, and the previous certificate's CA is removed from ca_file at the same
 * time.
 */
export function dropsAuthority(before: TlsFiles, next: TlsFiles): boolean {
  return next.cert !== before.cert && leadsToAuthority(before) && isForeign({ ...before, ca: next.ca });
}

/**
 * Returns why the certificate is not valid at this date, such as "expired at …". Returns null if it is valid,
 * or if there is no certificate.
 */
export function dateProblem({ cert }: TlsFiles, date: Millis): string | null {
  if (cert === null) return null;
  const { from, to } = validityOf(cert);
  if (to <= date) return `expired at ${dateText(to)}`;
  return from > date ? `is not valid before ${dateText(from)}` : null;
}

/** Returns warnings about the names, the CA and the usages of a certificate. */
export function certificateWarnings(use: TlsUse): string[] {
  const { context, advertised, tls } = use;
  const problems: string[] = [];
  if (lacksName(context.files, advertised)) {
    problems.push(`is not valid for ${advertised}, which is advertised: peers will refuse it`);
  }
  // Skip the tls blocks of listeners for clients and leaf nodes, which have a `verify` key. Their certificate
  // often comes from a public CA, while their ca_file has a private CA for client certificates.
  if (!("verify" in tls) && isForeign(context.files)) {
    problems.push(`${FOREIGN}: peers with the same ca_file will refuse it`);
  }
  // This is not an error, because the certificate works as long as every peer is a nats-server.
  const usage = use.who.startsWith("leafnodes") ? unsupportedUsage(context.files) : null;
  if (usage !== null) problems.push(`${usage}: Isthmus refuses a peer with such a certificate`);
  return problems.map((problem) => aboutCertificate(use, problem));
}

export function aboutCertificate({ who, tls }: Pick<TlsUse, "who" | "tls">, problem: string): string {
  return `TLS of ${who}: the certificate ${tls.certFile} ${problem}`;
}

export function dateText(at: Millis): string {
  return new Date(at).toISOString();
}

/** Whether the certificate is not valid for the advertised host name. An advertised IP address is not
 *  checked, because peers may verify the certificate against another name of the region. */
function lacksName({ cert }: TlsFiles, advertised: string | null): boolean {
  if (cert === null || advertised === null || isAddress(advertised)) return false;
  return !isFor(new X509Certificate(cert), [advertised]);
}

function isForeign(files: TlsFiles): boolean {
  return files.cert !== null && files.ca !== null && !leadsToAuthority(files);
}
