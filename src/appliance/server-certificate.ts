// The certificate that a nats-server presents on the loopback hop. Its /varz reports the expiry of that
// certificate, and operators alert on it, so the certificate expires when the real gateway certificate does.
//
// The date is only for display. A server reads the file at its start and at each reload, so it may present an
// expired certificate long after the tunnel has picked up the renewed one. The tunnel therefore recognizes
// its server by the public key alone, which never changes, and its own certificates do not expire.
//
// Source: tlsCertNotAfter in monitor.go of nats-server, which reads only the first certificate of a chain.

import { createPrivateKey, X509Certificate } from "node:crypto";
import { type FSWatcher, readFileSync, watch } from "node:fs";
import { dirname } from "node:path";
import type { TlsConfiguration } from "../config/blocks/tls.ts";
import { keyDigestOf, type TlsFiles, validityOf } from "../connection/tls/certificate.ts";
import { issue, NO_EXPIRY } from "../connection/tls/issue.ts";
import { checkOptions } from "../connection/tls/options.ts";
import type { Millis } from "../lib/clock.ts";
import { checkKeepsName, checkReplacement, checkSupported } from "./secrets/certificate-checks.ts";
import { SecretWatch } from "./secrets/secret-watch.ts";
import { tlsOptions } from "./secrets/tls-contexts.ts";
import { stateOf } from "./secrets/watched-files.ts";

/** The tls block of the real gateway certificate; null if the gateways have no TLS. */
type RealFiles = TlsConfiguration | null;

export class ServerCertificate {
  /** The digest of the public key, as in `pinned_certs`. */
  readonly pin: string;
  readonly #key: string;
  /** Polls for changes that inotify does not report, such as those behind a symbolic link. */
  readonly #poll = new SecretWatch(() => this.#update());
  #watchers: FSWatcher[] = [];
  /** The real certificate files whose expiry date the generated certificate has. */
  #shown: TlsFiles | null = null;
  /** The advertised host name, for which a renewed certificate must still be valid; null if there is none. */
  #advertised: string | null = null;

  /** Uses `write` to store the certificate at `path`. It is issued for the key in `keyFile` and for `host`,
   *  the server's loopback address. An error from `write` is thrown only if the file does not already have a
   *  certificate for that key. */
  constructor(
    readonly path: string,
    keyFile: string,
    private readonly host: string,
    private real: RealFiles,
    private readonly write: (path: string, text: string) => void,
  ) {
    this.#key = readFileSync(keyFile, "utf8");
    this.pin = keyDigestOf(new X509Certificate(this.#issue(NO_EXPIRY)));
    if (expiryOf(path, keyFile) === null) write(path, this.#issue(NO_EXPIRY));
    this.#update();
  }

  /** Watches the real files, and writes the certificate again whenever they are renewed. It does so at once,
   *  because the script that renews them usually reloads the server next. The watch does not keep the process
   *  alive. */
  follow(real: RealFiles, advertised: string | null = null): void {
    this.real = real;
    // Watch the CA file too: a certificate from an unknown issuer becomes acceptable when the issuer is
    // added.
    const files = [real?.certFile, real?.keyFile, real?.caFile].filter((file) => file != null);
    this.#poll.watch(files);
    for (const watcher of this.#watchers) watcher.close();
    this.#watchers = files.flatMap((file) => watchFile(file, () => this.#update()) ?? []);
    // Skip the check of the advertised name for this one update, because a reload skips that check too.
    this.#advertised = null;
    this.#update();
    this.#advertised = advertised;
  }

  /** Updates the expiry date. The old date stays while the real files are unusable, as it does when a
   *  nats-server's reload fails. */
  #update(): void {
    const { real, path } = this;
    const expiry = real === null ? NO_EXPIRY : this.#acceptedExpiry(real);
    try {
      if (expiry !== null && expiry !== validityOf(readFileSync(path, "utf8")).to)
        this.write(path, this.#issue(expiry));
    } catch (error) {
      console.error(`The nats-server will report an old certificate expiry: ${(error as Error).message}`);
    }
  }

  /** Returns the real certificate's expiry; null if the tunnel would refuse these files and keep the previous
   *  certificate. */
  #acceptedExpiry(tls: TlsConfiguration): Millis | null {
    try {
      const files = tlsOptions(tls);
      checkOptions(files);
      checkSupported({ who: "gateways", tls, isTunnel: true, advertised: null }, files);
      if (this.#shown !== null) {
        checkReplacement(this.#shown, files, Date.now());
        checkKeepsName(this.#shown, files, this.#advertised);
      }
      this.#shown = files;
      return validityOf(files.cert!).to;
    } catch {
      return null;
    }
  }

  #issue(expiry: Millis): string {
    return issue(this.#key, "leaf", [this.host], expiry);
  }
}

/** Returns null if a file cannot be read, or if the certificate is not for this key. */
function expiryOf(certFile: string, keyFile: string): Millis | null {
  try {
    const cert = readFileSync(certFile, "utf8");
    const isPair = new X509Certificate(cert).checkPrivateKey(createPrivateKey(readFileSync(keyFile)));
    return isPair ? validityOf(cert).to : null;
  } catch {
    return null;
  }
}

/** Watches the file's folder, because a renewal often replaces the file. Returns null if the system refuses,
 *  for example at its limit of inotify watches. */
function watchFile(file: string, changed: () => void): FSWatcher | null {
  let state = stateOf(file);
  const check = (): void => {
    const before = state;
    state = stateOf(file);
    if (state !== before) changed();
  };
  try {
    return watch(dirname(file), { persistent: false }, check).on("error", check);
  } catch {
    return null;
  }
}
