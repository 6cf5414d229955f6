// The map page. It shows this server beside its cluster, with other regions above and leaf nodes below, and
// the message rates between them.

import type { JSX } from "preact";
import { bytes, bytesPerSecond, count, duration, many, perSecond } from "../api/format.ts";
import { isAccepted, LINK_KINDS } from "../api/links.ts";
import { recentLossesText } from "../api/losses.ts";
import { regionLinks } from "../api/regions.ts";
import type { Historyz } from "../api/shapes/history.ts";
import { type Card, cardsOf, cardsOnMap } from "./cards.ts";
import { Figure } from "./figure.tsx";
import { HistoryCharts } from "./history.tsx";
import { hrefOf, useLive } from "./hooks.ts";
import { LinkTable } from "./link-table.tsx";
import type { LiveSnapshot } from "./live.ts";
import { type CardPlace, type MapPlaces, placesOf } from "./map-places.ts";
import { type Rate, rateOf, ratesOf } from "./rates.ts";
import { Centre, RegionServers } from "./region.tsx";
import { Spark } from "./spark.tsx";
import { Name, StateBadge } from "./state.tsx";

/** Maximum number of cards in the grid; the links page lists the others. */
const CARDS_MAX = 60;

export function MapPage(): JSX.Element {
  const { snapshot } = useLive();
  if (snapshot === null) return <p class="empty">Loading …</p>;
  const { links, region, status, history } = snapshot;
  const peers = cardsOf(links, status, region);
  const all = cardsOnMap(peers);
  const shownLeafs = all.flatMap((card) => card.links).filter(isAccepted).length;
  const hiddenLeafs = snapshot.leafz.leafnodes - shownLeafs;
  const places = placesOf(all, region?.servers.length);
  const cards = places?.cards ?? worstFirst(all).slice(0, CARDS_MAX).map(unplaced);
  return (
    <>
      <h2 class="visually-hidden">Map of regions</h2>
      <Figures snapshot={snapshot} />
      <div class="overview">
        <div
          class={places === null ? "map is-grid" : "map"}
          style={
            places === null ? {} : { "--height": `${places.height}px`, "--centre": `${places.centre}px` }
          }
        >
          {places !== null && <Lines places={places} history={history} />}
          <Centre snapshot={snapshot} />
          <ul class="cards">
            {cards.map((place) => (
              <CardView key={place.card.key} place={place} />
            ))}
          </ul>
          {all.length > cards.length && (
            <a class="more" href={hrefOf("links")}>
              and {many(all.length - cards.length, "more link")}
            </a>
          )}
          {hiddenLeafs > 0 && (
            <a class="more" href={hrefOf("leafs")}>
              and {many(hiddenLeafs, "more leaf node")}
            </a>
          )}
        </div>
        <div>
          {status.regions.length > 1 ? (
            <HistoryCharts name="regions" sum="between regions" />
          ) : (
            <HistoryCharts name="total" sum="in total" />
          )}
          {links.length > 0 ? (
            <LinkTable cards={peers} history={history} />
          ) : (
            <p class="empty">No gateways or leaf nodes are configured or connected.</p>
          )}
        </div>
      </div>
    </>
  );
}

/** Sorts cards with problems first, so that the limit does not hide them. */
function worstFirst(cards: readonly Card[]): Card[] {
  const rank = ({ state }: Card): number => (state === "up" ? 1 : state === "off" ? 2 : 0);
  return cards.toSorted((a, b) => rank(a) - rank(b));
}

/** In a grid, CSS positions the cards. */
function unplaced(card: Card): CardPlace {
  return { card, x: 0, y: 0 };
}

function Figures({ snapshot }: { snapshot: LiveSnapshot }): JSX.Element {
  const { varz, links, status, history, leafz } = snapshot;
  const total = (rate: Rate): number | null => history.series["total"]?.[rate].at(-1) ?? null;
  const [own, ...regions] = status.regions;
  const { accounts = 0, accounts_up = 0 } = own?.report ?? {};
  const peers =
    accounts > 0 ? `${accounts_up} of ${many(accounts, "account")}` : many(leafz.leafnodes, "leaf node");
  const suppressed = regionLinks(links, snapshot.region).reduce((sum, link) => sum + link.suppressed, 0);
  const pending = links.reduce((sum, link) => sum + link.pendingBytes, 0);
  return (
    <dl class="figures">
      <Figure
        name="Messages in"
        text={perSecond(total("in_msgs"))}
        more={bytesPerSecond(total("in_bytes"))}
      />
      <Figure
        name="Messages out"
        text={perSecond(total("out_msgs"))}
        more={bytesPerSecond(total("out_bytes"))}
      />
      <Figure
        name="Regions connected"
        text={`${regions.filter(({ link }) => link === "up").length} of ${regions.length}`}
        more={peers}
      />
      <Figure name="Clients" text={count(varz.connections)} more={many(varz.subscriptions, "subscription")} />
      <Figure name="Suppressed" text={count(suppressed)} more="no interest at the receiver" />
      <Figure name="Send buffer" text={bytes(pending)} more={recentLossesText(status)} />
    </dl>
  );
}

/**
 * Each link is drawn as two lines. This is the horizontal offset of each line from the middle of the link, in
 * percent of the map's width.
 */
const APART = 0.5;
/** The vertical offset of each line of a horizontal link, in pixels. */
const LEVEL_APART = 5;

/** Draws one line for each direction of each link. Lines with traffic are animated. */
function Lines(props: { places: MapPlaces; history: Historyz }): JSX.Element {
  const { cards, height, centre } = props.places;
  return (
    <svg class="lines" viewBox={`0 0 100 ${height}`} preserveAspectRatio="none" aria-hidden="true">
      {cards.map(({ card, x, y }) => {
        const shift = y === centre ? LEVEL_APART : 0;
        const track = (flow: number | null, side: 1 | -1): JSX.Element => (
          <line
            class={`track track-${side === 1 ? "out" : "in"} is-${card.state} ${isBusy(flow) ? "is-busy" : ""}`}
            x1={side === 1 ? 50 + APART : x - APART}
            y1={side === 1 ? centre - shift : y + shift}
            x2={side === 1 ? x + APART : 50 - APART}
            y2={side === 1 ? y - shift : centre + shift}
            data-weight={weightOf(flow)}
          />
        );
        return (
          <a key={card.key} href={pageOf(card)} tabindex={-1}>
            <line class="click-area" x1={50} y1={centre} x2={x} y2={y} />
            {track(rateOf(props.history, card.links, "out_msgs"), 1)}
            {track(rateOf(props.history, card.links, "in_msgs"), -1)}
          </a>
        );
      })}
    </svg>
  );
}

function isBusy(perSecond: number | null): boolean {
  return perSecond !== null && perSecond > 0;
}

/** Returns a line's width, from 1 to 4, by its message rate's order of magnitude. Returns 0 without
 *  messages. */
function weightOf(perSecond: number | null): number {
  return perSecond === null || perSecond <= 0
    ? 0
    : Math.max(1, Math.min(4, Math.ceil(Math.log10(perSecond))));
}

function CardView({ place: { card, x, y } }: { place: CardPlace }): JSX.Element {
  const snapshot = useLive().snapshot!;
  const { history, now } = snapshot;
  const { links, kind, state, why } = card;
  const isThere =
    state === "degraded" || links.some((link) => link.state === "up" || link.state === "oneway");
  return (
    <li class={`card is-${state} is-${kind}`} style={{ left: `${x}%`, top: `${y}px` }}>
      <a href={pageOf(card)}>
        <span class="card-head">
          <span class="kind">{kindText(card, snapshot)}</span>
          <StateBadge state={state} />
        </span>
        <span class="card-name">
          <Name text={card.name} />
          <span class="rtt">{card.rttMillis === null ? "" : duration(card.rttMillis)}</span>
        </span>
        {kind === "gateway" && <RegionServers links={links} report={card.report} />}
        {isThere ? (
          <>
            <Flow of="out" card={card} history={history} />
            <Flow of="in" card={card} history={history} />
            <Spark
              lines={[
                { of: "out", values: ratesOf(history, links, "out_msgs") },
                { of: "in", values: ratesOf(history, links, "in_msgs") },
              ]}
            />
          </>
        ) : (
          <Absence card={card} now={now} />
        )}
        {isThere && why !== "" && <span class="why">{why}</span>}
      </a>
    </li>
  );
}

/** The page that a click on a card or on its lines opens. */
function pageOf({ kind, name, links }: Card): string {
  if (kind === "gateway") return hrefOf("traffic", name);
  return links.length === 1 || kind === "route" ? hrefOf("links", links[0]!.key) : hrefOf("leafs", name);
}

function kindText({ kind, links: { length } }: Card, { varz }: LiveSnapshot): string {
  if (kind === "gateway") return "Region";
  if (kind === "hub" && varz.gateway?.name !== undefined) return "Our cluster";
  return length > 1 ? `${LINK_KINDS[kind]} × ${length}` : LINK_KINDS[kind];
}

function Flow({
  of,
  card: { links },
  history,
}: {
  of: "out" | "in";
  card: Card;
  history: Historyz;
}): JSX.Element {
  return (
    <span class={`flow flow-${of}`}>
      <span class="way">{of === "out" ? "→ out" : "← in"}</span>
      <span>{perSecond(rateOf(history, links, `${of}_msgs`))}</span>
      <span class="quiet">{bytesPerSecond(rateOf(history, links, `${of}_bytes`))}</span>
    </span>
  );
}

function Absence({ card, now }: { card: Card; now: number }): JSX.Element {
  const { since, nextAttempt, why, state } = card;
  // A standby or disabled link is not a fault, so its reason is shown without emphasis.
  if (state === "standby" || state === "off") return <span class="quiet">{why}</span>;
  return (
    <>
      <span class="why">{why}</span>
      <span class="quiet">
        {since === null ? "never connected" : `for ${duration(Math.max(0, now - since))}`}
        {nextAttempt !== null &&
          nextAttempt > now + 1_500 &&
          `, next attempt in ${duration(nextAttempt - now)}`}
      </span>
    </>
  );
}
