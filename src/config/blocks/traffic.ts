// Declares the accounts' `exports`, `imports` and `mappings`. Source: nats-server 2.15 server/opts.go,
// parseAccountExports, parseAccountImports and parseAccountMappings.

import { bytesOf } from "../../lib/bytes.ts";
import { collides, covers } from "../../protocol/subject/match.ts";
import { withDefaultDomain, withJetStream } from "../../router/routing/imports/jetstream.ts";
import {
  type DestinationOptions,
  type ImportOptions,
  type ResponseType,
  type ServiceImportOptions,
  type StreamImportOptions,
  THRESHOLD_MILLIS,
} from "../../router/routing/imports/options.ts";
import type { Parsed } from "../schema/address.ts";
import type { Path } from "../schema/diagnostic.ts";
import { duration, flag, HOUR_MILLIS, name, OFF, subject, text } from "../schema/kinds.ts";
import { block, choice, key, list, OTHER_KIND, scalar, table, type ValueOf } from "../schema/schema.ts";
import { listenAddress } from "./listener.ts";
import type { Optional, SettingsWith } from "./other-blocks.ts";
import { GLOBAL_ACCOUNT, knownAccounts } from "./users.ts";

const TRACE = { what: "tracing a message into another account", off: OFF };

const PERCENT = 100;

const DESTINATION = text("a subject with {{wildcard(1)}} and the like", "new.{{wildcard(1)}}");

const RESPONSES: Readonly<Record<string, ResponseType>> = {
  single: "single",
  singleton: "single",
  stream: "stream",
  chunk: "chunked",
  chunked: "chunked",
};

function responseType() {
  const values = ["single", "stream", "chunked"];
  const note = { wants: "single, stream or chunked", example: "stream", values };
  return scalar(["string"], note, (value): Parsed<ResponseType> => {
    const name = value.toLowerCase();
    return Object.hasOwn(RESPONSES, name) ? { value: RESPONSES[name]! } : { problem: OTHER_KIND };
  });
}

function weight() {
  const note = { wants: "a weight such as 60%", example: "60%" };
  return scalar(["string", "number"], note, (value): Parsed<number> => {
    const digits = String(value).replace(/%$/, "");
    if (!/^\d+$/.test(digits)) return { problem: OTHER_KIND };
    if (Number(digits) > PERCENT) return { problem: `too large: the maximum is ${PERCENT}%` };
    return { value: Number(digits) };
  });
}

const EXPORT = block(
  {
    stream: key(
      subject(),
      "Subjects whose messages other accounts may import. Set either stream or service.",
    ),
    service: key(subject(), "Subjects on which this account answers requests from other accounts."),
    accounts: key(
      list(name("an account name", "SALES"), "a list of account names", "[SALES]"),
      "Accounts that may import it (default: all).",
    ),
    response_type: key(responseType(), "Type of response: single, stream or chunked (default: single).", {
      aliases: ["response"],
    }),
    threshold: key(
      duration({ min: 1, max: 24 * HOUR_MILLIS }),
      "Time limit for a response, or between two responses of a stream (default: 2m).",
      { aliases: ["response_threshold", "response_max_time", "response_time"] },
    ),
  },
  {
    latency: { what: "latency samples of services" },
    account_token_position: { what: "account names in a token of the subject" },
    allow_trace: TRACE,
  },
);

export const EXPORTS = list(EXPORT, "a list of exports", '[{stream: "prices.>"}]');

const SOURCE = block({
  account: key(name("an account name", "ORDERS"), "Account that exports the subject."),
  subject: key(subject(), "Subject in that account. It must match the exported subject."),
});

const IMPORT = block(
  {
    stream: key(SOURCE, "Imports messages from another account. Set either stream or service."),
    service: key(SOURCE, "Imports a service: the other account answers the requests."),
    prefix: key(
      text("a subject without wildcards", "orders"),
      "Prefix for the subjects of an imported stream. Cannot be combined with to.",
    ),
    to: key(DESTINATION, "Subject in this account (default: the same subject)."),
    share: key(flag(), "Sends details about the requester to the answering account (default: false)."),
  },
  { allow_trace: TRACE },
);

export const IMPORTS = list(IMPORT, "a list of imports", '[{stream: {account: A, subject: "prices.>"}}]');

const CHOICE = block({
  destination: key(DESTINATION, "Subject that replaces the published one.", { aliases: ["dest"] }),
  weight: key(weight(), "Share of the messages, in percent."),
  cluster: key(
    name("the name of a cluster", "region-a"),
    "Cluster in which this destination applies. It overrides destinations without a cluster (default: any).",
  ),
});

export const MAPPINGS = table(
  choice([DESTINATION, list(CHOICE, "a list of destinations", "[{destination: b, weight: 50%}]"), CHOICE], {
    wants: "a destination, or a list of them with weights",
    example: '"new.{{wildcard(1)}}"',
  }),
  { wants: "a block with a destination for each subject", example: '{"old.*": "new.{{wildcard(1)}}"}' },
);

export type ExportSettings = ValueOf<typeof EXPORT>;

export type ImportSettings = ValueOf<typeof IMPORT>;

export type MappingsSettings = ValueOf<typeof MAPPINGS>;

export type ExportKind = "stream" | "service";

/** The keys of an account that this file reads. */
type AccountTraffic = Optional<{
  exports: readonly ExportSettings[];
  imports: readonly ImportSettings[];
  mappings: MappingsSettings;
  jetstream: boolean;
}>;

export type TrafficSettings = SettingsWith<{
  accounts: string[] | Record<string, AccountTraffic>;
  mappings: MappingsSettings;
}>;

/** The exports, imports and mappings of one account as written. */
export interface WrittenTraffic {
  readonly account: string;
  readonly path: Path;
  readonly exports: readonly ExportSettings[];
  readonly imports: readonly ImportSettings[];
  readonly mappings: MappingsSettings;
  readonly jetStream: boolean;
}

export function writtenTraffic(settings: TrafficSettings): WrittenTraffic[] {
  const { accounts, mappings = {}, cluster = {}, gateway } = settings;
  // $G may use the JetStream of other servers if the system account is the only other account. Source:
  // nats-server 2.15, server.go, Start and standAloneMode.
  const hasOtherServers = gateway !== undefined || listenAddress(cluster) !== null;
  const jetStream = hasOtherServers && knownAccounts(settings)?.length === 2;
  const all: WrittenTraffic[] = [
    { account: GLOBAL_ACCOUNT, path: [], exports: [], imports: [], mappings, jetStream },
  ];
  if (accounts === undefined || Array.isArray(accounts)) return all;
  for (const [account, block] of Object.entries(accounts)) {
    const { exports = [], imports = [], mappings: own = {}, jetstream: jetStream = false } = block;
    all.push({ account, path: ["accounts", account], exports, imports, mappings: own, jetStream });
  }
  return all;
}

/**
 * Returns the export that lets `importer` import the subject, preferring an exact match. Returns "none" if no
 * export covers the subject, and "private" if the exports that do are restricted to other accounts. Source:
 * nats-server 2.15, checkStreamExportApproved.
 */
export function exportFor(
  exports: readonly ExportSettings[],
  kind: ExportKind,
  subject: string,
  importer: string,
): ExportSettings | "private" | "none" {
  const named = exports.filter((each) => each[kind] !== undefined);
  const exact = named.findLast((each) => each[kind] === subject);
  const all = exact !== undefined ? [exact] : named.filter((each) => subjectCovers(each[kind]!, subject));
  if (all.length === 0) return "none";
  const open = ({ accounts = [] }: ExportSettings) => accounts.length === 0 || accounts.includes(importer);
  return all.find(open) ?? "private";
}

export function subjectCovers(a: string, b: string): boolean {
  const [x, y] = [bytesOf(a), bytesOf(b)];
  return covers(x, 0, x.length, y, 0, y.length);
}

export function subjectsCollide(a: string, b: string): boolean {
  const [x, y] = [bytesOf(a), bytesOf(b)];
  return collides(x, 0, x.length, y, 0, y.length);
}

/** Returns an import's subject in the importing account, after applying `to` or `prefix`. */
export function localSubjectOf({ stream, service, prefix, to }: ImportSettings): string {
  const subject = stream?.subject ?? service?.subject ?? "";
  if (to !== undefined) return to;
  return stream === undefined || prefix === undefined ? subject : `${prefix.replace(/\.$/, "")}.${subject}`;
}

/** Returns the destinations of one mapping; a single destination without a weight gets all messages. */
export function destinationsOf(written: MappingsSettings[string]): DestinationOptions[] {
  if (typeof written === "string") return [{ destination: written, weight: PERCENT, cluster: null }];
  const all = Array.isArray(written) ? written : [written];
  return all.map(({ destination = "", weight = 0, cluster = null }) => ({ destination, weight, cluster }));
}

/** Builds the imports and mappings of each account that has any. The settings must be free of errors. */
export function buildTraffic(settings: TrafficSettings): ImportOptions[] {
  const written = writtenTraffic(settings);
  const exportsOf = new Map(written.map(({ account, exports }) => [account, exports]));
  const server = { systemAccount: settings.system_account, domain: settings.jetstream?.domain ?? "" };
  const defaultDomains = new Map(Object.entries(settings.default_js_domain ?? {}));
  // An account needs no block of its own to have a default domain.
  const bare = [...defaultDomains.keys()]
    .filter((account) => !exportsOf.has(account))
    .map((account) => ({ account, imports: [], mappings: {} as MappingsSettings, jetStream: false }));
  return [...written, ...bare]
    .map(({ account, imports, mappings, jetStream }) => {
      const own = {
        account,
        streams: imports.flatMap((each) => streamOf(each)),
        services: imports.flatMap((each) => serviceOf(each, account, exportsOf)),
        mappings: Object.entries(mappings).map(([source, to]) => ({
          source,
          destinations: destinationsOf(to),
        })),
      };
      const options = withJetStream(own, { ...server, isEnabled: jetStream });
      return withDefaultDomain(options, defaultDomains.get(account));
    })
    .filter(({ streams, services, mappings }) => streams.length + services.length + mappings.length > 0);
}

function streamOf(written: ImportSettings): StreamImportOptions[] {
  const { account = "", subject = "" } = written.stream ?? {};
  return written.stream === undefined ? [] : [{ account, subject, to: localSubjectOf(written) }];
}

function serviceOf(
  written: ImportSettings,
  importer: string,
  exportsOf: ReadonlyMap<string, readonly ExportSettings[]>,
): ServiceImportOptions[] {
  if (written.service === undefined) return [];
  const { account = "", subject = "" } = written.service;
  const found = exportFor(exportsOf.get(account) ?? [], "service", subject, importer);
  const granted: Partial<ExportSettings> = typeof found === "string" ? {} : found;
  const { service: exported = subject, response_type = "single", threshold = THRESHOLD_MILLIS } = granted;
  const { share = false } = written;
  return [
    {
      account,
      subject,
      exported,
      to: localSubjectOf(written),
      response: response_type,
      thresholdMillis: threshold,
      share,
    },
  ];
}
