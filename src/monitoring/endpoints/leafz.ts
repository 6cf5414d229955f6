// /leafz: nats-server's fields for leaf node connections, plus traffic, errors and the configured remotes.
// Source: monitoring.md.

import type { LeafUrl } from "../../connection/dialing/targets.ts";
import { urlKey } from "../../connection/gateway/options.ts";
import { Kind } from "../../connection/session/kind.ts";
import { truncatedText, truncatedTexts } from "../../lib/bytes.ts";
import type { Clock } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { rttText, timeText, uptimeText } from "../../lib/go-time.ts";
import type { LeafRemote } from "../../router/leaf/hub-session.ts";
import type { LeafSession } from "../../router/leaf/session.ts";
import { LeafSolicited } from "../../router/leaf/solicited.ts";
import type { Core } from "../../server/router-core.ts";
import { LinkTotals, leafKey } from "../../server/statistics/totals.ts";
import type { Leaf, LeafPeer, LeafRemoteInfo, Leafz } from "../api/shapes/leafz.ts";
import { declared, flag, type Option, type OptionValue, text, uint } from "../query/options.ts";
import { remoteFields, remoteHistory } from "../query/remote.ts";
import { head, ListLimits, omitEmpty } from "../query/response.ts";
import { rowsOf, type Sliced } from "../query/slices.ts";
import type { RouterSource } from "../query/source.ts";
import { remoteState } from "../status/remote-state.ts";
import {
  inAccount,
  linkedLeafs,
  pendingFields,
  tlsFields,
  trafficClassFields,
  trafficFields,
  wireFields,
} from "./connection.ts";
import { isPaged, listingOptions, type Orders, pageOf } from "./listing.ts";
import { type PeerSubjects, peerSubjects } from "./peer-subjects.ts";
import { SUBJECT_OPTIONS } from "./subject-list.ts";

/** A paged response lists up to this many remotes, or up to `limit` if that is larger. */
const REMOTES_SHOWN = 100;

/** The sort keys. A key that also exists in /connz has the same name in both. */
const ORDERS = {
  name: ({ link }) => link.peer.serverName,
  account: ({ account }) => account,
  rtt: ({ link }) => link.keepalive.rttMillis,
  subs: ({ link }) => link.rows.count,
  pending: ({ link }) => link.egress.pendingBytes,
  msgs_to: ({ link }) => link.counters[Count.OutMessages]!,
  msgs_from: ({ link }) => link.counters[Count.InMessages]!,
  bytes_to: ({ link }) => link.counters[Count.OutBytes]!,
  bytes_from: ({ link }) => link.counters[Count.InBytes]!,
} as const satisfies Orders<Named, string>;

interface Named {
  readonly link: LeafSession;
  readonly account: string;
}

/** true selects the connections that this server dialed, false the accepted connections, and null both. */
const SOLICITED: Option<boolean | null> = {
  members: {},
  read: ({ query }) => (query.text("solicited") === "" ? null : query.flag("solicited")),
};

export const LEAFZ_OPTIONS = declared(
  {
    /** Whether to list the subjects. As in nats-server, there is no detailed form. */
    subs: flag("subs", "subscriptions"),
    /** The local account; "" selects all. */
    account: text("acc", "account"),
    history: flag("history"),
    /** 0 selects all connections. */
    id: uint("id"),
    solicited: SOLICITED,
    listing: listingOptions(ORDERS),
    /** The subjects to list per connection. */
    subjects: SUBJECT_OPTIONS,
  },
  "Leafz",
);

type LeafzOptions = OptionValue<typeof LEAFZ_OPTIONS>;

export function* leafz(source: RouterSource, options: LeafzOptions): Sliced<Leafz> {
  const { core } = source;
  const { account, listing, subjects } = options;
  const links = chosenLinks(core, options);
  const namesOf = ({ link: { peer }, account: name }: Named) => [peer.serverName, name, peer.cluster];
  const page = yield* pageOf(links, listing, ORDERS, namesOf);
  const shown = page.items.map(({ link }) => link);
  const lists = options.subs ? yield* peerSubjects(core, shown, subjects, new ListLimits()) : null;
  const loops = loopsByPeer(core);
  const all = core.leafs?.remotes.ofAccounts ?? [];
  const remotes = all.filter((one) => account === "" || one.options.account === account);
  const indexes = new Map<LeafRemote | LeafSession | null, number>();
  for (const [at, remote] of all.entries()) indexes.set(remote, at).set(remote.session, at);
  const paged = isPaged(listing);
  const leafs = yield* rowsOf(shown, (link) => {
    const looped = loops.get(peerKey(link.account, link.peer.serverName)) ?? 0;
    return leafRow(source, link, lists?.get(link.id) ?? null, indexes.get(link), looped);
  });
  return {
    ...head(source),
    leafnodes: links.length,
    ...(paged ? { total: page.total, remotes_total: remotes.length } : {}),
    leafs,
    remotes: (paged ? worstFirst(remotes).slice(0, Math.max(listing.limit, REMOTES_SHOWN)) : remotes).map(
      (remote) => leafRemoteFields(core.environment.clock, remote, indexes.get(remote)!, options.history),
    ),
  };
}

function chosenLinks(core: Core, { account, id, solicited }: LeafzOptions): Named[] {
  return linkedLeafs(core)
    .filter(inAccount(core, account))
    .filter((link) => (solicited === null || link.solicited === solicited) && (id === 0 || link.id === id))
    .map((link) => ({ link, account: core.accounts.text(link.account) }));
}

/** Sorts remotes that are down first, and otherwise keeps the order of the configuration. */
function worstFirst(remotes: readonly LeafRemote[]): LeafRemote[] {
  const isUp = (remote: LeafRemote): number =>
    Number(["connected", "standby", "disabled"].includes(remoteState(remote)));
  return remotes.toSorted((a, b) => isUp(a) - isUp(b));
}

/**
 * Returns the entry of one leaf node, starting with nats-server's fields in nats-server's order. `index` is
 * the position of its remote in `remotes`, if it has one.
 */
function leafRow(
  source: RouterSource,
  link: LeafSession,
  subjects: PeerSubjects | null,
  index: number | undefined,
  loops: number,
): Leaf {
  const { core } = source;
  const { counters, remote, rows } = link;
  const now = core.now();
  return {
    id: link.id,
    name: truncatedText(link.peer.serverName),
    is_spoke: !link.peer.isSpoke,
    ...omitEmpty({ is_isolated: link.peer.isolated }),
    account: core.accounts.text(link.account),
    ip: remote.ip,
    port: remote.port,
    rtt: rttText(link.keepalive.rttMillis),
    ...trafficFields(counters),
    subscriptions: rows.count,
    ...subjects?.fields(rows.count, "list"),
    ...omitEmpty({ compression: link.shownCompression, websocket: link.transport.webSocket }),
    ...peerFields(link, index),
    ...tlsFields(source, link),
    start: timeText(core.environment.clock, link.startedAt),
    last_activity: timeText(core.environment.clock, link.lastActivity),
    uptime: uptimeText(now - link.startedAt),
    idle: uptimeText(now - link.lastActivity),
    ...pendingFields(link, now),
    ...omitEmpty({ congestion_control: link.progress.congestionControl }),
    dropped: link.counters[Count.Dropped]!,
    dropped_too_large: link.counters[Count.TooLarge]!,
    refused: link.counters[Count.Refused]!,
    loops,
    ...trafficClassFields([link], new LinkTotals(core.past.leafs.get(leafKey(link)), [link]).losses),
    ...wireFields(link),
    ...omitEmpty({ last_error: truncatedText(link.lastError) }),
  };
}

function peerFields(link: LeafSession, remote: number | undefined): LeafPeer {
  const { serverId: remote_id, version, cluster: remote_cluster, remoteAccount: remote_account } = link.peer;
  return {
    solicited: link.solicited,
    ...(remote === undefined ? {} : { remote }),
    ...(link instanceof LeafSolicited ? { url: leafUrlText(link.url) } : {}),
    ...omitEmpty(truncatedTexts({ remote_id, version, remote_cluster, remote_account })),
    ...omitEmpty({ authorized_user: link.user }),
  };
}

/** Counts the recently closed connections that were closed because of a loop, by peer and account. */
function loopsByPeer(core: Core): Map<string, number> {
  const loops = new Map<string, number>();
  for (const { session, reason } of core.past.recent.toArray()) {
    if (reason !== "Loop Detected" || session.kind !== Kind.Leaf) continue;
    const key = peerKey(session.account, session.clientName);
    loops.set(key, (loops.get(key) ?? 0) + 1);
  }
  return loops;
}

function peerKey(account: number, serverName: string): string {
  return `${account} ${serverName}`;
}

function leafRemoteFields(clock: Clock, remote: LeafRemote, index: number, history: boolean): LeafRemoteInfo {
  const {
    options,
    urls: { current: url },
  } = remote;
  return {
    remote: index,
    name: remote.name,
    is_spoke: !options.hub,
    account: options.account,
    ...remoteFields(clock, remote, [...options.urls, ...remote.urls.discovered].map(leafUrlText)),
    attempts: remote.outage.attempts,
    loops: remote.loops,
    ...omitEmpty({ remote_cluster: remote.cluster, resumptions: remote.resumptions }),
    ...(url === null ? {} : { last_url: leafUrlText(url) }),
    ...(history ? { history: remoteHistory(clock, remote) } : {}),
  };
}

/** Formats the URL without its credentials. */
function leafUrlText(url: LeafUrl): string {
  return `${url.scheme}://${urlKey(url)}${url.path}`;
}
