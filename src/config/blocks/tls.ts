// Declares the keys that all `tls` blocks share, and the complete blocks for gateways, routes and clients.

import type { Parsed } from "../schema/address.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import { CERT_STORE, count, duration, flag, OCSP, OFF, text } from "../schema/kinds.ts";
import {
  block,
  ignored,
  key,
  list,
  OTHER_KIND,
  scalar,
  type UnsupportedKeys,
  type ValueOf,
} from "../schema/schema.ts";
import { parseDurationMillis } from "../schema/units.ts";
import { CIPHER_KEYS, type CipherSettings, CURVES, checkCiphers, versionAndCiphers } from "./tls-ciphers.ts";

/** Unsupported keys of every `tls` block. */
export const UNSUPPORTED_CERTIFICATES: UnsupportedKeys = {
  certs: { what: "several certificates" },
  certificates: { what: "several certificates" },
  connection_rate_limit: ignored("the connection_rate of a listener limits its new connections"),
  ocsp_peer: OCSP,
  cert_store: CERT_STORE,
  cert_match_by: CERT_STORE,
  cert_match: CERT_STORE,
  ca_certs_match: CERT_STORE,
  cert_match_skip_invalid: { ...CERT_STORE, off: OFF },
};

function unsupportedPeerTls(links: "gateways" | "routes"): UnsupportedKeys {
  const first = { what: `this handshake (${links} always start with TLS)`, off: [true] };
  return { ...UNSUPPORTED_CERTIFICATES, handshake_first: first, first, immediate: first };
}

export const KNOWN_URLS = { what: "verify_cert_and_check_known_urls outside of gateways", off: OFF };

export const UNSUPPORTED_LISTENER_TLS: UnsupportedKeys = {
  ...UNSUPPORTED_CERTIFICATES,
  insecure: { what: "insecure for a listener (only for outgoing connections)", off: OFF },
  verify_cert_and_check_known_urls: KNOWN_URLS,
};

const HTTPS_HANDSHAKE = ignored("https:// always starts with TLS", true);

/** The unsupported keys of a `tls` block for connections to a proxy or resolver. */
export const UNSUPPORTED_HTTPS_CLIENT_TLS: UnsupportedKeys = {
  ...UNSUPPORTED_CERTIFICATES,
  verify: ignored("the server is verified unless insecure is set", true, false),
  verify_and_map: ignored("only a listener has users", false),
  verify_cert_and_check_known_urls: KNOWN_URLS,
  handshake_first: HTTPS_HANDSHAKE,
  first: HTTPS_HANDSHAKE,
  immediate: HTTPS_HANDSHAKE,
};

/** Parses a pin, the hexadecimal SHA-256 of a certificate's DER-encoded public key info, into lower case. */
function certificatePin() {
  const note = { wants: "a SHA-256 of 64 hexadecimal digits", example: `"${"0".repeat(8)}..."` };
  return scalar(["string"], note, (value): Parsed<string> => {
    const lower = value.toLowerCase();
    return /^[0-9a-f]{64}$/.test(lower) ? { value: lower } : { problem: OTHER_KIND };
  });
}

/**
 * With `handshake_first: auto`, how long the server waits for the peer's first byte before it sends INFO.
 * Unit: milliseconds. Source: leafnode.md §11.
 */
const FALLBACK_MILLIS = 50;

/** Parses `handshake_first`. If the result is true, the TLS handshake always comes before INFO. If it is a
 *  number, the handshake comes first only if the peer's first byte arrives within that many milliseconds. */
export function handshakeFirst() {
  const note = { wants: "true, false, auto or a duration such as 300ms", example: "auto" };
  return scalar(["boolean", "string"], note, (value): Parsed<boolean | number> => {
    if (typeof value === "boolean") return { value };
    const lower = value.toLowerCase();
    if (lower === "true" || lower === "on") return { value: true };
    if (lower === "false" || lower === "off") return { value: false };
    if (lower === "auto" || lower === "auto_fallback") return { value: FALLBACK_MILLIS };
    const millis = parseDurationMillis(value);
    if (millis === null) return { problem: OTHER_KIND };
    return { value: millis === 0 ? true : millis };
  });
}

/**
 * Parses `verify`. With "optional", a nats-server admits a peer without a certificate, but refuses one with
 * an invalid certificate. `optional` is the outcome for that word.
 */
function verifies(optional: Parsed<boolean>) {
  const note = { wants: "true or false", example: "true" };
  return scalar(["boolean", "string"], note, (value): Parsed<boolean> => {
    if (typeof value === "boolean") return { value };
    return value.toLowerCase() === "optional" ? optional : { problem: OTHER_KIND };
  });
}

const OPTIONAL_CERTIFICATES = {
  problem: "not supported yet: optional client certificates; write true to require them, or false",
};

/** Bounds of handshake and authentication timeouts, in milliseconds. A longer timeout would only let an
 *  attacker keep unauthenticated connections open. */
export const HANDSHAKE_TIME = { min: 1, max: 10 * 60_000 };

export const FILE = "a file name";

export const CA_FILE_HELP =
  "PEM file with the CA certificates that verify the peer (default: the system's CA certificates).";
export const INSECURE_HELP =
  "Does not verify the peer's certificate on outgoing connections. For tests only.";

/** Returns the TLS keys for gateways or routes. Both ends present a certificate, so inbound and outbound
 *  connections use the same files. */
const peerTlsKeys = (name: string) => ({
  cert_file: key(
    text(FILE, `${name}-cert.pem`),
    "PEM file with the server's certificate chain. Required for a listener.",
    {
      needs: "key_file",
    },
  ),
  key_file: key(text(FILE, `${name}-key.pem`), "PEM file with the private key of cert_file.", {
    needs: "cert_file",
  }),
  ca_file: key(text(FILE, "ca.pem"), CA_FILE_HELP),
  insecure: key(flag(), INSECURE_HELP, { default: false }),
  timeout: key(duration(HANDSHAKE_TIME), "Time limit for the TLS handshake.", {
    default: "2s",
  }),
  pinned_certs: key(
    list(certificatePin(), "a list of SHA-256 values", '["..."]'),
    "Accepts only these certificates, each given as the hexadecimal SHA-256 of its DER-encoded public key info.",
  ),
  ...CIPHER_KEYS,
});

const GATEWAY_TLS_KEYS = peerTlsKeys("gateway");

export const GATEWAY_TLS = block(
  {
    ...GATEWAY_TLS_KEYS,
    verify: key(
      verifies({ value: false }),
      "Gateways always verify each other's certificate. false is accepted with a warning.",
      { default: true, withoutEffect: "gateways always verify" },
    ),
    verify_and_map: key(
      flag(),
      "Takes the user name from the remote's certificate. The name must match authorization.user.",
      { default: false },
    ),
    verify_cert_and_check_known_urls: key(
      flag(),
      "Requires that a remote's certificate names one of the hosts listed for that remote in `gateways`.",
      { default: false },
    ),
  },
  unsupportedPeerTls("gateways"),
);

export const REMOTE_TLS = block(GATEWAY_TLS_KEYS, {
  ...unsupportedPeerTls("gateways"),
  verify: { what: "verify of a remote (gateways always verify)", off: [true, "optional"] },
  verify_and_map: { what: "verify_and_map of a remote (set it in gateway.tls)", off: [false] },
  verify_cert_and_check_known_urls: {
    what: "verify_cert_and_check_known_urls of a remote (set it in gateway.tls)",
    off: [false],
  },
});

export const ROUTE_TLS = block(peerTlsKeys("route"), {
  ...unsupportedPeerTls("routes"),
  verify: { what: "verify of routes (servers always verify each other)", off: [true, "optional"] },
  verify_and_map: { what: "verify_and_map of routes", off: OFF },
  verify_cert_and_check_known_urls: KNOWN_URLS,
});

export const TIMEOUT_KEYS = {
  timeout: key(duration(HANDSHAKE_TIME), "Time limit for the TLS handshake.", { default: "2s" }),
};

export const PIN_KEYS = {
  pinned_certs: key(
    list(certificatePin(), "a list of SHA-256 values", '["..."]'),
    "Accepts only these certificates, each given as the hexadecimal SHA-256 of its DER-encoded public key info.",
  ),
};

export const HANDSHAKE_KEYS = { ...TIMEOUT_KEYS, ...PIN_KEYS, ...CIPHER_KEYS };

export const CERTIFICATE_KEYS = {
  cert_file: key(
    text(FILE, "leaf-cert.pem"),
    "PEM file with the server's certificate chain. Required for a listener.",
    {
      needs: "key_file",
    },
  ),
  key_file: key(text(FILE, "leaf-key.pem"), "PEM file with the private key of cert_file.", {
    needs: "cert_file",
  }),
  ca_file: key(text(FILE, "ca.pem"), CA_FILE_HELP),
  verify: key(
    verifies(OPTIONAL_CERTIFICATES),
    "Requires a client certificate that was signed by a CA in ca_file.",
    {
      default: false,
    },
  ),
  verify_and_map: key(
    flag(),
    "Like verify, and selects the user by the certificate's e-mail, DNS name, URI or subject.",
    { default: false },
  ),
};

export const LISTENER_TLS = { ...CERTIFICATE_KEYS, ...HANDSHAKE_KEYS };

export const HANDSHAKE_RATE_KEYS = {
  connection_rate_limit: key(
    count("connections", { min: 1, max: 1_000_000 }),
    "Maximum number of TLS handshakes per second; others are closed (default: no limit).",
  ),
};

export const HANDSHAKE_FIRST_ALIASES = { aliases: ["first", "immediate"] };

export const CLIENT_TLS = block(
  {
    ...LISTENER_TLS,
    ...HANDSHAKE_RATE_KEYS,
    handshake_first: key(
      handshakeFirst(),
      "Starts TLS before INFO. A duration (auto is 50ms) waits that long for TLS, and then sends INFO.",
      { default: false, ...HANDSHAKE_FIRST_ALIASES },
    ),
  },
  UNSUPPORTED_LISTENER_TLS,
);

/** Returns the TLS keys for outbound HTTPS connections to a proxy or a resolver. */
export function httpsClientTls(peer: "proxy" | "resolver") {
  const options = peer === "proxy" ? {} : ({ restart: true } as const);
  return {
    cert_file: key(
      text(FILE, `${peer}-cert.pem`),
      `PEM file with the certificate chain for a ${peer} that requires a client certificate.`,
      { ...options, needs: "key_file" },
    ),
    key_file: key(text(FILE, `${peer}-key.pem`), "PEM file with the private key of cert_file.", {
      ...options,
      needs: "cert_file",
    }),
    ca_file: key(text(FILE, `${peer}-ca.pem`), CA_FILE_HELP, options),
    insecure: key(flag(), INSECURE_HELP, {
      default: false,
      ...options,
    }),
  };
}

/** Checks the tls block of gateways or routes. It needs a certificate, because both ends verify each
 *  other. */
export function checkCertificate(
  tls: CipherSettings,
  path: Path,
  who: "gateways" | "routes",
  locations: Locations,
): void {
  checkCiphers(tls, path, locations);
  for (const key of ["cert_file", "key_file"]) {
    if (lacksCertificate(path, locations)) {
      locations.onValue([...path, key], `${who} need a certificate; write ${key}: FILE`);
    }
  }
}

interface CheckedListenerTls extends CipherSettings {
  readonly verify: boolean;
  readonly verify_and_map: boolean;
  readonly pinned_certs?: readonly string[] | undefined;
}

/** Reports whether neither file of a certificate is written in the tls block at `path`. */
export function lacksCertificate(path: Path, locations: Locations): boolean {
  return locations.isMissing([...path, "cert_file"]) && locations.isMissing([...path, "key_file"]);
}

/** Checks the tls block of a listener, where client certificates are requested only with `verify`. A
 *  listener that also admits connections without TLS is of use without a certificate. */
export function checkListenerTls(
  tls: CheckedListenerTls,
  path: Path,
  locations: Locations,
  allowsClear = false,
): void {
  checkCiphers(tls, path, locations);
  if (!allowsClear && lacksCertificate(path, locations)) {
    locations.onValue(path, "a listener with TLS requires a certificate; write cert_file and key_file");
  }
  if (tls.verify || tls.verify_and_map || (tls.pinned_certs ?? []).length === 0) return;
  locations.onKey(
    [...path, "pinned_certs"],
    "requires verify: true, because clients send certificates only on request",
  );
}

interface WrittenTls extends CipherSettings {
  readonly cert_file?: string | undefined;
  readonly key_file?: string | undefined;
  readonly ca_file?: string | undefined;
  readonly insecure: boolean;
  readonly timeout: number;
  readonly pinned_certs?: readonly string[] | undefined;
}

interface WrittenListenerTls extends Omit<WrittenTls, "insecure"> {
  readonly verify: boolean;
  readonly verify_and_map: boolean;
}

/** Builds the options that all tls blocks share. It does not resolve or read the files. */
export function buildTls(tls: WrittenTls) {
  return {
    certFile: tls.cert_file ?? null,
    keyFile: tls.key_file ?? null,
    caFile: tls.ca_file ?? null,
    insecure: tls.insecure,
    timeoutMillis: tls.timeout,
    /** If empty, every certificate that passes verification is accepted. */
    pinnedCerts: tls.pinned_certs ?? [],
    ...versionAndCiphers(tls),
    /** OpenSSL's names in order of preference, or null for all curves. */
    curves: tls.curve_preferences?.map((name) => CURVES[name]!) ?? null,
  };
}

export type TlsConfiguration = ReturnType<typeof buildTls>;

/** Builds a listener's TLS options. If `verify` is true in the result, a client certificate is required. */
export function buildListenerTls(tls: WrittenListenerTls) {
  const verify = tls.verify || tls.verify_and_map;
  return { ...buildTls({ ...tls, insecure: false }), verify, verifyAndMap: tls.verify_and_map };
}

export type ListenerTlsConfiguration = ReturnType<typeof buildListenerTls>;

/** Builds the TLS options for clients and leaf nodes that connect over TCP instead of WebSocket. */
export function buildTcpTls(tls: ValueOf<typeof CLIENT_TLS>) {
  return {
    ...buildListenerTls(tls),
    /** Whether TLS starts before INFO. A number is the time in milliseconds to wait for the peer to start
     *  it. */
    handshakeFirst: tls.handshake_first,
    /** The maximum number of new TLS handshakes per second, or null for no limit. */
    handshakesPerSecondMax: tls.connection_rate_limit ?? null,
  };
}
