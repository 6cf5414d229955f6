// Declares the keys for TLS versions, cipher suites and curves, and maps nats-server's names to OpenSSL's.
// Source: nats-server 2.15 server/ciphersuites.go, which takes the names from Go's crypto/tls.

import type { Parsed } from "../schema/address.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import { flag } from "../schema/kinds.ts";
import { nearest } from "../schema/nearest.ts";
import { key, list, OTHER_KIND, scalar, type ValuesOf } from "../schema/schema.ts";

/** TLS 1.2 or 1.3; nats-server does not support older versions either. */
function tlsVersion() {
  const note = { wants: "a TLS version", example: '"1.3"', values: ["1.2", "1.3"] };
  return scalar(["string", "number"], note, (value): Parsed<"1.2" | "1.3"> => {
    const written = String(value);
    if (written === "1.2" || written === "1.3") return { value: written };
    if (written === "1.0" || written === "1" || written === "1.1")
      return { problem: 'too low: the minimum version is "1.2"' };
    return { problem: OTHER_KIND };
  });
}

function cipherSuite() {
  const note = { wants: "the name of a cipher suite", example: "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384" };
  return named(note, "cipher suite", Object.keys(CIPHER_SUITES), ABSENT_SUITES);
}

function curve() {
  return named(
    { wants: "the name of a curve", example: "X25519" },
    "curve",
    Object.keys(CURVES),
    ABSENT_CURVES,
  );
}

function named(
  note: { wants: string; example: string },
  what: string,
  known: readonly string[],
  absent: ReadonlySet<string>,
) {
  return scalar(["string"], { ...note, values: known }, (value): Parsed<string> => {
    if (known.includes(value)) return { value };
    if (absent.has(value)) return { problem: `not supported: Bun does not have the ${what} ${value}` };
    const near = nearest(value, [...known]);
    return {
      problem: `unknown ${what}; ${near === null ? `write ${note.example}` : `did you mean ${near}?`}`,
    };
  });
}

interface CipherSuite {
  /** OpenSSL's name. Null for TLS 1.3 suites, which cannot be disabled individually. */
  readonly openssl: string | null;
  /** Go classifies the suite as insecure: no forward secrecy, or a broken cipher. */
  readonly insecure?: boolean;
}

const CIPHER_SUITES: Readonly<Record<string, CipherSuite>> = {
  TLS_AES_128_GCM_SHA256: { openssl: null },
  TLS_AES_256_GCM_SHA384: { openssl: null },
  TLS_CHACHA20_POLY1305_SHA256: { openssl: null },
  TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256: { openssl: "ECDHE-ECDSA-AES128-GCM-SHA256" },
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256: { openssl: "ECDHE-RSA-AES128-GCM-SHA256" },
  TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384: { openssl: "ECDHE-ECDSA-AES256-GCM-SHA384" },
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384: { openssl: "ECDHE-RSA-AES256-GCM-SHA384" },
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256: { openssl: "ECDHE-ECDSA-CHACHA20-POLY1305" },
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256: { openssl: "ECDHE-RSA-CHACHA20-POLY1305" },
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305: { openssl: "ECDHE-ECDSA-CHACHA20-POLY1305" },
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305: { openssl: "ECDHE-RSA-CHACHA20-POLY1305" },
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA: { openssl: "ECDHE-ECDSA-AES128-SHA" },
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA: { openssl: "ECDHE-RSA-AES128-SHA" },
  TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA: { openssl: "ECDHE-ECDSA-AES256-SHA" },
  TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA: { openssl: "ECDHE-RSA-AES256-SHA" },
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256: { openssl: "ECDHE-ECDSA-AES128-SHA256", insecure: true },
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256: { openssl: "ECDHE-RSA-AES128-SHA256", insecure: true },
  TLS_RSA_WITH_AES_128_GCM_SHA256: { openssl: "AES128-GCM-SHA256", insecure: true },
  TLS_RSA_WITH_AES_256_GCM_SHA384: { openssl: "AES256-GCM-SHA384", insecure: true },
  TLS_RSA_WITH_AES_128_CBC_SHA: { openssl: "AES128-SHA", insecure: true },
  TLS_RSA_WITH_AES_256_CBC_SHA: { openssl: "AES256-SHA", insecure: true },
};

/** Suites that nats-server accepts with allow_insecure_cipher_suites and that the runtime lacks. */
const ABSENT_SUITES: ReadonlySet<string> = new Set([
  ...["TLS_RSA_WITH_RC4_128_SHA", "TLS_RSA_WITH_3DES_EDE_CBC_SHA", "TLS_RSA_WITH_AES_128_CBC_SHA256"],
  ...["TLS_ECDHE_ECDSA_WITH_RC4_128_SHA", "TLS_ECDHE_RSA_WITH_RC4_128_SHA"],
  "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA",
]);

export const CURVES: Readonly<Record<string, string>> = {
  X25519: "X25519",
  CurveP256: "P-256",
  CurveP384: "P-384",
  CurveP521: "P-521",
  X25519MLKEM768: "X25519MLKEM768",
};

/** Curves that nats-server supports and the runtime lacks. */
const ABSENT_CURVES: ReadonlySet<string> = new Set(["SecP256r1MLKEM768", "SecP384r1MLKEM1024"]);

export const CIPHER_KEYS = {
  min_version: key(tlsVersion(), "Minimum TLS version, 1.2 or 1.3.", { default: "1.2" }),
  cipher_suites: key(
    list(cipherSuite(), "a list of cipher suites", "[TLS_...]"),
    "Cipher suites for TLS 1.2, by their Go names (default: suites with forward secrecy).",
  ),
  allow_insecure_cipher_suites: key(flag(), "Allows suites without forward secrecy in cipher_suites.", {
    default: false,
  }),
  curve_preferences: key(
    list(curve(), "a list of curves", "[X25519]"),
    "Curves for the key exchange (default: all of them).",
  ),
};

export type CipherSettings = ValuesOf<typeof CIPHER_KEYS>;

/** Checks the cipher suites and curves of any tls block. */
export function checkCiphers(tls: CipherSettings, path: Path, locations: Locations): void {
  const { cipher_suites: suites, curve_preferences: curves } = tls;
  for (const [key, list] of [
    ["cipher_suites", suites],
    ["curve_preferences", curves],
  ] as const) {
    if (list?.length === 0 && locations.isMissing([...path, key, 0])) {
      locations.onValue([...path, key], "cannot be empty; remove it for the default");
    }
  }
  for (const [at, name] of (suites ?? []).entries()) {
    const suite = CIPHER_SUITES[name];
    const here = [...path, "cipher_suites", at];
    if (suite?.insecure && !tls.allow_insecure_cipher_suites) {
      locations.onValue(here, `${name} is insecure; write allow_insecure_cipher_suites: true to allow it`);
    } else if (suite?.openssl === null) {
      locations.onValue(here, "without effect: all TLS 1.3 suites are always enabled", "warning");
    } else if (suite !== undefined && tls.min_version === "1.3") {
      locations.onValue(here, "without effect: it is a TLS 1.2 suite, and min_version is 1.3", "warning");
    }
  }
}

interface VersionAndCiphers {
  readonly minVersion: "1.2" | "1.3";
  /** OpenSSL's names for the TLS 1.2 suites, or null for the suites that nats-server accepts by default. */
  readonly ciphers: readonly string[] | null;
}

/** If only TLS 1.3 suites are configured, TLS 1.2 is disabled, as in nats-server. */
export function versionAndCiphers({ min_version, cipher_suites }: CipherSettings): VersionAndCiphers {
  if (cipher_suites === undefined) return { minVersion: min_version, ciphers: null };
  const ciphers = cipher_suites.flatMap((name) => CIPHER_SUITES[name]?.openssl ?? []);
  return ciphers.length === 0 ? { minVersion: "1.3", ciphers: null } : { minVersion: min_version, ciphers };
}
