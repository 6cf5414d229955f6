// Reads certificates: the names in them, their validity and their key.

import { createHash, X509Certificate } from "node:crypto";
import type { Millis } from "../../lib/clock.ts";
import type { CertificateNames } from "../../sessions/common/transport.ts";
import type { TlsFiles } from "./options.ts";

/** The names in a peer's certificate. Without a subject, only its alternative names are returned. Source:
 *  gateway.md §6, leafnode.md §11. */
export function namesOf(certificate: X509Certificate): CertificateNames {
  const alternatives = (certificate.subjectAltName ?? "").split(", ");
  const named = (kind: string): string[] =>
    alternatives.filter((name) => name.startsWith(kind)).map((name) => unquoted(name.slice(kind.length)));
  const dns = named("DNS:");
  const subject = subjectOf(certificate);
  const all = [...named("email:"), ...dns, ...named("URI:"), ...(subject === "" ? [] : [subject])];
  return { hosts: [...dns, ...named("IP Address:").map(addressInUrl)], all, subject };
}

/** IPv6 addresses have several forms: `2001:DB8:0:0:0:0:0:5` is `2001:db8::5` in a URL. */
function addressInUrl(address: string): string {
  return address.includes(":") ? new URL(`http://[${address}]`).hostname.slice(1, -1) : address;
}

/** Returns the subject as nats-server writes it, last part first; "" if the certificate has none. Bun gives
 *  undefined for a missing subject, although its types say string. */
export function subjectOf(certificate: X509Certificate): string {
  const { subject }: Partial<X509Certificate> = certificate;
  return (subject ?? "").split("\n").reverse().join(",");
}

/** Whether one of `authorities` (in PEM) signed the certificate directly. Returns false if `authorities` is
 *  null, because the system's authorities are not checked here. */
export function isIssuedBy(certificate: X509Certificate, authorities: string | null): boolean {
  return certificatesIn(authorities).some((authority) => hasSigned(authority, certificate));
}

/** Whether the first certificate of `cert` leads to an authority of `ca`, by way of the others in `cert`.
 *  False if one of the files is not configured. */
export function leadsToAuthority({ cert, ca }: TlsFiles): boolean {
  const [own, ...intermediates] = certificatesIn(cert);
  const chain = new Set(own === undefined ? [] : [own]);
  for (const certificate of chain) {
    if (isIssuedBy(certificate, ca)) return true;
    for (const issuer of intermediates) if (hasSigned(issuer, certificate)) chain.add(issuer);
  }
  return false;
}

function certificatesIn(pem: string | null): X509Certificate[] {
  const blocks = pem?.match(/-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----/gs) ?? [];
  return blocks.map((block) => new X509Certificate(block));
}

/** Whether `issuer` signed the certificate, or is that same certificate: a self-signed certificate can be
 *  trusted directly, without the right to sign others. */
function hasSigned(issuer: X509Certificate, certificate: X509Certificate): boolean {
  if (issuer.fingerprint256 === certificate.fingerprint256) return true;
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}

/** SHA-256 of the public key info, hex. */
export function keyDigestOf(certificate: X509Certificate): string {
  const spki = certificate.publicKey.export({ type: "spki", format: "der" });
  return createHash("sha256").update(spki).digest("hex");
}

/** SHA-256 of the whole certificate, hex. */
export function digestOf({ raw }: X509Certificate): string {
  return createHash("sha256").update(raw).digest("hex");
}

/** Validity of the first certificate in a PEM chain. Throws if there is none. */
export function validityOf(pem: string): { readonly from: Millis; readonly to: Millis } {
  const { validFrom, validTo } = new X509Certificate(pem);
  return { from: Date.parse(validFrom), to: Date.parse(validTo) };
}

/** Removes the quotes that Bun puts around a name that contains a separator. Bun adds them so that one name
 *  cannot pass for two. */
function unquoted(name: string): string {
  if (!name.startsWith('"')) return name;
  try {
    return String(JSON.parse(name));
  } catch {
    return name;
  }
}
