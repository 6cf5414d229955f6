// The leaf nodes page: the missing edge servers, all configured remotes, and a paged table of connected leaf
// nodes.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { bytes, count, duration, millisOf, timeOf } from "../api/format.ts";
import { compressionText, type LinkSummary, nameOr, remoteLink } from "../api/links.ts";
import type { Leaf, Leafz } from "../api/shapes/leafz.ts";
import type { KnownServer } from "../api/shapes/statusz.ts";
import { urlOf } from "./api.ts";
import { clock } from "./clock.ts";
import { useDebounced, useIsCluster, useLive, usePage, usePolled } from "./hooks.ts";
import { Badge, LinkName, Name, StateBadge } from "./state.tsx";
import { type Column, Field, figure, Pager, Table } from "./table.tsx";

const LIMIT = 50;

const COLUMNS: readonly Column<Leaf>[] = [
  {
    title: "Name",
    sort: "name",
    cell: ({ id, remote, name, ip }) => (
      <LinkName link={remote === undefined ? `leaf:${id}` : `remote:${remote}`} text={nameOr(name, ip)} />
    ),
  },
  { title: "Account", sort: "account", cell: ({ account }) => <Name text={account} /> },
  {
    title: "Role",
    cell: ({ is_spoke, solicited }) => `${is_spoke ? "hub" : "spoke"}, ${solicited ? "dialled" : "accepted"}`,
  },
  figure("Round trip", ({ rtt }) => duration(millisOf(rtt)), "rtt"),
  figure("Interest", ({ subscriptions }) => count(subscriptions), "subs"),
  figure("Messages out", ({ out_msgs }) => count(out_msgs), "msgs_to"),
  figure("Messages in", ({ in_msgs }) => count(in_msgs), "msgs_from"),
  figure("Bytes out", ({ out_bytes }) => bytes(out_bytes), "bytes_to"),
  figure("Bytes in", ({ in_bytes }) => bytes(in_bytes), "bytes_from"),
  figure("Pending", ({ pending_bytes }) => bytes(pending_bytes), "pending"),
  figure("Dropped since connected", ({ dropped }) => count(dropped)),
  { title: "Compression", cell: compressionText },
];

const REMOTE_COLUMNS: readonly Column<LinkSummary>[] = [
  { title: "Name", cell: ({ key, name }) => <LinkName link={key} text={name} /> },
  { title: "Account", cell: ({ account }) => <Name text={account} /> },
  { title: "State", cell: ({ state }) => <StateBadge state={state} /> },
  { title: "Since", cell: ({ since }) => clock(since, Date.now()) },
  { title: "Reason", cell: ({ why }) => <bdi>{why}</bdi> },
  figure("Reconnects", ({ reconnects }) => count(reconnects)),
];

const ABSENT_COLUMNS: readonly Column<KnownServer>[] = [
  { title: "Name", cell: ({ name }) => <Name text={name} /> },
  { title: "Account", cell: ({ account = "" }) => <Name text={account} /> },
  { title: "Host", cell: ({ host }) => <bdi>{host}</bdi> },
  { title: "State", cell: ({ state }) => <Badge icon="down" text={state} /> },
  { title: "Since", cell: ({ since }) => clock(timeOf(since), Date.now()) },
];

const ABSENT_LIMIT = 10;

function AbsentEdges(): JSX.Element | null {
  const { absent = 0, absent_servers: servers = [] } = useLive().snapshot?.status.edges ?? {};
  const page = usePage(ABSENT_LIMIT, servers.length);
  const isCluster = useIsCluster();
  if (absent === 0) return null;
  return (
    <section class="panel" aria-label="Missing edge servers">
      <div class="bar">
        <h2>Missing edge servers{isCluster && " of all boxes"}</h2>
        <Pager {...page} total={servers.length} what={absent > servers.length ? "most recent" : "servers"} />
      </div>
      <Table
        label="Missing edge servers"
        columns={ABSENT_COLUMNS}
        rows={servers.slice(page.offset, page.offset + page.limit)}
        keyOf={({ name, account, host }) => `${name} ${account} ${host}`}
        empty=""
      />
    </section>
  );
}

export function LeafsPage({ path: [cluster = ""] }: { path: readonly string[] }): JSX.Element {
  const [filter, setFilter] = useState(cluster);
  const [sort, setSort] = useState("name");
  const page = usePage(LIMIT, filter, sort);
  const { offset } = page;
  const debounced = useDebounced(filter);
  const polled = usePolled<Leafz>(urlOf("leafz", { limit: LIMIT, offset, sort, filter: debounced }));
  const { response } = polled;
  const remotes = (response?.remotes ?? []).map((remote) => remoteLink(remote, undefined));
  return (
    <>
      <AbsentEdges />
      {remotes.length > 0 && (
        <section class="panel" aria-label="Remotes">
          <h2>Configured hubs</h2>
          <Table label="Remotes" columns={REMOTE_COLUMNS} rows={remotes} keyOf={({ key }) => key} empty="" />
        </section>
      )}
      <section class="panel" aria-label="Leaf nodes">
        <div class="bar">
          <h2>Leaf nodes</h2>
          <Field label="Filter" value={filter} hint="part of name, cluster or account" onValue={setFilter} />
          <Pager {...page} total={response?.total ?? 0} what="leaf nodes" />
        </div>
        {polled.error !== "" && <p class="trouble">{polled.error}</p>}
        <Table
          label="Leaf nodes"
          columns={COLUMNS}
          rows={response?.leafs ?? []}
          keyOf={({ id }) => id}
          sort={sort}
          onSort={setSort}
          empty={response === null ? "Loading …" : "No matching leaf nodes."}
        />
      </section>
    </>
  );
}
