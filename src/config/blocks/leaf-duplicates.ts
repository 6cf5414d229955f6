// Finds pairs of leaf node remotes that conflict: the hub would close one connection whenever the other
// connects, or messages would be delivered twice.

import type { Locations, Path } from "../schema/diagnostic.ts";
import { type LeafRemoteSettings, leafUrlsOf } from "./leaf-remotes.ts";
import { type TrafficSettings, writtenTraffic } from "./traffic.ts";
import { GLOBAL_ACCOUNT } from "./users.ts";

/**
 * Reports each remote that duplicates an earlier remote, or connects to the same cluster with the same login.
 */
export function checkRepeatedRemotes(remotes: readonly LeafRemoteSettings[], locations: Locations): void {
  const first = new Map<string, number>();
  const clusters = new Map<string, number>();
  for (const [at, remote] of remotes.entries()) {
    const path: Path = ["leafnodes", "remotes", at];
    // Skip the `inspect` remote. It has no account, and it may use the same URLs as another remote and log in
    // with a different certificate, which linkOf() does not compare.
    if (remote.inspect) continue;
    if (LINK_KEYS.some((key) => remote[key] === undefined && locations.isGiven([...path, key]))) continue;
    const before = first.get(linkOf(remote));
    if (before === undefined) {
      first.set(linkOf(remote), at);
      warnDuplicateHub(remote, at, clusters, locations);
    } else if (leafUrlsOf(remote).length > 0) {
      locations.onKey(path, `URLs, account and credentials are the same as in remotes[${before}] already`);
    }
  }
}

/** Reports two links with the same login to the same cluster, detected by a common server in their URLs. */
function warnDuplicateHub(
  remote: LeafRemoteSettings,
  at: number,
  clusters: Map<string, number>,
  locations: Locations,
): void {
  const { account = GLOBAL_ACCOUNT, credentials = null, nkey = null, disabled } = remote;
  if (disabled) return;
  const keys = leafUrlsOf(remote).map(({ host, port, user }) =>
    JSON.stringify([host.toLowerCase(), port, user, account, credentials, nkey]),
  );
  const before = keys.map((key) => clusters.get(key)).find((other) => other !== undefined);
  for (const key of keys) if (!clusters.has(key)) clusters.set(key, at);
  if (before === undefined) return;
  const message = `connects account ${account} to the cluster of remotes[${before}] again, so messages arrive twice; write all URLs of the cluster into one remote`;
  locations.onKey(["leafnodes", "remotes", at], message, "warning");
}

/**
 * Warns if two accounts are linked to the same cluster and one imports a stream from the other. The cluster
 * usually has the same import, so imported messages arrive over both links.
 */
export function checkImporters(
  settings: TrafficSettings,
  written: readonly LeafRemoteSettings[],
  locations: Locations,
): void {
  const imports = new Set<string>();
  for (const { account, imports: all } of writtenTraffic(settings)) {
    for (const { stream } of all) {
      if (stream?.account !== undefined) imports.add(pairOf(account, stream.account));
    }
  }
  const remotes = written.map((remote, at) => {
    const servers = leafUrlsOf(remote).map(({ host, port }) => `${host.toLowerCase()}:${port}`);
    return { at, account: remote.account ?? GLOBAL_ACCOUNT, servers, disabled: remote.disabled };
  });
  const linked = imports.size === 0 ? [] : remotes.filter(({ disabled }) => !disabled);
  for (const { at, account, servers } of linked) {
    const other = linked.find(
      (each) =>
        imports.has(pairOf(account, each.account)) && each.servers.some((one) => servers.includes(one)),
    );
    if (other === undefined) continue;
    const message = `account ${account} imports from account ${other.account}, which remotes[${other.at}] connects to the same cluster: imported messages arrive twice if the cluster has this import too`;
    locations.onKey(["leafnodes", "remotes", at], message, "warning");
  }
}

const pairOf = (importer: string, exporter: string): string => JSON.stringify([importer, exporter]);

/** A remote with an invalid value in one of these keys is not compared with others. */
const LINK_KEYS = ["url", "urls", "account", "user", "password", "token", "credentials", "nkey"] as const;

/**
 * Returns a key that identifies the link. If two links have the same key, the hub closes one of them as a
 * duplicate. The closed link then reconnects and displaces the other. Source: leafnode.md §7.
 */
function linkOf(remote: LeafRemoteSettings): string {
  const urls = leafUrlsOf(remote).map((url) => JSON.stringify(Object.entries(url)));
  const { account = GLOBAL_ACCOUNT, credentials = null, nkey = null } = remote;
  return JSON.stringify([urls.sort(), account, credentials, nkey]);
}
