// A tunnel's overview page, which shows the whole super-cluster, one region, or one server.

import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { bytes, count, duration, grouped, IN_CURRENCY, many, savedText } from "../api/format.ts";
import { lossCountText, unknownLossesText } from "../api/losses.ts";
import type {
  SuperClusterLink,
  SuperClusterRegion,
  SuperClusterServer,
  SuperClusterTotals,
  Superclusterz,
} from "../api/shapes/superclusterz.ts";
import { Figure } from "./figure.tsx";
import { hrefOf, useDebounced, useLive } from "./hooks.ts";
import { Badge, Name } from "./state.tsx";
import { MAP_REGIONS_MAX, SuperClusterMap } from "./super-cluster-map.tsx";
import { Matrix } from "./super-cluster-matrix.tsx";
import { DeliveriesPanel, LinksPanel, PageLink, ServersPanel } from "./super-cluster-tables.tsx";
import { moneyText, rateText, serversText, shown, stateOf } from "./super-cluster-texts.ts";
import { Field } from "./table.tsx";

/** `path` has a region's name and then a server's name. Both are optional. */
export function SuperClusterPage({ path }: { path: readonly string[] }): JSX.Element {
  const { superCluster } = useLive();
  if (superCluster === null) return <p class="empty">Asking the other servers …</p>;
  const names = path.filter((name) => name !== "").slice(0, 2);
  const region = superCluster.regions.find(({ name }) => name === names[0]);
  const server = region?.servers.find(({ name }) => name === names[1]);
  return (
    <div class="super-cluster">
      <div class="bar">
        <h2 class="path">
          {names.length === 0 ? "All regions" : <a href={hrefOf("super-cluster")}>All regions</a>}
          {names.map((name, i) => (
            <span key={i}>{i === names.length - 1 ? <Name text={name} /> : <PageLink path={[name]} />}</span>
          ))}
        </h2>
        <Price />
      </div>
      {names.length === 0 ? (
        <Overview superCluster={superCluster} />
      ) : server !== undefined ? (
        <ServerView server={server} />
      ) : region !== undefined && names.length === 1 ? (
        <RegionView region={region} links={superCluster.links} />
      ) : (
        <p class="empty">No such {names.length === 1 ? "region" : "server"} is known now.</p>
      )}
    </div>
  );
}

/** Overrides `link.price_per_gb` until the page is closed. */
function Price(): JSX.Element {
  const live = useLive();
  const [text, setText] = useState(live.price);
  const price = useDebounced(text.trim(), 500);
  const isValid = /^(?:\d{1,6}(?:\.\d{1,9})?)?$/.test(price);
  useEffect(() => {
    if (isValid) live.setPrice(price);
  }, [live, price, isValid]);
  return (
    <>
      {!isValid && <span class="why">Enter a number, such as 0.02.</span>}
      <Field label="Price per GB" value={text} hint="as configured" onValue={setText} />
    </>
  );
}

function Overview({ superCluster }: { superCluster: Superclusterz }): JSX.Element {
  const { regions, links, totals, denied = [] } = superCluster;
  const [messages, queueMessages] = (["messages", "queue_messages"] as const).map((key) =>
    denied.reduce((sum, each) => sum + each[key], 0),
  );
  return (
    <>
      <dl class="figures">
        <LinkFigures links={links} servers={regions.flatMap(({ servers }) => servers)} />
        <TotalFigures totals={totals} uncounted={uncountedIn(links)} />
        {denied.length > 0 && (
          <Figure
            name="Denied in this region"
            text={count(messages!)}
            more={`${count(queueMessages!)} for queue groups`}
          />
        )}
      </dl>
      {regions.length > MAP_REGIONS_MAX ? (
        <Matrix superCluster={superCluster} />
      ) : (
        <>
          <SuperClusterMap superCluster={superCluster} />
          <LinksPanel title="Links" links={links} />
        </>
      )}
    </>
  );
}

function RegionView({
  region,
  links,
}: {
  region: SuperClusterRegion;
  links: readonly SuperClusterLink[];
}): JSX.Element {
  const sent = links.filter(({ from }) => from === region.name);
  return (
    <>
      <dl class="figures">
        <LinkFigures links={sent} servers={region.servers} />
        <TotalFigures totals={region.totals} uncounted={uncountedIn(sent)} />
      </dl>
      <ServersPanel region={region} />
      <LinksPanel title="Links from this region" links={sent} />
      <LinksPanel title="Links to this region" links={links.filter(({ to }) => to === region.name)} />
      <a href={hrefOf("traffic", region.name)}>Traffic of this region by subject</a>
    </>
  );
}

const WHY: Readonly<Record<SuperClusterServer["state"], string>> = {
  tunnel: "",
  "no tunnel": "Without a tunnel, the delivery of its messages is not measured.",
  bypass:
    "It runs with plain gateways, so its filters are off. Run isthmus status on its host for the cause.",
  missing: "Its figures are the last known ones.",
  "not asked": "Run isthmus status on its host.",
};

function ServerView({ server }: { server: SuperClusterServer }): JSX.Element {
  const { name, state, why, address, server_version, version, dialers = [], deliveries, totals } = server;
  const facts = [
    address,
    server_version && `nats-server ${server_version}`,
    version && `Isthmus ${version}`,
    dialers.length > 0 && `used by ${dialers.join(", ")}`,
  ];
  return (
    <>
      <section class="panel" aria-label="State">
        <div class="link-head">
          <Badge {...stateOf(server)} />
          {facts.map((fact, i) => fact && <Name key={i} text={fact} of="plain" />)}
          {state === "tunnel" && <a href={hrefOf("traffic", "", name)}>Traffic by subject</a>}
        </div>
        {why !== undefined && <bdi class="why">{why}. </bdi>}
        <span class="quiet">{WHY[state]}</span>
      </section>
      <dl class="figures">
        <TotalFigures totals={totals} uncounted={why === undefined ? 0 : 1} />
      </dl>
      {deliveries !== undefined && <DeliveriesPanel deliveries={deliveries} />}
    </>
  );
}

function LinkFigures(props: {
  links: readonly SuperClusterLink[];
  servers: readonly SuperClusterServer[];
}): JSX.Element {
  const { links, servers } = props;
  const byState = Map.groupBy(links, ({ state }) => state);
  const others = (["stopped", "late", "unknown"] as const)
    .filter((state) => byState.has(state))
    .map((state) => `${byState.get(state)!.length} ${state}`);
  const longest = links.reduce((most, { delay_ms = -1 }) => Math.max(most, delay_ms), -1);
  return (
    <>
      <Figure
        name="Links in time"
        text={`${byState.get("in time")?.length ?? 0} of ${links.length}`}
        more={others.join(", ") || (longest < 0 ? "" : `delay up to ${duration(longest)}`)}
        state={byState.has("stopped") ? "down" : byState.has("late") ? "degraded" : "up"}
      />
      <Figure
        name="Servers"
        text={String(servers.length)}
        more={serversText(servers)}
        state={servers.some(({ state }) => state === "missing") ? "down" : "up"}
      />
    </>
  );
}

/** The number of servers whose traffic is missing on any of these links. */
function uncountedIn(links: readonly SuperClusterLink[]): number {
  return new Set(links.flatMap(({ from, uncounted }) => uncounted.map((name) => `${from} ${name}`))).size;
}

/** `uncounted` is the number of servers whose traffic, or recent traffic, is not included in `totals`. */
function TotalFigures(props: { totals: SuperClusterTotals; uncounted: number }): JSX.Element {
  const { totals, uncounted } = props;
  const { wire_bytes, saved_bytes, cost, saved_cost, lost_messages } = totals;
  const share = savedText({ wire_bytes: wire_bytes ?? 0, saved_bytes: saved_bytes ?? 0 }) || "0 %";
  const ifCounted = (text: string): string => (wire_bytes === undefined ? "not counted" : text);
  return (
    <>
      <Figure
        name="On the wire"
        text={rateText(totals, uncounted > 0)}
        more={uncounted > 0 ? `${many(uncounted, "server")} not counted` : ifCounted("after compression")}
      />
      <Figure
        name="Saved this month"
        text={shown(saved_bytes, bytes)}
        more={ifCounted(`${share}; ${shown(wire_bytes, bytes)} sent`)}
      />
      <Figure
        name="Money saved"
        text={shown(saved_cost, moneyText)}
        more={ifCounted(
          cost === undefined ? "needs a price per GB" : `${moneyText(cost)} spent this month, ${IN_CURRENCY}`,
        )}
      />
      <Figure
        name="Messages lost, all time"
        text={lossCountText(totals, "lost_messages", (lost) => (lost < 1e9 ? grouped(lost) : count(lost)))}
        more={lost_messages === undefined ? "not counted" : otherLossesText(totals)}
      />
    </>
  );
}

/** Such as "46 unconfirmed; unknown losses in 2 incidents". */
function otherLossesText(totals: SuperClusterTotals): string {
  const unconfirmed = `${count(totals.unconfirmed_messages ?? 0)} unconfirmed`;
  // The figure has room for only one reason, and the servers are the more urgent one.
  const unknown = unknownLossesText({ ...totals, unknown_loss_incidents: 0 }) || unknownLossesText(totals);
  if (unknown === "") return unconfirmed;
  return totals.unconfirmed_messages ? `${unconfirmed}; ${unknown}` : unknown;
}
