// The page of a single link: state, details, charts and accounts.

import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { bytes, count, duration, many, millisOf } from "../api/format.ts";
import { busiestOf, facts, LINK_KINDS, LINK_STATES, type LinkSummary } from "../api/links.ts";
import type { TunneledConnection } from "../api/shapes/gatewayz.ts";
import type { TrafficClassDrop, TrafficClassFields } from "../api/shapes/parts.ts";
import { AccountsPanel } from "./accounts.tsx";
import { clock } from "./clock.ts";
import { HistoryCharts } from "./history.tsx";
import { hrefOf, useFirst, useLive } from "./hooks.ts";
import { Name, StateBadge } from "./state.tsx";
import { Choice, type Column, figure, Table } from "./table.tsx";

export function LinksPage({ path: [wanted = ""] }: { path: readonly string[] }): JSX.Element {
  const live = useLive();
  const leaf = /^leaf:(\d+)$/.exec(wanted)?.[1];
  useEffect(() => {
    live.follow(leaf === undefined ? null : Number(leaf));
    return () => live.follow(null);
  }, [live, leaf]);
  const { snapshot } = live;
  const busiest = useFirst(busiestOf(snapshot?.links ?? [])?.key ?? null);
  if (snapshot === null) return <p class="empty">Loading …</p>;
  const { links, now } = snapshot;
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
      <TrafficClassesPanel {...link.trafficClasses} />
      {link.account !== "" && (
        <p class="unknown quiet">
          The charts add up all connections to <bdi>{link.cluster}</bdi>.
        </p>
      )}
      <HistoryCharts name={link.series} />
      {link.kind === "gateway" && (
        <AccountsPanel gateway={link.name} isTunnel={link.tunneled !== undefined} now={now} />
      )}
    </>
  );
}

function factsOf(link: LinkSummary, now: number): (readonly [string, string])[] {
  const { since, nextAttempt, state } = link;
  const dropped = link.trafficClasses?.traffic_class_drops?.length ? ", dropped ones included" : "";
  const isUp = state === "up" || state === "oneway";
  const hasSuppressed = link.kind === "gateway" && link.tunneled === undefined;
  const common = facts({
    "Round trip": duration(link.rttMillis),
    Sent: `${many(link.out.messages, "message")}, ${bytes(link.out.bytes)}${dropped}`,
    Received: `${many(link.in.messages, "message")}, ${bytes(link.in.bytes)}`,
    [isUp ? "Since" : "Down since"]:
      since === null ? "" : `${clock(since, now)} (${duration(Math.max(0, now - since))})`,
    "Next attempt": nextAttempt === null ? "" : clock(nextAttempt, now),
    Reconnects: String(link.reconnects),
    Pending: bytes(link.pendingBytes),
    Suppressed: hasSuppressed ? many(link.suppressed, "message") : "",
  });
  return [...common, ...link.facts];
}

const TUNNELED: readonly Column<TunneledConnection>[] = [
  { title: "From", cell: ({ from }) => <Name text={from} /> },
  { title: "To", cell: ({ to }) => <Name text={to} /> },
  { title: "State", cell: ({ state }) => state },
  figure("Round trip", ({ connection }) => duration(millisOf(connection.rtt))),
  figure("Messages", ({ connection }) => count(connection.in_msgs + connection.out_msgs)),
  figure("Pending", ({ connection }) => bytes(connection.pending_bytes)),
  figure("Dropped", ({ connection }) => count(connection.dropped)),
];

/** Lists the nats-servers' connections that pass through this tunnel on one link. */
function TunneledPanel({ connections }: { connections: readonly TunneledConnection[] }): JSX.Element {
  return (
    <section class="panel" aria-label="Connections">
      <div class="bar">
        <h3>Connections</h3>
        <span class="quiet">of nats-servers, through this tunnel</span>
      </div>
      <Table
        label="Connections of nats-servers"
        columns={TUNNELED}
        rows={connections}
        keyOf={({ connection }) => String(connection.cid)}
        empty="No connections use this tunnel now."
      />
    </section>
  );
}

/** Maximum number of rows of dropped messages, the largest first. */
const DROPS_SHOWN = 20;

const TRAFFIC_CLASSES: readonly Column<NonNullable<TrafficClassFields["traffic_classes"]>[number]>[] = [
  { title: "Class", cell: ({ name }) => <Name text={name} /> },
  figure("Priority", ({ priority }) => String(priority)),
  figure("Queued messages", ({ pending_msgs }) => count(pending_msgs)),
  figure("Queued bytes", ({ pending_bytes }) => bytes(pending_bytes)),
  figure("Oldest", ({ pending_msgs, pending_age_ms }) =>
    duration(pending_msgs === 0 ? null : pending_age_ms),
  ),
];

const CAUSES: Readonly<Record<TrafficClassDrop["cause"], string>> = {
  max_age: "waited longer than max_age",
  max_pending: "exceeded max_pending or max_backlog",
  closed: "the connection ended",
  unconfirmed: "sent but unconfirmed, so they may have arrived",
};

const DROPS: readonly Column<TrafficClassDrop>[] = [
  { title: "Account", cell: ({ account }) => <Name text={account} /> },
  { title: "Class", cell: ({ traffic_class: trafficClass }) => <Name text={trafficClass} /> },
  { title: "Why", cell: ({ cause }) => CAUSES[cause] },
  figure("Dropped messages", ({ msgs }) => count(msgs)),
  figure("Dropped bytes", (drop) => bytes(drop.bytes)),
];

/** Shows what is queued in each traffic class of a slow link, and which messages were dropped and why. */
function TrafficClassesPanel({
  traffic_classes: trafficClasses = [],
  traffic_class_drops: drops = [],
}: TrafficClassFields): JSX.Element | null {
  if (trafficClasses.length === 0 && drops.length === 0) return null;
  return (
    <section class="panel" aria-label="Traffic classes">
      <div class="bar">
        <h3>Traffic classes</h3>
        <span class="quiet">messages queued for this link</span>
      </div>
      <Table
        label="Traffic classes"
        columns={TRAFFIC_CLASSES}
        rows={trafficClasses.toSorted((a, b) => b.priority - a.priority)}
        keyOf={({ name }) => name}
        empty="The link has no connection now."
      />
      <h3>Dropped messages</h3>
      <Table
        label="Dropped messages"
        columns={DROPS}
        rows={drops.slice(0, DROPS_SHOWN)}
        empty="The traffic classes have dropped nothing since the start."
        keyOf={({ account, traffic_class: trafficClass, cause }) => `${account} ${trafficClass} ${cause}`}
      />
      {drops.length > DROPS_SHOWN && <p class="quiet">and {many(drops.length - DROPS_SHOWN, "more row")}</p>}
    </section>
  );
}
