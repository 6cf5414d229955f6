// The servers of other clusters: on the map, and at the other end of a link.

import type { JSX } from "preact";
import { count, duration, many, timeOf } from "../monitoring-api/format.ts";
import type { LinkSummary } from "../monitoring-api/links.ts";
import type { ListedServer, Serversz } from "../monitoring-api/shapes/servers.ts";
import { urlOf } from "./api.ts";
import { clock } from "./clock.ts";
import { clusterOf, softwareOf, softwareText, troubleText } from "./clusters.ts";
import { useAsked } from "./hooks.ts";
import { Name } from "./state.tsx";
import { type Column, Table } from "./table.tsx";

/** Maximum number of servers requested. */
const SERVERS_MAX = 500;
/** Maximum number of other clusters on the map. */
const CLUSTERS_MAX = 24;

export function useServers(): readonly ListedServer[] {
  return useAsked<Serversz>(urlOf("serversz", { limit: SERVERS_MAX })).answer?.servers ?? [];
}

/** Software and state of a cluster's servers in one line. */
export function ServersLine({ servers }: { servers: readonly ListedServer[] }): JSX.Element {
  const trouble = troubleText(servers);
  return (
    <span class="servers">
      <Name text={softwareText(servers)} of="plain" />
      {trouble !== "" && <span class="why">{trouble}</span>}
    </span>
  );
}

/** Clusters without a link to this server, by name. */
export function OtherClusters(props: {
  clusters: readonly (readonly [string, readonly ListedServer[]])[];
}): JSX.Element | null {
  const { clusters } = props;
  if (clusters.length === 0) return null;
  const hidden = clusters.length - CLUSTERS_MAX;
  return (
    <section class="panel" aria-label="Other clusters">
      <div class="bar">
        <h3>Other clusters</h3>
        <span class="quiet">behind these, as the system account knows them</span>
      </div>
      <ul class="clusters">
        {clusters.slice(0, CLUSTERS_MAX).map(([name, servers]) => (
          <li key={name}>
            <Name text={name} />
            <ServersLine servers={servers} />
          </li>
        ))}
      </ul>
      {hidden > 0 && <p class="quiet">and {many(hidden, "more cluster")}</p>}
    </section>
  );
}

/** The servers at the other end of a link. */
export function ServersPanel({ link, now }: { link: LinkSummary; now: number }): JSX.Element | null {
  const servers = useServers().filter((server) => clusterOf(server) === link.cluster);
  if (servers.length === 0) return null;
  return (
    <section class="panel" aria-label="Servers">
      <div class="bar">
        <h3>Servers</h3>
        <span class="quiet">as they describe themselves in the system account</span>
      </div>
      <Table label="Servers" columns={columnsAt(now)} rows={servers} keyOf={({ id }) => id} empty="" />
    </section>
  );
}

function columnsAt(now: number): Column<ListedServer>[] {
  const since = (text: string | undefined): string => {
    const at = timeOf(text);
    return duration(at === null ? null : Math.max(0, now - at));
  };
  return [
    { title: "Server", cell: ({ name }) => <Name text={name} /> },
    { title: "Cluster", cell: ({ cluster }) => <Name text={cluster} of="plain" /> },
    { title: "Software", cell: (server) => <bdi>{softwareOf(server)}</bdi> },
    {
      title: "State",
      cell: ({ state, last_heard }) =>
        state === "running" ? (
          state
        ) : (
          <span class="why">
            {state === "silent" ? `silent since ${clock(timeOf(last_heard), now)}` : state}
          </span>
        ),
    },
    { title: "Up", isFigure: true, cell: ({ start }) => since(start) },
    { title: "Clients", isFigure: true, cell: ({ connections }) => count(connections) },
  ];
}
