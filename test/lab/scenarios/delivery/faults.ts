// The everyday faults of `lab delivery`: how each is caused, and the words that name its cause. These words
// follow from the fault, and must never be adapted to what Isthmus happens to print.

import { Authority, type Certified } from "../../certificates.ts";
import { accountsOf } from "../../topology/description.ts";
import { type File, type Host, type Link, PASSWORD, type Place, PORTS, type Servers } from "./links.ts";

/** A deployment before its start. */
export interface Draft extends Place {
  readonly link: Link;
  readonly servers: Servers;
  readonly dir: string;
  /** A tls block that differs from the valid one in these properties. */
  certify(certified: Certified, authority?: Authority): File;
  /** An address of the network that no host has. */
  readonly nowhere: string;
  /** The account in which the probes are published. They are received in APP. */
  publisher: string;
}

export interface Cause {
  /** The problem's kind, code or reason must match, so that a remedy that lists all causes is not enough. */
  readonly finding: RegExp;
  readonly remedy: RegExp;
  /** If the fault breaks all of a server's links of this kind, these words name them as well as a far end. */
  readonly link?: string;
}

export interface Fault {
  readonly name: string;
  /** null: nothing is wrong. */
  readonly cause: Cause | null;
  /** The names of the links that can have it. If absent, all but the discovered route can. */
  readonly on?: readonly string[];
  /** Puts a mistake into the files, which the servers have from their start. */
  readonly edit?: (draft: Draft) => void;
  /** What the firewalls at each end do with the link's packets as they arrive, in the syntax of nftables. */
  readonly firewall?: { readonly dialers?: string; readonly acceptors?: string };
  /** The firewall is there from the start, or for 2 s in every 6 s. If absent, it hits a working link. */
  readonly when?: "start" | "flapping";
  /** The first dialer's file differs from the others of east, so a problem must name it instead of a link. */
  readonly isDifference?: true;
}

const ANY = /./;
const LOGIN = {
  finding: /auth|password|credentials|log ?in/i,
  remedy: /password|credentials|login/i,
};
const EXPIRED = { finding: /expired/i, remedy: /certificate|renew/i };
const CERTIFICATE = { finding: /certificate/i, remedy: /certificate|ca_file/i };
const ONE_SIDED_TLS = { finding: /TLS/, remedy: /\bTLS\b/i };
const PORT = { finding: /refused|\bport\b|Dial Failed/i, remedy: /\bport\b|\bURLs?\b|address/i };
const ADDRESS = { finding: ANY, remedy: /\bURLs?\b|address/i };
const NAME = { finding: /name|Wrong Gateway/i, remedy: /name/i };
const NETWORK = { finding: ANY, remedy: /firewall|network/i };
const FLAPPING = {
  finding: /flap|unstable|again and again|repeatedly|keeps|\d+ times|(of|in) the last minute/i,
  remedy: NETWORK.remedy,
};
const differs = (part: RegExp) => ({ cause: { finding: part, remedy: ANY }, isDifference: true }) as const;

const DROP = { dialers: "drop", acceptors: "drop" };
const both = (rule: string) => ({ dialers: rule, acceptors: rule });
const PAIRS = ["one box", "sidecar gateway"];
const GATEWAYS = ["gateway", ...PAIRS, "tunnel"];
const LEAFS = ["edge", "spoke", "sidecar leaf"];
/** A mistake in the acceptor's file cannot affect only one box. */
const ACCEPTED = ["route", "gateway", ...LEAFS, "sidecar gateway", "tunnel"];

export const FAULTS: readonly Fault[] = [
  {
    name: "healthy",
    cause: null,
    on: ["route", "discovered route", "edge", "spoke", "sidecar leaf", "tunnel"],
  },

  { name: "wrong password", cause: LOGIN, edit: (d) => replace(d, d.link.dialers, PASSWORD, "wrong") },
  { name: "wrong user name", cause: LOGIN, on: LEAFS, edit: (d) => redirect(d, "//link:", "//lnik:") },

  {
    name: "expired certificate",
    cause: EXPIRED,
    on: ACCEPTED,
    edit: (d) => present(d, "acceptors", d.certify({ days: -1 })),
  },
  {
    name: "expired certificate at the dialer",
    cause: { ...EXPIRED, link: "gateway certificate" },
    on: GATEWAYS,
    edit: (d) => present(d, "dialers", d.certify({ days: -1 })),
  },
  {
    name: "certificate of another CA",
    cause: CERTIFICATE,
    on: ACCEPTED,
    edit: (d) => present(d, "acceptors", d.certify({}, new Authority(d.dir, "other"))),
  },
  {
    name: "certificate for another host",
    cause: CERTIFICATE,
    on: ACCEPTED,
    edit: (d) => present(d, "acceptors", d.certify({ names: "DNS:elsewhere.test" })),
  },
  {
    name: "no TLS at the acceptor",
    cause: ONE_SIDED_TLS,
    on: ACCEPTED,
    edit: (d) => withoutTls(d, d.link.acceptors),
  },
  // A leaf node uses TLS if its hub asks for it, so all that it lacks without a tls block is the CA.
  { name: "no CA at the dialer", cause: CERTIFICATE, on: LEAFS, edit: (d) => withoutTls(d, d.link.dialers) },
  {
    name: "no TLS at the dialer",
    cause: ONE_SIDED_TLS,
    on: GATEWAYS,
    edit: (d) => withoutTls(d, d.link.dialers),
  },

  { name: "closed port", cause: PORT, edit: (d) => redirect(d, /:\d+$/, ":7999") },
  {
    name: "client port",
    cause: { ...PORT, finding: ANY },
    edit: (d) => redirect(d, /:\d+$/, `:${PORTS.client}`),
  },
  { name: "wrong address", cause: ADDRESS, edit: (d) => redirect(d, /@[\d.]+/, `@${d.nowhere}`) },
  {
    name: "wrong advertised address",
    cause: { finding: ANY, remedy: /advertise/i },
    on: ["discovered route", ...GATEWAYS],
    edit: advertiseNowhere,
  },
  {
    name: "wrong region name",
    cause: NAME,
    on: GATEWAYS,
    edit: (d) => replace(d, d.link.dialers, '"west"', '"west-eu"'),
  },
  { name: "wrong cluster name", cause: NAME, on: ["route"], edit: renameCluster },

  { name: "firewall drops everything", cause: NETWORK, firewall: DROP },
  { name: "firewall drops everything from the start", cause: NETWORK, firewall: DROP, when: "start" },
  { name: "firewall drops one direction", cause: NETWORK, firewall: { dialers: "drop" } },
  {
    name: "firewall admits no connection to east",
    cause: NETWORK,
    on: GATEWAYS,
    firewall: { dialers: `tcp dport ${PORTS.gateway} drop` },
    when: "start",
  },
  {
    name: "firewall drops large packets",
    cause: { finding: ANY, remedy: /MTU|large packets/i },
    firewall: both("meta length > 1400 drop"),
  },
  {
    name: "flapping",
    cause: FLAPPING,
    firewall: both("tcp flags & rst == 0 reject with tcp reset"),
    when: "flapping",
  },

  {
    name: "account name in another case",
    cause: { finding: /account/i, remedy: /account|name/i },
    on: ["gateway", "sidecar gateway", "tunnel"],
    edit: (d) => renameAccount(d, ["gw-1", "gw-2", "east-1", "east-2"]),
  },
  {
    name: "account renamed at one server",
    ...differs(/account/i),
    on: ["one box", "tunnel"],
    edit: (d) => renameAccount(d, d.link.dialers),
  },
  { name: "allow entry missing", ...differs(/rule|allow/i), on: PAIRS, edit: dropAllowEntry },
  { name: "deny rule added", ...differs(/rule|deny/i), on: [...PAIRS, "tunnel"], edit: addDenyRule },
  { name: "user missing", ...differs(/user/i), on: ["one box"], edit: (d) => editAccount(d, { users: [] }) },
  { name: "import missing", ...differs(/import/i), on: ["one box"], edit: dropImport },
  {
    name: "mapping added",
    ...differs(/mapping/i),
    on: ["one box"],
    edit: (d) => editAccount(d, { mappings: { "probe.>": "elsewhere.>" } }),
  },
];

/** What a server cannot know, and why. `flaws` must match every flaw of the cell's answers. */
export interface Excuse {
  readonly flaws: RegExp;
  readonly reason: string;
}

const passes = (reason: string): Excuse => ({ flaws: /: passes$/, reason });
const NEVER_ARRIVES = passes(
  "No packet of this edge server has ever reached a box, and boxes have no list of edge servers.",
);
const CANNOT_ASK: Excuse = {
  flaws: /^east-2: does not name west$/,
  reason:
    "Tunnels ask each other at their gateway ports, where the same mistake keeps east-2 out. " +
    "It names east-1 and the cause, but cannot learn which links of east-1 are down.",
};

/** The cells in which a server cannot know of the fault, or of a part of it. They do not count as right. */
export const UNKNOWABLE: Readonly<Record<string, Excuse>> = {
  "edge: closed port": NEVER_ARRIVES,
  "edge: wrong address": NEVER_ARRIVES,
  "edge: firewall drops everything from the start": NEVER_ARRIVES,
  "edge: client port": passes("The edge server hangs up before it says who it is, as a port scan does."),
  "edge: wrong user name": passes(
    "Anybody can invent a user name, so an unknown one must not raise a problem.",
  ),
  "tunnel: wrong password": CANNOT_ASK,
  "tunnel: expired certificate at the dialer": CANNOT_ASK,
  "tunnel: no TLS at the dialer": CANNOT_ASK,
};

function fileOf({ servers }: Draft, host: Host): File {
  return servers[host]!.file;
}

/** Replaces a text throughout the link's block. */
function replace(draft: Draft, hosts: readonly Host[], from: string, to: string): void {
  const { block } = draft.link;
  for (const file of hosts.map((host) => fileOf(draft, host)))
    file[block] = JSON.parse(JSON.stringify(file[block]).replaceAll(from, to));
}

/** Changes the URLs of the link. One route between two boxes is enough, so both get the mistake. */
function redirect(draft: Draft, from: string | RegExp, to: string): void {
  const { block, dialers, acceptors } = draft.link;
  const changed = (urls: string[]) => urls.map((url) => url.replace(from, to));
  for (const host of block === "cluster" ? [...dialers, ...acceptors] : dialers) {
    const keys = fileOf(draft, host)[block];
    if (block === "cluster") keys.routes = changed(keys.routes);
    else for (const entry of keys.remotes ?? [westIn(keys)]) entry.urls = changed(entry.urls);
  }
  unlistEast(draft);
}

function westIn(gateway: File): File {
  return gateway["gateways"].find(({ name }: File) => name === "west");
}

function present(draft: Draft, end: "dialers" | "acceptors", { cert_file, key_file }: File): void {
  for (const host of draft.link[end])
    Object.assign(fileOf(draft, host)[draft.link.block].tls, { cert_file, key_file });
}

function withoutTls(draft: Draft, hosts: readonly Host[]): void {
  for (const keys of hosts.map((host) => fileOf(draft, host)[draft.link.block]))
    for (const holder of keys.remotes ?? [keys]) holder.tls = undefined;
}

function advertiseNowhere(draft: Draft): void {
  const { block, dialers, acceptors } = draft.link;
  for (const host of block === "cluster" ? [...dialers, ...acceptors] : dialers)
    fileOf(draft, host)[block].advertise = `${draft.nowhere}:${PORTS[block]}`;
  unlistEast(draft);
}

/** Gateways learn addresses from any connection, so a wrong one matters only if west does not dial first. */
function unlistEast(draft: Draft): void {
  if (draft.link.block !== "gateway") return;
  for (const host of draft.link.acceptors)
    Object.assign(fileOf(draft, host)["gateway"], { gateways: [], reject_unknown: false });
}

/** A gateway must have its cluster's name, so the gateways are left out, and only the route is broken. */
function renameCluster(draft: Draft): void {
  for (const [host, { role, file }] of Object.entries(draft.servers)) {
    if (role === "box") file["gateway"] = undefined;
    else delete draft.servers[host as Host];
  }
  replace(draft, draft.link.dialers, '"east"', '"East"');
}

function renameAccount({ servers }: Draft, hosts: readonly Host[]): void {
  for (const { file } of hosts.flatMap((host) => servers[host] ?? []))
    Object.assign(file, JSON.parse(JSON.stringify(file).replaceAll('"APP"', '"App"')));
}

function editAccount(draft: Draft, keys: File): void {
  Object.assign(fileOf(draft, "gw-1")["accounts"].APP, keys);
}

function dropAllowEntry(draft: Draft): void {
  westIn(fileOf(draft, "gw-1")["gateway"])["allow"] = ["orders.>"];
  westIn(fileOf(draft, "gw-2")["gateway"])["allow"] = ["orders.>", "probe.>"];
}

function addDenyRule({ servers, link }: Draft): void {
  const { file, additions } = servers[link.dialers[0]!]!;
  if (additions === undefined) westIn(file["gateway"])["deny"] = ["probe.>"];
  else additions["gateway"] = { gateways: [{ name: "west", deny: ["probe.>"] }] };
}

function dropImport(draft: Draft): void {
  draft.publisher = "SOURCE";
  for (const [host, { file }] of Object.entries(draft.servers)) {
    const accounts = Object.assign(file["accounts"], accountsOf(["SOURCE"]));
    accounts.SOURCE.exports = [{ stream: "probe.>" }];
    if (host !== "gw-1") accounts.APP.imports = [{ stream: { account: "SOURCE", subject: "probe.>" } }];
  }
}
