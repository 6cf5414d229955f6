// Converts the options of a tls block to Bun's format, and checks that Bun accepts them.

import { createPrivateKey, X509Certificate } from "node:crypto";
import { createSecureContext, type SecureContextOptions } from "node:tls";
import type { TLSOptions } from "bun";
import type { Millis } from "../../lib/clock.ts";
import { certificatesIn, type TlsFiles } from "./certificate.ts";

export interface TlsOptions extends TlsFiles {
  /** If true, clients must present a valid certificate. */
  readonly verify: boolean;
  /** If true, the servers that we dial are not verified. */
  readonly insecure: boolean;
  /** The SHA-256 digests of the accepted public keys, in hexadecimal. If it is empty, any valid certificate
   *  is accepted. */
  readonly pinned: readonly string[];
  /** Maximum duration of a handshake. */
  readonly timeoutMillis: Millis;
  /** The minimum TLS version. The default is 1.2. */
  readonly minVersion?: "1.2" | "1.3";
  /** The OpenSSL names of the TLS 1.2 cipher suites; the TLS 1.3 suites are fixed. The default is the same as
   *  nats-server's. */
  readonly ciphers?: readonly string[] | null;
  /** The OpenSSL names of the curves, most preferred first. The default is CURVES. */
  readonly curves?: readonly string[] | null;
}

/** The options for remotes that require TLS but have no tls block. We present no certificate, and verify the
 *  server with the system's authorities. Source: leafnode.md §11, §10. */
export const SYSTEM_TLS: TlsOptions = {
  cert: null,
  key: null,
  ca: null,
  verify: false,
  insecure: false,
  pinned: [],
  timeoutMillis: 2_000,
};

/** The suites that Go considers secure. Bun's default also has key exchanges without forward secrecy. */
const CIPHERS = [
  ...["ECDHE-ECDSA-AES128-GCM-SHA256", "ECDHE-RSA-AES128-GCM-SHA256"],
  ...["ECDHE-ECDSA-AES256-GCM-SHA384", "ECDHE-RSA-AES256-GCM-SHA384"],
  ...["ECDHE-ECDSA-CHACHA20-POLY1305", "ECDHE-RSA-CHACHA20-POLY1305"],
  ...["ECDHE-ECDSA-AES128-SHA", "ECDHE-RSA-AES128-SHA", "ECDHE-ECDSA-AES256-SHA", "ECDHE-RSA-AES256-SHA"],
];

/** nats-server's default curves, as far as Bun supports them. Bun's own default lacks P-521. */
const CURVES = ["X25519MLKEM768", "X25519", "P-256", "P-384", "P-521"];

/** Returns the files as options for Bun and node:tls. As in nats-server, every certificate in `ca` is a trust
 *  anchor, even if it is not self-signed. */
export function fileOptions({ cert, key, ca }: TlsFiles): { cert?: string; key?: string; ca?: string } {
  const trusted = ca === null ? {} : { ca, allowPartialTrustChain: true };
  return { ...(cert === null || key === null ? {} : { cert, key }), ...trusted };
}

/** Returns the options that clients and servers share. Some of them are missing from Bun's types. */
export function bunOptions(options: TlsOptions): TLSOptions {
  const { minVersion = "1.2", ciphers, curves } = options;
  const chosen = ciphers ?? CIPHERS;
  return {
    ...fileOptions(options),
    ...(chosen.length === 0 ? {} : { ciphers: chosen.join(":") }),
    ...{ ecdhCurve: (curves ?? CURVES).join(":") },
    minVersion: `TLSv${minVersion}`,
  };
}

/** Checks that Bun can use the options. If it cannot, throws an Error that says which part is invalid, and
 *  why. */
export function checkOptions(options: TlsOptions): void {
  const { cert, key, ca } = options;
  if (cert !== null && key !== null) checkPair(cert, key);
  if (ca !== null) attempt("the CA certificates", () => [new X509Certificate(ca), certificatesIn(ca)]);
  attempt("TLS", () => createSecureContext(bunOptions(options) as SecureContextOptions));
}

function checkPair(cert: string, key: string): void {
  const certificate = attempt("the certificate", () => new X509Certificate(cert));
  const own = attempt("the private key", () => createPrivateKey(key));
  if (!certificate.checkPrivateKey(own)) throw new Error("the private key does not match the certificate");
}

function attempt<T>(what: string, make: () => T): T {
  try {
    return make();
  } catch (error) {
    throw new Error(`${what} cannot be used: ${(error as Error).message}`);
  }
}
