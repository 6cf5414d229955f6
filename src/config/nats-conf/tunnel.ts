// The configuration of a tunnel beside its nats-server: the `gateway` block of nats.conf, and the keys that
// only Isthmus knows from a YAML file.

import { isDeepStrictEqual } from "node:util";
import { isRefusal } from "../../accounts/jwt/refusal.ts";
import { operatorOf } from "../../accounts/jwt/trust.ts";
import { SERVER_LINE_BYTES, SERVER_PAYLOAD_BYTES } from "../../lib/limits.ts";
import { hopAddress, LOOPBACK_PORT, type LoopbackHop } from "../../tunnel/common/loopback.ts";
import { checkAccountNames } from "../blocks/gateway-tunnel.ts";
import { isLoopback } from "../blocks/listeners.ts";
import { JWT_PREFIX } from "../blocks/operator.ts";
import { GLOBAL_ACCOUNT } from "../blocks/users.ts";
import { type ConfigurationSource, type Loaded, readWritten } from "../read/read.ts";
import { formatAddress, parseListen } from "../schema/address.ts";
import { ConfigurationError, type Diagnostic, type Locations } from "../schema/diagnostic.ts";
import type { WrittenValue } from "../schema/written.ts";
import { writtenYaml } from "../schema/yaml.ts";
import { ClusterFile, ConfKey } from "./cluster-file.ts";
import type { LoadedTunnel, ServerSettings } from "./server-settings.ts";
import { hasOperator, operatorKeyOf, systemAccountOf, systemKeyOf } from "./sidecar-logins.ts";
import type { ConfEntry, ConfMap, ConfValue } from "./tree.ts";
import { withAdditions } from "./tunnel-additions.ts";
import { entriesOf, writtenConf } from "./written.ts";

/** The keys of nats-server 2.15 that a tunnel applies. Source: opts.go, parseGateway. */
const GATEWAY_KEYS = new Set([
  ...["name", "listen", "host", "net", "port", "advertise", "authorization", "tls", "gateways"],
  ...["reject_unknown", "reject_unknown_cluster", "connect_retries", "connect_backoff"],
  ...["write_deadline", "write_timeout"],
]);
const ENTRY_KEYS = new Set(["name", "url", "urls", "tls"]);

export interface TunnelFiles {
  /** The settings of the running nats-server; null if it starts with `current`. */
  readonly started: ServerSettings | null;
  /** nats.conf as it is now; null if only `started` is to be used. */
  readonly current: ClusterFile | null;
  /** The text of the YAML file; "" without one. */
  readonly additions: string;
  readonly loopbackPort: number;
}

/** The servers of a cluster usually share one port. */
const ROUTE_PORTS_MAX = 64;

/**
 * Throws ConfigurationError with all diagnostics if one of them is an error. As in a nats-server, a reload
 * changes only the `tls` blocks of the gateway. Other changes wait for a restart, so that an edit which is
 * meant for the next rolling restart does not disconnect a region.
 */
export function readTunnel(files: TunnelFiles, source: ConfigurationSource): LoadedTunnel {
  const { started, current, additions, loopbackPort } = files;
  const onDisk = current === null ? started! : serverSettingsOf(current);
  const { accountNames } = onDisk;
  const gateway = withTls(gatewayKeyOf(started ?? onDisk), gatewayKeyOf(onDisk));
  const settings = { ...(started ?? onDisk), gateway, accountNames, files: onDisk.files };
  const waitingKeys = differingKeys(settings, onDisk);
  const waiting = `the changes of ${waitingKeys.join(", ")} take effect when the nats-server restarts`;
  if (waitingKeys.length > 0) current?.root.get("gateway").warn(waiting);
  const hop = hopOf(gatewayKeyOf(settings), loopbackPort);
  const loaded = readWithAdditions(settingsOf(settings, hop), additions, accountNames, source);
  const built = loaded.configuration.gateway!;
  const advice = [...loaded.warnings];
  for (const { name } of built.remotes.filter(({ urls }) => urls.length === 0)) {
    const message = `nats.conf lists no region "${name}"; this entry applies only if gossip announces one`;
    advice.push({
      file: source.file,
      line: 0,
      column: 0,
      path: "gateway.gateways",
      message,
      severity: "warning",
    });
  }
  const tunnel = { ...built.tunnel!, hop, accountNames, routePorts: settings.routePorts };
  return {
    ...loaded,
    configuration: { ...loaded.configuration, gateway: { ...built, tunnel } },
    warnings: [...(current?.diagnostics ?? []), ...advice],
    // These files hold passwords, and are watched like other such files: the tunnel cannot see the signal
    // with which its nats-server reloads them.
    secretFiles: [...loaded.secretFiles, ...settings.files],
    waitingKeys,
    serverSettings: settings,
    isOfNewServer: started === null,
  };
}

/** Throws ConfigurationError with all diagnostics if a tunnel cannot apply the file. */
export function serverSettingsOf(file: ClusterFile): ServerSettings {
  const { root } = file;
  check(root);
  file.requireNoError();
  const [name, deadline] = [root.get("server_name").value, root.get("write_deadline")];
  const settings = {
    gateway: root.get("gateway").value as ConfMap,
    serverName: name?.is === "text" ? name.value : "",
    writeDeadline: deadline.isOn ? deadline.value : undefined,
    systemAccount: wireSystemAccount(file),
    files: [...file.texts.keys()],
  };
  file.requireNoError();
  // An unset variable in these is no error.
  return { ...settings, routePorts: routePortsOf(root.get("cluster")), accountNames: accountNamesOf(root) };
}

/** The block has been checked, so reading it records no diagnostics. */
function gatewayKeyOf({ gateway }: ServerSettings): ConfKey {
  return new ConfKey(confOf(""), gateway, ["gateway"], gateway.location);
}

function confOf(text: string): ClusterFile {
  return new ClusterFile(text, { file: "nats.conf", environment: {}, readFile: () => ({ text: "" }) });
}

function differingKeys(one: ServerSettings, other: ServerSettings): string[] {
  const valuesOf = ({ gateway, serverName, writeDeadline, systemAccount }: ServerSettings) =>
    new Map<string, unknown>([
      ...gateway.entries.map(({ key, value }) => [`gateway.${key.toLowerCase()}`, plainOf(value)] as const),
      ["server_name", serverName],
      ["write_deadline", writeDeadline && plainOf(writeDeadline)],
      ["system_account", systemAccount],
    ]);
  const [before, after] = [valuesOf(one), valuesOf(other)];
  const keys = new Set([...before.keys(), ...after.keys()]);
  return [...keys].filter((key) => !isDeepStrictEqual(before.get(key), after.get(key)));
}

/** Reads the YAML file without a nats.conf, so that its regions and accounts are not checked. */
export function readAdditions(additions: string, source: ConfigurationSource): Loaded {
  const settings = serverSettingsOf(confOf("gateway { name: this-region, port: 7222 }"));
  const hop = hopOf(gatewayKeyOf(settings), LOOPBACK_PORT);
  return readWithAdditions(settingsOf(settings, hop), additions, null, source);
}

function readWithAdditions(
  conf: ConfMap,
  additions: string,
  accountNames: readonly string[] | null,
  source: ConfigurationSource,
): Loaded {
  const parse = (locations: Locations): WrittenValue | null => {
    const added = writtenYaml(additions, locations, source.environment);
    return added && withAdditions(writtenConf(conf, locations, withoutClients), added, locations);
  };
  // The nats-server has run with its file as it is, so advice about that file would be noise.
  const isShown = ({ severity, file, line }: Diagnostic): boolean =>
    severity === "error" || (file === source.file && line > 0);
  try {
    const loaded = readWritten(parse, source, ({ gateway }, locations) => {
      if (gateway !== undefined && accountNames !== null) checkAccountNames(gateway, accountNames, locations);
    });
    return { ...loaded, warnings: loaded.warnings.filter(isShown) };
  } catch (error) {
    throw error instanceof ConfigurationError
      ? new ConfigurationError(error.diagnostics.filter(isShown))
      : error;
  }
}

/** Returns null if an operator or an unset variable hides the accounts. Source: opts.go, parseAccounts. */
function accountNamesOf(root: ConfKey): string[] | null {
  const accounts = root.get("accounts");
  const { value } = accounts;
  const written = value?.is === "list" ? value.items.map((item) => item.value) : [value];
  if (hasOperator(root) || written.some((each) => each?.is === "text" && each.value === "")) return null;
  const names = accounts.isMap
    ? accounts.keys.map(({ name }) => name)
    : accounts.items.map(({ text }) => text);
  return [...new Set([...names, GLOBAL_ACCOUNT, systemAccountOf(root)])];
}

/** Leaves out the default address for clients, which a tunnel does not have. */
const withoutClients: typeof entriesOf = (map, kind, path, locations) =>
  entriesOf(map, kind, path, locations).filter(({ key }) => path.length > 0 || key !== "host");

/** Refuses what a tunnel cannot do as the nats-server did. The schema checks the values afterwards. */
function check(root: ConfKey): void {
  const gateway = root.get("gateway");
  if (!gateway.isMap) {
    const remedy = "to connect clusters without gateways, see docs/guide/sidecar.md";
    return gateway.refuse(`is missing: a tunnel carries the gateways of a super-cluster; ${remedy}`);
  }
  // nats-server applies keys that differ only in case in a random order.
  if (root.keys.filter(({ name }) => name.toLowerCase() === "gateway").length > 1)
    gateway.refuse("is written twice, in upper and lower case; merge the two blocks");
  readAll(gateway);
  const unknown = (block: ConfKey, known: ReadonlySet<string>): ConfKey[] =>
    block.keys.filter(({ name }) => !known.has(name.toLowerCase()));
  const ofEntries = gateway.get("gateways").items.flatMap((entry) => unknown(entry, ENTRY_KEYS));
  for (const key of [...unknown(gateway, GATEWAY_KEYS), ...ofEntries])
    key.refuse("a tunnel cannot apply this key; remove it, or upgrade Isthmus");
  if (listenOf(gateway).port <= 0) gateway.refuse("a tunnel needs a fixed gateway port; write port: 7222");
  for (const entry of gateway.get("gateways").items)
    if (entry.get("url").items.length + entry.get("urls").items.length === 0)
      entry.refuse('has no URL; write urls: ["nats://host:7222"]');
  checkStapling(root.get("ocsp"));
  const limits = { max_control_line: SERVER_LINE_BYTES, max_payload: SERVER_PAYLOAD_BYTES };
  for (const [name, bytesMax] of Object.entries(limits)) {
    const key = root.get(name);
    if (key.value?.is === "integer" && key.value.value > bytesMax)
      key.refuse(`a tunnel drops what is larger than ${bytesMax} bytes; lower this limit`);
  }
}

/** Reads each value, which records an error for an unset variable. */
function readAll(key: ConfKey): void {
  const inner = key.value?.is === "list" ? key.items : key.keys;
  for (const each of inner) readAll(each);
}

/** In the mode auto, only a certificate with the extension Must-Staple needs a staple. */
function checkStapling(ocsp: ConfKey): void {
  const mode = ocsp.get("mode").text.toLowerCase();
  const why = "a tunnel staples no OCSP response, and checks none";
  if (mode === "always" || mode === "must") ocsp.refuse(`${why}; write mode: auto in all regions first`);
  else if (ocsp.isOn && mode !== "never") ocsp.warn(`${why}; gateway certificates must not have Must-Staple`);
}

/** The ports on which the server accepts routes, and those at which it dials the configured ones. */
function routePortsOf(cluster: ConfKey): number[] {
  const dialed = cluster.get("routes").items.map(({ text }) => Number(/:(\d+)\/?$/.exec(text)?.[1]));
  const ports = [listenOf(cluster).port, ...dialed].filter((port) => port > 0 && port < 2 ** 16);
  return [...new Set(ports)].slice(0, ROUTE_PORTS_MAX);
}

/** The address in a `gateway` or `cluster` block. The host is "" and the port 0 if they are not written. */
export function listenOf(gateway: ConfKey): { host: string; port: number } {
  const written = gateway.get("listen").text;
  const parsed = parseListen(/^\d+$/.test(written) ? Number(written) : written);
  const listen = "value" in parsed ? parsed.value : null;
  const host = listen?.host ?? gateway.get("host", "net").text;
  return { host, port: listen?.port ?? Number(gateway.get("port").text) };
}

/** The servers of one machine differ in their port, or in a loopback address. Other addresses are left out,
 *  so that the hosts of a region get the same URLs, and their lists of URLs stay short. */
function hopOf(gateway: ConfKey, port: number): LoopbackHop {
  const listen = listenOf(gateway);
  const host = isLoopback(listen.host) ? listen.host : "";
  const own = gateway.get("name").text;
  return { salt: `${own} ${host}:${listen.port}`, port, own };
}

/** Returns a block with the `tls` of its current version, also in its entries. Whether there is TLS stays. */
function withTls(started: ConfKey, current: ConfKey): ConfMap {
  const currentOf = (entry: ConfKey): ConfKey =>
    current.get("gateways").items.findLast((each) => each.get("name").text === entry.get("name").text) ??
    entry;
  const renewed = (key: string, value: ConfValue): ConfValue => {
    if (key === "tls") return current.get("tls").value ?? value;
    if (key !== "gateways" || value.is !== "list") return value;
    const items = started.get(key).items.map((entry, at) => ({
      ...value.items[at]!,
      value: entry.isMap ? withTls(entry, currentOf(entry)) : entry.value!,
    }));
    return { ...value, items };
  };
  const block = started.value as ConfMap;
  const isLast = ({ key, value }: ConfEntry): boolean => started.get(key.toLowerCase()).value === value;
  const entries = block.entries.map((entry) =>
    isLast(entry) ? { ...entry, value: renewed(entry.key.toLowerCase(), entry.value) } : entry,
  );
  return { ...block, entries };
}

/** A value without its locations and comments. */
function plainOf(value: ConfValue): unknown {
  if (value.is === "list") return value.items.map((item) => plainOf(item.value));
  if (value.is !== "map") return value.value;
  return new Map(value.entries.map((entry) => [entry.key, plainOf(entry.value)]));
}

/** Returns the tunnel's own configuration, in the syntax of nats-server. */
function settingsOf(settings: ServerSettings, hop: LoopbackHop): ConfMap {
  const { gateway, serverName, writeDeadline, systemAccount } = settings;
  const at = { location: gateway.location, variable: null };
  const mapOf = (values: Readonly<Record<string, ConfValue | string | undefined>>): ConfMap => {
    const entries = Object.entries(values).flatMap(([key, given]) => {
      const value = typeof given === "string" ? ({ is: "text", value: given, ...at } as const) : given;
      const about = { key, comments: [], trailing: null, isVariable: false };
      return value === undefined ? [] : [{ ...about, value, location: value.location }];
    });
    return { is: "map", entries, ...at };
  };
  const server = hopAddress(hop, hop.own);
  const tunnel = mapOf({ urls: `nats://${formatAddress(server)}`, system_account: systemAccount });
  // `write_timeout` says what the nats-server does when its own writes block.
  const kept = gateway.entries.filter(({ key }) => key.toLowerCase() !== "write_timeout");
  return mapOf({
    server_name: serverName || undefined,
    write_deadline: writeDeadline,
    gateway: { ...gateway, entries: [...kept, ...mapOf({ tunnel }).entries] },
  });
}

/** Returns the system account as the gateway protocol names it: in operator mode, by its public key. */
function wireSystemAccount({ root, source }: ClusterFile): string {
  const key = operatorKeyOf(root);
  if (!hasOperator(root) || systemKeyOf(root).exists || root.get("trusted", "trusted_keys").exists)
    return systemAccountOf(root);
  const written = key.items[0]?.text ?? "";
  const read = written.startsWith(JWT_PREFIX) ? { text: written } : source.readFile(written);
  const operator = "text" in read ? operatorOf(read.text) : null;
  if (operator !== null && !isRefusal(operator)) return operator.systemAccount || systemAccountOf(root);
  const why = "problem" in read ? `${written}: ${read.problem}` : "this is no JWT of an operator";
  key.refuse(`${why}; the tunnel reads the system account from it, in the directory of the nats-server`);
  return "";
}
