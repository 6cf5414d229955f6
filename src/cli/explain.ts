// `isthmus explain`: prints who receives a message, by which rule and over which link, from /explainz.

import type { Invocation } from "./command.ts";
import type { Out } from "./output.ts";
import { table } from "./output.ts";
import type { ServerClient } from "./server-client.ts";

/** The response of /explainz, described in docs/operate/tools.md. */
interface Explained {
  readonly denied?: readonly { readonly name: string; readonly rule: string }[];
  readonly mapping?: { readonly by: string; readonly to: readonly (Explained & Mapped)[] };
  readonly clients?: readonly Receiver[];
  readonly clients_total?: number;
  readonly queues?: readonly Queue[];
  readonly routes?: readonly Receiver[];
  readonly leafs?: readonly (Receiver & { readonly refused?: string })[];
  readonly gateways?: readonly Gateway[];
  readonly imported_clients?: readonly (Receiver & Mapped)[];
  readonly imported_leafs?: readonly (Receiver & Mapped)[];
  readonly services?: readonly (Explained & Mapped & { readonly account: string; readonly by: string })[];
  readonly answers?: string;
  readonly ends?: string;
}

interface Mapped {
  readonly subject: string;
  readonly percent?: number;
  readonly account?: string;
}

interface Receiver {
  readonly cid?: number;
  readonly lid?: number;
  readonly rid?: number;
  readonly name?: string;
  readonly sid?: string;
  readonly by?: string | readonly string[];
  readonly bytes?: number;
}

interface Queue {
  readonly queue: string;
  readonly members?: readonly Receiver[];
  readonly members_total?: number;
  readonly routes?: readonly (Receiver & { readonly weight: number })[];
  readonly leafs?: readonly (Receiver & { readonly weight: number })[];
  readonly chosen: string;
  readonly bytes: number;
}

interface Gateway {
  readonly name: string;
  readonly sends: boolean;
  readonly says: string;
  readonly mode?: string;
  readonly by?: readonly string[];
  readonly queues?: readonly string[];
  readonly rule?: string;
  readonly bytes?: number;
  readonly cost_per_million?: number;
}

type Head = Explained & {
  readonly account: string;
  readonly subject: string;
  readonly from: string;
  /** This server is the standby of another one. */
  readonly standby_of?: string;
  readonly reply?: { readonly subject: string; readonly mapped: boolean; readonly why: string };
  readonly receivers: number;
  readonly bytes: number;
};

export async function explainMessage(
  server: ServerClient,
  { words, flags }: Invocation,
  out: Out,
): Promise<number> {
  const query = new URLSearchParams({ acc: words[0]!, subject: words[1]! });
  for (const name of ["reply", "from", "size"]) if (flags[name] !== undefined) query.set(name, flags[name]);
  const found = (await server.get(`/explainz?${query}`)) as Head;
  if (flags["json"] === "true") out.line(JSON.stringify(found, null, 2));
  else for (const line of explained(found)) out.line(line);
  return 0;
}

function explained(found: Head): string[] {
  const { account, subject, from, standby_of: active, reply, receivers, bytes } = found;
  const source = from === "leaf" ? "leaf node, which does not get it back" : from;
  return [
    `${subject} in account ${account}, from a ${source}`,
    ...(active === undefined
      ? []
      : [`  standby: messages of the cluster beside it take ${active}, ask there`]),
    ...(reply === undefined ? [] : [`  reply ${reply.subject} ${mappedText(reply.mapped)}: ${reply.why}`]),
    ...indented(body(found)),
    `  ${receivers} ${receivers === 1 ? "line" : "lines"}, ${bytes} bytes on the wire`,
  ];
}

function mappedText(isMapped: boolean): string {
  return isMapped ? "gets a routed reply prefix on gateways" : "is sent unchanged";
}

function body(of: Explained): string[] {
  const { mapping, clients = [], clients_total: total = clients.length, queues = [], leafs = [] } = of;
  if (of.ends !== undefined) return [of.ends];
  if (mapping !== undefined) {
    return mapping.to.flatMap((each) => [
      `mapped by ${mapping.by} to ${each.subject} (${each.percent} %)`,
      ...indented(body(each)),
    ]);
  }
  const { denied = [] } = of;
  const lines = [
    ...group(
      "not accepted from gateways",
      denied.length,
      denied.map(({ name, rule }) => [name, `denied by rule: ${rule}`]),
    ),
    ...group("clients", total, clients.map(receiver)),
    ...queues.flatMap(queueLines),
    ...group(
      "leaf nodes",
      leafs.length,
      leafs.map((leaf) => [...receiver(leaf), leaf.refused ?? ""]),
    ),
    ...group("servers of this cluster", of.routes?.length ?? 0, (of.routes ?? []).map(receiver)),
    ...group("gateways", of.gateways?.length ?? 0, (of.gateways ?? []).map(gateway)),
    ...group(
      "clients in other accounts",
      of.imported_clients?.length ?? 0,
      (of.imported_clients ?? []).map(imported),
    ),
    ...group(
      "leaf nodes in other accounts",
      of.imported_leafs?.length ?? 0,
      (of.imported_leafs ?? []).map(imported),
    ),
    ...(of.services ?? []).flatMap((service) => [
      `service in account ${service.account}, imported as ${service.by}, subject ${service.subject}`,
      ...indented(body(service)),
    ]),
    ...(of.answers === undefined ? [] : [of.answers]),
  ];
  return lines.length === 0 ? ["no interest"] : lines;
}

function group(what: string, total: number, rows: readonly string[][]): string[] {
  if (total === 0) return [];
  const more = total > rows.length ? [`  and ${total - rows.length} more`] : [];
  return [`${what} (${total})`, ...indented(table(rows)), ...more];
}

function receiver({ cid, lid, rid, name = "", sid, by = "", bytes }: Receiver): string[] {
  const id = cid !== undefined ? `cid:${cid}` : rid !== undefined ? `rid:${rid}` : `lid:${lid}`;
  const patterns = typeof by === "string" ? by : by.join(", ");
  return [
    id,
    name,
    sid === undefined ? "" : `sid ${sid}`,
    patterns === "" ? "" : `by ${patterns}`,
    size(bytes),
  ];
}

function imported(each: Receiver & Mapped): string[] {
  return [...receiver(each), `account ${each.account}`, `as ${each.subject}`];
}

function gateway(found: Gateway): string[] {
  const { name, sends, says, mode = "", by = [], queues = [], rule, bytes, cost_per_million: cost } = found;
  const names = [...by, ...queues.map((queue) => `group ${queue}`)];
  const why = rule === undefined ? says : `${says}: ${rule}`;
  const wanted =
    names.length === 0 ? "" : sends ? `: ${names.join(", ")}` : `; its interest: ${names.join(", ")}`;
  const price = cost === undefined ? "" : `${Number(cost.toPrecision(3))} for a million messages`;
  return [name, sends ? "sends" : "does not send", mode, why + wanted, size(bytes), price];
}

function queueLines(of: Queue): string[] {
  const { queue, members = [], members_total: total = 0, routes = [], leafs = [], chosen, bytes } = of;
  const servers = [...routes, ...leafs];
  const rows = [
    ...members.map(receiver),
    ...servers.map((server) => [...receiver(server), `weight ${server.weight}`]),
  ];
  return [`group ${queue} (${total + servers.length}): ${chosen}, ${size(bytes)}`, ...indented(table(rows))];
}

function size(bytes: number | undefined): string {
  return bytes === undefined ? "" : `${bytes} B`;
}

function indented(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`);
}
