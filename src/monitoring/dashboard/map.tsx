// The map page. It shows our own region in the centre, the other regions on one side, and our cluster and
// the edge servers on the other.

import type { ComponentChildren, JSX } from "preact";
import { bytesPerSecond, count, duration, grouped, many, perSecond } from "../api/format.ts";
import { isEdge, LINK_KINDS, type LinkSummary } from "../api/links.ts";
import type { Historyz } from "../api/shapes/history.ts";
import type { Edges } from "../api/shapes/statusz.ts";
import { isClusterKnown } from "../api/status.ts";
import { type Card, cardsOf, worstFirst } from "./cards.ts";
import { Figure, type FigureProps } from "./figure.tsx";
import { HistoryCharts } from "./history.tsx";
import { hrefOf, useIsCluster, useLive } from "./hooks.ts";
import { LinkTable } from "./link-table.tsx";
import type { LiveSnapshot } from "./live.ts";
import { LOSSES_SCOPE, LOSSES_TITLE, noLossFigure } from "./loss-texts.ts";
import { edgeMembersOf, shareState } from "./members.ts";
import { type Rate, rateOf, ratesOf } from "./rates.ts";
import { Centre, MemberList, RegionServers } from "./region.tsx";
import { Spark } from "./spark.tsx";
import { Name, StateBadge, StateIcon } from "./state.tsx";
import { Unknown } from "./status.tsx";

/** Maximum number of cards on each side; the links page lists the others. */
const CARDS_MAX = 10;

export function MapPage(): JSX.Element {
  const { snapshot } = useLive();
  const scope = useIsCluster() ? " at this box" : "";
  if (snapshot === null) return <p class="empty">Loading …</p>;
  const { links, region, status } = snapshot;
  const cards = cardsOf(links, status, region);
  const regions = cards.filter(({ kind }) => kind === "gateway");
  const others = cards.filter((card) => card.kind !== "gateway" && !card.links.every(isEdge));
  const edges = edgesOf(snapshot);
  return (
    <>
      <h2 class="visually-hidden">Map of regions</h2>
      <Figures snapshot={snapshot} />
      <div class="overview">
        <div>
          <div class="map topology">
            <Centre snapshot={snapshot} />
            {regions.length > 0 && (
              <ul class="side is-remote">
                <Cards cards={regions} snapshot={snapshot} />
              </ul>
            )}
            {(others.length > 0 || edges !== null) && (
              <ul class="side">
                {edges !== null && <EdgesCard edges={edges} snapshot={snapshot} />}
                <Cards cards={others} snapshot={snapshot} />
              </ul>
            )}
          </div>
          <Unknown status={status} />
        </div>
        <div>
          {status.regions.length > 1 ? (
            <HistoryCharts name="regions" sum={`between regions${scope}`} />
          ) : (
            <HistoryCharts name="total" sum={`in total${scope}`} />
          )}
          {links.length > 0 ? (
            <LinkTable cards={cards} snapshot={snapshot} />
          ) : (
            <p class="empty">No gateways or leaf nodes are configured or connected.</p>
          )}
        </div>
      </div>
    </>
  );
}

/** Returns null if no edge server is known. */
function edgesOf({ status: { edges } }: LiveSnapshot): Edges | null {
  return edges !== undefined && edges.connected + edges.absent > 0 ? edges : null;
}

function Figures({ snapshot }: { snapshot: LiveSnapshot }): JSX.Element {
  const { varz, status, history } = snapshot;
  const total = (rate: Rate): number | null => history.series["total"]?.[rate].at(-1) ?? null;
  const [own, ...regions] = status.regions;
  const { accounts = 0, accounts_up = 0 } = own?.report ?? {};
  const servers = regions.flatMap((region) => region.servers ?? []);
  const serversUp = servers.filter(({ state }) => state === "up").length;
  const regionsUp = regions.filter(({ link }) => link === "up").length;
  const edges = edgesOf(snapshot);
  const boxes = isClusterKnown(status) ? "all boxes" : "connected boxes";
  return (
    <dl class="figures">
      {status.losses === undefined && (
        <Figure name={LOSSES_TITLE} scope={LOSSES_SCOPE} {...noLossFigure(status.regions)} />
      )}
      {regions.length > 0 && (
        <Figure
          name="Regions connected"
          scope={`regions: this box; servers: ${boxes}`}
          text={`${regionsUp} of ${regions.length}`}
          more={servers.length === 0 ? "" : `${serversUp} of ${many(servers.length, "server")}`}
          state={regionsUp < regions.length ? "down" : serversUp < servers.length ? "degraded" : "up"}
        />
      )}
      {accounts > 0 && <Share name="Accounts connected" up={accounts_up} all={accounts} fault="down" />}
      {edges !== null && (
        <Share
          name="Edges connected"
          scope={boxes}
          up={edges.connected}
          all={edges.connected + edges.absent}
          fault="missing"
        />
      )}
      <Figure name="Clients" text={count(varz.connections)} more={many(varz.subscriptions, "subscription")} />
      {(["in", "out"] as const).map((way) => (
        <Figure
          key={way}
          name={`Messages ${way}`}
          text={perSecond(total(`${way}_msgs`))}
          more={bytesPerSecond(total(`${way}_bytes`))}
        />
      ))}
    </dl>
  );
}

type ShareProps = Pick<FigureProps, "name" | "scope"> & { up: number; all: number; fault: string };

function Share({ up, all, fault, ...title }: ShareProps): JSX.Element {
  const more = `${up < all ? grouped(all - up) : "none"} ${fault}`;
  return (
    <Figure {...title} text={`${grouped(up)} of ${grouped(all)}`} more={more} state={shareState(up, all)} />
  );
}

function Cards({ cards, snapshot }: { cards: readonly Card[]; snapshot: LiveSnapshot }): JSX.Element {
  return (
    <>
      {worstFirst(cards)
        .slice(0, CARDS_MAX)
        .map((card) => (
          <CardView key={card.key} card={card} snapshot={snapshot} />
        ))}
      {cards.length > CARDS_MAX && (
        <li>
          <span class="wire" />
          <a class="card-body more" href={hrefOf("links")}>
            and {many(cards.length - CARDS_MAX, "more link")}
          </a>
        </li>
      )}
    </>
  );
}

/** A card, and the line that joins it to our own region. A click on the line opens `href`. */
function Wired(props: { state: Card["state"]; href: string; children: ComponentChildren }): JSX.Element {
  const { state, href, children } = props;
  return (
    <li class={`card is-${state}`}>
      {/* biome-ignore lint/a11y/useAnchorContent: the card has the same link for keyboards and readers. */}
      <a class="wire" href={href} tabIndex={-1} aria-hidden="true">
        {(state === "down" || state === "oneway") && <StateIcon state={state} />}
      </a>
      {children}
    </li>
  );
}

function CardView({ card, snapshot }: { card: Card; snapshot: LiveSnapshot }): JSX.Element {
  const { history, now } = snapshot;
  const { links, state, why } = card;
  const isThere =
    state === "degraded" || links.some((link) => link.state === "up" || link.state === "oneway");
  return (
    <Wired state={state} href={pageOf(card)}>
      <a class="card-body" href={pageOf(card)}>
        <span class="card-head">
          <span class="kind">{kindText(card, snapshot)}</span>
          <StateBadge state={state} />
        </span>
        <span class="card-name">
          <Name text={card.name} />
          <span class="rtt">{card.rttMillis === null ? "" : duration(card.rttMillis)}</span>
        </span>
        {isThere ? why !== "" && <span class="why">{why}</span> : <Absence card={card} now={now} />}
        <RegionServers card={card} {...snapshot} />
        {isThere && <Flows links={links} history={history} />}
      </a>
    </Wired>
  );
}

function EdgesCard({ edges, snapshot }: { edges: Edges; snapshot: LiveSnapshot }): JSX.Element {
  const { links, leafz, history, status, now } = snapshot;
  const { absent, connected } = edgeMembersOf({ ...status, edges }, links, now);
  const all = edges.connected + edges.absent;
  const state = shareState(edges.connected, all);
  const local = links.filter(isEdge);
  return (
    <Wired state={state} href={hrefOf("leafs")}>
      <section class="card-body" aria-label="Edge servers">
        <span class="card-head">
          <span class="kind">Leaf nodes</span>
          <StateBadge state={state} />
        </span>
        <span class="card-name">
          <span class="name">
            {grouped(all)} edge {all === 1 ? "server" : "servers"}
          </span>
        </span>
        <MemberList label="Missing edge servers" members={absent} restHref={hrefOf("leafs")} />
        <MemberList
          label="Connected edge servers"
          members={connected}
          restHref={local.length > 0 ? hrefOf("leafs") : undefined}
          isDense={connected.named.length > 3 && connected.named[0]!.note === ""}
        />
        {/* Only the busiest leaf nodes have a history, so the sum is right only if all are among them. */}
        {local.length > 0 && local.length >= leafz.leafnodes && <Flows links={local} history={history} />}
      </section>
    </Wired>
  );
}

/** The page that a click on a card opens. */
function pageOf({ kind, name, links }: Card): string {
  if (kind === "gateway") return hrefOf("traffic", name);
  return links.length === 1
    ? hrefOf("links", links[0]!.key)
    : hrefOf("leafs", links[0]!.series.slice(`${kind}:`.length));
}

function kindText({ kind, links: { length } }: Card, { varz }: LiveSnapshot): string {
  if (kind === "gateway") return "Region";
  if (kind === "hub" && varz.gateway?.name !== undefined) return "Our cluster";
  return length > 1 ? `${LINK_KINDS[kind]} × ${length}` : LINK_KINDS[kind];
}

function Flows({ links, history }: { links: readonly LinkSummary[]; history: Historyz }): JSX.Element {
  const ways = ["out", "in"] as const;
  return (
    <span class="flows">
      {ways.map((of) => (
        <span key={of} class={`flow flow-${of}`}>
          <span class="way">{of}</span>
          <span>{perSecond(rateOf(history, links, `${of}_msgs`))}</span>
          <span class="quiet">{bytesPerSecond(rateOf(history, links, `${of}_bytes`))}</span>
        </span>
      ))}
      <Spark lines={ways.map((of) => ({ of, values: ratesOf(history, links, `${of}_msgs`) }))} />
      {useIsCluster() && <span class="scope">measured at this box</span>}
    </span>
  );
}

function Absence({ card, now }: { card: Card; now: number }): JSX.Element {
  const { since, nextAttempt, why, state } = card;
  // A standby or disabled link is not a fault, so its reason is shown without emphasis.
  if (state === "standby" || state === "off") return <span class="kind">{why}</span>;
  return (
    <>
      <span class="why">{why}</span>
      {since !== null && (
        <span class="kind">
          for {duration(Math.max(0, now - since))}
          {nextAttempt !== null &&
            nextAttempt > now + 1_500 &&
            `, next attempt in ${duration(nextAttempt - now)}`}
        </span>
      )}
    </>
  );
}
