// Shows servers by name: our own region's in the centre of the map, and other regions' on their cards.

import type { JSX } from "preact";
import { namesServer } from "../../lib/region-name.ts";
import { duration, namesText, timeOf } from "../api/format.ts";
import type { LinkHealth } from "../api/links.ts";
import { roleText } from "../api/regions.ts";
import type { OwnRegion } from "../api/shapes/gatewayz.ts";
import type { KnownServer } from "../api/shapes/statusz.ts";
import type { Card } from "./cards.ts";
import type { LiveSnapshot } from "./live.ts";
import { boxesOf, holderNote, membersOf, type NamedServers, ownMembersOf } from "./members.ts";
import { LinkName, Name, StateIcon } from "./state.tsx";

const OWN_LABEL = "Servers of this region";

export function Centre({ snapshot }: { snapshot: LiveSnapshot }): JSX.Element {
  const { varz, status, region, now } = snapshot;
  const { name = "", servers = [] } = status.regions[0] ?? {};
  return (
    <div class="centre">
      <span class="card-head kind">
        {name !== "" ? "This region" : servers.length > 1 ? "This cluster" : "This server"}
      </span>
      <span class="card-name">
        <Name text={region?.name ?? (name || varz.cluster?.name || varz.server_name)} />
      </span>
      {region === undefined ? (
        <MemberList label={OWN_LABEL} members={ownMembersOf(status, now)} />
      ) : (
        <Pair region={region} snapshot={snapshot} />
      )}
    </div>
  );
}

/** The sidecars of our region, with their roles. */
function Pair({
  region,
  snapshot: { links, now },
}: {
  region: OwnRegion;
  snapshot: LiveSnapshot;
}): JSX.Element {
  const isOneMissing = links.some(({ kind, name }) => kind === "gateway" && name === region.name);
  const age = duration(Math.max(0, now - (timeOf(region.since) ?? now)));
  const named = region.servers.map((server) => ({
    name: server.name,
    state: iconOf(server),
    note: [server.link === "self" ? "this server" : "", roleText(server)].filter(Boolean).join(", "),
  }));
  return (
    <>
      <MemberList label={OWN_LABEL} members={{ named, rest: "" }} />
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

/** A region's servers, and the boxes that hold its connections. */
export function RegionServers({ card, status, now }: LiveSnapshot & { card: Card }): JSX.Element {
  const { name, kind, servers = [], report } = card;
  const noteOf = (server: KnownServer): string => {
    if (!namesServer(server.name)) return holderNote(server, status);
    if (report === undefined) return "";
    return server.name === report.active ? "active" : report.standbys > 0 ? "standby" : "";
  };
  const holders = (["outbound", "inbound"] as const).flatMap((way) => {
    const names = boxesOf(status).flatMap((box) => (box[way]?.includes(name) ? box.name : []));
    return kind === "gateway" && names.length > 0 ? `${way} at ${namesText(names, 6)}` : [];
  });
  return (
    <>
      <MemberList label={`Servers of ${name}`} members={membersOf(servers, now, noteOf)} />
      {holders.length > 0 && <bdi class="kind">{holders.join(" · ")}</bdi>}
    </>
  );
}

interface MemberListProps {
  readonly label: string;
  readonly members: NamedServers;
  /** The page that lists the servers that are not named. */
  readonly restHref?: string | undefined;
  /** Two columns. */
  readonly isDense?: boolean;
}

export function MemberList({
  label,
  members: { named, rest },
  restHref,
  isDense,
}: MemberListProps): JSX.Element {
  return (
    <>
      {named.length > 0 && (
        <ul class={isDense ? "members is-dense" : "members"} aria-label={label}>
          {named.map(({ name, state, note, link }, i) => (
            <li key={link ?? i} class={`member is-${state}`}>
              <StateIcon state={state} />
              {link === undefined ? <Name text={name} /> : <LinkName link={link} text={name} />}
              {note !== "" && <bdi class="role">{note}</bdi>}
            </li>
          ))}
        </ul>
      )}
      {rest !== "" && (
        <span class="more quiet">{restHref === undefined ? rest : <a href={restHref}>{rest}</a>}</span>
      )}
    </>
  );
}
