// Resolves a gateway name such as `east/*`. It lets a region's servers share one file, because each server
// finds its own number from its certificate.

import { X509Certificate } from "node:crypto";
import { regionOf } from "../../lib/region-name.ts";
import type { Settings } from "../blocks/config.ts";
import { urlsOf } from "../blocks/gateway-remotes.ts";
import type { Locations } from "../schema/diagnostic.ts";
import type { FileText } from "../schema/written.ts";

/**
 * Replaces the `*` in the gateway name with this server's number. The certificate in `gateway.tls.cert_file`
 * must be valid for exactly one URL in the region's entry, or an error is recorded. The number is that URL's
 * position, starting at 1, and the URL becomes the default for `gateway.advertise`.
 */
export function withOwnServer(
  settings: Settings,
  locations: Locations,
  readFile: (file: string) => FileText,
): Settings {
  const { gateway } = settings;
  if (gateway?.name?.endsWith("/*") !== true) return settings;
  const region = regionOf(gateway.name);
  const entry = gateway.gateways?.findLast(({ name }) => name === region);
  const urls = entry === undefined ? [] : urlsOf(entry);
  const file = gateway.tls?.cert_file;
  const certificate = file === undefined ? null : certificateOf(readFile(file));
  const own = urls.filter(({ host }) => certificate !== null && isValidFor(certificate, host));
  const [url] = own;
  if (url !== undefined && own.length === 1) {
    const name = gateway.name.replace(/\*$/, String(urls.indexOf(url) + 1));
    const advertise = gateway.advertise ?? { host: url.host, port: url.port };
    return { ...settings, gateway: { ...gateway, name, advertise } };
  }
  const hosts = urls.map(({ host }) => host).join(", ");
  const why =
    certificate === null
      ? "gateway.tls.cert_file has no certificate"
      : `${file} is valid for ${own.length} of the hosts in the entry ${region} of gateways (${hosts})`;
  const remedy = `give it a certificate for its own host only, or write name: ${region}/1 and advertise: HOST`;
  locations.onValue(["gateway", "name"], `cannot tell which server this is: ${why}; ${remedy}`);
  // Return a valid name anyway, so that the other checks do not report this key again.
  return { ...settings, gateway: { ...gateway, name: `${region}/1` } };
}

function certificateOf(content: FileText): X509Certificate | null {
  try {
    return "text" in content ? new X509Certificate(content.text) : null;
  } catch {
    return null;
  }
}

function isValidFor(certificate: X509Certificate, host: string): boolean {
  if (certificate.checkHost(host, { subject: "never" }) !== undefined) return true;
  try {
    return certificate.checkIP(host) !== undefined;
  } catch {
    // checkIP throws if the host is a name instead of an IP address.
    return false;
  }
}
