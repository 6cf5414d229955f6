// The features of nats-server that Isthmus lacks, and that the plans therefore leave out. A test checks that
// this is the list in docs/explanation/sidecar-differences.md. A bug does not belong here.

import { intersection } from "../../../../src/protocol/subject/match.ts";
import { type Site, siteOf } from "./deployments.ts";
import type { Client, Listener, Path } from "./plan.ts";
import type { Channel } from "./rules.ts";

interface Unsupported {
  /** The bold words with which the entry in sidecar-differences.md begins. */
  readonly title: string;
  /** The endpoints of `$SYS.REQ.SERVER.<id>` that the plans would otherwise call. */
  readonly endpoints?: readonly string[];
}

export const UNSUPPORTED: readonly Unsupported[] = [
  { title: "MQTT, OCSP, auth callout and latency tracking for services" },
  { title: "`default_js_domain` stays in force" },
  { title: "Post-quantum keys (ML-DSA) and optional client certificates" },
  { title: "`max_connect_line` and `websocket.ping_interval`" },
  { title: "Renewing an operator's JWT needs a restart" },
  { title: "A resolver acts on more pushes." },
  { title: "A new account JWT applies to connected leaf nodes at once." },
  { title: "A push does not close a connection that is exactly at its limit of subscriptions." },
  { title: "A client cannot change its login on an open connection." },
  { title: "A reload checks the logins of leaf nodes too." },
  { title: "A reload keeps a client that could log in again with the same result." },
  { title: "Most account limits do not apply when Isthmus connects to a hub as a leaf node." },
  { title: "`allow_responses` has no effect when a nats-server connects to Isthmus as a leaf node" },
  { title: "The system account is incomplete.", endpoints: ["PROFILEZ", "IPQUEUESZ"] },
  { title: "Message traces are incomplete." },
  { title: "A message for a queue group is not sent back." },
  { title: "A leaf node remote always logs in with a cluster name." },
  { title: "A leaf node's deny list does not apply to another account's subjects." },
  { title: "A spoke catches up with its hub's resolver when it connects." },
  { title: "A resolver keeps the file of an expired JWT" },
  { title: "A failed lookup is remembered for a second" },
];

/** Changes a member of a queue group if nats-server could send the publisher's message back because of it. */
export function withoutReturn(sites: readonly Site[], from: Client, path: Path, member: Listener): Listener {
  const { client } = member;
  const site = siteOf(sites, client.server);
  if (site.isTested && site.isCluster) return { ...member, client: { ...client, user: "app" } };
  const spoke = sites.find(({ isTested, isSidecar, hub }) => isTested && !isSidecar && hub === site.name);
  const returnsToHub = spoke !== undefined && path === "mapping" && siteOf(sites, from.server) === site;
  return returnsToHub ? { ...member, client: { ...client, server: spoke.name } } : member;
}

/** Whether the entry overlaps the exporter's subject of a stream that the account imports and renames. */
export function namesExport(entry: string, account: string, channels: readonly Channel[]): boolean {
  return channels.some(
    ({ kind, names: [exported, ...imported] }) =>
      kind === "stream" &&
      intersection(entry, exported!.pattern) !== null &&
      imported.some((name) => name.account === account && name.subject !== exported!.subject),
  );
}
