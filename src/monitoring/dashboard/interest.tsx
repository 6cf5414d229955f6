// The interest explorer: the subjects that the peer of a link has subscribed to, and who receives a message.

import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { type ExplanationLine, explanationOf } from "../api/explanation.ts";
import { modeMeaning } from "../api/format.ts";
import { busiestAccount, busiestOf, LINK_KINDS, type LinkSummary } from "../api/links.ts";
import type { Explainz } from "../api/shapes/explainz.ts";
import type { Gatewayz } from "../api/shapes/gatewayz.ts";
import type { Leafz } from "../api/shapes/leafz.ts";
import type { SubjectFields, SubscriptionDetail } from "../api/shapes/parts.ts";
import { urlOf } from "./api.ts";
import { useDebounced, useFirst, useLive, usePage, usePolled } from "./hooks.ts";
import { Name } from "./state.tsx";
import { Choice, type Column, Field, Pager, Table } from "./table.tsx";

const LIMIT = 100;

type Subject = Pick<SubscriptionDetail, "subject" | "qgroup">;

const COLUMNS: readonly Column<Subject>[] = [
  { title: "Subject", cell: ({ subject }) => <Name text={subject} of="subject" /> },
  { title: "Queue group", cell: ({ qgroup }) => (qgroup === undefined ? "" : <Name text={qgroup} />) },
];

export function InterestPage(): JSX.Element {
  const { snapshot } = useLive();
  // Routes are left out, because /routez cannot page its subjects.
  const links = (snapshot?.links ?? []).filter(
    ({ kind, state }) => kind !== "route" && (state === "up" || state === "oneway"),
  );
  const [chosen, setChosen] = useState("");
  const [entered, setAccount] = useState<string | null>(null);
  const busiest = useFirst(busiestOf(links)?.key ?? null);
  const link = links.find(({ key }) => key === (chosen || busiest)) ?? links[0];
  const suggested = useBusiestAccount(link?.kind === "gateway" ? link.name : null);
  const account = entered ?? suggested;
  return (
    <>
      <section class="panel" aria-label="Interest">
        <h2>Interest</h2>
        {link === undefined ? (
          <p class="empty">No link is connected.</p>
        ) : (
          <Explorer links={links} link={link} account={account} onLink={setChosen} onAccount={setAccount} />
        )}
      </section>
      <ExplainPanel account={(link?.kind === "gateway" ? account : link?.account) ?? "$G"} />
    </>
  );
}

/** The page for a tunnel, which stores no interest: only the explain form. */
export function ExplainPage(): JSX.Element {
  const links = useLive().snapshot?.links ?? [];
  const gateway = useFirst((busiestOf(links) ?? links[0])?.name ?? null);
  const [entered, setAccount] = useState<string | null>(null);
  const suggested = useBusiestAccount(gateway);
  const account = entered ?? suggested ?? "";
  return (
    <ExplainPanel account={account}>
      <AccountField gateway={gateway ?? ""} account={account} onAccount={setAccount} />
    </ExplainPanel>
  );
}

/** Returns the account with the most messages to this gateway; null until it is known. */
function useBusiestAccount(gateway: string | null): string | null {
  const { snapshot } = useLive();
  const busiest = { gw_name: gateway ?? "", accs: true, limit: 2, sort: "messages" };
  const { response } = usePolled<Gatewayz>(gateway === null ? null : urlOf("gatewayz", busiest), 30_000);
  const isKnown = gateway !== null && response !== null && snapshot !== null;
  return useFirst(
    isKnown ? busiestAccount(response, gateway, snapshot.varz.system_account) : null,
    gateway ?? "",
  );
}

interface ExplorerProps {
  readonly links: readonly LinkSummary[];
  readonly link: LinkSummary;
  /** null until the account is known. */
  readonly account: string | null;
  onLink(key: string): void;
  onAccount(name: string): void;
}

function Explorer({ links, link, account, onLink, onAccount }: ExplorerProps): JSX.Element {
  const [subject, setSubject] = useState("");
  const page = usePage(LIMIT, link.key, account, subject);
  const { offset } = page;
  const paging = { subs_limit: LIMIT, subs_offset: offset, subs_filter: subject.trim() };
  const isGateway = link.kind === "gateway";
  const url = !isGateway
    ? urlOf("leafz", { id: link.id, subs: true, limit: 1, ...paging })
    : account === null
      ? null
      : urlOf("gatewayz", { gw_name: link.name, acc_name: account, subs: "detail", ...paging });
  const { response, error } = usePolled<Gatewayz | Leafz>(useDebounced(url));
  const listed = response === null ? {} : listedIn(response, link.name);
  const { subscriptions_list: names = [], subscriptions_list_detail: details, mode } = listed;
  const subjects = details ?? names.map((name): Subject => ({ subject: name }));
  return (
    <>
      <div class="bar">
        <Choice
          label="Region or leaf node"
          value={link.key}
          choices={links.map(({ key, name, kind }) => [key, `${name.slice(0, 60)} · ${LINK_KINDS[kind]}`])}
          onValue={onLink}
        />
        {isGateway && <AccountField gateway={link.name} account={account ?? ""} onAccount={onAccount} />}
        <Field label="Subject" value={subject} hint="orders.eu.1" onValue={setSubject} />
        <Pager {...page} total={listed.subscriptions_total ?? subjects.length} what="subjects" />
      </div>
      {error !== "" && <p class="trouble">{error}</p>}
      {listed.subscriptions_truncated === true && (
        <p class="quiet">Too many subscriptions to search them all: enter a more specific subject.</p>
      )}
      {mode !== undefined && (
        <p class="quiet">
          Mode <strong>{mode}</strong>: {modeMeaning(mode)}.
        </p>
      )}
      <Table
        label="Subjects"
        columns={COLUMNS}
        rows={subjects}
        keyOf={({ subject: name, qgroup = "" }) => `${name} ${qgroup}`}
        empty={response === null ? "Loading …" : "No matching interest."}
      />
    </>
  );
}

/** Suggests accounts that are known on the link. */
function AccountField(props: {
  gateway: string;
  account: string;
  onAccount(name: string): void;
}): JSX.Element {
  const { gateway, account, onAccount } = props;
  const filter = useDebounced(account);
  const { response } = usePolled<Gatewayz>(
    urlOf("gatewayz", { gw_name: gateway, accs: true, limit: 20, filter, sort: "name" }),
    30_000,
  );
  const names = response?.outbound_gateways?.[gateway]?.accounts?.map(({ name }) => name) ?? [];
  return (
    <>
      <Field
        label="Account"
        value={account}
        list="accounts"
        onValue={onAccount}
        // Pin the current value on focus, so that a later suggestion does not replace it while the user
        // types.
        onFocus={() => onAccount(account)}
      />
      <datalist id="accounts">
        {names.map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
    </>
  );
}

/** Returns the leaf node, or the gateway's account, whose subjects the response lists. A leaf node has no
 *  interest mode, because it always sends all its interest. */
function listedIn(response: Gatewayz | Leafz, gateway: string): SubjectFields & { readonly mode?: string } {
  return ("leafs" in response ? response.leafs : response.outbound_gateways?.[gateway]?.accounts)?.[0] ?? {};
}

/** A form that uses /explainz to show who would receive a message. `children` are additional form fields. */
function ExplainPanel(props: { account: string; children?: ComponentChildren }): JSX.Element {
  const { account, children } = props;
  const [subject, setSubject] = useState("");
  const [url, setUrl] = useState<string | null>(null);
  const { response, error } = usePolled<Explainz>(url);
  const submit = (event: Event): void => {
    event.preventDefault();
    setUrl(subject.trim() === "" ? null : urlOf("explainz", { acc: account, subject: subject.trim() }));
  };
  return (
    <section class="panel" aria-label="Explain">
      <h2>Who receives a message?</h2>
      <form class="bar" onSubmit={submit}>
        {children}
        <Field
          label={`Subject in account ${account}`}
          value={subject}
          hint="orders.eu.1"
          onValue={setSubject}
        />
        <button type="submit">Explain</button>
      </form>
      {error !== "" && <p class="trouble">{error}</p>}
      {response !== null && <Lines lines={[explanationOf(response)]} />}
    </section>
  );
}

function Lines({ lines }: { lines: readonly ExplanationLine[] }): JSX.Element {
  return (
    <ul class="explanation">
      {lines.map(({ text, below }, i) => (
        <li key={i}>
          <bdi>{text}</bdi>
          {below !== undefined && <Lines lines={below} />}
        </li>
      ))}
    </ul>
  );
}
