// /gatewayz of a tunnel. A tunnel forwards the connections of several nats-servers to each region. A region's
// entry is the sum of these connections since the start, and `tunnel.connections` lists the open ones.

import { urlKey } from "../../connection/gateway/options.ts";
import { NEVER } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import type { AnyCore } from "../../server/any-core.ts";
import type { Direction, RegionConnection } from "../../server/statistics/region-connection.ts";
import type { AdmittedConnection } from "../../tunnel/connection.ts";
import type { Destination } from "../../tunnel/dialing/destination.ts";
import type { Tunnel } from "../../tunnel/tunnel.ts";
import type {
  GatewayAccountInfo,
  GatewayAccounts,
  GatewayConnection,
  GatewayEntry,
  Gatewayz,
  OutboundGateway,
  TunneledConnection,
} from "../api/shapes/gatewayz.ts";
import type { RemoteFields } from "../api/shapes/parts.ts";
import { type LinkAccount, linkAccounts, totalsOfAccount } from "../query/account-totals.ts";
import { remoteFields, remoteHistory } from "../query/remote.ts";
import { omitEmpty } from "../query/response.ts";
import { forEachInSlices, rowsOf, type Sliced } from "../query/slices.ts";
import type { MonitorSource } from "../query/source.ts";
import { serverNameOf, sumOf } from "../status/tunnel-status.ts";
import { gatewayFields, noConnection, trafficClassFields, trafficFields } from "./connection.ts";
import { type AccountOptions, modeFields, transitionFields } from "./gatewayz-accounts.ts";
import { type Orders, pageOf } from "./listing.ts";
import { usageFields } from "./usage.ts";

interface Options extends AccountOptions {
  /** The region to show; "" selects all. */
  readonly name: string;
  readonly accounts: boolean;
  readonly history: boolean;
}

type Summed = LinkAccount & ReturnType<typeof totalsOfAccount>;

const ORDERS: Orders<Summed, Exclude<Options["listing"]["sort"], "">> = {
  name: ({ account }) => account,
  messages: ({ totals }) => totals.messages,
  bytes: ({ totals }) => totals.bytes,
  suppressed: ({ totals }) => totals.suppressed,
  refused: ({ totals }) => sumOf(totals.refused.values()),
};

export function* tunnelGateways(
  source: MonitorSource,
  tunnel: Tunnel,
  options: Options,
): Sliced<Pick<Gatewayz, "outbound_gateways" | "inbound_gateways" | "tunnel">> {
  const { core } = source;
  const isSelected = (region: string): boolean => options.name === "" || options.name === region;
  const regions = [...tunnel.regions]
    .filter(([name]) => isSelected(name))
    .sort(([a], [b]) => (a < b ? -1 : 1));
  const accounts = options.accounts ? yield* linkAccounts(core, core.regions.connections) : [];
  const outbound: [string, OutboundGateway][] = [];
  const inbound: [string, GatewayEntry[]][] = [];
  for (const [name, region] of regions) {
    const page = (direction: Direction) =>
      accountPage(
        core,
        accounts.filter((each) => each.gateway === name && each.direction === direction),
        options,
      );
    const [sent, received] = [yield* page("outbound"), yield* page("inbound")];
    outbound.push([name, { ...outboundEntry(source, region, options), ...sent }]);
    inbound.push([
      name,
      [{ configured: false, connection: sumOfLink(source, name, "inbound"), ...received }],
    ]);
  }
  const open = core.regions.connections.filter(({ gateway }) => isSelected(gateway));
  const connections = yield* rowsOf(open, ({ tunneled }) => connectionEntry(source, tunneled!));
  return {
    outbound_gateways: options.name !== "" && regions.length === 0 ? null : Object.fromEntries(outbound),
    inbound_gateways: Object.fromEntries(inbound),
    tunnel: { cluster: destinationFields(core, tunnel.cluster, options), connections },
  };
}

function outboundEntry(source: MonitorSource, region: Destination, options: Options): OutboundGateway {
  const { core } = source;
  const { name, resumptions } = region;
  const open = openOf(core, name, "outbound");
  return {
    configured: true,
    ...omitEmpty({ resumptions }),
    connection: sumOfLink(source, name, "outbound"),
    ...trafficClassFields(
      open.map(({ session }) => session),
      core.regions.totalsOfLink(name, "outbound", open).losses,
    ),
    ...destinationFields(core, region, options),
    ...usageFields(core, name, "", options.history),
  };
}

function destinationFields(
  { environment }: AnyCore,
  destination: Destination,
  { history }: Options,
): RemoteFields {
  return {
    ...remoteFields(environment.clock, destination, destination.urls.map(urlKey)),
    ...(history ? { history: remoteHistory(environment.clock, destination) } : {}),
  };
}

function openOf(core: AnyCore, region: string, direction: Direction): RegionConnection[] {
  return core.regions.connections.filter((each) => each.gateway === region && each.direction === direction);
}

/**
 * Sums the connections of a link. Fields that cannot be added up are taken from the oldest open connection.
 */
function sumOfLink(source: MonitorSource, region: string, direction: Direction): GatewayConnection {
  const open = openOf(source.core, region, direction);
  const { counters } = source.core.regions.totalsOfLink(region, direction, open);
  const all = open.map(({ tunneled }) => gatewayFields(source, tunneled!.wan, 0));
  return {
    ...(all[0] ?? noConnection()),
    ...trafficFields(counters),
    pending_bytes: sumOf(all.map(({ pending_bytes }) => pending_bytes)),
    pending_age_ms: Math.max(0, ...all.map(({ pending_age_ms = 0 }) => pending_age_ms)),
    dropped: counters[Count.Dropped]!,
  };
}

function connectionEntry(source: MonitorSource, tunneled: AdmittedConnection): TunneledConnection {
  const { region, direction, accepted, dialed, wan } = tunneled;
  return {
    region,
    direction,
    from: serverNameOf(accepted),
    to: serverNameOf(dialed),
    ...omitEmpty({ via: dialed.peerTunnel?.name }),
    state: wan.closing !== null ? "closing" : wan.disconnectedAt === NEVER ? "connected" : "paused",
    connection: gatewayFields(source, wan, 0),
  };
}

function* accountPage(core: AnyCore, all: readonly LinkAccount[], options: Options): Sliced<GatewayAccounts> {
  if (!options.accounts) return {};
  const summed: Summed[] = [];
  yield* forEachInSlices(all, (each) => {
    if (["", each.account].includes(options.account))
      summed.push({ ...each, ...totalsOfAccount(core, each) });
  });
  const page = yield* pageOf(summed, options.listing, ORDERS, ({ account }) => [account], [ORDERS.name]);
  const accounts = yield* rowsOf(page.items, (each) => accountEntry(core, each, options));
  const totalField = page.hasTotal ? { accounts_total: page.total } : {};
  return accounts.length === 0 ? totalField : { accounts, ...totalField };
}

/** Shows the interest mode of the connection on which the account's mode changed most recently. */
function accountEntry(core: AnyCore, summed: Summed, options: Options): GatewayAccountInfo {
  const { gateway, direction, account: name, totals, states } = summed;
  const [latest] = states.toSorted((a, b) => (b.changed?.at ?? 0) - (a.changed?.at ?? 0));
  const rules = [...totals.refused].filter(([, count]) => count > 0).sort(([, a], [, b]) => b - a);
  return {
    ...(latest === undefined
      ? { name, interest_mode: "Optimistic", mode: "Unknown", transitions: 0 }
      : { ...modeFields(core, name, latest), ...transitionFields(core, latest) }),
    messages: totals.messages,
    bytes: totals.bytes,
    wire_bytes: totals.wireBytes,
    ...omitEmpty({
      refused: sumOf(totals.refused.values()),
      refused_by: rules[0]?.[0],
      refused_queue_messages: totals.refusedQueueMessages,
      refused_interest: totals.refusedInterest,
    }),
    ...(rules.length === 0 ? {} : { refused_by_rule: Object.fromEntries(rules) }),
    ...(direction === "outbound" && name !== ""
      ? usageFields(core, gateway, name, options.account !== "")
      : {}),
  };
}
