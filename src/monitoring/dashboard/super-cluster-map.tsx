// Shows a super-cluster with few regions as a map. Each region is a card with its servers, and each link is a
// line.

import type { JSX } from "preact";
import { many } from "../api/format.ts";
import type { SuperClusterLink, SuperClusterRegion, Superclusterz } from "../api/shapes/superclusterz.ts";
import { StateIcon } from "./state.tsx";
import { delayText, ServerIcons } from "./super-cluster-matrix.tsx";
import { PageLink } from "./super-cluster-tables.tsx";
import { DELIVERY_ICONS, linkRateText, ownStateOf, serversText } from "./super-cluster-texts.ts";

/** The centre of a card: `x` in percent of the map's width, `y` in pixels. */
type Place = readonly [x: number, y: number];

/** The cards' positions, indexed by the number of regions. No two cards have the same `x`, so a left or right
 *  arrow identifies a link's direction. */
const PLACES: readonly (readonly Place[])[] = [
  [],
  [[50, 110]],
  [
    [18, 110],
    [82, 110],
  ],
  [
    [50, 250],
    [13, 85],
    [87, 85],
  ],
];

/** More regions are shown as a matrix. */
export const MAP_REGIONS_MAX = PLACES.length - 1;

/** A card with more servers than this shows only their icons. */
const NAMED_SERVERS_MAX = 3;

/** The vertical offset, in pixels, that separates the lines for a link's two directions. */
const LINE_OFFSET_PIXELS = 5;

export function SuperClusterMap({
  superCluster: { regions, links },
}: {
  superCluster: Superclusterz;
}): JSX.Element {
  const all = PLACES[regions.length]!;
  const places = new Map(regions.map(({ name }, i) => [name, all[i]!]));
  const ys = all.map(([, y]) => y);
  const height = Math.min(...ys) + Math.max(...ys);
  const lines = links.flatMap((link) => {
    const [from, to] = [places.get(link.from), places.get(link.to)];
    return from && to ? [{ link, from, to, isRightward: from[0] < to[0] }] : [];
  });
  const middles = Map.groupBy(
    lines,
    ({ from, to }) => `${(from[0] + to[0]) / 2}% ${(from[1] + to[1]) / 2}px`,
  );
  return (
    <div class="map" style={{ "--height": `${height}px` }}>
      <svg class="lines" viewBox={`0 0 100 ${height}`} preserveAspectRatio="none" aria-hidden="true">
        {lines.map(({ link, from, to, isRightward }, i) => {
          const shift = isRightward ? -LINE_OFFSET_PIXELS : LINE_OFFSET_PIXELS;
          const style = `track is-${DELIVERY_ICONS[link.state]}`;
          return (
            <line key={i} class={style} x1={from[0]} y1={from[1] + shift} x2={to[0]} y2={to[1] + shift} />
          );
        })}
      </svg>
      {[...middles].map(([middle, both]) => {
        const [left, top] = middle.split(" ");
        return (
          <div key={middle} class="line-label" style={{ left, top }} aria-hidden="true">
            {both
              .toSorted((a, b) => Number(b.isRightward) - Number(a.isRightward))
              .map(({ link, isRightward }) => (
                <Direction key={link.from} link={link} arrow={isRightward ? "→" : "←"} />
              ))}
          </div>
        );
      })}
      <ul class="cards">
        {regions.map((region, i) => (
          <RegionCard key={region.name} region={region} place={all[i]!} isOwn={i === 0} />
        ))}
      </ul>
    </div>
  );
}

function Direction({ link, arrow }: { link: SuperClusterLink; arrow: string }): JSX.Element {
  return (
    <>
      <span>{arrow}</span>
      <StateIcon state={DELIVERY_ICONS[link.state]} />
      <strong>{delayText(link)}</strong>
      <span class="quiet">{link.hop ?? linkRateText(link)}</span>
    </>
  );
}

function RegionCard(props: { region: SuperClusterRegion; place: Place; isOwn: boolean }): JSX.Element {
  const { region, place, isOwn } = props;
  const { name, servers } = region;
  return (
    <li
      class={`card region-card ${isOwn ? "is-own" : ""}`}
      style={{ left: `${place[0]}%`, top: `${place[1]}px` }}
    >
      <span class="card-name">
        <PageLink path={[name]} />
        <span class="rtt">{servers.length === 0 ? "no server known" : many(servers.length, "server")}</span>
      </span>
      {servers.length > NAMED_SERVERS_MAX ? (
        <>
          <ServerIcons region={region} />
          <span class="kind">{serversText(servers)}</span>
        </>
      ) : (
        servers.map((server, i) => (
          <span key={i} class={`member is-${ownStateOf(server).icon}`}>
            <StateIcon state={ownStateOf(server).icon} />
            <PageLink path={[name, server.name]} />
            <span class="role">{ownStateOf(server).text}</span>
          </span>
        ))
      )}
    </li>
  );
}
