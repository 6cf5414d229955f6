// Host names and addresses as they are written in URLs and configuration files.

/** Removes the brackets around an IPv6 address, such as `[::1]`. Any other host is returned unchanged. */
export function withoutBrackets(host: string): string {
  return host.replace(/^\[(.*)\]$/, "$1");
}

/** Whether the host is 0.0.0.0 or ::, in any spelling. A listener on either accepts on all addresses. */
export function isWildcard(host: string): boolean {
  return host === "0.0.0.0" || /^(0*:){2,7}0*$/.test(host);
}

/** Removes the final dot of a fully qualified name. It matters only to the resolver. */
export function withoutFinalDot(host: string): string {
  return host.replace(/\.$/, "");
}
