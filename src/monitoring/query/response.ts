// What all monitoring responses share: the leading fields, Go's `omitempty`, paging and size limits.

import { dateOf } from "../../lib/clock.ts";
import { dateText } from "../../lib/go-time.ts";
import { KEPT_TEXT_MAX } from "../../lib/limits.ts";
import type { ResponseHead } from "../api/shapes/parts.ts";
import type { MonitorSource } from "./source.ts";

/**
 * An untyped JSON object, for responses that no part of Isthmus reads. The responses that Isthmus reads have
 * types in src/monitoring/api/shapes.
 */
export type JsonObject = Record<string, unknown>;

/** The maximum number of subscriptions or connections in one response. Clients fetch more with `offset`. */
export const LIST_MAX = 100_000;

/** The default number of connections or subscriptions in one response. Source: nats-server. */
const LIST_LENGTH = 1_024;

/**
 * Returns the fields that Go's `omitempty` would keep. `Shape` is inferred from the call site, so the
 * compiler rejects a field that the surrounding object does not have.
 */
export function omitEmpty<Shape = JsonObject>(
  fields: NoInfer<{ [Name in keyof Shape]?: Shape[Name] | null | undefined }>,
): Partial<Shape> {
  const kept: JsonObject = {};
  for (const [name, value] of Object.entries(fields)) if (!isEmpty(value)) kept[name] = value;
  return kept as Partial<Shape>;
}

function isEmpty(value: unknown): boolean {
  if (value === undefined || value === null || value === "" || value === 0 || value === false) return true;
  return Array.isArray(value) && value.length === 0;
}

export function head(source: MonitorSource): ResponseHead {
  const { core } = source;
  return { server_id: core.options.client.serverId, now: dateText(dateOf(core.environment.clock)) };
}

/** Corrects the offset and the limit as nats-server does, and caps the limit at LIST_MAX. */
export function page(offset: number, limit: number): { offset: number; limit: number } {
  return { offset: Math.max(0, offset), limit: limit <= 0 ? LIST_LENGTH : Math.min(limit, LIST_MAX) };
}

/** Limits how many entries one response lists, and how many interest entries it visits to find them. */
export class ListLimits {
  truncated = false;
  #lines = LIST_MAX;
  #visits = VISITS_MAX;

  /** Counts one more entry, or several if its text is long. Returns false if the limit is exceeded. */
  line(length: number): boolean {
    this.#lines -= Math.max(1, length / KEPT_TEXT_MAX);
    if (this.#lines >= 0) return true;
    this.truncated = true;
    return false;
  }

  /** Counts one more visited entry; false if the limit is exceeded. */
  visit(): boolean {
    if (this.#visits-- > 0) return true;
    this.truncated = true;
    return false;
  }
}

/** The maximum number of interest entries that one response visits, which bounds its CPU time. */
const VISITS_MAX = 1_000_000;
