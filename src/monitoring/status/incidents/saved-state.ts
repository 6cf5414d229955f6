// Writes and parses the state file's text. It holds the incidents, the bytes sent to other regions, and how
// the process ended.

import type { UsageRow } from "../../../connection/gateway/wire-usage.ts";
import { KEPT_TEXT_MAX } from "../../../lib/limits.ts";
import { type Incident, readIncidents } from "../../../protocol/incident.ts";
import { countOf, listOf } from "../../../protocol/report-fields.ts";
import { INCIDENTS_MAX } from "./incident-log.ts";
import type { PreviousRun } from "./incidents.ts";

const FORMAT = "isthmus-state-1";

/** Maximum size of the file. With the longest names, the incidents take less than 2 MiB. */
export const STATE_BYTES_MAX = 4 * 1024 * 1024;

/** Maximum total size of the usage rows, enough for about 10,000. Further rows are not saved. */
const USAGE_BYTES_MAX = 1024 * 1024;

export interface SavedState extends Pick<PreviousRun, "duty" | "hasStopped"> {
  /** The configured names of the server that wrote the file. */
  readonly owner: string;
  readonly incidents: readonly Incident[];
  readonly usage: Iterable<UsageRow>;
  /** Only a tunnel saves these two fields. They are parsed in src/monitoring/super-cluster. */
  readonly ledgers?: unknown;
  readonly membership?: unknown;
  /** Only a router saves this field. It is parsed in src/router/known-servers. */
  readonly edges?: unknown;
}

export function stateText({ usage, ...state }: SavedState): string {
  const rows: UsageRow[] = [];
  let bytes = 0;
  for (const row of usage) {
    if (!isUsageRow(row)) continue;
    // An escaped character takes up to six bytes in JSON, but ordinary names need no escapes.
    const names = row[1] + row[2];
    bytes += ROW_BYTES_MAX + names.length * (/^[\w$./-]*$/.test(names) ? 1 : 6);
    if (bytes > USAGE_BYTES_MAX) break;
    rows.push(row);
  }
  return `${JSON.stringify({ format: FORMAT, ...state, usage: rows })}\n`;
}

/** Maximum size of a usage row in bytes, not counting its cluster and account names. */
const ROW_BYTES_MAX = 56;

/** Parses a state file and skips invalid entries. Throws an Error if the text is not valid JSON, has another
 *  format, or belongs to a server other than `owner`. */
export function readState(text: string, owner: string): SavedState {
  const fields = Object(parsed(text));
  if (fields.format !== FORMAT) throw new Error("it is not a state file of this version");
  if (fields.owner !== owner) throw new Error("it belongs to a server with another name");
  return {
    owner,
    duty: fields.duty === "shared" || fields.duty === "sole" ? fields.duty : "none",
    hasStopped: fields.hasStopped === true,
    incidents: readIncidents(fields.incidents, INCIDENTS_MAX),
    usage: listOf(fields.usage).filter(isUsageRow),
    ledgers: fields.ledgers,
    membership: fields.membership,
    edges: fields.edges,
  };
}

/** Parses JSON, but replaces the parser's error, which would quote the contents of the file. */
function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new Error("it is not valid JSON");
  }
}

function isUsageRow(row: unknown): row is UsageRow {
  const [period, cluster, account, wireBytes, plainBytes] = listOf(row);
  const isPeriod = typeof period === "string" && /^\d{4}-\d\d(?:-\d\d)?$/.test(period);
  return isPeriod && isName(cluster) && isName(account) && isCount(wireBytes) && isCount(plainBytes);
}

function isName(value: unknown): boolean {
  return typeof value === "string" && value.length <= 2 * KEPT_TEXT_MAX;
}

function isCount(value: unknown): boolean {
  return countOf(value) === value;
}
