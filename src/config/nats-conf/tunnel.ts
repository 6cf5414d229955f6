// Derives the configuration for a tunnel that runs beside its nats-server. It combines the `gateway` block in
// nats.conf with an optional YAML file of Isthmus-only keys.

import { isDeepStrictEqual } from "node:util";
import { isRefusal } from "../../access/jwt/refusal.ts";
import { operatorOf } from "../../access/jwt/trust.ts";
import { SERVER_LINE_BYTES, SERVER_PAYLOAD_BYTES } from "../../lib/limits.ts";
import { hopAddress, LOOPBACK_PORT, type LoopbackHop } from "../../tunnel/base/loopback.ts";
import { isLoopback } from "../blocks/listeners.ts";
import { checkTunnelAccounts } from "../blocks/named-accounts.ts";
import { JWT_PREFIX } from "../blocks/operator.ts";
import { GLOBAL_ACCOUNT } from "../blocks/users.ts";
import { type ConfigurationSource, type Loaded, readWritten } from "../read/read.ts";
import { formatAddress, parseListen } from "../schema/address.ts";
import { ConfigurationError, type Diagnostic, type Locations } from "../schema/diagnostic.ts";
import type { WrittenValue } from "../schema/written.ts";
import { writtenYaml } from "../schema/yaml.ts";
import { ClusterFile, ConfKey } from "./cluster-file.ts";
import { SERVER_KEYS } from "./server-file.ts";
import type { LoadedTunnel, ServerSettings } from "./server-settings.ts";
import { hasOperator, operatorKeyOf, systemAccountOf, systemKeyOf } from "./sidecar-logins.ts";
import { type ConfEntry, type ConfMap, type ConfValue, contentOf } from "./tree.ts";
import { withAdditions } from "./tunnel-additions.ts";
import { entriesOf, writtenConf } from "./written.ts";

/** The keys of nats-server 2.15 that a tunnel applies. Source: opts.go, parseGateway. */
const TUNNEL_KEYS = new Set([
  ...["name", "listen", "host", "net", "port", "advertise", "authorization", "tls", "gateways"],
  ...["reject_unknown", "reject_unknown_cluster", "write_deadline"],
]);
const GATEWAY_KEYS = new Set([...TUNNEL_KEYS, ...SERVER_KEYS]);
const ENTRY_KEYS = new Set(["name", "url", "urls", "tls"]);

/** The keys for which nats-server treats an empty string as unset. */
const MAY_BE_EMPTY = new Set([
  ...["advertise", "host", "net", "cert_file", "key_file", "ca_file"],
  ...["user", "username", "password", "pass", "token"],
]);

const IGNORED_IN_TLS = ["handshake_first", "first", "immediate", "verify"];

/** The keys that nats-server accepts but does not apply, by their block's path without list indexes. */
const IGNORED_KEYS: Readonly<Record<string, readonly string[]>> = {
  "gateway.authorization": ["permissions", "default_permission", "default_permissions", "proxy_required"],
  "gateway.tls": IGNORED_IN_TLS,
  "gateway.gateways.tls": [...IGNORED_IN_TLS, "verify_and_map", "verify_cert_and_check_known_urls"],
};

export interface TunnelFiles {
  /** The settings with which the running nats-server started, or null if it is about to start with
   *  `current`. */
  readonly started: ServerSettings | null;
  /** The current content of nats.conf, or null to use only `started`. */
  readonly current: ClusterFile | null;
  /** The text of the YAML file, or "{}" if there is none. */
  readonly additions: string;
  readonly loopbackPort: number;
}

/** nats-server's default. */
const CLIENT_PORT = 4222;

/**
 * Reads a tunnel's configuration. Throws ConfigurationError with all diagnostics if any is an error. As in a
 * nats-server, a reload applies only the gateway's `tls` blocks from nats.conf. Other changes wait for a
 * restart, so that an edit meant for the next rolling restart does not disconnect a region.
 *
 * The nats-server also reloads files that a tunnel would refuse at its start. Such a refusal must not keep a
 * revoked peer connected, so a running tunnel reports it in `refusals`, and still applies the `tls` blocks.
 */
export function readTunnel(files: TunnelFiles, source: ConfigurationSource): LoadedTunnel {
  const { started, current } = files;
  try {
    return readWithSettings(current === null ? started! : serverSettingsOf(current), files, source);
  } catch (error) {
    if (!(error instanceof ConfigurationError) || started === null || current === null) throw error;
    const loaded = readOnlyTls(started, current, files, source);
    if (loaded === null) throw error;
    const refusals = error.diagnostics.filter(({ severity }) => severity === "error");
    const warnings = refusals.map((each): Diagnostic => {
      return { ...each, severity: "warning", message: `the next start will refuse this: ${each.message}` };
    });
    return { ...loaded, refusals, warnings: [...warnings, ...loaded.warnings] };
  }
}

/** Takes only the `tls` blocks from nats.conf. If those are refused too, it takes only their changed
 *  `pinned_certs`. Returns null if there is nothing that it can take. */
function readOnlyTls(
  started: ServerSettings,
  current: ClusterFile,
  files: TunnelFiles,
  source: ConfigurationSource,
): LoadedTunnel | null {
  const [before, after] = [gatewayKeyOf(started), current.root.get("gateway")];
  if (!after.isMap) return null;
  const pinned = withTls(before, after, withPins);
  const hasNewPins = !isDeepStrictEqual(contentOf(pinned), contentOf(started.gateway));
  const hasUnsetVariable = current.diagnostics.some(({ path }) => /\.tls\b/i.test(path));
  for (const gateway of [
    ...(hasUnsetVariable ? [] : [withTls(before, after)]),
    ...(hasNewPins ? [pinned] : []),
  ]) {
    try {
      const onDisk = { ...started, gateway, files: [...current.texts.keys()] };
      return readWithSettings(onDisk, { ...files, current: null }, source);
    } catch (error) {
      if (!(error instanceof ConfigurationError)) throw error;
    }
  }
  return null;
}

/** Returns the `tls` block `started` with the `pinned_certs` of `current`, if that has any. */
function withPins(started: ConfValue, current: ConfValue): ConfValue {
  if (started.is !== "map" || current.is !== "map") return started;
  const isPins = ({ key }: ConfEntry): boolean => key.toLowerCase() === "pinned_certs";
  const pins = current.entries.findLast(isPins);
  if (pins === undefined) return started;
  const at = started.entries.findLastIndex(isPins);
  return { ...started, entries: at < 0 ? [...started.entries, pins] : started.entries.with(at, pins) };
}

function readWithSettings(
  onDisk: ServerSettings,
  files: TunnelFiles,
  source: ConfigurationSource,
): LoadedTunnel {
  const { started, current, additions, loopbackPort } = files;
  const { accountNames } = onDisk;
  const gateway = withTls(gatewayKeyOf(started ?? onDisk), gatewayKeyOf(onDisk));
  const settings = { ...(started ?? onDisk), gateway, accountNames, files: onDisk.files };
  const waitingKeys = differingKeys(settings, onDisk);
  const waiting = `the changes of ${waitingKeys.join(", ")} take effect when the nats-server restarts`;
  if (waitingKeys.length > 0) current?.root.get("gateway").warn(waiting);
  const hop = hopOf(gatewayKeyOf(settings), loopbackPort);
  const loaded = readWithAdditions(settingsOf(settings, hop), additions, settings, source);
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
  const tunnel = { ...built.tunnel!, hop, accountNames };
  return {
    ...loaded,
    configuration: { ...loaded.configuration, gateway: { ...built, tunnel } },
    warnings: [...(current?.diagnostics ?? []), ...advice],
    // nats.conf and its includes may hold passwords, so they are watched like other secret files. The tunnel
    // cannot see the signal that makes its nats-server reload them.
    secretFiles: [...loaded.secretFiles, ...settings.files],
    waitingKeys,
    serverSettings: settings,
    isOfNewServer: started === null,
  };
}

/** Extracts a tunnel's settings from nats.conf. Throws ConfigurationError if a tunnel cannot apply them. */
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
    serverPorts: serverPortsOf(root),
    files: [...file.texts.keys()],
  };
  file.requireNoError();
  // These are read after the last check for errors, because they may contain unset variables.
  return { ...settings, accountNames: accountNamesOf(root) };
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
      ...gateway.entries.map(({ key, value }) => [`gateway.${key.toLowerCase()}`, contentOf(value)] as const),
      ["server_name", serverName],
      ["write_deadline", writeDeadline && contentOf(writeDeadline)],
      ["system_account", systemAccount],
    ]);
  const [before, after] = [valuesOf(one), valuesOf(other)];
  const keys = new Set([...before.keys(), ...after.keys()]);
  return [...keys].filter((key) => !isDeepStrictEqual(before.get(key), after.get(key)));
}

/** Reads a tunnel's YAML file of Isthmus-only keys on its own. A placeholder stands in for nats.conf, so
 *  region and account names are not checked. */
export function readAdditions(additions: string, source: ConfigurationSource): Loaded {
  const settings = serverSettingsOf(confOf("gateway { name: this-region, port: 7222 }"));
  const hop = hopOf(gatewayKeyOf(settings), LOOPBACK_PORT);
  return readWithAdditions(
    settingsOf(settings, hop),
    additions,
    { accountNames: null, serverPorts: [] },
    source,
  );
}

function readWithAdditions(
  conf: ConfMap,
  additions: string,
  { accountNames, serverPorts }: Pick<ServerSettings, "accountNames" | "serverPorts">,
  source: ConfigurationSource,
): Loaded {
  const parse = (locations: Locations): WrittenValue | null => {
    const added = writtenYaml(additions, locations, source.environment);
    return added && withAdditions(writtenConf(conf, locations, appliedEntries), added, locations);
  };
  // nats.conf already works for the nats-server, so show only the warnings about the additions.
  const isShown = ({ severity, file, line }: Diagnostic): boolean =>
    severity === "error" || (file === source.file && line > 0);
  try {
    const loaded = readWritten(parse, source, (settings, locations) => {
      const { http, https, http_port, https_port } = settings;
      // The tunnel starts first, so it would get the port, and the nats-server would fail to start.
      for (const [key, port] of Object.entries({
        http: http?.port,
        https: https?.port,
        http_port,
        https_port,
      }))
        if (port !== undefined && serverPorts.includes(port))
          locations.onValue([key], `port ${port} is in use by the nats-server; choose another one`);
      if (accountNames !== null) checkTunnelAccounts(settings, accountNames, locations);
    });
    return { ...loaded, warnings: loaded.warnings.filter(isShown) };
  } catch (error) {
    throw error instanceof ConfigurationError
      ? new ConfigurationError(error.diagnostics.filter(isShown))
      : error;
  }
}

/** Returns the names of the accounts in nats.conf. Returns null if they cannot be known, which is the case in
 *  operator mode or if an unset variable defines them. Source: opts.go, parseAccounts. */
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

/** Returns the entries of a block that take effect in a nats-server, in the form that the schema accepts. */
const appliedEntries: typeof entriesOf = (map, kind, path, locations) => {
  const ignored = IGNORED_KEYS[path.filter((step) => typeof step === "string").join(".")] ?? [];
  const isAbsent = ({ key, value }: ConfEntry): boolean => {
    const name = key.toLowerCase();
    const isZero = name === "timeout" && contentOf(value) === 0n;
    // An unset variable also reads as "", but does not count as empty: it may be set for the nats-server.
    const isEmpty = MAY_BE_EMPTY.has(name) && contentOf(value) === "" && value.variable === null;
    return isZero || isEmpty || ignored.includes(name);
  };
  const entries = entriesOf(map, kind, path, locations, isAbsent);
  // Drop the top-level `host`. It is the address for clients, and a tunnel accepts none.
  if (path.length === 0) return entries.filter(({ key }) => key !== "host");
  return entries.flatMap(withoutCertificateList);
};

/** Replaces a `certs` list of at most one item with that item's `cert_file` and `key_file`. */
function withoutCertificateList(entry: ConfEntry): readonly ConfEntry[] {
  const { key, value } = entry;
  if (!/^cert(ificate)?s$/i.test(key) || value.is !== "list" || value.items.length > 1) return [entry];
  return value.items.flatMap((item) => (item.value.is === "map" ? item.value.entries : entry));
}

/** Refuses settings that a tunnel cannot honor as the nats-server would. The schema checks the values
 *  later. */
function check(root: ConfKey): void {
  const gateway = root.get("gateway");
  if (!gateway.isMap) {
    const remedy = "to connect clusters without gateways, see docs/tutorials/sidecar.md";
    return gateway.refuse(`is missing: a tunnel carries the gateways of a super-cluster; ${remedy}`);
  }
  // If two keys differ only in case, nats-server applies both in a random order. It does so even if one of
  // them is used as a variable.
  const spellings = [...new Set((root.value as ConfMap).entries.map(({ key }) => key))];
  for (const name of ["gateway", "ocsp"])
    if (spellings.filter((key) => key.toLowerCase() === name).length > 1)
      root.get(name).refuse("is written twice, in upper and lower case; merge the two blocks");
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
  // The other OCSP modes affect only Must-Staple certificates, which are refused when they are loaded.
  if (root.get("ocsp").get("mode").text.toLowerCase() === "always")
    root.get("ocsp").refuse("a tunnel does not staple or check OCSP responses");
  const limits = { max_control_line: SERVER_LINE_BYTES, max_payload: SERVER_PAYLOAD_BYTES };
  for (const [name, bytesMax] of Object.entries(limits)) {
    const key = root.get(name);
    if (key.value?.is === "integer" && key.value.value > bytesMax)
      key.refuse(`a tunnel drops anything larger than ${bytesMax} bytes; lower this limit`);
  }
}

/** Reads each value, which records an error for an unset variable. */
function readAll(key: ConfKey): void {
  const inner = key.value?.is === "list" ? key.items : key.keys;
  for (const each of inner) readAll(each);
}

function serverPortsOf({ value, location }: ConfKey): number[] {
  // A port in an unset variable is skipped, so the diagnostics of this copy are discarded.
  const root = new ConfKey(confOf(""), value, [], location);
  const ofBlocks = ["cluster", "leafnodes", "leaf", "websocket", "ws", "mqtt"].map(
    (name) => listenOf(root.get(name)).port,
  );
  const monitoring = ["http", "https", "http_port", "https_port", "monitor_port"].map((name) =>
    Number(root.get(name).text.split(":").at(-1)),
  );
  return [listenOf(root).port || CLIENT_PORT, ...ofBlocks, ...monitoring].filter((port) => port > 0);
}

/** Returns a block's listen address. A missing host is "", and a missing port is 0. */
export function listenOf(gateway: ConfKey): { host: string; port: number } {
  const written = gateway.get("listen").text;
  const parsed = parseListen(/^\d+$/.test(written) ? Number(written) : written);
  const listen = "value" in parsed ? parsed.value : null;
  const host = listen?.host ?? gateway.get("host", "net").text;
  return { host, port: listen?.port ?? Number(gateway.get("port").text) };
}

/**
 * Returns the parameters from which the loopback addresses between a nats-server and its tunnel are derived.
 * The salt includes the gateway port, so that servers on one machine get different addresses. It includes the
 * host only if that is a loopback address. All machines in a region then derive the same URLs, which keeps
 * the URL lists short.
 */
function hopOf(gateway: ConfKey, port: number): LoopbackHop {
  const listen = listenOf(gateway);
  const host = isLoopback(listen.host) ? listen.host : "";
  const own = gateway.get("name").text;
  return { salt: `${own} ${host}:${listen.port}`, port, own };
}

/** Returns the `started` block with its `tls` blocks, including those in `gateways`, replaced by the versions
 *  in `current`. It never adds or removes a `tls` block. */
function withTls(started: ConfKey, current: ConfKey, merge: typeof withPins = (_, tls) => tls): ConfMap {
  const currentOf = (entry: ConfKey): ConfKey =>
    current.get("gateways").items.findLast((each) => each.get("name").text === entry.get("name").text) ??
    entry;
  const renewed = (key: string, value: ConfValue): ConfValue => {
    if (key === "tls") return merge(value, current.get("tls").value ?? value);
    if (key !== "gateways" || value.is !== "list") return value;
    const items = started.get(key).items.map((entry, at) => ({
      ...value.items[at]!,
      value: entry.isMap ? withTls(entry, currentOf(entry), merge) : entry.value!,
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

/** Returns the tunnel's own configuration as a nats.conf syntax tree. */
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
  const kept = gateway.entries.filter(({ key }) => TUNNEL_KEYS.has(key.toLowerCase()));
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
  const why = "problem" in read ? `${written}: ${read.problem}` : "this is not an operator JWT";
  key.refuse(`${why}; the tunnel reads the system account from it, in the directory of the nats-server`);
  return "";
}
