// The super-cluster's tables: links between regions, the servers of a region, and the deliveries of a server.

import type { JSX } from "preact";
import { bytes, duration, NONE } from "../api/format.ts";
import { lossCountText } from "../api/losses.ts";
import type { Delivery } from "../api/shapes/delivery.ts";
import type {
  SuperClusterLink,
  SuperClusterRegion,
  SuperClusterServer,
  SuperClusterTotals,
} from "../api/shapes/superclusterz.ts";
import { deliveryText } from "../api/status.ts";
import { hrefOf } from "./hooks.ts";
import { Badge, Name } from "./state.tsx";
import { DELIVERY_ICONS, linkRateText, moneyText, rateText, shown, stateOf } from "./super-cluster-texts.ts";
import { type Column, figure, Table } from "./table.tsx";

const DELIVERY: readonly Column<Delivery | SuperClusterLink>[] = [
  { title: "Delivery", cell: (row) => <Badge icon={DELIVERY_ICONS[row.state]} text={deliveryText(row)} /> },
  figure("Delay", (row) => shown(row.delay_ms, duration)),
  figure("Round trip", (row) => shown(row.rtt_ms, duration)),
  figure("Last arrival", (row) =>
    shown(row.last_arrival_ms, (millis) => (millis < 1_000 ? "now" : `${duration(millis)} ago`)),
  ),
];

const TOTALS: readonly Column<{ readonly totals: SuperClusterTotals }>[] = [
  figure("Sent this month", ({ totals }) => shown(totals.wire_bytes, bytes)),
  figure("Saved", ({ totals }) => shown(totals.saved_bytes, bytes)),
  figure("Money saved", ({ totals }) => shown(totals.saved_cost, moneyText)),
  figure("Lost", ({ totals }) => lossCountText(totals, "lost_messages")),
  figure("Unconfirmed", ({ totals }) => lossCountText(totals, "unconfirmed_messages")),
];

const LINKS: readonly Column<SuperClusterLink>[] = [
  { title: "From", cell: ({ from }) => <PageLink path={[from]} /> },
  { title: "To", cell: ({ to }) => <PageLink path={[to]} /> },
  ...DELIVERY,
  figure("Rate", linkRateText),
  ...TOTALS,
];

export function LinksPanel(props: { title: string; links: readonly SuperClusterLink[] }): JSX.Element {
  return (
    <section class="panel" aria-label={props.title}>
      <h3>{props.title}</h3>
      <Table
        label={props.title}
        columns={LINKS}
        rows={props.links}
        keyOf={({ from, to }) => JSON.stringify([from, to])}
        empty="No other region is known."
      />
    </section>
  );
}

export function ServersPanel({ region }: { region: SuperClusterRegion }): JSX.Element {
  const columns: Column<SuperClusterServer>[] = [
    { title: "Server", cell: ({ name }) => <PageLink path={[region.name, name]} /> },
    {
      title: "State",
      cell: (server) => (
        <>
          <Badge {...stateOf(server)} /> <bdi class="quiet">{server.why}</bdi>
        </>
      ),
    },
    { title: "nats-server", cell: ({ server_version }) => <Name text={server_version ?? NONE} of="plain" /> },
    { title: "Isthmus", cell: ({ version }) => <Name text={version ?? NONE} of="plain" /> },
    figure("Rate", ({ why, totals }) => (why === undefined ? rateText(totals) : NONE)),
    ...TOTALS,
  ];
  return (
    <section class="panel" aria-label="Servers">
      <h3>Servers</h3>
      <Table
        label="Servers"
        columns={columns}
        rows={region.servers}
        keyOf={({ name, address }) => JSON.stringify([name, address])}
        empty="No server of this region is known."
      />
    </section>
  );
}

const DELIVERIES: readonly Column<Delivery>[] = [
  { title: "To", cell: ({ to }) => <PageLink path={[to]} /> },
  {
    title: "Remote server",
    cell: ({ to_server }) => <Name text={to_server ?? "not connected"} of="plain" />,
  },
  ...DELIVERY,
];

export function DeliveriesPanel({ deliveries }: { deliveries: readonly Delivery[] }): JSX.Element {
  return (
    <section class="panel" aria-label="Deliveries">
      <h3>Deliveries</h3>
      <Table
        label="Deliveries"
        columns={DELIVERIES}
        rows={deliveries}
        keyOf={(delivery) => deliveries.indexOf(delivery)}
        empty="No connections use this tunnel now."
      />
    </section>
  );
}

/** Links to the page of a region, or of a server in it. */
export function PageLink({ path }: { path: readonly string[] }): JSX.Element {
  return (
    <a class="link-name" href={hrefOf("super-cluster", ...path)}>
      <Name text={path.at(-1)!} />
    </a>
  );
}
