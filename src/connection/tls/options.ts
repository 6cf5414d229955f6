// Converts the options of a tls block to Bun's format, and checks that Bun accepts them.

import { createPrivateKey, X509Certificate } from "node:crypto";
import { createSecureContext, type SecureContextOptions } from "node:tls";
import type { TLSOptions } from "bun";
import type { Millis } from "../../lib/clock.ts";
import { certificatesIn } from "./certificate.ts";

/** The contents of the files that a tls block names, in PEM. */
export interface TlsFiles {
  /** null: no certificate of our own, which works only with servers that do not verify their clients. */
  readonly cert: string | null;
  readonly key: string | null;
  /** null: the system's certificate authorities. */
  readonly ca: string | null;
}

export interface TlsOptions extends TlsFiles {
  /** Clients must show a certificate that verifies. */
  readonly verify: boolean;
  /** Does not verify servers that we connect to. */
  readonly insecure: boolean;
  /** SHA-256 of the public key info, hex; empty: any certificate that verifies. */
  readonly pinned: readonly string[];
  /** Maximum duration of a handshake. */
  readonly timeoutMillis: Millis;
  /** Minimum TLS version. Absent: 1.2. */
  readonly minVersion?: "1.2" | "1.3";
  /** OpenSSL names of TLS 1.2 cipher suites; those of TLS 1.3 are fixed. Absent: the same as nats-server. */
  readonly ciphers?: readonly string[] | null;
  /** OpenSSL names, most preferred first. Absent: those of nats-server that Bun has. */
  readonly curves?: readonly string[] | null;
}

/** For remotes that require TLS but have no tls block: no own certificate, verification with the system's
 *  authorities. Source: leafnode.md §11, §10. */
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

/** The default curves of nats-server that Bun has. Bun's own default lacks P-521. */
const CURVES = ["X25519MLKEM768", "X25519", "P-256", "P-384", "P-521"];

/** Version numbers of the TLS protocol. */
const VERSIONS = { "1.2": 0x0303, "1.3": 0x0304 };

/** The files as options of Bun and node:tls. As in nats-server, each certificate of `ca` is a trust anchor,
 *  also one that is not self-signed. */
export function fileOptions({ cert, key, ca }: TlsFiles): { cert?: string; key?: string; ca?: string } {
  const trusted = ca === null ? {} : { ca, allowPartialTrustChain: true };
  return { ...(cert === null || key === null ? {} : { cert, key }), ...trusted };
}

/** Options for both ends of a connection. Some are missing in Bun's types. */
export function bunOptions(options: TlsOptions): TLSOptions {
  const { minVersion = "1.2", ciphers, curves } = options;
  const chosen = ciphers ?? CIPHERS;
  return {
    ...fileOptions(options),
    ...(chosen.length === 0 ? {} : { ciphers: chosen.join(":") }),
    ...{ ecdhCurve: (curves ?? CURVES).join(":"), minVersion: VERSIONS[minVersion] },
  };
}

/** Like bunOptions(), in the format of node:tls. */
export function nodeOptions(options: TlsOptions): SecureContextOptions {
  const { minVersion = "1.2" } = options;
  return { ...(bunOptions(options) as SecureContextOptions), minVersion: `TLSv${minVersion}` };
}

/** Throws an Error that names the invalid content and the reason. */
export function checkOptions(options: TlsOptions): void {
  const { cert, key, ca } = options;
  if (cert !== null && key !== null) checkPair(cert, key);
  if (ca !== null) attempt("the CA certificates", () => [new X509Certificate(ca), certificatesIn(ca)]);
  attempt("TLS", () => createSecureContext(nodeOptions(options)));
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
