// The page of a single link: state, details, charts and accounts.

import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { bytes, duration, many } from "../monitoring-api/format.ts";
import { busiestOf, LINK_KINDS, LINK_STATES, type LinkSummary } from "../monitoring-api/links.ts";
import { AccountsPanel } from "./accounts.tsx";
import { clock } from "./clock.ts";
import { HistoryCharts } from "./history.tsx";
import { hrefOf, useFirst, useLive } from "./hooks.ts";
import { LanesPanel } from "./lanes.tsx";
import { seriesKey } from "./rates.ts";
import { Name, StateBadge } from "./state.tsx";
import { Choice } from "./table.tsx";
import { TunneledPanel } from "./tunnel.tsx";

export function LinksPage({ path: [wanted = ""] }: { path: readonly string[] }): JSX.Element {
  const live = useLive();
  const leaf = /^leaf:(\d+)$/.exec(wanted)?.[1];
  useEffect(() => {
    live.follow(leaf === undefined ? null : Number(leaf));
    return () => live.follow(null);
  }, [live, leaf]);
  const { picture } = live;
  const busiest = useFirst(busiestOf(picture?.links ?? [])?.key ?? null);
  if (picture === null) return <p class="empty">Loading …</p>;
  const { links, now } = picture;
  const link = links.find(({ key }) => key === (wanted || busiest)) ?? (wanted === "" ? links[0] : undefined);
  return (
    <>
      <h2 class="visually-hidden">Links</h2>
      <Picker links={links} shown={link?.key ?? wanted} />
      {link === undefined ? (
        <p class="empty">
          {wanted === ""
            ? "No links."
            : "This link was closed. After a reconnect it is listed as a new link."}
        </p>
      ) : (
        <LinkView key={link.key} link={link} now={now} />
      )}
    </>
  );
}

function Picker({ links, shown }: { links: readonly LinkSummary[]; shown: string }): JSX.Element {
  const choices = links.map((link): [string, string] => {
    const parts = [
      link.name.slice(0, 60),
      link.account.slice(0, 60),
      LINK_KINDS[link.kind],
      LINK_STATES[link.state],
    ];
    return [link.key, parts.filter((part) => part !== "").join(" · ")];
  });
  const known = choices.some(([key]) => key === shown)
    ? choices
    : [[shown, "(gone)"] as [string, string], ...choices];
  return (
    <div class="bar">
      <Choice
        label="Link"
        value={shown}
        choices={known}
        onValue={(key) => {
          location.hash = hrefOf("links", key);
        }}
      />
    </div>
  );
}

function LinkView({ link, now }: { link: LinkSummary; now: number }): JSX.Element {
  return (
    <>
      <section class={`panel link is-${link.state}`} aria-label="State">
        <div class="link-head">
          <h3>
            <Name text={link.name} />
          </h3>
          <StateBadge state={link.state} />
          <span class="quiet">{LINK_KINDS[link.kind]}</span>
          {link.kind === "gateway" && <a href={hrefOf("traffic", link.cluster)}>Traffic by subject</a>}
        </div>
        {link.why !== "" && <p class="why">{link.why}</p>}
        <dl class="facts">
          {factsOf(link, now).map(([label, text]) => (
            <div key={label}>
              <dt>{label}</dt>
              <dd>
                <bdi>{text}</bdi>
              </dd>
            </div>
          ))}
        </dl>
      </section>
      {link.tunneled !== undefined && <TunneledPanel connections={link.tunneled} />}
      <LanesPanel {...link.lanes} />
      {link.account !== "" && (
        <p class="unknown quiet">
          The charts add up all connections to <bdi>{link.cluster}</bdi>.
        </p>
      )}
      <HistoryCharts name={seriesKey(link)} />
      {link.kind === "gateway" && (
        <AccountsPanel gateway={link.name} isTunnel={link.tunneled !== undefined} now={now} />
      )}
    </>
  );
}

function factsOf(link: LinkSummary, now: number): (readonly [string, string])[] {
  const { since, nextAttempt, state } = link;
  const isLossy = (link.lanes?.lane_drops ?? []).length > 0;
  const isUp = state === "up" || state === "oneway";
  return [
    ["Round trip", duration(link.rttMillis)],
    [
      "Sent",
      `${many(link.out.messages, "message")}, ${bytes(link.out.bytes)}${isLossy ? ", dropped ones included" : ""}`,
    ],
    ["Received", `${many(link.in.messages, "message")}, ${bytes(link.in.bytes)}`],
    ...(since === null
      ? []
      : [
          [
            isUp ? "Since" : "Down since",
            `${clock(since, now)} (${duration(Math.max(0, now - since))})`,
          ] as const,
        ]),
    ...(nextAttempt === null ? [] : [["Next attempt", clock(nextAttempt, now)] as const]),
    ["Reconnects", String(link.reconnects)],
    ["Pending", bytes(link.pendingBytes)],
    ...(link.kind === "gateway" && link.tunneled === undefined
      ? [["Suppressed", many(link.suppressed, "message")] as const]
      : []),
    ...link.facts,
  ];
}
