// Turns the response of /explainz into text, for `isthmus explain` and the dashboard.

import { regionOf } from "../../lib/region-name.ts";
import type {
  BlockingImport,
  ExplainedQueue,
  ExplainedReceiver,
  ExplainedRegion,
  ExplainedSubject,
  Explainz,
} from "./shapes/explainz.ts";
import type { Problem } from "./shapes/servers.ts";

export interface ExplanationLine {
  readonly text: string;
  /** The same content as cells of a table row, for a terminal; absent for a heading or a remark. */
  readonly cells?: readonly string[];
  readonly below?: readonly ExplanationLine[];
}

/** A heading that names the message, with its receivers below it. */
export function explanationOf(found: Explainz): ExplanationLine {
  const { account, subject, standby_of: active, reply, receivers, bytes } = found;
  const prefixText = reply?.mapped ? "gets a routed reply prefix on gateways" : "gets no routed reply prefix";
  const total = `${receivers} ${receivers === 1 ? "line" : "lines"}, ${bytes} bytes on the wire`;
  return {
    text: `${subject} in account ${account}, from ${senderText(found)}`,
    below: [
      ...(found.problems ?? []).map(problemLine),
      ...remark(active && `this server is a standby: ask ${active}, which forwards the messages`),
      ...remark(reply && `reply ${reply.subject} ${prefixText}: ${reply.why}`),
      ...remark(reply?.tagged && `it gets a tag for the allow list of ${reply.tagged.join(", ")}`),
      ...(found.blocked_by ?? []).map(importLine),
      ...receiverLines(found),
      ...remark(found.passed_from === undefined ? total : undefined),
    ],
  };
}

function problemLine({ kind, notice, reason }: Problem): ExplanationLine {
  const effect =
    kind === "account down" ? "the link to the cluster is down, so its subscribers are missing: " : "";
  return { text: `${notice ? "notice" : "problem"} (${kind}): ${effect}${reason}` };
}

function importLine({ type, account, subject }: BlockingImport): ExplanationLine {
  const effect =
    type === "stream"
      ? "this account's messages on it do not leave the region"
      : "this account's messages on it do not enter the region";
  const fact = `the cluster imports the ${type} "${subject}" from account ${account}`;
  return { text: `${fact}: ${effect}; they cross only in that account` };
}

function senderText({ from, leaf }: Explainz): string {
  if (leaf !== undefined) return `leaf node ${leaf}, whose cluster does not get it back`;
  return from === "leaf" ? "a leaf node" : `a ${from}`;
}

function receiverLines(of: ExplainedSubject): ExplanationLine[] {
  const { mapping, queues = [], services = [] } = of;
  if (of.ends !== undefined) return remark(of.ends);
  if (mapping !== undefined) {
    return mapping.to.map((each) => ({
      text: `mapped by ${mapping.by} to ${each.subject} (${each.percent} %)`,
      below: receiverLines(each),
    }));
  }
  const rules = new Map(of.denied?.map(({ name, rule }) => [`${regionOf(name)} ${rule}`, { name, rule }]));
  const denied = [...rules.values()].map(({ name, rule }) =>
    row([regionOf(name), `denied by rule: ${rule}`]),
  );
  const regions = Map.groupBy(of.gateways ?? [], ({ name }) => regionOf(name));
  const lines = [
    ...group("not accepted from regions", denied),
    ...remark(of.passed_from && `passed to the cluster from ${of.passed_from.join(", ")}`),
    ...group("clients", of.clients?.map(receiverRow), of.clients_total),
    ...queues.map(queueLine),
    ...group("leaf nodes", of.leafs?.map(receiverRow)),
    ...group("servers of this cluster", of.routes?.map(receiverRow)),
    ...group(
      "regions",
      [...regions].map(([name, gateways]) => regionRow(name, gateways)),
    ),
    ...group("clients in other accounts", of.imported_clients?.map(receiverRow)),
    ...group("leaf nodes in other accounts", of.imported_leafs?.map(receiverRow)),
    ...services.map((service) => ({
      text: `service in account ${service.account}, imported as ${service.by}, subject ${service.subject}`,
      below: receiverLines(service),
    })),
    ...remark(of.answers),
  ];
  return lines.length === 0 ? remark("no interest") : lines;
}

function group(what: string, rows: readonly ExplanationLine[] = [], total = rows.length): ExplanationLine[] {
  if (total === 0) return [];
  const more = total > rows.length ? remark(`and ${total - rows.length} more`) : [];
  return [{ text: `${what} (${total})`, below: [...rows, ...more] }];
}

function queueLine(of: ExplainedQueue): ExplanationLine {
  const { queue, members = [], members_total: clients = 0, routes = [], leafs = [], chosen, bytes } = of;
  return {
    text: `group ${queue} (${clients + routes.length + leafs.length}): ${chosen}, ${sizeText(bytes)}`,
    below: [...members, ...routes, ...leafs].map(receiverRow),
  };
}

function receiverRow(receiver: ExplainedReceiver): ExplanationLine {
  const { cid, lid, rid, name = "", sid, by = "", bytes, weight, refused = "", account, subject } = receiver;
  const labelled = (label: string, value: string | number = ""): string =>
    value === "" ? "" : `${label} ${value}`;
  return row([
    cid !== undefined ? `cid:${cid}` : rid !== undefined ? `rid:${rid}` : `lid:${lid}`,
    name,
    labelled("sid", sid),
    labelled("by", [by].flat().join(", ")),
    sizeText(bytes),
    labelled("weight", weight),
    refused,
    labelled("account", account),
    labelled("as", subject),
  ]);
}

/**
 * Returns one sentence for all servers of a region. It describes the server that gets the message or has
 * interest in it, rather than a standby, which never has interest.
 */
function regionRow(name: string, gateways: readonly ExplainedRegion[]): ExplanationLine {
  const rank = ({ sends, by, reason }: ExplainedRegion): number =>
    reason === "down" ? -1 : 2 * Number(sends) + Number(by !== undefined);
  const best = gateways.toSorted((a, b) => rank(b) - rank(a))[0]!;
  const { sends, says, mode = "", by = [], queues = [], rule, bytes, cost_per_million: cost } = best;
  const names = [...by, ...queues.map((queue) => `group ${queue}`)].join(", ");
  const interest = names === "" ? "" : sends ? `: ${names}` : `; its interest: ${names}`;
  const detail = rule ?? best.code;
  const trafficClass = best.traffic_class === undefined ? "" : `; in traffic class ${best.traffic_class}`;
  const why =
    (detail === undefined ? says : `${says}: ${detail}`) +
    interest +
    trafficClass +
    serversText(name, gateways);
  const price = cost === undefined ? "" : `${Number(cost.toPrecision(3))} per million messages`;
  return {
    text: `${name} ${sends ? "gets" : "does not get"} the message (${why}).`,
    cells: [name, sends ? "sends" : "does not send", mode, why, sizeText(bytes), price],
  };
}

/**
 * Names the region's servers that get the message. If no server gets it, names the servers to which we have
 * no connection, because they might have interest.
 */
function serversText(region: string, gateways: readonly ExplainedRegion[]): string {
  const names = (some: readonly ExplainedRegion[]): string =>
    some.map(({ name }) => (name === region ? "one of its servers" : name)).join(" and ");
  const receivers = gateways.filter(({ sends }) => sends);
  const missing = gateways.filter(({ reason }) => reason === "down");
  if (receivers.length > 0) return receivers[0]!.name === region ? "" : `; through ${names(receivers)}`;
  return missing.length === 0 || missing.length === gateways.length
    ? ""
    : `; no connection to ${names(missing)}`;
}

function row(cells: readonly string[]): ExplanationLine {
  return { text: cells.filter((cell) => cell !== "").join(", "), cells };
}

function remark(text: string | undefined): ExplanationLine[] {
  return text === undefined ? [] : [{ text }];
}

function sizeText(bytes: number | undefined): string {
  return bytes === undefined ? "" : `${bytes} B`;
}
