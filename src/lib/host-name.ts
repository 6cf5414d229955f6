// Host names and addresses as they are written in URLs and configuration files.

/** Removes the brackets around an IPv6 address, such as `[::1]`. Any other host is returned unchanged. */
export function withoutBrackets(host: string): string {
  return host.replace(/^\[(.*)\]$/, "$1");
}
