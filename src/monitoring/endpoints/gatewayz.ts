// /gatewayz: nats-server's fields for gateway connections, plus each remote's state and history. Source:
// gateway.md §9.1.

import { urlKey } from "../../connection/gateway/options.ts";
import { NEVER } from "../../lib/clock.ts";
import { regionOf } from "../../lib/region-name.ts";
import type { GatewayInbound } from "../../router/gateway/inbound.ts";
import type { GatewayOutbound } from "../../router/gateway/outbound.ts";
import type { GatewayRemote } from "../../router/gateway/remotes.ts";
import type { Core } from "../../server/router-core.ts";
import { gatewayKey, LinkTotals } from "../../server/statistics/totals.ts";
import type {
  GatewayAccounts,
  GatewayConnection,
  GatewayEntry,
  Gatewayz,
  OutboundGateway,
} from "../api/shapes/gatewayz.ts";
import type { TrafficClassFields } from "../api/shapes/parts.ts";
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
      : new GatewayView({ ...source, core }, options).gateways()),
  };
}

function isSelected(gateway: string, { name }: GatewayzOptions): boolean {
  return ["", gateway, regionOf(gateway)].includes(name);
}

/** Builds a router's response to one request. */
class GatewayView {
  readonly #core: Core;
  readonly #limits = new ListLimits();

  constructor(
    private readonly source: RouterSource,
    private readonly options: GatewayzOptions,
  ) {
    this.#core = source.core;
  }

  *gateways(): Sliced<Pick<Gatewayz, "outbound_gateways" | "inbound_gateways">> {
    const outbound_gateways = yield* this.#outbounds([...this.#core.remotes!.all.values()]);
    return { outbound_gateways, inbound_gateways: yield* this.#inbounds() };
  }

  /** As in nats-server, null if the requested gateway is unknown. */
  *#outbounds(remotes: readonly GatewayRemote[]): Sliced<Gatewayz["outbound_gateways"]> {
    const { name } = this.options;
    const shown = remotes.filter((remote) => isSelected(remote.name, this.options));
    if (name !== "" && shown.length === 0) return null;
    shown.sort((a, b) => (a.name < b.name ? -1 : 1));
    const byName: [string, OutboundGateway][] = [];
    for (const remote of shown) {
      const connected = remote.session?.confirmed ? remote.session : null;
      byName.push([remote.name, this.#outbound(remote, connected, yield* this.#accountsOf(connected))]);
    }
    return Object.fromEntries(byName);
  }

  *#inbounds(): Sliced<Gatewayz["inbound_gateways"]> {
    const byName = new Map<string, GatewayEntry[]>();
    for (const session of this.#core.inbounds) {
      const { gateway, ready } = session;
      if (!ready || session.disconnectedAt !== NEVER || !isSelected(gateway, this.options)) continue;
      const entry = this.#inbound(session, yield* this.#accountsOf(session));
      byName.getOrInsert(gateway, []).push(entry);
    }
    return Object.fromEntries([...byName].sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  #outbound(
    remote: GatewayRemote,
    connected: GatewayOutbound | null,
    accounts: GatewayAccounts,
  ): OutboundGateway {
    return {
      configured: remote.explicit,
      ...omitEmpty({ resumptions: remote.resumptions }),
      connection:
        connected === null ? { ...noConnection(), dropped: 0, suppressed: 0 } : this.#dialed(connected),
      ...(connected === null ? {} : peerFields(connected)),
      ...(connected === null ? {} : this.#trafficClassesOf(connected)),
      ...remoteFields(this.#core.environment.clock, remote, remote.urls.all.map(urlKey)),
      ...accounts,
      ...usageFields(this.#core, remote.name, "", this.options.history),
      ...(this.options.history ? { history: remoteHistory(this.#core.environment.clock, remote) } : {}),
    };
  }

  #trafficClassesOf(session: GatewayOutbound): TrafficClassFields {
    const before = this.#core.past.gateways.get(gatewayKey(session.gateway, "outbound"));
    return trafficClassFields([session], new LinkTotals(before, [session]).losses);
  }

  *#accountsOf(session: GatewayOutbound | GatewayInbound | null): Sliced<GatewayAccounts> {
    yield;
    if (session === null || !this.options.accounts) return {};
    return yield* accountFields(this.#core, session, this.options, this.#limits);
  }

  #inbound(session: GatewayInbound, accounts: GatewayAccounts): GatewayEntry {
    let unwanted = 0;
    for (const state of session.accounts.values()) unwanted += state.undelivered;
    return {
      configured: false,
      connection: { ...gatewayFields(this.source, session, 0), unwanted },
      ...peerFields(session),
      ...accounts,
    };
  }

  #dialed(session: GatewayOutbound): GatewayConnection {
    let suppressed = 0;
    for (const state of session.accounts.kept.values()) suppressed += state.suppressed;
    const connection = { ...gatewayFields(this.source, session, session.interestCount), suppressed };
    // A disconnected resumable link buffers messages and keeps its counters, so only `cid` is shown as 0.
    return session.disconnectedAt === NEVER ? connection : { ...connection, cid: 0 };
  }
}

function peerFields(session: GatewayInbound | GatewayOutbound): Partial<GatewayEntry> {
  return omitEmpty({ server_name: session.serverName, version: session.version });
}
