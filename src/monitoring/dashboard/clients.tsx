// A paged table of open and closed client connections, from /connz.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { bytes, count, duration, millisOf, timeOf } from "../api/format.ts";
import type { Client, Connz } from "../api/shapes/clients.ts";
import { urlOf } from "./api.ts";
import { clock } from "./clock.ts";
import { useDebounced, usePage, usePolled } from "./hooks.ts";
import { Name } from "./state.tsx";
import { Choice, type Column, Field, figure, Pager, Table } from "./table.tsx";

const LIMIT = 50;

type State = "open" | "closed";

export function ClientsPage(): JSX.Element {
  const [state, setState] = useState<State>("open");
  const [sort, setSort] = useState("cid");
  const [account, setAccount] = useState("");
  const [user, setUser] = useState("");
  const [subject, setSubject] = useState("");
  const page = usePage(LIMIT, state, sort, account, user, subject);
  const { offset } = page;
  const named = { acc: account, user, filter_subject: account === "" ? "" : subject };
  const { response, error } = usePolled<Connz>(
    useDebounced(urlOf("connz", { kind: "Client", state, sort, auth: true, limit: LIMIT, offset, ...named })),
  );
  const rows = response?.connections ?? [];
  const show = (chosen: State): void => {
    setState(chosen);
    setSort(chosen === "closed" ? "stop" : "cid");
  };
  return (
    <section class="panel" aria-label="Clients">
      <div class="bar">
        <h2>Clients</h2>
        <Choice label="State" value={state} choices={["open", "closed"]} onValue={show} />
        <Field label="Account" value={account} hint="full name" onValue={setAccount} />
        <Field label="User" value={user} hint="full name" onValue={setUser} />
        {account !== "" && (
          <Field label="Subscribed to" value={subject} hint="orders.eu" onValue={setSubject} />
        )}
        <Pager {...page} total={response?.total ?? 0} what="clients" />
      </div>
      {error !== "" && <p class="trouble">{error}</p>}
      <Table
        label="Clients"
        columns={columnsOf(state)}
        rows={rows}
        keyOf={({ cid }) => cid}
        sort={sort}
        onSort={setSort}
        empty={response === null ? "Loading …" : "No matching clients."}
      />
    </section>
  );
}

function nameOf({ name = "", ip, port }: Client): JSX.Element {
  return (
    <>
      <Name text={name} /> <span class="quiet below">{`${ip}:${port}`}</span>
    </>
  );
}

function userOf({ account = "$G", authorized_user: user }: Client): JSX.Element {
  return (
    <>
      {user !== undefined && <Name text={user} />} <Name text={account} of="plain below" />
    </>
  );
}

function columnsOf(state: State): Column<Client>[] {
  const now = Date.now();
  const end: Column<Client>[] = [
    figure("Ended", ({ stop }) => clock(timeOf(stop), now), "stop"),
    { title: "Reason", sort: "reason", cell: ({ reason }) => <bdi>{reason}</bdi> },
  ];
  const open: Column<Client>[] = [
    figure("Round trip", ({ rtt }) => duration(millisOf(rtt)), "rtt"),
    figure("Idle", ({ idle }) => duration(millisOf(idle) ?? 0), "idle"),
    figure("Pending", ({ pending_bytes }) => bytes(pending_bytes), "pending"),
  ];
  return [
    { title: "No.", sort: "cid", cell: ({ cid }) => cid },
    { title: "Client", cell: nameOf },
    { title: "User", cell: userOf },
    {
      title: "Library",
      cell: ({ lang = "", version = "" }) => <Name text={`${lang} ${version}`} of="plain" />,
    },
    ...(state === "closed" ? end : open),
    figure("Subscriptions", ({ subscriptions }) => count(subscriptions), "subs"),
    figure("Messages to", ({ out_msgs }) => count(out_msgs), "msgs_to"),
    figure("Messages from", ({ in_msgs }) => count(in_msgs), "msgs_from"),
    figure("Bytes to", ({ out_bytes }) => bytes(out_bytes), "bytes_to"),
    figure("Bytes from", ({ in_bytes }) => bytes(in_bytes), "bytes_from"),
  ];
}
