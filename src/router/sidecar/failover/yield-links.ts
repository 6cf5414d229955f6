// Lists the connections that matter to a yield, with their time limits: those to check for a backlog before
// it (backlog-check.ts), and those to drain during it (drain.ts).

import type { Session } from "../../../connection/session/session.ts";
import type { Millis } from "../../../lib/clock.ts";
import { namesServer } from "../../../lib/region-name.ts";
import type { GatewayOutbound } from "../../gateway/outbound.ts";
import type { HubSession } from "../../leaf/hub-session.ts";
import type { CheckedLink } from "./backlog-check.ts";
import type { FailoverCore } from "./core.ts";
import type { DrainedLink } from "./drain.ts";
import type { PlannedCause } from "./status.ts";
import {
  DRAIN_MILLIS,
  FAILOVER_TIMEOUT_MILLIS,
  HUB_PAUSE_MILLIS,
  ROUND_TRIP_MILLIS_MAX,
  SUSPECT_MILLIS,
} from "./times.ts";

/** Returns the links to check before a yield. `hubs` are the forwarding connections to the cluster. Only an
 *  operator's yield, which can be forced, waits for an untrusted region. Such a region could otherwise keep
 *  every reload from yielding. */
export function linksToCheck(
  core: FailoverCore,
  hubs: readonly HubSession[],
  cause: PlannedCause,
): CheckedLink[] {
  const isChecked = (session: GatewayOutbound): boolean =>
    !leadsToStandby(core, session) && (cause === "yield" || !session.isUntrusted);
  const outbounds = regionsOf(core).filter(isChecked);
  const gateways = new Set(outbounds.map(({ gateway }) => gateway));
  const inbounds = [...core.inbounds()].filter(({ ready, gateway }) => ready && gateways.has(gateway));
  const ofRegion = (session: Session, name: string) => ({
    session,
    name,
    limitMillis: promptMillisOf(session),
  });
  return [
    ...outbounds.map((session) => ofRegion(session, `the link to "${session.gateway}"`)),
    ...inbounds.map((session) => ofRegion(session, `the link from "${session.gateway}"`)),
    ...hubs.map((session) => ({
      session,
      name: `the connection to the nats-server "${session.peer.serverName}" in account "${session.options.account}"`,
      limitMillis: SUSPECT_MILLIS,
    })),
  ];
}

/** Returns the links to drain during a yield. No server forwards during a drain, so a busy remote server gets
 *  extra time only if it is a trusted region's active server and has not been silent for long. The extra time
 *  ends if its standby replaces it. Our own cluster gets its usual time limit (rule 15). */
export function linksToDrain(core: FailoverCore, hubs: readonly HubSession[]): DrainedLink[] {
  const ofRegion = (session: GatewayOutbound): DrainedLink => {
    const mayBeBusy = !session.isUntrusted && !session.isOverdue;
    const graceMillis = () => (mayBeBusy && !leadsToStandby(core, session) ? FAILOVER_TIMEOUT_MILLIS : 0);
    return { session, sendMillis: promptMillisOf(session), graceMillis };
  };
  return [
    ...regionsOf(core).map(ofRegion),
    ...hubs.map((session) => ({ session, sendMillis: HUB_PAUSE_MILLIS, graceMillis: () => 0 })),
  ];
}

/** How long a link to a region may take to deliver its pending data and confirm it. A link that takes longer
 *  has a backlog. */
function promptMillisOf({ keepalive }: Session): Millis {
  return DRAIN_MILLIS + Math.min(keepalive.rttMillis, ROUND_TRIP_MILLIS_MAX);
}

function regionsOf(core: FailoverCore): GatewayOutbound[] {
  return core.outbounds().filter(({ ready, isRegionPeer }) => ready && !isRegionPeer);
}

/** Whether the remote server is a standby, or is a silent sidecar that its peer has replaced. */
function leadsToStandby(core: FailoverCore, session: GatewayOutbound): boolean {
  return namesServer(session.gateway) && (session.isSuspect || !core.wantsMessages(session));
}
