// Decides whether a reload would interrupt traffic that the new configuration still allows. If so, the active
// sidecar first yields to its standby. Connections that the new configuration removes or refuses do not
// count, because yielding would only delay closing them.

import type { Gateways } from "../router/peers/gateways.ts";
import type { Leafs } from "../router/peers/leafs.ts";
import { isSameRemote } from "../router/peers/leafs.ts";
import { reconnects } from "../router/peers/review-gateways.ts";
import type { CoreOptions } from "./options.ts";

/** Whether these options would close a connection to a region or hub, and then open it again. */
export function wouldInterrupt(gateways: Gateways | null, leafs: Leafs | null, next: CoreOptions): boolean {
  return reconnectsGateway(gateways, next) || reconnectsHub(leafs, next);
}

function reconnectsGateway(gateways: Gateways | null, { gateway: after }: CoreOptions): boolean {
  if (gateways === null || after === null) return false;
  const change = { before: gateways.options, after };
  const sessions = [...gateways.outbounds, ...gateways.inbounds];
  return sessions.some((session) => session.ready && reconnects(session, change));
}

function reconnectsHub(leafs: Leafs | null, { leaf }: CoreOptions): boolean {
  const enabled = leaf?.remotes.filter(({ disabled }) => !disabled) ?? [];
  const byAccount = Map.groupBy(enabled, ({ account }) => account);
  return (leafs?.remotes.ofAccounts ?? []).some(({ session, options }) => {
    const wanted = byAccount.get(options.account);
    return session !== null && wanted !== undefined && !wanted.some((each) => isSameRemote(each, options));
  });
}
