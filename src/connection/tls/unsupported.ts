// Recognizes certificates that Bun's TLS library, BoringSSL, treats differently from nats-server, which uses
// Go's crypto/x509. Isthmus refuses to use them, instead of verifying certificates itself.

import type { X509Certificate } from "node:crypto";
import { certificatesIn, hasKnownKey, hasWeakKey, subjectOf, type TlsFiles } from "./certificate.ts";
import { childrenOf, extensionOf } from "./extensions.ts";

/** Bits in the first byte of the key usage extension. */
const [DIGITAL_SIGNATURE, KEY_CERT_SIGN] = [0x80, 0x04];

/** The OIDs of extended key usages. */
const PURPOSES = { any: "2.5.29.37.0", needed: ["1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2"] };

/** The TLS feature that is known as Must-Staple. Source: RFC 7633. */
const STATUS_REQUEST = 5;

/** The tag of a DNS name in a name constraint. */
const DNS_NAME_TAG = 0x82;

const ANY_PURPOSE = "has anyExtendedKeyUsage in place of serverAuth and clientAuth";

/** Returns why a gateway cannot use its own certificate, such as "lacks …"; null if it can. */
export function unsupportedInOwn(files: TlsFiles): string | null {
  const [own] = certificatesIn(files.cert);
  if (own === undefined) return null;
  // With such a certificate, a nats-server demands an OCSP staple from each peer without being configured to.
  if (childrenOf(extensionOf(own, "tlsFeature")).some(({ content }) => content[0] === STATUS_REQUEST))
    return "has the extension Must-Staple (OCSP)";
  return unsupportedUsage(files);
}

/** Returns why Isthmus would refuse a peer with the usages of our own certificate, although nats-server
 *  accepts them; null if it would not. */
export function unsupportedUsage({ cert }: TlsFiles): string | null {
  const [own] = certificatesIn(cert);
  if (own === undefined) return null;
  if (((keyUsageOf(own) ?? DIGITAL_SIGNATURE) & DIGITAL_SIGNATURE) === 0)
    return "lacks the key usage digitalSignature";
  return reliesOnAnyPurpose(own) ? ANY_PURPOSE : null;
}

/** Returns why chains under these CAs would not be verified as nats-server verifies them, as a sentence that
 *  names the certificate; null if no reason is known. The peers' certificates are not available yet, so our
 *  own chain is checked in their place. */
export function unsupportedInChain({ cert, ca }: TlsFiles): string | null {
  if (ca?.includes("BEGIN X509 CERTIFICATE"))
    return 'ca_file has a block "X509 CERTIFICATE", which nats-server ignores';
  const chain = certificatesIn(cert);
  const all = [...chain, ...certificatesIn(ca)];
  for (const certificate of all) {
    const why =
      unsupportedInAny(certificate) ?? (chain.includes(certificate) ? wrongIssuerOf(certificate, all) : null);
    if (why !== null) return `the certificate "${subjectOf(certificate)}" ${why}`;
  }
  return null;
}

function unsupportedInAny(certificate: X509Certificate): string | null {
  if (!hasKnownKey(certificate)) return "has an unknown type of key";
  if (hasWeakKey(certificate)) return "has an RSA key of less than 1024 bits";
  // BoringSSL matches several kinds of non-DNS names differently from Go. It has supported constraints on IP
  // addresses only since Bun 1.5, and they have been compared with Go's only for a peer's own CA.
  const subtrees = childrenOf(extensionOf(certificate, "nameConstraints")).flatMap(childrenOf);
  if (subtrees.some((subtree) => childrenOf(subtree)[0]?.tag !== DNS_NAME_TAG))
    return "has name constraints for something other than DNS names, such as IP addresses";
  // BoringSSL accepts a root that has keyCertSign but no basic constraints as a CA, and Go does not.
  const signsCertificates = ((keyUsageOf(certificate) ?? 0) & KEY_CERT_SIGN) !== 0;
  if (signsCertificates && extensionOf(certificate, "basicConstraints") === undefined)
    return "has the key usage keyCertSign without basic constraints";
  return reliesOnAnyPurpose(certificate) ? ANY_PURPOSE : null;
}

/** Returns why BoringSSL would not find the certificate's CA, or null if it would. Go simply tries each CA
 *  with the issuer's name. BoringSSL also compares key identifiers, and can mistake a certificate that is
 *  named like its CA for a self-signed one. */
function wrongIssuerOf(certificate: X509Certificate, all: readonly X509Certificate[]): string | null {
  if (certificate.verify(certificate.publicKey)) return null;
  if (!certificate.ca && certificate.subject === certificate.issuer) return "has the same subject as its CA";
  const signers = all.filter((each) => each.ca && hasKnownKey(each) && certificate.verify(each.publicKey));
  const isFound = signers.length === 0 || signers.some((signer) => certificate.checkIssued(signer));
  return isFound ? null : "has an issuer or authority key identifier that does not match its CA";
}

/** Returns the first byte of the key usage flags. In DER, it follows a byte that counts the unused bits. */
function keyUsageOf(certificate: X509Certificate): number | undefined {
  return extensionOf(certificate, "keyUsage")?.content[1];
}

/** Despite its name, Bun's `keyUsage` lists the extended key usages. */
function reliesOnAnyPurpose({ keyUsage: purposes = [] }: X509Certificate): boolean {
  return purposes.includes(PURPOSES.any) && PURPOSES.needed.some((oid) => !purposes.includes(oid));
}
