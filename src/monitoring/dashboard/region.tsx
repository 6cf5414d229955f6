// Shows a region's servers: our own region's in the centre of the map, and other regions' on their cards.

import type { JSX } from "preact";
import { duration, many, timeOf } from "../api/format.ts";
import { LINK_STATES, type LinkHealth, type LinkSummary } from "../api/links.ts";
import { roleText } from "../api/regions.ts";
import type { OwnRegion } from "../api/shapes/gatewayz.ts";
import type { RegionReport } from "../api/shapes/statusz.ts";
import type { LiveSnapshot } from "./live.ts";
import { Name, StateIcon } from "./state.tsx";

export function Centre({ snapshot: { varz, region, links, now } }: { snapshot: LiveSnapshot }): JSX.Element {
  return (
    <div class="centre">
      <span class="kind">{region === undefined ? "This server" : "This region"}</span>
      <Name text={region?.name ?? varz.gateway?.name ?? varz.server_name} />
      {region === undefined ? (
        <span class="quiet">
          {many(varz.connections, "client")} · {many(varz.subscriptions, "subscription")}
        </span>
      ) : (
        <OwnServers region={region} links={links} now={now} />
      )}
    </div>
  );
}

function OwnServers(props: { region: OwnRegion; links: readonly LinkSummary[]; now: number }): JSX.Element {
  const { region, links, now } = props;
  const isOneMissing = links.some(({ kind, name }) => kind === "gateway" && name === region.name);
  const age = duration(Math.max(0, now - (timeOf(region.since) ?? now)));
  return (
    <>
      <ul class="members" aria-label="Servers of this region">
        {region.servers.map((server) => (
          <li key={server.name} class="member">
            <StateIcon state={iconOf(server)} />
            <Name text={server.name} />
            {server.link === "self" && <span class="quiet">this server</span>}
            <bdi class="role">{roleText(server)}</bdi>
          </li>
        ))}
      </ul>
      {isOneMissing && <span class="why">A listed server has not answered yet</span>}
      <span class="kind">
        {region.active === "" ? "No server is active" : `Last change ${age} ago: ${region.reason}`}
      </span>
    </>
  );
}

function iconOf({ role, link }: OwnRegion["servers"][number]): LinkHealth {
  if (link === "down") return "down";
  return role === "active" ? "up" : role === "standby" ? "standby" : "connecting";
}

/**
 * Lists the servers of another region. Shows nothing if the region is a single gateway without server names.
 */
export function RegionServers(props: {
  links: readonly LinkSummary[];
  report: RegionReport | undefined;
}): JSX.Element | null {
  const { links, report } = props;
  const connectedText = (name: string): string =>
    name === report?.active ? "active" : (report?.standbys ?? 0) > 0 ? "standby" : "connected";
  if (links.every(({ name, cluster }) => name === cluster)) return null;
  return (
    <span class="members">
      {links
        .toSorted((a, b) => (a.name < b.name ? -1 : 1))
        .map(({ key, name, cluster, state, why }) => (
          <span key={key} class="member" title={why}>
            <StateIcon state={state} />
            <Name text={name === cluster ? "not seen yet" : name} />
            <span class="role">
              {state === "up" ? connectedText(name) : LINK_STATES[state].toLowerCase()}
            </span>
          </span>
        ))}
    </span>
  );
}
