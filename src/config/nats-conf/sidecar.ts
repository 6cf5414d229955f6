// Plans an Isthmus server beside an existing nats-server cluster: its configuration, what each nats-server
// needs, and the order of the steps. Source: docs/guide/sidecar.md.

import { stringify } from "yaml";
import { SETTINGS } from "../config.ts";
import { GATEWAY_PORT } from "../schema/address.ts";
import type { ConfMap, ConfValue } from "./tree.ts";

const LEAF_PORT = 7422;

/** Where the guide puts the certificate of each nats-server, and its authority on a sidecar. */
const CERTIFICATE_FOLDER = "/etc/nats/leaf-tls";
const AUTHORITY_FILE = "tls/ca.crt";

/** nats-server's name of the account of clients without one. */
const GLOBAL_ACCOUNT = "$G";

/** nats-server's name of the system account if none is configured. With another name, servers that are
 *  restarted one after the other could not reach each other in this account, which JetStream needs. */
const SYSTEM_ACCOUNT = "$SYS";

export interface SidecarPlan {
  /** The configuration of Isthmus. */
  readonly yaml: string;
  /** For nats-servers: to be included at the end of their configuration. */
  readonly conf: string;
  /** What to do, in this order. */
  readonly steps: readonly string[];
}

type Plain = string | number | boolean | readonly Plain[] | PlainMap;
interface PlainMap {
  readonly [key: string]: Plain | undefined;
}

interface SidecarLogin {
  readonly account: string;
  readonly user: string;
  readonly password: string;
}

/** Plans a sidecar for the cluster of this nats-server. `makePassword` returns a new one for each account.
 *  Returns the reason if that is not possible. */
export function planSidecar(root: ConfMap, makePassword: () => string): SidecarPlan | string {
  const conf = plainMap(root, (key) => SETTINGS.names.get(key.toLowerCase()) ?? key.toLowerCase());
  if (conf["operator"] !== undefined || conf["trusted_keys"] !== undefined) {
    return (
      "accounts of an operator have no passwords: create a user with `nsc add user` in each account, and write " +
      "its credentials file into leafnodes.remotes; see docs/guide/sidecar.md"
    );
  }
  const links = accountsOf(conf).map((account) => ({
    account,
    user: `isthmus-${account}`,
    password: makePassword(),
  }));
  return { yaml: yamlOf(conf, links), conf: confOf(conf, links), steps: stepsOf(conf) };
}

/** The accounts of applications: $G too, if clients can be in it. */
function accountsOf(conf: PlainMap): string[] {
  const own = conf["accounts"];
  const names = Array.isArray(own) ? own.map(String) : Object.keys(mapOf(own));
  const system = conf["system_account"] ?? SYSTEM_ACCOUNT;
  const others = names.filter((name) => name !== system && name !== GLOBAL_ACCOUNT);
  return others.length === 0 || conf["authorization"] !== undefined ? [GLOBAL_ACCOUNT, ...others] : others;
}

function yamlOf(conf: PlainMap, links: readonly SidecarLogin[]): string {
  const gateway = mapOf(conf["gateway"]);
  const cluster = clusterOf(conf);
  const name = `${regionNameOf(conf)}/1`;
  const others = listOf(gateway["gateways"]).filter((remote) => mapOf(remote)["name"] !== gateway["name"]);
  const { authorization, tls } = gateway;
  const hosts = hostsOf(conf);
  const port = leafPortOf(conf);
  const document = {
    listen: "127.0.0.1:4221",
    http: "127.0.0.1:8221",
    accounts: links.map(({ account }) => account).filter((account) => account !== GLOBAL_ACCOUNT),
    gateway: {
      name,
      listen: `0.0.0.0:${GATEWAY_PORT}`,
      ...(authorization === undefined ? {} : { authorization }),
      ...(tls === undefined ? {} : { tls }),
      ...(others.length === 0 ? {} : { reject_unknown: true, gateways: others }),
    },
    leafnodes: {
      remotes: links.map(({ account, user, password }) => ({
        urls: hosts.map((host) => `nats-leaf://${host}:${port}`),
        user,
        password,
        ...(hasClearListener(conf) ? {} : { tls: { ca_file: AUTHORITY_FILE } }),
        ...(account === GLOBAL_ACCOUNT ? {} : { account }),
        ...(conf["gateway"] === undefined ? {} : { disabled: true }),
      })),
    },
  };
  const head = `# Isthmus beside the cluster ${cluster}. Contains passwords.\n\n`;
  return head + stringify(document, { lineWidth: 0, flowCollectionPadding: false });
}

function confOf(conf: PlainMap, links: readonly SidecarLogin[]): string {
  const users = links.map(
    ({ account, user, password }) =>
      `      { user: "${user}", password: "${password}", account: "${account}" }`,
  );
  const use =
    conf["leafnodes"] === undefined
      ? "write `include ./leafnodes.conf` at the end of its configuration."
      : "add this to its `leafnodes` block. Do not include this file.";
  const lines = [
    `# Contains passwords. For every nats-server of the cluster ${clusterOf(conf)}:`,
    `# ${use}`,
    "leafnodes {",
    `  listen: 0.0.0.0:${leafPortOf(conf)}`,
    ...(hasListener(conf)
      ? []
      : [`  tls { cert_file: "${CERTIFICATE_FOLDER}/tls.crt", key_file: "${CERTIFICATE_FOLDER}/tls.key" }`]),
    "  authorization {",
    "    users: [",
    ...users,
    "    ]",
    "  }",
    "}",
  ];
  if (needsSystemAccount(conf) && !hasOwnBlocks(conf)) {
    lines.push(
      "# Without a system account, nats-server does not start with gateways and leaf nodes. It needs no users.",
      `accounts { "${SYSTEM_ACCOUNT}" {} }`,
      `system_account: "${SYSTEM_ACCOUNT}"`,
    );
  }
  return `${lines.join("\n")}\n`;
}

function needsSystemAccount(conf: PlainMap): boolean {
  return conf["gateway"] !== undefined && conf["system_account"] === undefined;
}

/** Whether the nats-servers have blocks that an included file would replace. */
function hasOwnBlocks(conf: PlainMap): boolean {
  return conf["accounts"] !== undefined || conf["leafnodes"] !== undefined;
}

function stepsOf(conf: PlainMap): string[] {
  const hasGateway = conf["gateway"] !== undefined;
  const steps: string[] = [];
  if (needsSystemAccount(conf) && hasOwnBlocks(conf)) {
    steps.push(
      `Write a system account into the configuration of every nats-server: \`"${SYSTEM_ACCOUNT}" {}\` in \`accounts\`, ` +
        `and \`system_account: "${SYSTEM_ACCOUNT}"\`. With gateways and leaf nodes nats-server exits without one, ` +
        "although `nats-server -t` reports no error.",
    );
  }
  steps.push(certificateStep(conf));
  const restart = "restart the nats-servers one after the other";
  if (conf["leafnodes"] === undefined) {
    const place = "at the end of the configuration of every nats-server";
    steps.push(`Write \`include ./leafnodes.conf\` ${place}, let its user read that file, and ${restart}.`);
  } else {
    steps.push(
      "Do not include leafnodes.conf: it would replace the `leafnodes` block that the nats-servers have. Write its " +
        "`listen` and `tls` into that block, unless there is a listener. Write its users into `leafnodes.authorization.users`, and " +
        "move a single `user` there too; or write them into `accounts` if leaf nodes log in with those. Then " +
        `${restart}.`,
    );
  }
  steps.push(
    "In the file of Isthmus, list all regions in `gateway.gateways`, this one too, with the URL of each " +
      "server. Set `gateway.advertise` and `gateway.tls`. A standby gets the same file with its own address and " +
      `the name ${regionNameOf(conf)}/2; see docs/guide/sidecar.md.`,
  );
  if (conf["jetstream"] !== undefined) {
    steps.push(
      "JetStream: from now on a stream stores the messages of both regions on its subjects. If regions have streams " +
        "with the same subjects, keep those apart with `deny` in `gateway.gateways` before the next step; see " +
        "docs/guide/jetstream.md.",
    );
  }
  steps.push("Check the file with `isthmus check -c FILE`, and start Isthmus with `isthmus -c FILE`.");
  if (hasGateway) {
    steps.push(
      "Remove the `gateway` block from every nats-server, and restart them one after the other. Then remove `disabled: " +
        "true` from the file of Isthmus and reload it. With both at the same time every message arrives twice.",
    );
  }
  steps.push(
    "Check both directions: `curl -s http://127.0.0.1:8221/gatewayz` must list every other region as connected in " +
      "`outbound_gateways`, and also in `inbound_gateways`. Then send a request each way.",
  );
  return steps;
}

function certificateStep(conf: PlainMap): string {
  const authority = `Copy the certificate of its authority to ${AUTHORITY_FILE} in the folder in which Isthmus starts.`;
  if (hasClearListener(conf)) {
    return (
      "The leaf node listener of the nats-servers has no TLS, so passwords and messages are not encrypted. If its other " +
      "leaf nodes can use TLS, add `tls` to it, and `tls: {ca_file: FILE}` to each entry of `leafnodes.remotes` of Isthmus."
    );
  }
  if (hasListener(conf)) {
    return `The leaf node listener has a certificate. ${authority} If it has \`verify\`, add \`cert_file\` and \`key_file\` beside \`ca_file\`.`;
  }
  return (
    `Give every nats-server a certificate for its host, as tls.crt and tls.key in ${CERTIFICATE_FOLDER}; ` +
    `packaging/certificates.sh creates one. ${authority}`
  );
}

function hasListener(conf: PlainMap): boolean {
  const { port, listen } = mapOf(conf["leafnodes"]);
  return (port ?? listen) !== undefined;
}

/** TLS cannot be added to a listener that is in use: it would lock out its leaf nodes. */
function hasClearListener(conf: PlainMap): boolean {
  return hasListener(conf) && mapOf(conf["leafnodes"])["tls"] === undefined;
}

function clusterOf(conf: PlainMap): string {
  const name = mapOf(conf["gateway"])["name"] ?? mapOf(conf["cluster"])["name"] ?? conf["cluster_name"];
  return String(name ?? conf["server_name"] ?? "nats");
}

/** The cluster's name, with only the characters that `region/server` allows. */
function regionNameOf(conf: PlainMap): string {
  return clusterOf(conf).replace(/[^\w-]/g, "_");
}

/** The hosts of all servers in the cluster, as its routes name them. */
function hostsOf(conf: PlainMap): string[] {
  const routes = listOf(mapOf(conf["cluster"])["routes"]).map(
    (url) => URL.parse(String(url))?.hostname ?? "",
  );
  const hosts = [...new Set(routes)].filter((host) => host !== "");
  return hosts.length === 0 ? ["127.0.0.1"] : hosts;
}

function leafPortOf(conf: PlainMap): string {
  const { port, listen } = mapOf(conf["leafnodes"]);
  return String(port ?? /(\d+)$/.exec(String(listen))?.[1] ?? LEAF_PORT);
}

function mapOf(value: Plain | undefined): PlainMap {
  return typeof value === "object" && !Array.isArray(value) ? (value as PlainMap) : {};
}

function listOf(value: Plain | undefined): readonly Plain[] {
  return Array.isArray(value) ? value : value === undefined ? [] : [value];
}

function plainMap({ entries }: ConfMap, nameOf = (key: string): string => key.toLowerCase()): PlainMap {
  return Object.fromEntries(
    entries.map(({ key, value }) => {
      const name = nameOf(key);
      return [name, plainOf(value, name === "accounts")];
    }),
  );
}

/** Variables keep their names, so that no secret is written out. */
function plainOf(value: ConfValue, hasNames = false): Plain {
  if (value.variable !== null) return `$${value.variable}`;
  if (value.is === "map") return hasNames ? plainMap(value, (name) => name) : plainMap(value);
  if (value.is === "list") return value.items.map((item) => plainOf(item.value));
  return value.is === "integer" ? value.source : value.value;
}
