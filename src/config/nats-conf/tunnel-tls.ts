// The TLS of a cluster's gateways, for its tunnels. TLS ends at each tunnel, so the tunnel must take over the
// nats-servers' checks of their peers, and the nats-servers must accept the tunnel's certificate. Source:
// nats-server 2.15 auth.go.

import { GATEWAY_TLS } from "../blocks/tls.ts";
import type { ConfKey } from "./cluster-file.ts";
import type { Region, Regions } from "./tunnel-regions.ts";

/** The names of the files in the tunnels' folder `tls`, as for sidecars. */
const FILES: Readonly<Record<string, string>> = {
  cert_file: "tls.crt",
  key_file: "tls.key",
  ca_file: "ca.crt",
};

/** Keys that change nothing between gateways. */
const WITHOUT_EFFECT = ["verify", "handshake_first", "first", "immediate", "connection_rate_limit"];

const KNOWN_URLS = "verify_cert_and_check_known_urls";

export function checksKnownUrls(gateway: ConfKey): boolean {
  return gateway.get("tls").get(KNOWN_URLS).isOn;
}

export class TunnelTls {
  /**
   * Maps each file name in the tunnels' folder `tls` to the path of the nats-server's file from which it is
   * copied.
   */
  readonly sources = new Map<string, string>();
  readonly #tls: ConfKey;

  constructor(root: ConfKey, regions: Regions) {
    const gateway = root.get("gateway");
    const tls = gateway.get("tls");
    this.#tls = tls;
    if (!tls.exists)
      gateway.warn("has no tls, so the tunnels get none: messages between regions stay unencrypted");
    else checkStapling(root.get("ocsp"));
    if (checksKnownUrls(gateway)) checkKnownUrls(tls.get(KNOWN_URLS), regions);
    if (tls.get("verify_and_map").isOn)
      tls
        .get("verify_and_map")
        .warn("the tunnels' certificates must name the users of this region and the others");
    if (tls.get("pinned_certs").exists)
      tls
        .get("pinned_certs")
        .warn(
          "must list the certificates of all tunnels, and of this cluster's own servers; " +
            "if it does not, add them, reload the nats-servers, and import again",
        );
  }

  ofGateway(): object | undefined {
    return this.#converted(this.#tls, "");
  }

  /**
   * Returns the `tls` block of a region's entry. The pinned certificates of the gateway block apply to it
   * too.
   */
  ofEntry({ name, entry }: Region): object | undefined {
    const tls = entry && this.#converted(entry.get("tls"), `${name.replaceAll(/[^\w-]/g, "_")}-`);
    return tls && { ...tls, pinned_certs: this.#tls.get("pinned_certs").plain };
  }

  #converted(tls: ConfKey, prefix: string): object | undefined {
    if (!tls.exists) return undefined;
    const converted: Record<string, unknown> = {};
    for (const key of tls.keys) {
      const name = key.name.toLowerCase();
      if (WITHOUT_EFFECT.includes(name)) continue;
      if (Object.hasOwn(FILES, name)) {
        converted[name] = `tls/${prefix}${FILES[name]}`;
        this.sources.set(prefix + FILES[name], key.text);
      } else if (Object.hasOwn(GATEWAY_TLS.keys, name)) converted[name] = key.plain;
      else if (key.isOn)
        key.refuse("a tunnel does not support this; remove it, and restart the nats-servers first");
    }
    return converted;
  }
}

/**
 * Checks `ocsp`, because a tunnel does not staple OCSP responses. In mode auto, a nats-server requires
 * stapled responses only if its own certificate has the Must-Staple extension. So mode auto gets a warning
 * instead of an error.
 */
function checkStapling(ocsp: ConfKey): void {
  const mode = ocsp.get("mode").text.toLowerCase();
  const why = "a tunnel staples no OCSP response";
  if (mode === "always" || mode === "must")
    ocsp.refuse(`${why}, so the nats-servers would refuse it; write mode: never, and restart them first`);
  else if (ocsp.isOn && mode !== "never")
    ocsp.warn(`${why}; the nats-servers refuse it if their gateway certificates have Must-Staple`);
}

/**
 * Checks that the migration works with verify_cert_and_check_known_urls. Two things can fail while a
 * nats-server is not restarted yet. It accepts only the hosts in its old `gateways`, so that list must have
 * the hosts of its own tunnels. And it dials the other regions' tunnels directly, which accept only the hosts
 * of tunnels, so it must run on such a host.
 */
function checkKnownUrls(key: ConfKey, { own, others }: Regions): void {
  const has = (all: readonly { host: string }[], some: readonly { host: string }[]): boolean =>
    some.every(({ host }) => all.some((other) => other.host === host));
  const otherwise = "or remove this key, and restart the nats-servers first";
  if (!has(own.urls, own.tunnels))
    key.refuse(
      `the running nats-servers would refuse the tunnels, whose hosts are not in an entry ${own.name} of ` +
        `gateways; add that entry ${otherwise}`,
    );
  for (const { name, urls, tunnels } of others.filter(({ tunnels }) => tunnels.length > 0)) {
    if (has(tunnels, urls)) continue;
    key.refuse(
      `the tunnels would refuse the nats-servers of ${name} until their restart; run a tunnel on each host ` +
        `of the entry ${name}, ${otherwise}`,
    );
  }
}
