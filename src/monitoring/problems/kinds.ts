// The kinds of problems, and what an operator does about each. docs/operate/problems.md explains them.

import type { Problem } from "../../monitoring-api/shapes/servers.ts";

export const REMEDIES = {
  "name conflict":
    "name the sidecars of a cluster region/1 and region/2; if they are beside two clusters, remove the leaf " +
    "nodes that join those",
  "third server": "stop it: a region has two sidecars",
  "no active server": "check that a server of this region reaches the cluster",
  "no standby": "start the other server of this region, or read its problems",
  "cluster partitioned": "check the routes between the nats-servers",
  "standby hidden":
    "turn isolate_leafnode_interest off, and check that both servers connect to the same cluster",
  "switchovers damped":
    "find out why the active server loses this region or account; isthmus yield switches over at once",
  "region down": "check that its servers run, and the network, certificates and login between the regions",
  "server down": "check that it runs, and the network, certificates and login between the servers",
  "server without gateways":
    "give it a gateway block; to connect a cluster without gateways, remove the routes to it and use sidecars",
  "cluster down":
    "check that the nats-servers run, and gateway.tunnel.urls, the certificates and the login of their gateways",
  "tunnels bypassed":
    "give that nats-server the tunnels as its gateway URLs and advertise, and a new gateway port; if it has them, read its log",
  "region without entry":
    "add it to gateway.gateways of all tunnels of this region, with its urls and a tunnel_port, and reload",
  "system account unknown":
    "write the nats-servers' system account in gateway.tunnel.system_account, with an operator its public key, and restart",
  "account fills link":
    "other accounts keep their share; let this one send less, give the link more bandwidth, or change link.weights",
  "jobs denied":
    "let the queue group subscribe only to subjects that may cross, or give each region a group of its own",
  "account down":
    "check that the nats-servers run and respond, and their certificate and this account's login",
  "account unmatched":
    "spell it as the other regions do, add it there, or keep it at home: leave it out of accounts in gateway.gateways",
  "service not shared":
    "add this account and the import in the other regions; if they need no responder of this region, " +
    "remove this account's remote",
  "account differs":
    "replace the wrong login (nsc list accounts shows the keys); only if the region has another operator, " +
    "write other_operator: true in its entry",
  "rules differ":
    "give the region's servers the same rules in gateway.gateways, and reload; a rollout shows this until it ends",
  "credentials unusable":
    "replace the file with readable, valid credentials of this account alone, or remove it",
  "credentials expire": "replace the file with new credentials of this account; no reload is needed",
  "hubs not joined": "write hub: true in the remotes for the nats-servers of this region",
  "cluster partly reached": "give each server of the cluster a remote of its own, with hub: true",
  "duplicate link": "remove one of the two connections",
  "no progress":
    "check if the network drops all packets; if small ones pass, lower the MTU here or clamp the MSS on the router",
  "leaf node stalled":
    "it may be an MTU black hole: lower the MTU of the leaf node's machine, or clamp the MSS on its router",
  "link too slow": "send less, or give the link more bandwidth; raise link.max_rate if it is set",
  "send buffer":
    "raise the third value of the sysctl net.ipv4.tcp_wmem on this machine to three times bandwidth times round trip",
  "receive window":
    "raise the third value of the sysctl net.ipv4.tcp_rmem on the other machine, unless its server is too busy to read",
  "packet loss":
    "allow BBR (modprobe tcp_bbr; docs/guide/networks.md has the sysctls), and restart this server",
  loop: "remove one of the two paths: the leaf node connection between the clusters, or the account from the sidecars",
  "subscription refused":
    "raise max_subscriptions of the cluster, the account and the sidecar's user, or let fewer subjects cross",
  "message too large":
    "raise max_payload in the receiving cluster and restart it; a get's response is a third larger than the stored message",
  "over budget":
    "if it needs so much for a good reason, raise the named key: in the region's entry, if that has a budget",
  "imports not read":
    "add a remote with inspect: true and a system account user; if no account has imports, write " +
    "leafnodes.cluster_has_no_imports: true",
  "imports unknown":
    "give the remote with inspect a system account user that may publish to $SYS.REQ.SERVER.*.ACCOUNTZ and " +
    "subscribe to _ISTHMUS.>",
  "import too wide":
    "import a stream or bucket by name, or a deliver or inbox prefix that nothing else uses, such as from-shop.>",
  "system import local":
    "give the import a local subject outside $SYS., with prefix or to; or remove this account's remote, " +
    "and monitor each region separately",
  "queue group too wide": "let the group subscribe to the imported subjects and to the others separately",
  "imports overlap": "let both exporting accounts cross, or give the imports different prefixes",
  "mapping applied twice": "map to subjects that no mapping has as its source, or use gateways with tunnels",
  "equal JetStream names":
    "give it another name in each region, or for consumers use js_ack_fc_v2 and different domains",
  "latency not tracked": "measure in the requester, or use gateways with tunnels",
  "leaf nodes not preferred":
    "give the group a member in the cluster itself, or give each region a group of its own",
  "reload failed": "on that server, isthmus plan shows what is wrong; correct the file, and reload",
  "certificate expires": "replace the certificate and its key; no reload is needed",
  "more problems": "run isthmus status in that region",
} as const;

/** These keep messages from crossing, unless it is a standby that has them. */
export const STOPPING_KINDS: ReadonlySet<string> = new Set<Found["kind"]>([
  "name conflict",
  "no active server",
  "region down",
  "cluster down",
  "account down",
  "account differs",
  "hubs not joined",
  "no progress",
]);

/** Another server may have a later version, or lie. */
export function isKnownKind(kind: string): kind is Found["kind"] {
  return Object.hasOwn(REMEDIES, kind);
}

/** What a check has found. `kind`, `account` and `about` identify it; the reason may change meanwhile. */
export interface Found extends Omit<Problem, "remedy"> {
  readonly kind: keyof typeof REMEDIES;
}
