// The local region as a destination. Unlike `Tunnel.cluster`, which leads to the nats-servers, it has the
// region's public gateway addresses, at which this tunnel can query the region's other tunnels.

import type { Millis } from "../../lib/clock.ts";
import { printableName } from "../../lib/printable.ts";
import { type Fields, gatewayInfo, text } from "../../protocol/documents.ts";
import { realUrlsIn } from "../lines/addresses.ts";
import { Destination } from "./destination.ts";

/** A nats-server of the local cluster, as described by its INFO. */
export interface LocalServer {
  readonly id: string;
  readonly name: string;
  readonly version: string;
  /** The gateway address that the server advertises, as `host:port`. */
  readonly address: string;
  readonly asksForLogin: boolean;
  /** When this tunnel first saw this server ID. */
  readonly since: Millis;
}

export class LocalRegion extends Destination {
  override readonly isLocalRegion = true;
  /** The local server that was heard from most recently, or null before the first INFO. */
  server: LocalServer | null = null;
  /** The names of this region's servers that do not enforce the same rules as this tunnel. */
  withOtherRules: readonly string[] = [];
  /** The names of this region's servers whose nats.conf has a different list of accounts. */
  withOtherAccounts: readonly string[] = [];

  /** Learns from an INFO that a local nats-server has sent. */
  heard(info: Fields, now: Millis): void {
    const { gateway, command, serverId: id, serverName, version } = gatewayInfo(info);
    if (gateway !== this.name || command !== 0) return;
    const address = text(info, "gateway_url");
    if (this.tunnel.options.hop !== null) {
      const clusterAddresses = realUrlsIn(info);
      this.learn(clusterAddresses, true);
      if (id !== "") this.tunnel.core.environment.onServerInfo?.({ id, address, clusterAddresses });
    }
    if (id === this.server?.id || id === "") return;
    const names = { name: printableName(serverName || id), version: printableName(version) };
    const asksForLogin = info.get("auth_required") === true;
    this.server = { id, ...names, address, asksForLogin, since: now };
  }
}
