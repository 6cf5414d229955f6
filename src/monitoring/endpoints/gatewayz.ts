// /gatewayz: nats-server's fields for gateway connections, plus each remote's state and history. Source:
// gateway.md §9.1.

import { urlKey } from "../../connection/gateway/options.ts";
import { NEVER } from "../../lib/clock.ts";
import { regionOf } from "../../lib/region-name.ts";
import type { GatewayInbound } from "../../router/gateway/inbound.ts";
import type { GatewayOutbound } from "../../router/gateway/outbound.ts";
import { gatewayKey, LinkTotals } from "../../server/statistics/totals.ts";
import type { GatewayAccounts, GatewayEntry, Gatewayz, OutboundGateway } from "../api/shapes/gatewayz.ts";
import { declared, flag, type OptionValue, SUBS, text } from "../query/options.ts";
import { remoteFields, remoteHistory } from "../query/remote.ts";
import { head, ListLimits, omitEmpty } from "../query/response.ts";
import type { Sliced } from "../query/slices.ts";
import type { MonitorSource, RouterSource } from "../query/source.ts";
import { gatewayFields, noConnection, trafficClassFields } from "./connection.ts";
import { ACCOUNT_ORDERS, accountFields } from "./gatewayz-accounts.ts";
import { tunnelGateways } from "./gatewayz-tunnel.ts";
import { listingOptions } from "./listing.ts";
import { regionFields } from "./region.ts";
import { SUBJECT_OPTIONS } from "./subject-list.ts";
import { usageFields } from "./usage.ts";

export const GATEWAYZ_OPTIONS = declared(
  {
    /** A gateway's name, or a region's name to select all its gateways. "" selects all regions. */
    name: text("gw_name", "name"),
    /** Takes effect only together with `accounts`. */
    subs: SUBS,
    /** An account's name, which implies `accounts`. "" selects all accounts. */
    account: text("acc_name", "account_name"),
    /** Implies `history`. */
    accounts: flag("accs", "accounts"),
    history: flag("history"),
    /** The accounts to list per connection. */
    listing: listingOptions(ACCOUNT_ORDERS),
    /** The subjects to list per account. */
    subjects: SUBJECT_OPTIONS,
  },
  "Gatewayz",
);

type GatewayzOptions = OptionValue<typeof GATEWAYZ_OPTIONS>;

export function* gatewayz(source: MonitorSource, given: GatewayzOptions): Sliced<Gatewayz> {
  const accounts = given.accounts || given.account !== "";
  const options = { ...given, accounts, history: given.history || accounts };
  const { core } = source;
  const { gateway } = source.running().configuration;
  const own = core.regions.options;
  if (gateway === null || own === null)
    return { ...head(source), outbound_gateways: {}, inbound_gateways: {} };
  core.regions.updateCounts();
  const regions = [...core.regions.states()].filter(([, { gateways }]) =>
    gateways.some((name) => isSelected(name, options)),
  );
  return {
    ...head(source),
    name: own.identity.gateway,
    host: gateway.listen.host,
    port: gateway.listen.port,
    ...regionFields(core),
    regions: Object.fromEntries(regions),
    ...(yield* core.isTunnel
      ? tunnelGateways(source, core.tunnel, options)
      : routerGateways({ ...source, core }, options)),
  };
}

function isSelected(gateway: string, { name }: GatewayzOptions): boolean {
  return ["", gateway, regionOf(gateway)].includes(name);
}

function* routerGateways(
  source: RouterSource,
  options: GatewayzOptions,
): Sliced<Pick<Gatewayz, "outbound_gateways" | "inbound_gateways">> {
  const { core } = source;
  const { clock } = core.environment;
  const limits = new ListLimits();
  function* accountsOf(session: GatewayOutbound | GatewayInbound | null): Sliced<GatewayAccounts> {
    yield;
    return session === null || !options.accounts ? {} : yield* accountFields(core, session, options, limits);
  }
  const remotes = [...core.remotes!.all.values()].filter(({ name }) => isSelected(name, options));
  const outbound = new Map<string, OutboundGateway>();
  for (const remote of remotes.sort((a, b) => (a.name < b.name ? -1 : 1))) {
    const connected = remote.session?.confirmed ? remote.session : null;
    const accounts = yield* accountsOf(connected);
    outbound.set(remote.name, {
      configured: remote.explicit,
      ...omitEmpty({ resumptions: remote.resumptions }),
      ...outboundFields(source, connected),
      ...remoteFields(clock, remote, remote.urls.all.map(urlKey)),
      ...accounts,
      ...usageFields(core, remote.name, "", options.history),
      ...(options.history ? { history: remoteHistory(clock, remote) } : {}),
    });
  }
  const inbound = new Map<string, GatewayEntry[]>();
  for (const session of core.inbounds) {
    const { gateway, ready } = session;
    if (!ready || session.disconnectedAt !== NEVER || !isSelected(gateway, options)) continue;
    const accounts = yield* accountsOf(session);
    inbound.getOrInsert(gateway, []).push({ ...inboundFields(source, session), ...accounts });
  }
  return {
    // As in nats-server, it is null if the requested gateway is unknown.
    outbound_gateways: options.name !== "" && remotes.length === 0 ? null : Object.fromEntries(outbound),
    inbound_gateways: Object.fromEntries([...inbound].sort(([a], [b]) => (a < b ? -1 : 1))),
  };
}

function outboundFields(source: RouterSource, session: GatewayOutbound | null) {
  if (session === null) return { connection: { ...noConnection(), dropped: 0, suppressed: 0 } };
  let suppressed = 0;
  for (const state of session.accounts.kept.values()) suppressed += state.suppressed;
  const connection = { ...gatewayFields(source, session, session.interestCount), suppressed };
  const before = source.core.past.gateways.get(gatewayKey(session.gateway, "outbound"));
  return {
    // A disconnected resumable link buffers messages and keeps its counters, so only `cid` is shown as 0.
    connection: session.disconnectedAt === NEVER ? connection : { ...connection, cid: 0 },
    ...peerFields(session),
    ...trafficClassFields([session], new LinkTotals(before, [session]).losses),
  };
}

function inboundFields(source: RouterSource, session: GatewayInbound): GatewayEntry {
  let unwanted = 0;
  for (const state of session.accounts.values()) unwanted += state.undelivered;
  const connection = { ...gatewayFields(source, session, 0), unwanted };
  return { configured: false, connection, ...peerFields(session) };
}

function peerFields(session: GatewayInbound | GatewayOutbound): Partial<GatewayEntry> {
  return omitEmpty({ server_name: session.serverName, version: session.version });
}
