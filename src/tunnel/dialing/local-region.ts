// Our own region as other regions see it: the gateway addresses of its servers, at which this tunnel asks the
// region's other tunnels.

import type { Millis } from "../../lib/clock.ts";
import { printableName } from "../../lib/printable.ts";
import { type Fields, gatewayInfo, text } from "../../protocol/documents.ts";
import { realUrlsIn } from "../lines/addresses.ts";
import { Destination } from "./destination.ts";

/** A nats-server of our cluster, as its last INFO has described it. */
export interface LocalServer {
  readonly id: string;
  readonly name: string;
  readonly version: string;
  /** Its advertised gateway address, as `host:port`. */
  readonly address: string;
  readonly asksForLogin: boolean;
  /** When this tunnel first saw its id. */
  readonly since: Millis;
}

export class LocalRegion extends Destination {
  override readonly isLocalRegion = true;
  /** null until a server has greeted this tunnel. */
  server: LocalServer | null = null;
  /** The servers of this region at which this tunnel's rules do not hold. */
  withOtherRules: readonly string[] = [];
  /** The servers of this region whose nats.conf lists other accounts than ours. */
  withOtherAccounts: readonly string[] = [];

  /** Call it for each INFO from our cluster. */
  heard(info: Fields, now: Millis): void {
    const { gateway, command, serverId: id, serverName, version } = gatewayInfo(info);
    if (gateway !== this.name || command !== 0) return;
    const address = text(info, "gateway_url");
    if (this.tunnel.options.hop !== null) {
      const clusterAddresses = realUrlsIn(info);
      this.learn(clusterAddresses, true);
      if (id !== "") this.tunnel.host.world.onServerInfo?.({ id, address, clusterAddresses });
    }
    if (id === this.server?.id || id === "") return;
    const names = { name: printableName(serverName || id), version: printableName(version) };
    const asksForLogin = info.get("auth_required") === true;
    this.server = { id, ...names, address, asksForLogin, since: now };
  }
}
