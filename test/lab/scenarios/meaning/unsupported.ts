// The features of nats-server that Isthmus lacks or implements differently, and that the plans therefore
// leave out. A test checks that these are the lists in docs/explanation/sidecar-differences.md. A bug does
// not belong here.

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
  { title: "JetStream storage" },
  { title: "MQTT and auth callout" },
  { title: "More than one CPU core" },
  { title: "Platforms other than Linux with glibc" },
  { title: "A cluster that is a leaf node" },
  { title: "A cluster without a name" },
  { title: "OCSP" },
  { title: "The PROXY protocol and trusted proxies" },
  { title: "Several certificates on one port" },
  { title: "Certificates whose key usage lacks `digitalSignature`" },
  { title: "Optional client certificates" },
  { title: "Checks of the names in a route's certificate" },
  { title: "Pinned certificates, TLS versions and ciphers for a URL resolver" },
  { title: "Some TLS algorithms" },
  { title: "Post-quantum nkeys and JWTs" },
  { title: "Separate users, cookies and `ping_interval` for WebSocket" },
  { title: "Additional headers in the WebSocket handshake" },
  { title: "A change of login on an open connection" },
  { title: "A reload of the operator's JWT" },
  { title: "An account's limits of connections across servers" },
  { title: "Account limits on a connection to a hub" },
  { title: "`account_token_position` in a configuration file" },
  { title: "The account-hash functions" },
  { title: "Latency tracking for services" },
  { title: "Complete message traces." },
  { title: "Parts of the system account and of monitoring", endpoints: ["PROFILEZ", "IPQUEUESZ"] },
  { title: "`s2_better` and `s2_best`" },
  { title: "Syslog" },
  { title: "`include` in YAML" },
  { title: "Some command-line flags" },
  { title: "`max_connect_line`" },
  { title: "`write_timeout`, `no_header_support`, `no_system_account` and an account's `nkey`" },
  { title: "`default_js_domain` stays in force" },
  { title: "A peer's TLS handshake may have 16 KiB" },
  { title: "A client's login fails if it has waited for 10 s" },
  { title: "Isthmus starts with an expired operator" },
  { title: "A resolver acts on more pushes." },
  { title: "A new account JWT applies to connected leaf nodes at once." },
  { title: "A push does not close a connection that is exactly at its limit of subscriptions." },
  { title: "A reload checks the logins of leaf nodes too." },
  { title: "A reload keeps a client that could log in again with the same result." },
  { title: "`allow_responses` has no effect when a nats-server connects to Isthmus as a leaf node" },
  { title: "`$SYS.REQ.USER.INFO` is answered only by the client's own server" },
  {
    title:
      "A message with `Nats-Request-Info` or a trace reaches other servers only if its headers have at most 72 KiB.",
  },
  { title: "Headers that servers trust must be unambiguous." },
  { title: "A response that has a reply loses its `Nats-Request-Info`" },
  { title: "A service import must cover every subject that a request names." },
  { title: "A response that another server has addressed with a routing prefix is not traced." },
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
