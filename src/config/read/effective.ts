// Formats the effective configuration for display. It uses the file's key names, includes defaults and
// command line flags, and masks secrets.

import { SETTINGS, type Settings } from "../blocks/config.ts";
import { alternativeOf, type ValueKind } from "../schema/schema.ts";
import { HIDDEN, withoutSecrets } from "../schema/secrets.ts";

/** Returns the settings for display; durations and addresses are formatted as in a file. */
export function effectiveOf(settings: Settings): object {
  return shown(settings, SETTINGS) as object;
}

function shown(value: unknown, kind: ValueKind): unknown {
  if (value === undefined || value === null) return value;
  const { secret, unit } = kind;
  const chosen = alternativeOf(kind, value);
  if (chosen.is === "list" && Array.isArray(value)) return value.map((entry) => shown(entry, chosen.entry));
  if (chosen.is === "table" || chosen.is === "block") {
    const kindOf = (name: string): ValueKind =>
      chosen.is === "table" ? chosen.entry : chosen.keys[name]!.kind;
    return Object.fromEntries(
      Object.entries(value).map(([name, inner]) => [name, shown(inner, kindOf(name))]),
    );
  }
  if (unit === "milliseconds") return `${value}ms`;
  const address = addressOf(value);
  if (address !== null) return address;
  return secret ? HIDDEN : plain(value);
}

/** Formats an address or URL as `host:port`, without its credentials. Returns null for other values. */
function addressOf(value: unknown): string | null {
  if (typeof value !== "object" || value === null || !("host" in value) || !("port" in value)) return null;
  return [value.host, value.port].filter((part) => part !== null).join(":");
}

/** Converts values that the schema parsed into objects or maps to plain ones. */
function plain(value: unknown): unknown {
  if (typeof value === "string") return withoutSecrets(value);
  if (value instanceof Map) return plain(Object.fromEntries(value));
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, plain(inner)]));
}
