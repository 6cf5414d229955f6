// Chooses the host name against which a dialed server's certificate is verified.

/** Returns `host` if it is a host name. For an IP address, it returns the first host name in `known`, or the
 *  address if there is none. `known` lists the URLs of the same server or cluster. A certificate for the
 *  address itself is always accepted too. Sources: gateway.md §6, leafnode.md §11. */
export function tlsNameOf(host: string, known: readonly { readonly host: string }[]): string {
  if (!isAddress(host)) return host;
  return known.find((url) => !isAddress(url.host))?.host ?? host;
}

export function isAddress(host: string): boolean {
  return host.includes(":") || /^[0-9.]+$/.test(host);
}
