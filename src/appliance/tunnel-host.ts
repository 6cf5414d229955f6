// Prepares a host for a tunnel beside its nats-server: finds the addresses that the server would have used,
// and writes the server's file and the certificate of the loopback hop.

import { createPrivateKey, X509Certificate } from "node:crypto";
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { dirname, resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { GatewayConfiguration } from "../config/blocks/gateway.ts";
import { buildTls } from "../config/blocks/tls.ts";
import { readFile, readText } from "../config/load.ts";
import type { ClusterFile } from "../config/nats-conf/cluster-file.ts";
import { hopAddressIn, OWN_FILE, serverFileText } from "../config/nats-conf/server-file.ts";
import type { Loaded } from "../config/read/read.ts";
import { type BoundAddress, formatAddress } from "../config/schema/address.ts";
import { bindAddress, preferIpv4 } from "../connection/net/bind-address.ts";
import { issue, newKey } from "../connection/tls/issue.ts";
import { isWildcard } from "../lib/host-name.ts";
import { causeOf, listenError } from "../lib/system-error.ts";
import { hopAddress } from "../tunnel/base/loopback.ts";
import { announcedAddress } from "./announced-addresses.ts";
import { ServerCertificate } from "./server-certificate.ts";

const LOOPBACK_CONNECT_MILLIS = 3_000;

/** Writes the nats-server's configuration file to `path`, and the loopback hop's certificate beside it.
 *  Returns a function that adds the addresses and certificates from this host to each loaded configuration.
 *  Throws an Error that names an unusable address or file. `conf` is null if a nats-server already runs with
 *  the file, which is then left unchanged. */
export async function prepareHost(
  conf: ClusterFile | null,
  gateway: GatewayConfiguration,
  path: string,
): Promise<(loaded: Loaded) => Loaded> {
  await checkLoopbackHop(gateway);
  const listen = await boundAddress(gateway.listen);
  // Do not resolve a host name here: a nats-server advertises it as written, and its certificate may be valid
  // only for that name.
  const advertise = announcedAddress(gateway);
  const [certFile, keyFile] = [`${path}.crt`, `${path}.key`];
  if (conf === null) requireSameHop(path, gateway);
  else requireOwnFile(path, conf.source.file);
  const { host } = hopAddress(gateway.tunnel!.hop!, gateway.name);
  ensureCertificate(certFile, keyFile, host);
  const shown = new ServerCertificate(`${path}.server.crt`, keyFile, host, gateway.tls, replaceFile);
  const serverFile = { path, certFile: shown.path, keyFile, caFile: certFile, advertise };
  if (conf !== null) replaceFile(path, serverFileText(conf, gateway, serverFile));
  const files = { cert_file: certFile, key_file: keyFile, ca_file: certFile };
  // Recognize the nats-server by its public key alone. Verifying its certificate would fail once that
  // certificate has expired.
  const byKey = { insecure: true, pinned_certs: [shown.pin] };
  const choices = { min_version: "1.3", allow_insecure_cipher_suites: false } as const;
  const hopTls = buildTls({ ...files, ...byKey, ...choices, timeout: gateway.authTimeoutMillis });
  return (loaded) => {
    const next = loaded.configuration.gateway!;
    shown.follow(next.tls, advertise?.host);
    // Keep the addresses that were written to the nats-server's file.
    const { hop, clusterUrls } = gateway.tunnel!;
    const completed = { ...next, listen, advertise, tunnel: { ...next.tunnel!, hop, clusterUrls, hopTls } };
    const serverName = loaded.configuration.serverName ?? hostname();
    const stateDir = loaded.configuration.stateDir ?? stateFolderBeside(path);
    const configuration = { ...loaded.configuration, serverName, stateDir, gateway: completed };
    return { ...loaded, configuration };
  };
}

/** Throws an Error if `path` is nats.conf, or another existing file that no tunnel has written. */
export function requireOwnFile(path: string, natsConf: string): void {
  const before = readFile(path);
  const isForeign = "text" in before ? !before.text.startsWith(OWN_FILE) : existsSync(path);
  if (isForeign || resolve(path) === resolve(natsConf))
    throw new Error(
      `--write ${path}: refusing to overwrite a file that Isthmus did not generate; use another path`,
    );
}

function requireSameHop(path: string, { name, tunnel }: GatewayConfiguration): void {
  if (isDeepStrictEqual(hopAddressIn(readText(path)), hopAddress(tunnel!.hop!, name))) return;
  throw new Error(
    "the running nats-server has another gateway name, address or --loopback-port; stop it first",
  );
}

/** Creates a state folder that is named after `path`, because several tunnels may share the parent folder. */
function stateFolderBeside(path: string): string {
  const folder = `${resolve(path)}.state`;
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  return folder;
}

/** Returns the address on which a nats-server would listen. Unlike `bindAddress`, it also asks name
 *  servers. */
export async function boundAddress({ host, port }: BoundAddress): Promise<BoundAddress> {
  if (isWildcard(host)) return { host: bindAddress(host), port };
  const all = await Bun.dns.lookup(host, { backend: "system" }).catch((error: Error) => {
    throw new Error(`gateway.listen: the host ${host} is not found: ${causeOf(error)}`);
  });
  return { host: preferIpv4(all.map(({ address }) => address))!, port };
}

/** Throws an Error if the nats-server and its tunnel could not connect over loopback. The ports are tested on
 *  a spare address, because a running nats-server may already be listening on the real one. */
async function checkLoopbackHop({ name, remotes, tunnel }: GatewayConfiguration): Promise<void> {
  const hop = tunnel!.hop!;
  const hosts = new Set(
    [name, ...remotes.map((each) => each.name)].map((each) => hopAddress(hop, each).host),
  );
  const spare = hopAddress(hop, "");
  const why =
    hosts.size <= remotes.length
      ? "two regions have the same address"
      : (whyNoListener(spare) ?? whyNoListener({ ...spare, port: hopAddress(hop, name).port }));
  const ofPort = "choose another --loopback-port, or give Isthmus CAP_NET_BIND_SERVICE for one below 1024";
  const remedy = process.platform === "linux" ? ofPort : "tunnel run needs Linux";
  if (why !== null) throw new Error(`the loopback hop cannot be opened: ${why}; ${remedy}`);
  if (!(await isReachable(spare)))
    throw new Error(
      `the loopback address ${formatAddress(spare)} cannot be reached; ` +
        "allow 127.0.0.0/8 in the firewall, and in the unit's IPAddressAllow",
    );
}

/** Tests for a firewall that drops loopback packets, which would cut off a nats-server that looks healthy. */
async function isReachable({ host, port }: BoundAddress): Promise<boolean> {
  const socket = { data() {} };
  const listener = Bun.listen({ hostname: host, port, socket });
  const reached = Promise.withResolvers<boolean>();
  const timer = setTimeout(reached.resolve, LOOPBACK_CONNECT_MILLIS, false);
  Bun.connect({ hostname: host, port, socket }).then(
    (connection) => {
      connection.terminate();
      reached.resolve(true);
    },
    () => reached.resolve(false),
  );
  const result = await reached.promise;
  clearTimeout(timer);
  listener.stop(true);
  return result;
}

function whyNoListener(address: BoundAddress): string | null {
  try {
    Bun.listen({ hostname: address.host, port: address.port, socket: { data() {} } }).stop();
    return null;
  } catch (error) {
    return listenError(formatAddress(address), error).message;
  }
}

/** Creates the hop's key and certificate. Usable ones are kept, because a running nats-server trusts no
 *  others. */
function ensureCertificate(certFile: string, keyFile: string, host: string): void {
  const [cert, key] = [readFile(certFile), readFile(keyFile)];
  if ("text" in cert && "text" in key && isUsable(cert.text, key.text, host)) return;
  const next = newKey();
  replaceFile(keyFile, next);
  replaceFile(certFile, issue(next, "authority", [host]));
}

function isUsable(cert: string, key: string, host: string): boolean {
  try {
    const certificate = new X509Certificate(cert);
    return certificate.checkPrivateKey(createPrivateKey(key)) && certificate.checkIP(host) !== undefined;
  } catch {
    // A damaged file is replaced.
    return false;
  }
}

/** Replaces a file atomically, and makes it readable only by our user. Throws an Error that names the
 *  file. */
export function replaceFile(path: string, text: string): void {
  const draft = `${path}.new`;
  try {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    rmSync(draft, { force: true });
    writeFileSync(draft, text, { flag: "wx", mode: 0o600, flush: true });
    renameSync(draft, path);
  } catch (error) {
    throw new Error(`${path} cannot be written: ${causeOf(error as Error)}`);
  }
}
