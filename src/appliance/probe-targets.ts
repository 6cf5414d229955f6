// Chooses the peers for login probes. A probe (src/monitoring/status/login-probes.ts) tests whether a new
// login would succeed. The targets are the peers to which this server is connected with TLS. Peers that are
// down are left out, because they are reported as a different problem.

import type { Configuration } from "../config/blocks/config.ts";
import { tlsNameOf } from "../connection/dialing/tls-name.ts";
import type { Driver } from "../connection/net/driver.ts";
import { tryGatewayHandshake } from "../connection/net/gateway-dialer.ts";
import { NEVER } from "../lib/clock.ts";
import type { ProbeTarget } from "../monitoring/status/login-probes.ts";
import { isAccountUp } from "../monitoring/status/problems/links.ts";
import type { AnyCore } from "../server/any-core.ts";
import type { Core } from "../server/router-core.ts";
import type { TunnelCore } from "../server/tunnel-core.ts";
import { outageAt, socketsTo } from "../tunnel/dialing/outages.ts";

export function probeTargets(core: AnyCore, driver: Driver, configuration: Configuration): ProbeTarget[] {
  const gateways = core.isTunnel ? tunnelDestinations(core, driver) : ownGateways(core, driver);
  return [...hubs(core, configuration), ...gateways.filter(({ peer }) => driver.gatewayTls(peer).context)];
}

/**
 * Returns one target for all remotes that have the same TLS files and URLs. It uses the `inspect` remote's
 * login if possible, because the hub sends little interest to that login.
 */
function hubs({ leafs }: AnyCore, { leaf }: Configuration): ProbeTarget[] {
  const targets = new Map<string, ProbeTarget>();
  for (const remote of leafs?.remotes.all ?? []) {
    const { session, options, name: peer } = remote;
    const tls = leaf?.remotes[options.index]?.tls;
    if (!tls || session === null || !(isAccountUp(remote) || session.isStandby)) continue;
    const key = JSON.stringify([peer, tls.certFile, tls.caFile]);
    if (targets.has(key) && options.inspect !== true) continue;
    targets.set(key, { key, peer, peerChanges: 0, probe: () => [leafs!.remotes.tryLogin(session)] });
  }
  return [...targets.values()];
}

function ownGateways({ remotes }: Core, driver: Driver): ProbeTarget[] {
  return [...(remotes?.all.values() ?? [])].flatMap((remote) => {
    const { session, name } = remote;
    if (session === null || !session.confirmed || session.disconnectedAt !== NEVER) return [];
    const probe = () => [tryGatewayHandshake(driver, remotes!.requestFor(remote, session.url))];
    return { key: name, peer: name, peerChanges: session.report?.certificateChanges ?? 0, probe };
  });
}

/**
 * Includes destinations without an open connection, because the tunnel must be able to dial them at any time.
 */
function tunnelDestinations({ tunnel }: TunnelCore, driver: Driver): ProbeTarget[] {
  return [tunnel.cluster, ...tunnel.regions.values()].flatMap((destination) => {
    if (outageAt(destination) !== null) return [];
    const { name, outage, urls } = destination;
    const sockets = socketsTo(destination);
    const changes = sockets.map(({ report }) => report?.certificateChanges ?? 0);
    const inUse = new Set(sockets.map(({ dial }) => dial.url));
    const probe = () =>
      [...(inUse.size > 0 ? inUse : urls)].map((url) =>
        tryGatewayHandshake(driver, { remote: name, outage, url, tlsName: tlsNameOf(url.host, urls) }),
      );
    return { key: name, peer: name, peerChanges: changes.reduce((sum, each) => sum + each, 0), probe };
  });
}
