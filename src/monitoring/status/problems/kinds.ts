// Lists the kinds of problems and the remedy for each. docs/reference/problems.md explains them.

import type { Problem } from "../../api/shapes/servers.ts";

export const REMEDIES = {
  "name conflict":
    "name the sidecars of a cluster region/1 and region/2; if they serve two clusters, remove the leaf " +
    "nodes that join the clusters",
  "account in two pairs":
    "give all sidecars the same pairs block, and reload the pair that the account is leaving, its standby first",
  "import between pairs": "put both accounts in the same pair, in the pairs block of every region",
  "pairs differ":
    "give all sidecars the same pairs block and reload every pair; if that region has no pairs, set undivided: true in its entry",
  "third server": "stop it: a region can have only two sidecars",
  "no active server": "check that a server of this region reaches the cluster",
  "no standby": "start the other server of this region, or check its status",
  "cluster partitioned": "check the routes between the nats-servers",
  "standby hidden":
    "turn isolate_leafnode_interest off, and check that both servers connect to the same cluster",
  "yields damped":
    "find out why the active server keeps losing this region or account; isthmus yield switches roles immediately",
  "region down":
    "check that its servers are running and responding, and check the network between the regions",
  "region missing":
    "check that its servers are up and can reach this region; if it was removed for good, run isthmus dismiss with its name",
  "server down": "check that it is up and responds, and check the network path to it",
  "server without gateways":
    "give it a gateway block; to connect a cluster without gateways, remove the routes to it and use sidecars",
  "cluster down": "check that the nats-servers in gateway.tunnel.urls are reachable",
  "local server down": "check that the nats-server on that host is up and uses the tunnel's file",
  "server not responding":
    "check if that nats-server is frozen or its host is out of memory or disk, and restart it if it does not recover",
  "server overloaded": "give that nats-server more CPU or less work; its log may name the cause",
  "tunnel not responding":
    "check if that tunnel, or a proxy in front of it, is frozen, and restart it if it does not recover",
  "tunnel overloaded": "give that tunnel more CPU: check its CPU limit and the load of its host",
  "tunnel at capacity":
    "check its CPU limit and the load of its host; if it has a whole core, spread the traffic over more servers",
  "tunnel was frozen":
    "check if its host was paused, swapping or short of CPU; this entry clears after a minute",
  "no failover":
    "raise gateway.budget.memory if it is named above, and restart this tunnel; fewer remote subscriptions may also help",
  "old remote server": "upgrade the nats-servers of that region to 2.9 or later",
  "heavy packet loss": "find where the network between the regions drops packets, for example with mtr",
  "backlog full": "reduce that account's traffic, give the link more bandwidth, or raise max_backlog",
  "server missing":
    "check that it and any tunnel beside it are up, and run isthmus status on that host; if it was removed for good, run isthmus dismiss",
  "server cut off":
    "read its log; check its certificate, the firewalls to this gateway port and gateway.advertise here, and list this region in its gateways",
  "edge missing":
    "check it and its network; if it was removed, run isthmus dismiss; if edges come and go, set leafnodes.report_missing: false",
  "link unstable": "read the logs at both ends of the link, and check the network between them",
  "edge unstable": "read that edge server's log, and check the network between it and this server",
  "edge refused": "correct the user, password or credentials in the edge server's remote, or allow them here",
  "unknown edge refused": "if it is yours, correct its user or credentials; otherwise block its address",
  "system account differs":
    "give this server the same system_account as that region, list that account in any rules, and restart",
  "JetStream domain differs": "give this server the same jetstream.domain as that region, and restart",
  bypass:
    "isthmus status on that host shows the cause; if its tunnel was removed for good, run isthmus dismiss with its name",
  "server silent":
    "check if its tunnel or nats-server is frozen, its host is down, or a firewall drops its port; if it is gone, run isthmus dismiss",
  "server not asked":
    "give it its own gateway address and list that address in gateways with credentials, or run isthmus status on its host",
  "accounts differ":
    "give all nats-servers of the cluster the same accounts, and restart any that was missing an account",
  "region without entry":
    "add it to gateway.gateways in nats.conf, or, for tunnels on dedicated hosts, in their files with its tunnel_port",
  "system account unknown":
    "set gateway.tunnel.system_account to the nats-servers' system account (its public key in operator mode), and restart",
  "untested nats-server":
    "upgrade Isthmus, or set gateway.link.fair_queue: true if you accept that messages might be reordered",
  "link congested":
    "other accounts keep their share; reduce this account's traffic, give the link more bandwidth, or change link.weights",
  "queue messages denied":
    "let the queue group subscribe only to subjects that may cross, or give each region a group of its own",
  "account down": "check that the nats-servers are up and respond, and read their logs",
  "account unmatched":
    "spell it as the other regions do, add it there, or keep it local by leaving it out of accounts in gateway.gateways",
  "service not shared":
    "add this account and the import in the other regions; if they do not need this region's responders, " +
    "remove this account's remote",
  "account differs":
    "replace the wrong login (nsc list accounts shows the keys); only if the region has another operator, " +
    "set other_operator: true in its entry",
  "account name differs":
    "spell it alike in both regions; if they are different accounts, leave it out of accounts in gateway.gateways",
  "settings differ":
    "isthmus plan -c with another server's file lists the differences; correct the wrong file, and reload that server",
  "credentials unusable":
    "replace the file with readable, valid credentials of this account alone, or remove it",
  "credentials expire": "replace the file with new credentials of this account; no reload is needed",
  "hubs not joined": "set hub: true in the remotes for the nats-servers of this region",
  "cluster partly reached": "give each server of the cluster a remote of its own, with hub: true",
  "duplicate link": "remove one of the two connections",
  "no progress":
    "check if the network drops all packets; if small ones pass, check its bandwidth, and lower the MTU or clamp the MSS",
  "leaf node stalled":
    "it may be an MTU black hole: lower the MTU of the leaf node's machine, or clamp the MSS on its router",
  "link too slow": "send less, or give the link more bandwidth; raise link.max_rate if it is set",
  "backlog high":
    "reduce that account's traffic, give the link more bandwidth, or raise max_backlog; at the limit, messages are dropped or senders are paused",
  "send buffer":
    "raise the third value of the sysctl net.ipv4.tcp_wmem on this machine to three times the bandwidth-delay product",
  "receive window":
    "raise the third value of the sysctl net.ipv4.tcp_rmem on the other machine, unless its server is too busy to read",
  "packet loss":
    "use BBR (modprobe tcp_bbr, and set the sysctl net.ipv4.tcp_congestion_control to bbr), and restart " +
    "this server",
  "slow round trip":
    "look for a full queue on the path, and set link.max_rate below its bandwidth; also check the load of both servers",
  loop: "remove one of the two paths: the gateways or leaf nodes between the clusters, or the account from the sidecars",
  "gateways beside sidecars":
    "remove the gateway block from these nats-servers and restart them, or set disabled: true in the sidecars' remotes",
  "cluster has gateways":
    "if the sidecars reach the same clusters under other names, messages arrive twice: remove one of the two paths",
  "equal JetStream domains":
    "give the nats-servers of each region a jetstream.domain of their own, and restart them",
  "subscription refused":
    "raise max_subscriptions of the cluster, the account and the sidecar's user, or let fewer subjects cross",
  "message too large":
    "raise max_payload in the receiving cluster and restart it; a JetStream get response is a third larger than the stored message",
  "over budget":
    "if this usage is expected, raise the named limit (in the region's entry, if that has its own budget)",
  "imports not read":
    "add a remote with inspect: true and a system account user; if no account has imports, set " +
    "leafnodes.cluster_has_no_imports: true",
  "imports unknown":
    "give the inspect remote a system account user that may publish to $SYS.REQ.SERVER.*.ACCOUNTZ and " +
    "subscribe to _ISTHMUS.>",
  "import bypasses rules":
    "give the importing account an allow list without the imported subject; " +
    "if the subject may cross, allow it for the exporting account too",
  "import too wide":
    "import a stream or bucket by name, or a deliver or inbox prefix that nothing else uses, such as from-shop.>",
  "system import local":
    "give the import a local subject outside $SYS., with prefix or to; or remove this account's remote, " +
    "and monitor each region separately",
  "queue group too wide": "let the group subscribe to the imported subjects and to the others separately",
  "imports overlap": "let both exporting accounts cross, or give the imports different prefixes",
  "mapping applied twice": "map to subjects that no mapping has as its source, or use gateways with tunnels",
  "deliveries dropped":
    "set feature_flags { js_ack_fc_v2: true } on these regions' nats-servers, which need different " +
    "JetStream domains; or rename one consumer",
  "equal JetStream names":
    "give it another name in each region, or for consumers use js_ack_fc_v2 and different domains",
  "latency not tracked": "measure latency in the requester, or use gateways with tunnels",
  "leaf nodes not preferred":
    "give the group a member in the cluster itself, or give each region a group of its own",
  "reload failed": "on that server, isthmus plan shows what is wrong; correct the file, and reload",
  "file unusable": "correct the file before the next reload or restart; isthmus plan shows what is wrong",
  "file not reloaded": "on that server, isthmus plan shows the changes, and isthmus reload applies them",
  "restart pending": "restart that nats-server when the changes should take effect, or undo them",
  "next login fails":
    "before anything reconnects, check that each side's certificate is signed by a CA in the other's ca_file, and read its log",
  "certificate expires": "replace the certificate and its key; no reload is needed",
  "more problems": "run isthmus status in that region",
} as const;

/** The kinds of problems whose `reason` describes a failed connection or request. */
const CONNECTION_KINDS: ReadonlySet<string> = new Set<Found["kind"]>([
  "region down",
  "server down",
  "server missing",
  "server cut off",
  "link unstable",
  "edge unstable",
  "edge refused",
  "cluster down",
  "local server down",
  "account down",
  "imports unknown",
  "next login fails",
]);

/** Remedies for CONNECTION_KINDS. Each pattern is matched against the text `code: reason`, and the first
 *  match counts. */
export const CAUSE_REMEDIES: readonly (readonly [RegExp, string])[] = [
  [
    /^: refusing the server/,
    "add that server to its region's urls in gateway.gateways, with a host name that is in its certificate",
  ],
  [/^Cluster Partitioned/, REMEDIES["cluster partitioned"]],
  [/nats-server does not stay connected/, "check that this nats-server is up and responds, and read its log"],
  [/^Dial Failed.*own gateway port/, "open that region's gateway port in the firewalls along the path"],
  [
    /it may require TLS/,
    "if the other side uses TLS, give the dialer gateway.tls, or cluster.tls for a route; otherwise check that it responds, and check the network",
  ],
  [
    /does not look like a TLS handshake|port has no TLS/,
    "that port does not use TLS: give both sides a tls block or neither, or correct the port in the URL",
  ],
  [
    /^(Cluster Name Conflict|Duplicate (Server Name|Remote Leaf))/,
    "give each server its own server_name, and all servers of a cluster the same cluster.name",
  ],
  [
    /^(?!TLS|Authentication).*which advertises/,
    "correct that address in cluster.advertise, or open it in the firewalls; if the server is gone, run isthmus dismiss",
  ],
  [/^Account Mismatch/, "give the remote a login of its own account, or correct the name of the account"],
  [/^Wrong Gateway/, "the URL leads to a region of another name: correct the name or the URL"],
  [/^Slow Consumer \(Write Deadline/, REMEDIES["no progress"]],
  [/^Incorrect Port/, "the URL leads to another kind of port: correct it"],
  [/^: .* does not connect to this server, so/, REMEDIES["server cut off"]],
  [
    /^(Authentication (Failure|Expired)|Credentials Revoked|: Authorization Violation)/,
    "one side refuses the login: compare the user, password or credentials at both ends, which for a route are in cluster.authorization",
  ],
  [
    /TLS handshake.*(timeout|closed)|closed during the handshake/,
    "the TLS handshake does not finish: check each side's certificate and ca_file; if they are right, lower the MTU or clamp the MSS",
  ],
  [
    /^(TLS Handshake Failure|: TLS handshake error)/,
    "check that each side's certificate is valid, has the dialed name, and is signed by a CA in the ca_file of the other side",
  ],
  [
    /^Dial Failed.*(no such host|name server|getaddrinfo)/,
    "the host name does not resolve: correct it in the URL, or check the DNS of the machine that dials",
  ],
  [
    /^Dial Failed.*connection refused/,
    "nothing accepts connections there: start that server, or correct the address and port in the URL",
  ],
  [
    /^Dial Failed.*(i\/o timeout|is unreachable)/,
    "the address does not answer: check that its host is up, and check the firewalls and routes on the path",
  ],
  [
    /^(Client Closed|Read Error|Write Error|Not Resumed)/,
    "the other side, a proxy or a firewall closes the connection: read that side's log, and check the network",
  ],
  [
    /^Stale Connection/,
    "the other side does not answer: check that it is not frozen, and that the network drops no packets",
  ],
];

const AS_OUTAGE: Partial<Record<Found["kind"], Found["kind"]>> = {
  "imports unknown": "account down",
  "server missing": "server down",
  "server cut off": "server down",
};

/** The codes that are left when a server has been removed for good. */
const UNANSWERED = /^(Dial Failed|Client Closed|Read Error|Stale Connection)$/;

/** Returns the remedy for a problem. `code` and `reason` may come from another region, so they are only used
 *  to select one of our own texts, and are never copied into the remedy. */
export function remedyOf(kind: Found["kind"], code = "", reason = ""): string {
  if (!CONNECTION_KINDS.has(kind)) return REMEDIES[kind];
  const [, ofCause] = CAUSE_REMEDIES.find(([words]) => words.test(`${code}: ${reason}`)) ?? [];
  // With a code, the problem is a failed connection, for which the remedies of some kinds would not help.
  const remedy = ofCause ?? REMEDIES[(code !== "" && AS_OUTAGE[kind]) || kind];
  const mayBeGone = kind === "server missing" && UNANSWERED.test(code) && !/dismiss|TLS/.test(remedy);
  return mayBeGone ? `${remedy}; if it is gone, run isthmus dismiss with its name` : remedy;
}

/** Whether we know this kind. A report may contain other kinds if its sender is newer or malicious. */
export function isKnownKind(kind: string): kind is Found["kind"] {
  return Object.hasOwn(REMEDIES, kind);
}

/** A check's finding. It is identified by `kind`, `account` and `about`, while its reason may change. */
export interface Found extends Omit<Problem, "remedy"> {
  readonly kind: keyof typeof REMEDIES;
}
