// A TLS context holds our own certificate and checks the peers' certificates. Source: gateway.md §6,
// leafnode.md §11.

import { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { isDeepStrictEqual } from "node:util";
import type { TLSOptions } from "bun";
import type { Millis } from "../../lib/clock.ts";
import { withoutFinalDot } from "../../lib/host-name.ts";
import type { CertificateNames } from "../session/transport.ts";
import {
  isIssuedBy,
  keyDigestOf,
  namesOf,
  refusalOfChain,
  type TlsFiles,
  validityOf,
} from "./certificate.ts";
import { bunOptions, checkOptions, type TlsOptions } from "./options.ts";

/** TLS details of a connection, as monitoring shows them: "1.3", "TLS_AES_128_GCM_SHA256". */
export interface TlsDetails {
  readonly version: string;
  readonly cipherSuite: string;
  /** TLS began before INFO. */
  readonly first?: boolean;
  /** The peer's certificate, if it sent one. */
  readonly peer?: X509Certificate;
  /** The authorities that verified the peer's certificate, in PEM; null for the system's authorities. */
  readonly authorities?: string | null;
}

/** A dialed server's certificate must match one of these names: the name that the handshake asks for (SNI),
 *  or the host of the URL. They differ if the host is an IP address, see `tlsNameOf`. */
export type ServerNames = readonly [name: string] | readonly [name: string, host: string];

/** The part of a socket that is read after its handshake; Bun's sockets have it. Cipher and version may be
 *  undefined on a closed socket, although Bun's types say otherwise. */
export interface SecureSocket {
  readonly authorized: boolean;
  getPeerX509Certificate?(): X509Certificate | undefined;
  /** With the argument false, Bun's sockets return the whole chain. */
  getPeerCertificate?(isAbbreviated: false): ChainLink | null | undefined;
  getCipher(): { readonly name?: string | null; readonly standardName?: string | null } | undefined;
  getTLSVersion(): string | null;
}

/** A certificate in DER, and the next one that the peer has sent. The last certificate may point to
 *  itself. */
interface ChainLink {
  readonly raw?: Buffer;
  readonly issuerCertificate?: ChainLink;
}

/** The context for one `tls` block of the configuration. Its certificate can be renewed: new handshakes use
 *  the new certificate, and open connections stay as they are. */
export class TlsContext {
  #options: TlsOptions;
  #server: TLSOptions;
  #notAfter: Millis | null;
  readonly #renewalListeners: (() => void)[] = [];

  constructor(options: TlsOptions) {
    this.#options = options;
    this.#server = serverOptions(options);
    this.#notAfter = options.cert === null ? null : expiryOrNull(options.cert);
  }

  /** Replaces the options, including the certificate. If the new options are invalid, keeps the old ones and
   *  throws an Error that says what is wrong. */
  renew(options: TlsOptions): void {
    checkOptions(options);
    this.#options = options;
    this.#server = serverOptions(options);
    this.#notAfter = options.cert === null ? null : validityOf(options.cert).to;
    for (const listener of this.#renewalListeners) listener();
  }

  get files(): TlsFiles {
    return this.#options;
  }

  /** Whether the context already has exactly these options. */
  hasOptions(options: TlsOptions): boolean {
    return isDeepStrictEqual(this.#options, options);
  }

  /** Calls `listener` whenever `server` changes. It is for callers that pass `server` to Bun only once. */
  onRenewal(listener: () => void): void {
    this.#renewalListeners.push(listener);
  }

  /** Options for upgradeTLS, Bun.listen and Bun.serve. */
  get server(): TLSOptions {
    return this.#server;
  }

  /** Whether a peer that connects to us must present a certificate. */
  get asksForCertificate(): boolean {
    return this.#options.verify;
  }

  get timeoutMillis(): Millis {
    return this.#options.timeoutMillis;
  }

  /** When our own certificate expires; null without one. */
  get notAfter(): Millis | null {
    return this.#notAfter;
  }

  /** Options for a dialed socket, with the same certificate as `server`. Bun's check of the server's name
   *  fails us in two cases: it takes only one name, and it accepts no wildcard for a name of two labels, such
   *  as `a.b`. In those cases Bun is told to leave the connection open, and refusalOfServer() decides. */
  client([serverName, other = serverName]: ServerNames): TLSOptions {
    const options = this.verifiedClient(serverName);
    const canBunDecide = other === serverName && !TWO_LABELS.test(serverName);
    return canBunDecide ? options : { ...options, rejectUnauthorized: false };
  }

  /** Client options for a connection whose socket we cannot inspect, so that Bun must verify the server. */
  verifiedClient(name: string): TLSOptions {
    // Go refuses a handshake whose server name ends in a dot. Source: RFC 6066 §3.
    const serverName = withoutFinalDot(name);
    return { ...bunOptions(this.#options), serverName, rejectUnauthorized: !this.#options.insecure };
  }

  /** Client options for a WebSocket. Call `refusal` once the connection is open: it returns the reason to
   *  close it, or null. Bun shows us the peer's certificate only in checkServerIdentity, and calls that only
   *  for certificates that verify. So if keys are pinned, a peer whose certificate does not verify is
   *  refused. */
  webSocketClient(names: ServerNames): { readonly tls: TLSOptions; refusal(): string | null } {
    const { pinned, insecure, ca } = this.#options;
    let refusal = pinned.length === 0 ? null : NOT_PINNED;
    const checkServerIdentity = (_host: string, { raw }: { readonly raw: Buffer }): Error | undefined => {
      const certificate = new X509Certificate(raw);
      refusal =
        (insecure ? null : refusalWithoutChain(certificate, names, ca)) ?? this.#refusalByPins(certificate);
      return refusal === null ? undefined : new Error(refusal);
    };
    return {
      tls: { ...this.verifiedClient(names[0]), checkServerIdentity } as TLSOptions,
      refusal: () => refusal,
    };
  }

  /** The names in the peer's certificate; null if there is none or it cannot be read. */
  namesOf(socket: SecureSocket): CertificateNames | null {
    const certificate = socket.getPeerX509Certificate?.();
    return certificate === undefined ? null : namesOf(certificate);
  }

  /** TLS details of a socket whose handshake is done. */
  detailsOf(socket: SecureSocket): TlsDetails {
    const { name, standardName } = socket.getCipher() ?? {};
    const certificate = socket.getPeerX509Certificate?.();
    return {
      version: (socket.getTLSVersion() ?? "").replace(/^TLSv/, ""),
      cipherSuite: standardName ?? name ?? "",
      ...(certificate === undefined ? {} : { peer: certificate, authorities: this.#options.ca }),
    };
  }

  /** Returns why the current options would refuse an open connection's peer, or null if they accept it. */
  refusalOfOpen({ peer, authorities }: TlsDetails): string | null {
    const { verify, insecure, ca, pinned } = this.#options;
    if (peer === undefined) {
      return verify || pinned.length > 0 ? "a client certificate is required now" : null;
    }
    // We do not keep the peer's intermediate certificates. So after an authority was removed, a peer whose
    // chain needs them cannot be verified here, and must reconnect to send them again.
    const keepsAll = ca === authorities || (typeof authorities === "string" && ca?.includes(authorities));
    const isTrusted = !verify || insecure || keepsAll || isIssuedBy(peer, ca);
    if (!isTrusted) return "the CA of its certificate is not trusted now";
    return this.#refusalByPins(peer);
  }

  /** Returns the reason to refuse a client that has connected to us, or null if it is accepted. */
  refusalOfClient(socket: SecureSocket, success: boolean, error: Error | null | undefined): string | null {
    const { verify } = this.#options;
    if (!success) return reasonOf(error);
    if (verify && socket.getPeerX509Certificate?.() === undefined) return "client sent no certificate";
    if (verify && !socket.authorized) return reasonOf(error);
    return (verify ? this.#insecurelySigned(socket) : null) ?? this.#unpinned(socket);
  }

  /** Returns the reason to refuse a server that we have dialed, or null if it is accepted. */
  refusalOfServer(
    socket: SecureSocket,
    success: boolean,
    error: Error | null | undefined,
    [name, other = name]: ServerNames,
  ): string | null {
    const { insecure } = this.#options;
    // Bun checks the name last, so this error code means that the authority and the dates are valid.
    const hasOtherName = (error as { code?: string } | null)?.code === "ERR_TLS_CERT_ALTNAME_INVALID";
    if (hasOtherName && isFor(socket.getPeerX509Certificate?.(), [name, other]))
      return this.#refusalOfNamedServer(socket);
    if (!success && !(insecure && isUnverifiedOnly(socket, error))) return reasonOf(error);
    if (!insecure && !socket.authorized) return error?.message ?? "certificate not verified";
    if (!insecure && !isFor(socket.getPeerX509Certificate?.(), [name, other])) return OTHER_NAME;
    return this.#refusalOfNamedServer(socket);
  }

  #refusalOfNamedServer(socket: SecureSocket): string | null {
    return (this.#options.insecure ? null : this.#insecurelySigned(socket)) ?? this.#unpinned(socket);
  }

  #insecurelySigned(socket: SecureSocket): string | null {
    const links = new Set([socket.getPeerCertificate?.(false)]);
    for (const link of links) links.add(link?.issuerCertificate);
    const chain = [...links].flatMap((link) =>
      link?.raw === undefined ? [] : new X509Certificate(link.raw),
    );
    return refusalOfChain(chain, this.#options.ca);
  }

  /** Returns the reason to refuse a certificate that is not in `pinned_certs`, or null if it is accepted. */
  #unpinned(socket: SecureSocket): string | null {
    const { pinned } = this.#options;
    if (pinned.length === 0) return null;
    const certificate = socket.getPeerX509Certificate?.();
    if (certificate === undefined) return "no certificate to compare with pinned_certs";
    return this.#refusalByPins(certificate);
  }

  #refusalByPins(certificate: X509Certificate): string | null {
    const { pinned } = this.#options;
    const isPinned = pinned.length === 0 || pinned.includes(keyDigestOf(certificate));
    return isPinned ? null : NOT_PINNED;
  }
}

const NOT_PINNED = "certificate is not in pinned_certs";
export const OTHER_NAME = "Hostname/IP does not match certificate's altnames";

/** Options for checkHost(). As in nats-server, only alternative names count. By default Bun would also accept
 *  the common name, in which certificate authorities allow any text. */
const EXACT_MATCH = { subject: "never", wildcards: false } as const;

const TWO_LABELS = /^[^.]+\.[^.]+\.?$/;

/** Implements fetch's `checkServerIdentity`, which replaces Bun's own check of the name. */
export function checkServerName(host: string, { raw }: { readonly raw: Buffer }): Error | undefined {
  const refusal = refusalWithoutChain(new X509Certificate(raw), [host], null);
  return refusal === null ? undefined : new Error(refusal);
}

/** Returns the reason to refuse a server that Bun has verified for a fetch or a WebSocket, or null. Bun does
 *  not expose the intermediate certificates of such connections, so their signatures cannot be checked. */
function refusalWithoutChain(
  certificate: X509Certificate,
  names: ServerNames,
  ca: string | null,
): string | null {
  return isFor(certificate, names) ? refusalOfChain([certificate], ca) : OTHER_NAME;
}

/** Whether the certificate is valid for one of the names. As in nats-server, a wildcard matches the first
 *  label, however few labels follow. The TLS library's own matching would refuse `*.nats-headless`, which
 *  names the pods of a service in Kubernetes. */
export function isFor(certificate: X509Certificate | undefined, names: ServerNames): boolean {
  const find = (name: string): string | undefined => {
    if (isIP(name) !== 0) return certificate?.checkIP(name);
    const host = withoutFinalDot(name);
    const wildcard = host.replace(/^[^.]+\./, "*.");
    return certificate?.checkHost(host, EXACT_MATCH) ?? certificate?.checkHost(wildcard, EXACT_MATCH);
  };
  return names.some((name) => find(name) !== undefined);
}

/** nats-server's error for a peer that does not begin with a ClientHello. */
export const NOT_TLS = "first record does not look like a TLS handshake";

/** The error for a peer that closes the connection during the handshake, without sending an alert. */
export const CLOSED_IN_HANDSHAKE = "connection closed during the handshake";

function serverOptions(options: TlsOptions): TLSOptions {
  const { verify } = options;
  return { ...bunOptions(options), requestCert: verify, rejectUnauthorized: verify };
}

/** Returns the certificate's expiry; null if it is unreadable, which is reported when a socket uses it. */
function expiryOrNull(pem: string): Millis | null {
  try {
    return validityOf(pem).to;
  } catch {
    return null;
  }
}

/** Returns the text for a handshake error. BoringSSL's codes for unencrypted requests become NOT_TLS. */
function reasonOf(error: Error | null | undefined): string {
  const message = error?.message ?? "handshake failed";
  if ((error as { code?: string } | null | undefined)?.code === "ECONNRESET") return CLOSED_IN_HANDSHAKE;
  if (message.endsWith(":KEY_USAGE_BIT_INCORRECT")) return "certificate lacks the key usage digitalSignature";
  return /:(HTTP_REQUEST|HTTPS_PROXY_REQUEST|WRONG_VERSION_NUMBER)\b/.test(message) ? NOT_TLS : message;
}

/** Whether TLS works and only the verification of the certificate failed. Bun reports this as a failed
 *  handshake even if verification is off. */
function isUnverifiedOnly(socket: SecureSocket, error: Error | null | undefined): boolean {
  const { code } = (error ?? {}) as { code?: string };
  return code !== "EPROTO" && code !== "ECONNRESET" && Boolean(socket.getCipher()?.name);
}
