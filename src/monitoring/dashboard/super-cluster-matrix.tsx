// Shows a super-cluster with many regions as a matrix. Each row is a sending region with its servers, and
// each column is a receiving region.

import type { JSX } from "preact";
import { duration } from "../api/format.ts";
import type { SuperClusterLink, SuperClusterRegion, Superclusterz } from "../api/shapes/superclusterz.ts";
import { deliveryText } from "../api/status.ts";
import { hrefOf } from "./hooks.ts";
import { Name, type ShownState, StateIcon } from "./state.tsx";
import { PageLink } from "./super-cluster-tables.tsx";
import { DELIVERY_ICONS, linkRateText, ownStateOf } from "./super-cluster-texts.ts";

const LEGEND: readonly (readonly [ShownState, string])[] = [
  ["up", "in time, or has a tunnel"],
  ["degraded", "late, or in bypass"],
  ["down", "stopped"],
  ["missing", "missing"],
  ["off", "no tunnel, or unknown"],
];

export function Matrix({ superCluster: { regions, links } }: { superCluster: Superclusterz }): JSX.Element {
  const bySource = Map.groupBy(links, ({ from }) => from);
  return (
    <section class="panel matrix" aria-label="Links">
      <div class="table">
        <table aria-label="Links from the region of each row to the region of each column">
          <thead>
            <tr>
              <th scope="col">From ↓ to →</th>
              {regions.map(({ name }) => (
                <th key={name} scope="col">
                  <Name text={name} />
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {regions.map((region) => (
              <tr key={region.name}>
                <th scope="row">
                  <PageLink path={[region.name]} />
                  <ServerIcons region={region} />
                </th>
                {regions.map(({ name }) => (
                  <Cell key={name} link={bySource.get(region.name)?.find(({ to }) => to === name)} />
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      <p class="key quiet">
        {LEGEND.map(([icon, text]) => (
          <span key={icon}>
            <StateIcon state={icon} />
            {text}
          </span>
        ))}
        <span>
          Each link shows its delay, the hop at fault, and its rate; ≥ if some servers are not counted.
        </span>
      </p>
    </section>
  );
}

function Cell({ link }: { link: SuperClusterLink | undefined }): JSX.Element {
  if (link === undefined) return <td />;
  const { from, to, state, hop } = link;
  const icon = DELIVERY_ICONS[state];
  return (
    <td class={`cell is-${icon}`} data-label={to}>
      <a href={hrefOf("super-cluster", from)} title={`${from} to ${to}: ${deliveryText(link)}`}>
        <strong>
          <StateIcon state={icon} />
          {delayText(link)}
        </strong>
        {hop !== undefined && <span class="hop">{hop}</span>}
        <span>{linkRateText(link)}</span>
      </a>
    </td>
  );
}

/** Returns the delay if messages are arriving and it is known, and otherwise the state. */
export function delayText({ state, delay_ms }: SuperClusterLink): string {
  return delay_ms === undefined || state === "stopped" ? state : duration(delay_ms);
}

/** Shows one icon for each server, as a link to that server's page. */
export function ServerIcons({ region }: { region: SuperClusterRegion }): JSX.Element {
  return (
    <span class="server-icons">
      {region.servers.map((server, i) => {
        const { icon, text } = ownStateOf(server);
        const title = `${server.name}: ${text}`;
        return (
          <a
            key={i}
            href={hrefOf("super-cluster", region.name, server.name)}
            title={title}
            aria-label={title}
          >
            <StateIcon state={icon} />
          </a>
        );
      })}
    </span>
  );
}
