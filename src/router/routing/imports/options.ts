// Options for imports between accounts and for subject mappings. Source: client-and-auth.md §2.

import type { Millis } from "../../../lib/clock.ts";

/** How long a request waits for responses by default. Source: nats-server 2.15, const.go. */
export const THRESHOLD_MILLIS = 120_000;

export interface StreamImportOptions {
  /** The exporting account. */
  readonly account: string;
  readonly subject: string;
  /** The subject in the importing account, including any prefix. Its wildcards correspond to those of
   *  `subject` in order, unless it refers to them as `$n` or `{{wildcard(n)}}`. */
  readonly to: string;
}

/** How many responses a request gets: one, any number, or a sequence that ends with an empty message. */
export type ResponseType = "single" | "stream" | "chunked";

export interface ServiceImportOptions {
  readonly account: string;
  readonly subject: string;
  /** The subject of the export that allows this import, if it is wider than `subject`. */
  readonly exported?: string;
  /** The subject in the importing account, written as in StreamImportOptions. */
  readonly to: string;
  readonly response: ResponseType;
  /** The maximum time to wait for the first response, or for the next of several responses. */
  readonly thresholdMillis: Millis;
  /** Whether the exporting account gets details about the requester, in addition to its account name. */
  readonly share: boolean;
}

export interface DestinationOptions {
  readonly destination: string;
  /** The weight in percent. */
  readonly weight: number;
  /** The only cluster that uses this destination. With null, it is used in every cluster that no destination
   *  names. */
  readonly cluster: string | null;
}

export interface MappingOptions {
  readonly source: string;
  readonly destinations: readonly DestinationOptions[];
}

/** The imports and subject mappings of one account. */
export interface ImportOptions {
  readonly account: string;
  readonly streams: readonly StreamImportOptions[];
  readonly services: readonly ServiceImportOptions[];
  readonly mappings: readonly MappingOptions[];
}
