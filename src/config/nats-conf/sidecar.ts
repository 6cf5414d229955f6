// Plans the sidecars of an existing nats-server cluster: their configuration, the changes to the cluster's
// configuration, and the order of the steps. Source: docs/tutorials/sidecar.md.

import { formatAddress, GATEWAY_PORT } from "../schema/address.ts";
import { type ClusterFile, type ConfKey, yamlVariable } from "./cluster-file.ts";
import { applianceYaml, type RegionPlan, type RegionRequest, serversOf } from "./region-plan.ts";
import { checkCluster } from "./sidecar-checks.ts";
import {
  addUsers,
  CONNECTION_LISTS,
  DEFAULT_PERMISSIONS,
  denyConnectionLists,
  hasOperator,
  type MakePassword,
  OPERATOR_LOGINS,
  type SidecarLogins,
  usersScript,
} from "./sidecar-logins.ts";

const LEAF_PORT = 7422;

/** The certificate paths that the guide uses on a nats-server and on a sidecar. */
export const CLUSTER_TLS = {
  cert_file: "/etc/nats/leaf-tls/tls.crt",
  key_file: "/etc/nats/leaf-tls/tls.key",
};
const OWN_TLS = { cert_file: "tls/tls.crt", key_file: "tls/tls.key", ca_file: "tls/ca.crt" };

/** The gateway login of the sidecars. `other_password_file` lets the operator change the password without
 *  closing connections. */
const OWN_LOGIN = {
  user: "gateway",
  password_file: "tls/password",
  other_password_file: "tls/other-password",
};

/** The CA files for leaf node connections. Both ends trust only the CA of their own region, which
 *  `certificates.sh --region` creates. They must not trust ca.crt, the root CA, because it would validate the
 *  certificates of all regions. */
const REGION_CA = { atCluster: "/etc/nats/leaf-tls/region.crt", atSidecar: "tls/region.crt" };

/** The CA file with which sidecars verify a leaf node listener that the cluster already had. */
export const CLUSTER_CA = "cluster-ca.crt";

export interface SidecarRequest extends RegionRequest {
  /** This cluster's region. It must be a key in `regions`. */
  readonly region: string;
  readonly makePassword: MakePassword;
}

/** Throws ConfigurationError with all diagnostics if a sidecar could not connect, or would do harm. */
export function planSidecar(cluster: ClusterFile, request: SidecarRequest): RegionPlan {
  const { root } = cluster;
  checkCluster(root);
  const leaf = root.get("leafnodes", "leaf");
  const listen = leaf.get("port", "listen");
  const logins = hasOperator(root) ? OPERATOR_LOGINS : addUsers(root, listen.exists, request.makePassword);
  if (!hasOperator(root)) denyConnectionLists(root);
  if (!listen.exists) addListener(root, logins.leafKeys);
  const port = /(\d+)$/.exec(listen.text)?.[1] ?? LEAF_PORT;
  const hub = {
    urls: serversOf(root, request).map((host) => `nats-leaf://${host}:${port}`),
    tls: hubTlsOf(leaf),
    // The cluster announces IP addresses, for which its certificates are not valid.
    ignore_discovered_servers: true,
    // The cluster is nearby, so compression would only cost CPU time at both ends.
    compression: "off",
    disabled: root.get("gateway").exists || undefined,
  };
  const yaml = applianceYaml(root, `all sidecars of the region ${request.region}`, {
    accounts: accountLimitsOf(root, logins),
    gateway: gatewayOf(root.get("gateway"), request),
    leafnodes: {
      remotes: logins.remotes.map((login) => ({ ...login, ...hub })),
      cluster_has_no_imports: needsNoInspect(root, logins) || undefined,
    },
  });
  const files = new Map([["appliance.yaml", yaml]]);
  if (hasOperator(root)) files.set("users.sh", usersScript(root, request.region));
  const changed = cluster.changed();
  return {
    files,
    changed,
    steps: stepsOf(root, request, yaml, [...changed.values()]),
    warnings: cluster.diagnostics,
  };
}

/** Reports whether to set `cluster_has_no_imports`. It is set if no account has imports and there is no user
 *  for `inspect`, as in a cluster without accounts or without a system account. */
function needsNoInspect(root: ConfKey, { remotes }: SidecarLogins): boolean {
  const hasImports = root.get("accounts").keys.some((account) => account.get("imports").items.length > 0);
  return !hasImports && !remotes.some((remote) => "inspect" in remote);
}

/**
 * Copies each account's max_payload, because nats-server does not announce this limit, but closes a
 * connection that exceeds it. Returns undefined if no account has the limit. The sidecars' file then needs no
 * `accounts` block, because the leaf node remotes define the accounts.
 */
function accountLimitsOf(root: ConfKey, { remotes }: SidecarLogins): object | undefined {
  const crossing = remotes.flatMap((remote) => ("account" in remote ? [remote.account] : []));
  const accounts = root.get("accounts").keys.filter(({ name }) => crossing.includes(name));
  const limits = accounts.map((account) => Number(account.get("limits").get("max_payload", "max_pay").text));
  if (!limits.some((bytes) => bytes > 0)) return undefined;
  const entryOf = (bytes: number): object => (bytes > 0 ? { limits: { max_payload: bytes } } : {});
  return Object.fromEntries(accounts.map(({ name }, at) => [name, entryOf(limits[at]!)]));
}

function addListener(root: ConfKey, more: readonly string[]): void {
  const leaf = root.get("leafnodes", "leaf");
  // Without `verify`, anyone with a client's credentials could log in as a leaf node, and such a login can
  // make the cluster close the sidecars' connections.
  const files = `cert_file: "${CLUSTER_TLS.cert_file}", key_file: "${CLUSTER_TLS.key_file}"`;
  const tls = `tls { ${files}, ca_file: "${REGION_CA.atCluster}", verify: true }`;
  const host = leaf.get("host", "net").exists ? `port: ${LEAF_PORT}` : `listen: 0.0.0.0:${LEAF_PORT}`;
  if (leaf.get("tls").exists)
    leaf.get("tls").refuse("is unused without a port, and the sidecars' listener needs its own; remove it");
  const keys = [host, tls, ...more];
  if (leaf.exists) for (const key of keys) leaf.add(key);
  else root.add(["leafnodes {", ...keys.map((key) => `  ${key}`), "}"].join("\n"));
}

/**
 * Returns the TLS settings for the sidecars' remotes. An existing listener without TLS stays without it,
 * because adding TLS would lock out its leaf nodes.
 */
function hubTlsOf(leaf: ConfKey): object | undefined {
  const tls = leaf.get("tls");
  if (!tls.exists && leaf.get("port", "listen").exists) {
    leaf.warn("has no tls, so passwords and messages between sidecars and cluster are not encrypted");
    return undefined;
  }
  const isOurs = !tls.exists || tls.get("cert_file").secret === CLUSTER_TLS.cert_file;
  return {
    ...(!tls.exists || tls.get("verify").isOn ? OWN_TLS : {}),
    ca_file: isOurs ? REGION_CA.atSidecar : CLUSTER_CA,
    handshake_first: tls.get("handshake_first", "first", "immediate").isOn || undefined,
  };
}

/**
 * Returns the sidecars' `gateway` block. If the cluster already has gateways (`old`), the sidecars use the
 * same login, and TLS only if those gateways do, because the other regions expect that.
 */
function gatewayOf(old: ConfKey, { region, regions }: SidecarRequest): object {
  const hasTls = !old.exists || old.get("tls").exists;
  const login = old.get("authorization");
  const [user, password] = [login.get("user", "username"), login.get("password", "pass")];
  if (old.exists)
    old.get("gateways").warn("the sidecars accept only listed hosts, not hosts discovered by gossip");
  if (old.exists && hasTls) old.get("tls").warn("the sidecars need certificates from the same CA");
  if (!hasTls) old.warn("has no tls, so the sidecars get none: messages between regions are not encrypted");
  if (!hasTls && !user.exists)
    old.warn(
      "has no authorization, so the sidecars get none: whoever reaches their port can join as a region",
    );
  const listed = [...regions].map(([name, hosts]) => ({
    name,
    urls: hosts.map(({ host, port }) => `nats://${formatAddress({ host, port: port ?? GATEWAY_PORT })}`),
  }));
  const others = old
    .get("gateways")
    .items.map((entry) => ({
      name: entry.get("name").text,
      urls: [...entry.get("url").items, ...entry.get("urls").items].map(({ secret }) => secret),
    }))
    .filter(({ name }) => name !== old.get("name").text && !regions.has(name.split("/")[0]!));
  // With the name `region/*`, each sidecar finds its number from its certificate. Without TLS it has none, so
  // the name comes from the environment.
  const server = hasTls
    ? { name: `${region}/*` }
    : { name: yamlVariable("GATEWAY_NAME"), advertise: yamlVariable("GATEWAY_HOST") };
  const oldLogin = user.exists ? { user: user.secret, password: password.secret } : undefined;
  return {
    ...server,
    listen: `0.0.0.0:${regions.get(region)![0]!.port ?? GATEWAY_PORT}`,
    authorization: old.exists ? oldLogin : OWN_LOGIN,
    tls: hasTls ? { ...OWN_TLS, verify_cert_and_check_known_urls: true } : undefined,
    reject_unknown: true,
    gateways: [...listed, ...others, { name: "*" }],
  };
}

function stepsOf(root: ConfKey, request: SidecarRequest, yaml: string, changed: readonly string[]): string[] {
  const deniesLists = changed.some((text) => text.includes(DEFAULT_PERMISSIONS));
  const sidecars = request.regions.get(request.region)!.map(({ host }) => host);
  const variables = new Set(yaml.match(/(?<=[ [])\$[A-Za-z_]\w*(?=[\],\n])/g));
  const steps = [
    hasOperator(root) &&
      "Create the sidecars' users with nsc: `sh users.sh ACCOUNT...`. The limits, imports and " +
        "mappings of an operator's accounts were not checked; `isthmus status` on a sidecar lists problems.",
    hasOperator(root) &&
      `Do not let other users publish to ${CONNECTION_LISTS}: the response lets them disrupt the ` +
        "sidecars; see docs/how-to/hardening.md.",
    yaml.includes(CLUSTER_CA) &&
      `Copy the CA certificate of the nats-servers' leaf node listeners next to appliance.yaml, as ${CLUSTER_CA}.`,
    changed.length > 0 &&
      `One server at a time, copy hosts/HOST/nats/* to /etc/nats on ${serversOf(root, request).join(", ")}, ` +
        "and run `bash /etc/nats/sidecar-setup/restart.sh` there.",
    deniesLists &&
      `The new default permissions deny ${CONNECTION_LISTS}, so \`nats account report connections\` fails for ` +
        "clients. Give a user that needs it permissions of its own; see docs/how-to/hardening.md.",
    root.get("jetstream").isOn &&
      "A stream will store the messages of all regions on its subjects. If regions have streams with the same " +
        "subjects, keep those apart before the next step; see docs/how-to/jetstream.md.",
    variables.size > 0 &&
      `On each sidecar, set ${[...variables].join(", ")} in /etc/default/isthmus.` +
        (variables.has("$GATEWAY_NAME") ? ` Their names are ${request.region}/1 and so on.` : ""),
    `Copy hosts/HOST/isthmus/* to /etc/isthmus on ${sidecars.join(", ")}, and start Isthmus there.`,
    root.get("gateway").exists &&
      "The remotes are disabled, because alongside gateways every message would arrive twice. Continue with " +
        "docs/how-to/sidecars.md#replace-nats-servers-gateways.",
  ];
  return steps.filter((step) => step !== false);
}
