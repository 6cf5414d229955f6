// Mutual TLS for the sockets of a load, from the first byte, as gateways use it.

/** Names of PEM files, with the keys of a tls block. */
export interface Tls {
  readonly cert_file: string;
  readonly key_file: string;
  readonly ca_file: string;
}

/** The options for Bun.connect or Bun.listen; none without `tls`. */
export function secured(tls: Tls | null, more: Bun.TLSOptions = {}): { tls?: Bun.TLSOptions } {
  if (tls === null) return {};
  const file = (path: string) => Bun.file(path);
  return { tls: { cert: file(tls.cert_file), key: file(tls.key_file), ca: file(tls.ca_file), ...more } };
}
