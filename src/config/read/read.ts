// Turns a configuration's text into a Configuration or into diagnostics. It does not access any files itself.

import { createHash } from "node:crypto";
import { FIRST_PAIR } from "../../lib/pair-name.ts";
import { build, type Configuration, checkRules, SETTINGS, type Settings } from "../blocks/config.ts";
import { checkDefaultDomains } from "../blocks/jetstream.ts";
import { checkNamedAccounts } from "../blocks/named-accounts.ts";
import { checkOperator } from "../blocks/operator.ts";
import { checkPairs } from "../blocks/pairs.ts";
import { lint } from "../lint/lint.ts";
import { ConfigurationError, type Diagnostic, Locations, type Path } from "../schema/diagnostic.ts";
import { SettingsReader } from "../schema/reader.ts";
import type { EnvironmentVariables, FileText, WrittenValue } from "../schema/written.ts";
import { writtenYaml } from "../schema/yaml.ts";
import { effectiveOf } from "./effective.ts";
import { type Overrides, override } from "./overrides.ts";
import { withOwnPair, withOwnResolver } from "./own-pair.ts";
import { withOwnServer } from "./own-server.ts";

/** A valid configuration. */
export interface Loaded {
  /** The settings as written, under the keys of the file, with defaults and flags applied. */
  readonly settings: Settings;
  /** The same settings in the form that the server uses. */
  readonly configuration: Configuration;
  /** Diagnostics about valid but probably unintended settings. */
  readonly warnings: readonly Diagnostic[];
  /**
   * `sha256:...` of the file's settings, independent of syntax, layout and comments. Secrets are left out:
   * /varz shows the digest, and a reader could test guessed passwords against it.
   */
  readonly digest: string;
  /** A digest of each file that the configuration names or includes, by path. */
  readonly files: ReadonlyMap<string, string>;
  /** The paths of the files that hold a password or token. */
  readonly secretFiles: readonly string[];
  /** The text of the configuration file, and of each other file that was read and holds no secret. */
  readonly texts: ReadonlyMap<string, string>;
  /** For `isthmus tunnel run`: the keys of nats.conf whose edits wait for the next restart of the
   *  nats-server, such as `gateway.authorization`. */
  readonly waitingKeys?: readonly string[];
  /** For `isthmus tunnel run`: the errors in nats.conf that will keep the tunnel from starting when its
   *  nats-server restarts. */
  readonly refusals?: readonly Diagnostic[];
}

/** A file that the configuration refers to, and the key that names it. */
interface NamedFile {
  readonly path: Path;
  readonly file: string;
}

export interface ConfigurationSource {
  /** The file name used in diagnostics. */
  readonly file: string;
  readonly environment: EnvironmentVariables;
  readonly overrides?: Overrides;
  /** Returns why a file cannot be read, or null if it can. Without this function, files are not checked. */
  readonly unreadable?: (file: string) => string | null;
  /** Reads a file that the configuration refers to. Without this function, all such files count as
   *  missing. */
  readonly readFile?: (file: string) => FileText;
}

/** Reads YAML. Throws ConfigurationError with all diagnostics if one of them is an error. */
export function readConfiguration(text: string, source: ConfigurationSource): Loaded {
  return readWritten((locations) => writtenYaml(text, locations, source.environment), source);
}

/**
 * Reads a configuration in any syntax, and throws as readConfiguration does. `parse` returns null after it
 * has recorded why the text cannot be read. `checkMore` adds diagnostics of its own.
 */
export function readWritten(
  parse: (locations: Locations) => WrittenValue | null,
  source: ConfigurationSource,
  checkMore?: (settings: Settings, locations: Locations) => void,
): Loaded {
  const { readFile = noFile, environment, overrides = {} } = source;
  const locations = new Locations(source.file);
  const written = parse(locations);
  if (written === null) throw new ConfigurationError(locations.diagnostics());
  const reader = new SettingsReader(locations, environment, readFile);
  const ofFile = reader.read(SETTINGS, written);
  const settings = withOwnServer(override(ofFile, overrides, locations), locations, readFile);
  const { pair = FIRST_PAIR } = overrides;
  checkRules(settings, locations);
  checkPairs(settings, pair, locations);
  checkMore?.(settings, locations);
  const operator = checkOperator(settings, locations, readFile);
  checkNamedAccounts(settings, operator, locations);
  checkDefaultDomains(settings, operator?.trust.systemAccount ?? settings.system_account, locations);
  for (const { path, file } of namedFiles(settings)) {
    const problem = source.unreadable?.(file) ?? null;
    if (problem !== null) locations.onValue(path, problem);
  }
  lint(settings, operator, locations);
  const diagnostics = locations.diagnostics();
  if (locations.hasErrors) throw new ConfigurationError(diagnostics);
  return {
    settings,
    configuration: build(
      withOwnPair(settings, pair),
      withOwnResolver(operator, settings, pair),
      environment,
      pair,
    ),
    warnings: diagnostics,
    digest: digestOf(effectiveOf(ofFile)),
    files: new Map(),
    secretFiles: [...reader.secretFiles],
    texts: new Map(),
  };
}

const noFile = (): FileText => ({ problem: "no such file" });

/** Returns the files that must be readable at start. */
function namedFiles({ tls, cluster, gateway, leafnodes, websocket, resolver_tls }: Settings): NamedFile[] {
  const files = [
    ...filesOf(["tls"], tls),
    ...filesOf(["cluster", "tls"], cluster?.tls),
    ...filesOf(["gateway", "tls"], gateway?.tls),
    ...filesOf(["leafnodes", "tls"], leafnodes?.tls),
    ...filesOf(["websocket", "tls"], websocket?.tls),
    ...filesOf(["resolver_tls"], resolver_tls),
  ];
  for (const [at, remote] of (gateway?.gateways ?? []).entries()) {
    files.push(...filesOf(["gateway", "gateways", at, "tls"], remote.tls));
  }
  for (const [at, { tls, proxy, credentials: file }] of (leafnodes?.remotes ?? []).entries()) {
    const path = ["leafnodes", "remotes", at];
    files.push(...filesOf([...path, "tls"], tls), ...filesOf([...path, "proxy", "tls"], proxy?.tls));
    if (file !== undefined) files.push({ path: [...path, "credentials"], file });
  }
  return files;
}

const FILE_KEYS = ["cert_file", "key_file", "ca_file"] as const;

type NamedTlsFiles = Readonly<Partial<Record<(typeof FILE_KEYS)[number], string | undefined>>>;

function filesOf(path: Path, tls: NamedTlsFiles | undefined): NamedFile[] {
  const files: NamedFile[] = [];
  for (const key of FILE_KEYS) {
    const file = tls?.[key];
    if (file !== undefined) files.push({ path: [...path, key], file });
  }
  return files;
}

function digestOf(plain: unknown): string {
  return `sha256:${createHash("sha256").update(JSON.stringify(plain, sorted)).digest("hex")}`;
}

/** Sorts the keys of objects, so that the digest does not depend on their order. */
function sorted(_key: string, value: unknown): unknown {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}
