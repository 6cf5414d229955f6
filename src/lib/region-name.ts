// Gateway names of the form `region/server`: `east/1` and `east/2` are the servers of the region `east`.
// A name without a slash is a region of one gateway.

/** Returns the text before the first slash, or the whole name if it has none. */
export function regionOf(gateway: string): string {
  const slash = gateway.indexOf("/");
  // Allocates only for a name with a slash.
  return slash < 0 ? gateway : gateway.slice(0, slash);
}

/** Whether the name has the form `region/server`. */
export function namesServer(gateway: string): boolean {
  return gateway.includes("/");
}

/** Whether `own` has the form `region/server`, and `gateway` belongs to the same region. */
export function isOwnRegion(own: string, gateway: string): boolean {
  return namesServer(own) && regionOf(gateway) === regionOf(own);
}

/** Whether two gateway names belong to different servers of one region. */
export function arePeers(one: string, other: string): boolean {
  return one !== other && namesServer(other) && isOwnRegion(one, other);
}

/** Returns the cluster name that this server uses to log in to hubs. A hub sends no interest between leaf
 *  nodes that have the same cluster name, so two such servers could not detect each other. Therefore `tag`
 *  must differ even between two servers that were given the same gateway name by mistake. */
export const loginCluster = (gateway: string, tag: string): string => `${gateway}(${tag})`;

/** Returns the gateway name in a result of loginCluster(). Any other name is returned unchanged. */
export const gatewayOf = (cluster: string): string => cluster.replace(/\([^(]*\)$/, "");

/** Returns what is configured for a gateway: under its own name, or else under the name of its region. */
export function configuredFor<T>(byName: ReadonlyMap<string, T>, gateway: string): T | undefined {
  return byName.get(gateway) ?? byName.get(regionOf(gateway));
}

/** A sidecar logs in and out as its role changes, and reports its own connections. A nats-server without a
 *  cluster gives its own name as the cluster's, and that may end in parentheses too. */
export function isSidecarLogin(cluster: string, serverName: string): boolean {
  return cluster !== serverName && gatewayOf(cluster) !== cluster;
}
