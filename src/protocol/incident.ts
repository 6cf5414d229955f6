// Defines and validates the record of an incident in which messages were or may have been lost. Such records
// appear in reports and in the state file.

import type { Millis } from "../lib/clock.ts";
import { countOf, listOf, NAME_LENGTH_MAX, textOf, WORD_LENGTH_MAX } from "./report-fields.ts";

const INCIDENT_NAMES_MAX = 5;
const INCIDENT_CAUSES_MAX = 8;

export interface Incident {
  /** The server that recorded the incident. Together with `about` and `start`, it identifies the record. */
  readonly server: string;
  /** The other region, or a description such as "leaf nodes". It is "" for the server itself or its own
   *  cluster. */
  readonly about: string;
  /** The first and the latest loss, in whole milliseconds since 1970. */
  readonly start: Millis;
  readonly end: Millis;
  readonly causes: readonly string[];
  /** Accounts known to be affected; only the first INCIDENT_NAMES_MAX are listed. */
  readonly accounts: readonly string[];
  /** The first INCIDENT_NAMES_MAX leaf nodes or hubs whose links lost messages. Absent for other links. */
  readonly peers?: readonly string[];
  /** The number of messages that certainly did not arrive. */
  readonly lost: number;
  /** The number of messages that were sent, but whose arrival was never confirmed. */
  readonly unconfirmed: number;
  /** True if further messages may have been lost that no server could count. */
  readonly isUncounted: boolean;
  /** How long the link was down. It is 0 if the link stayed up or the duration is unknown. */
  readonly gapMillis: Millis;
}

/** The end of the year 9999. A later time cannot be formatted with a four-digit year. */
const DATE_MAX: Millis = 253_402_300_799_000;

/** Reads the first `max` records of a list, truncating and escaping their texts. It never fails: a field of
 *  the wrong type counts as empty, and a record without a cause is left out. */
export function readIncidents(value: unknown, max: number): Incident[] {
  const incidents = listOf(value).slice(0, max).map(readIncident);
  return incidents.filter(({ causes }) => causes.length > 0);
}

/** Reads one record, and shortens and escapes its texts. Our own records pass through it too, because they
 *  contain names that peers have chosen. */
export function readIncident(value: unknown): Incident {
  const { server, about, start, end, causes, accounts, peers, lost, unconfirmed, isUncounted, gapMillis } =
    Object(value);
  const peerNames = textsOf(peers, INCIDENT_NAMES_MAX, NAME_LENGTH_MAX);
  return {
    server: textOf(server, NAME_LENGTH_MAX),
    about: textOf(about, NAME_LENGTH_MAX),
    start: Math.min(countOf(start), DATE_MAX),
    end: Math.min(countOf(end), DATE_MAX),
    causes: textsOf(causes, INCIDENT_CAUSES_MAX, WORD_LENGTH_MAX),
    accounts: textsOf(accounts, INCIDENT_NAMES_MAX, NAME_LENGTH_MAX),
    ...(peerNames.length > 0 && { peers: peerNames }),
    lost: countOf(lost),
    unconfirmed: countOf(unconfirmed),
    isUncounted: isUncounted === true,
    gapMillis: countOf(gapMillis),
  };
}

function textsOf(value: unknown, countMax: number, lengthMax: number): string[] {
  const texts = listOf(value).slice(0, countMax);
  return texts.map((text) => textOf(text, lengthMax)).filter((text) => text !== "");
}
