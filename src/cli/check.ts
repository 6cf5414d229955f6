// `isthmus check` and `-t`: validate a configuration file and print its diagnostics.

import { hasAnyAllowList } from "../access/border/rules.ts";
import {
  aboutCertificate,
  certificateWarnings,
  dateProblem,
} from "../appliance/secrets/certificate-checks.ts";
import { readCredentials } from "../appliance/secrets/credentials.ts";
import { TlsContexts } from "../appliance/secrets/tls-contexts.ts";
import type { Configuration } from "../config/blocks/config.ts";
import { loadAnyFile, loadConfiguration } from "../config/load.ts";
import { hasRules } from "../config/nats-conf/tunnel-additions.ts";
import type { Overrides } from "../config/read/overrides.ts";
import type { Loaded } from "../config/read/read.ts";
import { ConfigurationError, type Diagnostic, formatDiagnostic } from "../config/schema/diagnostic.ts";
import { runAtOnce } from "../monitoring/query/slices.ts";
import { credentialsProblems } from "../router/auth/credentials-problems.ts";
import { wrongAccount } from "../router/sidecar/cluster-account.ts";
import type { Invocation } from "./command.ts";
import type { Out } from "./output.ts";

/** The configuration file of commands that name none. */
export const DEFAULT_FILE = "appliance.yaml";

/** Printed for a tunnel that has rules. It is not a warning, because the configuration has nothing to fix. */
export const TUNNEL_RULES_NOTE = [
  "Note: a tunnel's rules are a traffic filter, and do not keep data in a region. They do not cover the system",
  "account or messages stored in JetStream, and they do not apply in a bypass.",
];

/** Printed for a gateway box whose rules let the system account cross, which it needs to use JetStream. */
const BOX_RULES_NOTE = [
  "Note: this box shares its system account with another region. JetStream requests travel in that account, so",
  "the rules for other accounts do not cover stored messages. See docs/how-to/data-in-a-region.md.",
];

interface Checked {
  readonly digest: string | null;
  readonly diagnostics: readonly Diagnostic[];
  /** Whether the file holds a tunnel's additions to nats.conf, and not a complete configuration. */
  readonly isAdditions?: boolean | undefined;
  readonly note?: readonly string[];
}

/** Prints all diagnostics to standard error, and the digest of a valid file. With --json, it prints an array
 *  of the diagnostics to standard output instead. Exits with 0 if the file is valid, and with 1 otherwise.
 *  `overrides` holds the other flags given with `-t`, which checks whether a server would start. */
export function check({ flags, environment }: Invocation, out: Out, overrides?: Overrides): number {
  const file = flags["config"] ?? DEFAULT_FILE;
  const checked = checkFile(file, () =>
    overrides === undefined
      ? loadAnyFile(file, environment)
      : loadConfiguration(file, { environment, overrides }),
  );
  if (flags["json"] !== "true") out.write("stderr", report(file, checked));
  else out.write("stdout", `${JSON.stringify(checked.diagnostics.map(plainDiagnostic), null, 2)}\n`);
  return checked.digest === null ? 1 : 0;
}

/** Returns every diagnostic on its own line, followed by the number of errors. */
export function errorReport(error: ConfigurationError): string {
  const count = error.diagnostics.filter(isError).length;
  return `${diagnosticLines(error.diagnostics)}isthmus: ${counted(count, "error")} in the configuration\n`;
}

/** Loads and checks a file. The digest is null if the file is invalid, or if its certificates or credentials
 *  would keep the server from starting. */
function checkFile(file: string, load: () => Loaded & Pick<Checked, "isAdditions">): Checked {
  try {
    const { digest, warnings, configuration, isAdditions } = load();
    const diagnostics = [...warnings, ...fileDiagnostics(file, configuration)];
    const note = rulesNote(configuration);
    return { digest: diagnostics.some(isError) ? null : digest, diagnostics, isAdditions, note };
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw error;
    return { digest: null, diagnostics: error.diagnostics };
  }
}

/** Returns the lines that say what the rules of a tunnel or a gateway box cannot do. */
function rulesNote({ gateway, leaf, accounts: { systemAccount } }: Configuration): readonly string[] {
  if (gateway === null || !hasRules(gateway)) return [];
  if (gateway.tunnel !== null) return TUNNEL_RULES_NOTE;
  // A sidecar's system account is not its cluster's.
  if (leaf?.remotes.some(({ hub }) => !hub)) return [];
  const sharesSystemAccount = [gateway.rules.others, ...gateway.rules.remotes.values()].some(
    (rules) => rules !== null && (rules.accounts?.has(systemAccount) ?? !hasAnyAllowList(rules)),
  );
  return sharesSystemAccount ? BOX_RULES_NOTE : [];
}

/** Checks the certificate and credentials files that the configuration names. */
function fileDiagnostics(file: string, configuration: Configuration): Diagnostic[] {
  const diagnostic = (severity: Diagnostic["severity"], message: string): Diagnostic => {
    return { file, line: 0, column: 0, path: "", message, severity };
  };
  return [tlsWarnings, credentialsWarnings].flatMap((warningsOf) => {
    try {
      return warningsOf(configuration).map((text) => diagnostic("warning", text));
    } catch (error) {
      return [diagnostic("error", (error as Error).message)];
    }
  });
}

function tlsWarnings(configuration: Configuration): string[] {
  return new TlsContexts(configuration).uses.flatMap((use) => {
    const outOfDate = dateProblem(use.context.files, Date.now());
    return [...certificateWarnings(use), ...(outOfDate === null ? [] : [aboutCertificate(use, outOfDate)])];
  });
}

function credentialsWarnings(configuration: Configuration): string[] {
  // Check the files of all pairs.
  const { statuses, remotes } = runAtOnce(readCredentials({ ...configuration, pairs: null }));
  // Credentials for the wrong account get only a warning, because with auth callout the cluster may assign
  // another account than the one in the credentials file.
  const mismatches = remotes.flatMap(
    (each) =>
      wrongAccount(each, each.credentials?.clusterAccount ?? "", configuration.gateway !== null) ?? [],
  );
  return [...[...credentialsProblems(statuses, Date.now())].map(({ reason }) => reason), ...mismatches];
}

function report(file: string, { digest, diagnostics, isAdditions, note = [] }: Checked): string {
  if (digest === null) return errorReport(new ConfigurationError(diagnostics));
  const warnings = diagnostics.length === 0 ? "" : `, with ${counted(diagnostics.length, "warning")}`;
  const valid = isAdditions
    ? `isthmus: ${file} is valid as a tunnel's addition to nats.conf${warnings}\n` +
      `To check its regions and accounts too, run isthmus plan -c ${file} on the tunnel's host, or isthmus ` +
      `tunnel enable --dry-run -c ${file}\n`
    : `isthmus: configuration file ${file} is valid (${digest})${warnings}\n`;
  return diagnosticLines(diagnostics) + valid + note.map((line) => `${line}\n`).join("");
}

/** Renames the diagnostic's `path` to `key`, the term used in the output. */
function plainDiagnostic({ path, message, severity, file, line, column, ...details }: Diagnostic): object {
  return { file, line, column, key: path, severity, message, ...details };
}

/** Returns one line per diagnostic, each with a newline. */
export function diagnosticLines(diagnostics: readonly Diagnostic[]): string {
  return diagnostics.map((diagnostic) => `${formatDiagnostic(diagnostic)}\n`).join("");
}

export function counted(count: number, what: string): string {
  return `${count} ${what}${count === 1 ? "" : "s"}`;
}

export function isError({ severity }: Diagnostic): boolean {
  return severity === "error";
}
