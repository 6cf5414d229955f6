// Reads the names, validity dates and keys of certificates, and checks their chains.

import { createHash, X509Certificate } from "node:crypto";
import { getCACertificates } from "node:tls";
import type { Millis } from "../../lib/clock.ts";
import type { CertificateNames } from "../session/transport.ts";

/** The contents of the files that a tls block names, in PEM. */
export interface TlsFiles {
  /** Our own certificate. Without it, we can only dial servers that do not verify their clients. */
  readonly cert: string | null;
  readonly key: string | null;
  /** The trusted authorities, or null for the system's authorities. */
  readonly ca: string | null;
}

/** Returns the names in a peer's certificate: its alternative names, and its subject if it has one. Source:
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

/** Returns the subject as in RFC 4514, last part first; "" if the certificate has none. Bun gives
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

/** Whether the first certificate in `cert` chains to an authority in `ca`, using the other certificates in
 *  `cert` as intermediates. It is false if either file is not configured. */
export function leadsToAuthority({ cert, ca }: TlsFiles): boolean {
  const [own, ...intermediates] = certificatesIn(cert);
  const chain = new Set(own === undefined ? [] : [own]);
  for (const certificate of chain) {
    if (isIssuedBy(certificate, ca)) return true;
    for (const issuer of intermediates) if (hasSigned(issuer, certificate)) chain.add(issuer);
  }
  return false;
}

/** The OIDs of the signature algorithms that nats-server accepts in certificates: RSA and ECDSA with SHA-256,
 *  SHA-384 or SHA-512, RSA-PSS, and Ed25519. Bun's TLS library also accepts SHA-1. */
const SECURE_SIGNATURE = /^1\.(2\.840\.113549\.1\.1\.1[0-3]|2\.840\.10045\.4\.3\.[2-4]|3\.101\.112)$/;

/** Applies nats-server's stricter checks to a chain that Bun has already verified. Returns the reason to
 *  refuse the chain if it has a weak key or depends on an insecure signature, and otherwise null. A trusted
 *  certificate's own signature is not checked. `all` has the peer's certificate first, and the others in any
 *  order. `authorities` is in PEM, or null for the system's authorities. */
export function refusalOfChain(all: readonly X509Certificate[], authorities: string | null): string | null {
  // A peer can add any certificate, but one with an unknown type of key is not part of the verified chain.
  const sent = all.filter(hasKnownKey);
  const weak = sent.find(hasWeakKey);
  if (weak !== undefined) return `certificate "${subjectOf(weak)}" has an insecure key (RSA below 1024 bits)`;
  const insecure = sent.find((each) => !isSecurelySigned(each) && !each.verify(each.publicKey));
  if (insecure === undefined) return null;
  const trusted = certificatesIn(authorities ?? getCACertificates().join("\n"));
  const reached = new Set(sent.slice(0, 1));
  for (const certificate of reached) {
    if (trusted.some(({ raw }) => raw.equals(certificate.raw))) return null;
    if (!isSecurelySigned(certificate)) continue;
    for (const issuer of [...trusted, ...sent.filter(({ ca }) => ca)])
      if (hasSigned(issuer, certificate)) reached.add(issuer);
  }
  const algorithm = insecure.signatureAlgorithm ?? insecure.signatureAlgorithmOid;
  return `certificate "${subjectOf(insecure)}" has an insecure signature (${algorithm})`;
}

function isSecurelySigned({ signatureAlgorithmOid }: X509Certificate): boolean {
  return SECURE_SIGNATURE.test(signatureAlgorithmOid);
}

/** Whether Bun knows the type of the certificate's key. If it does not, reading `publicKey` throws. */
export function hasKnownKey(certificate: X509Certificate): boolean {
  try {
    return certificate.publicKey.type === "public";
  } catch {
    return false;
  }
}

/** Go refuses RSA keys of less than 1024 bits, and Bun's TLS library accepts them. */
export function hasWeakKey({ publicKey }: X509Certificate): boolean {
  return (publicKey.asymmetricKeyDetails?.modulusLength ?? Infinity) < 1_024;
}

/** Returns the certificates in a PEM file, except those that are commented out. Throws if a certificate is
 *  malformed. */
export function certificatesIn(pem: string | null): X509Certificate[] {
  const blocks = pem?.match(/^-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----/gms) ?? [];
  return blocks.map((block) => new X509Certificate(block));
}

/** Whether `issuer` signed the certificate, or is that same certificate: a self-signed certificate can be
 *  trusted directly, without the right to sign others. */
function hasSigned(issuer: X509Certificate, certificate: X509Certificate): boolean {
  if (issuer.fingerprint256 === certificate.fingerprint256) return true;
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}

/** Returns the SHA-256 digest of the certificate's SubjectPublicKeyInfo, in hexadecimal. */
export function keyDigestOf(certificate: X509Certificate): string {
  const spki = certificate.publicKey.export({ type: "spki", format: "der" });
  return createHash("sha256").update(spki).digest("hex");
}

/** Returns the SHA-256 digest of the whole certificate, in hexadecimal. */
export function digestOf({ raw }: X509Certificate): string {
  return createHash("sha256").update(raw).digest("hex");
}

/** Returns the validity period of the first certificate in a PEM chain, in milliseconds since 1970. Throws if
 *  there is none. */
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
