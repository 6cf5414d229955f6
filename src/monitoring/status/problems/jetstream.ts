// Finds the settings with which a gateway box cannot reach the JetStream of another region, although all of
// its connections are up.

import { InterestKind } from "../../../connection/session/kind.ts";
import { bytesOf } from "../../../lib/bytes.ts";
import { type Millis, NEVER } from "../../../lib/clock.ts";
import { printableName } from "../../../lib/printable.ts";
import { namesServer } from "../../../lib/region-name.ts";
import type { GatewayOutbound } from "../../../router/gateway/outbound.ts";
import { JETSTREAM_REQUESTS } from "../../../router/routing/imports/jetstream.ts";
import type { Core } from "../../../server/router-core.ts";
import type { Found } from "./kinds.ts";

export const JETSTREAM_CHECKS = [systemAccountDiffers, domainDiffers];

/** Every server subscribes to this subject in its system account, and no application has a reason to. */
const SYSTEM_SUBJECT = bytesOf("$SYS.REQ.ACCOUNT.NSUBS");
const API_SUBJECT = bytesOf(JETSTREAM_REQUESTS);

/** The time in which a region has advertised all its interest, and its servers have published statistics. */
const SETTLED_MILLIS: Millis = 15_000;

/** Whether this server is a box that passes JetStream requests on in its system account. */
function usesJetStream({ gateways, options, traffic, systemAccountName }: Core): boolean {
  if (gateways === null || (options.leaf?.remotes.length ?? 0) > 0) return false;
  return options.client.domain !== undefined || traffic.hasService(systemAccountName, JETSTREAM_REQUESTS);
}

/** Returns the regions with which the rules share the system account. */
function sharingRegions(core: Core): GatewayOutbound[] {
  return core.outbounds.filter(
    ({ confirmed, disconnectedAt, startedAt, gateway, rules }) =>
      confirmed &&
      disconnectedAt === NEVER &&
      core.now() - startedAt >= SETTLED_MILLIS &&
      !namesServer(gateway) &&
      rules.out(core.system.account).isOpen,
  );
}

export function subscribes(
  { store }: Core,
  { id: owner }: GatewayOutbound,
  account: number,
  buf: Uint8Array,
): boolean {
  const key = { account, buf, from: 0, to: buf.length, queue: 0, holder: InterestKind.Gateway, owner };
  return store.find(key) !== 0;
}

function* systemAccountDiffers(core: Core): Iterable<Found> {
  const own = core.system.account;
  const regions = sharingRegions(core);
  // If some JetStream can be reached, another region may have a system account of its own on purpose.
  const isServed = (): boolean =>
    core.system.otherServers.jetStreamDomains.size > 0 ||
    regions.some((session) => subscribes(core, session, own, API_SUBJECT));
  if (!usesJetStream(core) || isServed()) return;
  for (const session of regions) {
    const { gateway, peer, accounts, hasUnfinishedLine } = session;
    // A server in optimistic mode does not advertise its interest.
    if (!peer.interestOnly || hasUnfinishedLine || subscribes(core, session, own, SYSTEM_SUBJECT)) continue;
    const theirs = [...accounts.keys()].find((account) => subscribes(core, session, account, SYSTEM_SUBJECT));
    // An Isthmus server may have rules that keep its system account local.
    if (theirs === undefined && (peer.hasReports || peer.isTunnel)) continue;
    const about = printableName(gateway);
    const name = theirs === undefined ? "another one" : `"${printableName(core.accounts.text(theirs))}"`;
    const reason = `the system account is "${core.systemAccountName}" here, but ${name} in ${about}, so JetStream requests get no response`;
    return yield { kind: "system account differs", about, reason };
  }
}

/** A gateway carries no interest in a domain's subjects, so the domain is taken from the servers' statistics.
 *  The clients of a box need no domain, but its edge servers do. */
function* domainDiffers(core: Core): Iterable<Found> {
  const own = core.options.client.domain ?? "";
  if (!usesJetStream(core) || (own === "" && core.knownServers.edges.connected === 0)) return;
  const domains = core.system.otherServers.jetStreamDomains;
  if (domains.values().some((all) => all.has(own))) return;
  const region = sharingRegions(core).find(({ gateway }) => domains.has(gateway))?.gateway;
  if (region === undefined) return;
  const [about, [theirs = ""]] = [printableName(region), domains.get(region)!];
  const text = (domain: string): string => (domain === "" ? "not set" : `"${printableName(domain)}"`);
  const reason = `the JetStream domain is ${text(own)} here, but ${text(theirs)} in ${about}, so requests that name a domain can fail`;
  yield { kind: "JetStream domain differs", about, reason };
}
