// Creates the TLS contexts for the configuration's tls blocks, and reads their certificate files.

import type { Configuration } from "../../config/blocks/config.ts";
import type { CallerTlsConfiguration } from "../../config/blocks/resolver.ts";
import type { ListenerTlsConfiguration, TlsConfiguration } from "../../config/blocks/tls.ts";
import { readBytes } from "../../config/load.ts";
import type { Running } from "../../config/running.ts";
import type { ResolverTls } from "../../connection/net/account-fetch.ts";
import type { TlsFiles } from "../../connection/tls/certificate.ts";
import { TlsContext } from "../../connection/tls/context.ts";
import { checkOptions, type TlsOptions } from "../../connection/tls/options.ts";
import { textOf } from "../../lib/bytes.ts";
import { checkSupported, type TlsUse } from "./certificate-checks.ts";

/** The contexts of all tls blocks. A listener without TLS has null. Throws an Error that names a block with
 *  unusable files. */
export class TlsContexts {
  readonly uses: TlsUse[] = [];
  readonly clients: TlsContext | null;
  readonly routes: TlsContext | null;
  readonly gateways: TlsContext | null;
  /** Remote gateways by name. */
  readonly remotes: ReadonlyMap<string, TlsContext>;
  readonly leafs: TlsContext | null;
  /** The entries of `leafnodes.remotes` and their proxies, by index. */
  readonly hubs: ReadonlyMap<number, TlsContext>;
  readonly proxies: ReadonlyMap<number, TlsContext>;
  readonly webSocket: TlsContext | null;
  readonly #renewals: (() => void)[] = [];
  readonly #isTunnel: boolean;

  /**
   * At a reload, `before` holds the contexts in use. Listeners keep their context objects from `before`, and
   * `renew` loads the new files into them.
   */
  constructor(
    { client, cluster, gateway, leaf, webSocket }: Configuration,
    private before: TlsContexts | null = null,
  ) {
    this.#isTunnel = Boolean(gateway?.tunnel);
    // Without a certificate, INFO only announces TLS, which a proxy in front of this server provides.
    this.clients = this.#listener("clients", client.tls?.certFile === null ? null : client.tls);
    this.routes = this.#listener("routes", cluster?.tls ?? null);
    this.gateways = this.#listener("gateways", gateway?.tls ?? null, gateway?.advertise?.host);
    // A tunnel dials its nats-server under the name of its own cluster.
    const own = gateway?.tunnel ? [{ name: gateway.name, tls: gateway.tunnel.hopTls }] : [];
    const dialed = [...(gateway?.remotes ?? []), ...own];
    this.remotes = this.#all(dialed, ({ name, tls }) => [name, `gateway ${name}`, tls]);
    this.leafs = this.#listener("leafnodes", leaf?.listener?.tls ?? null);
    const hubs = [...(leaf?.remotes ?? []).entries()];
    this.hubs = this.#all(hubs, ([at, { tls }]) => [at, `leafnodes.remotes[${at}]`, tls]);
    this.proxies = this.#all(hubs, ([at, { proxyTls }]) => [at, `leafnodes.remotes[${at}].proxy`, proxyTls]);
    this.webSocket = this.#listener("websocket", webSocket?.tls ?? null);
    this.before = null;
  }

  get notAfter(): Running["notAfter"] {
    return {
      client: this.clients?.notAfter ?? null,
      websocket: this.webSocket?.notAfter ?? null,
      gateway: this.gateways?.notAfter ?? null,
      leafnode: this.leafs?.notAfter ?? null,
    };
  }

  /** Applies the new files to all handshakes from now on. */
  renew(): void {
    for (const renew of this.#renewals.splice(0)) renew();
  }

  /** Returns a context for each entry that has a tls block, under the key that `read` returns. */
  #all<T, K>(
    each: readonly T[],
    read: (one: T) => readonly [key: K, who: string, tls: TlsConfiguration | null],
  ): Map<K, TlsContext> {
    const contexts = new Map<K, TlsContext>();
    for (const [key, who, tls] of each.map(read)) {
      const context = this.#use(who, tls);
      if (context !== null) contexts.set(key, context);
    }
    return contexts;
  }

  #listener(who: string, tls: TlsConfiguration | null, advertised?: string): TlsContext | null {
    const known = this.before?.uses.find((use) => use.who === who)?.context;
    return this.#use(who, tls, known, advertised);
  }

  #use(
    who: string,
    tls: TlsConfiguration | null,
    known?: TlsContext,
    advertised: string | null = null,
  ): TlsContext | null {
    if (tls === null) return null;
    try {
      const options = tlsOptions(tls);
      checkOptions(options);
      const use = { who, tls, advertised, isTunnel: this.#isTunnel };
      checkSupported(use, options);
      const context = known ?? new TlsContext(options);
      if (!context.hasOptions(options)) this.#renewals.push(() => context.renew(options));
      this.uses.push({ ...use, context });
      return context;
    } catch (error) {
      throw new Error(`TLS of ${who}: ${(error as Error).message}`);
    }
  }
}

/** Reads the files of a tls block. Throws ConfigurationError if a file cannot be read. */
export function tlsOptions(tls: TlsConfiguration | ListenerTlsConfiguration): TlsOptions {
  return {
    ...readFiles(tls),
    // Gateways always verify each other; other listeners only if configured.
    verify: "verify" in tls ? tls.verify : true,
    insecure: tls.insecure,
    pinned: tls.pinnedCerts,
    timeoutMillis: tls.timeoutMillis,
    minVersion: tls.minVersion,
    ciphers: tls.ciphers,
    curves: tls.curves,
  };
}

/** Reads the files of a tls block for HTTPS requests to a resolver. Throws an Error that names the block. */
export function resolverTls(who: string, tls: CallerTlsConfiguration): ResolverTls {
  try {
    return { ...readFiles(tls), insecure: tls.insecure };
  } catch (error) {
    throw new Error(`TLS of ${who}: ${(error as Error).message}`);
  }
}

type FileNames = Pick<TlsConfiguration, "certFile" | "keyFile" | "caFile">;

function readFiles({ certFile, keyFile, caFile }: FileNames): TlsFiles {
  const read = (file: string | null): string | null => (file === null ? null : textOf(readBytes(file)));
  return { cert: read(certFile), key: read(keyFile), ca: read(caFile) };
}

/** The files that a tls block names. */
export function filesOf({ certFile, keyFile, caFile }: FileNames): string[] {
  return [certFile, keyFile, caFile].filter((file) => file !== null);
}
