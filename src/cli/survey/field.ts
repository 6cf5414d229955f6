// Reads untrusted JSON from a server. A field that is missing or has the wrong type reads as empty or 0.

import { printableName } from "../../lib/printable.ts";
import { timeOf } from "../../monitoring/api/format.ts";

export class Field {
  constructor(private readonly value: unknown) {}

  at(...path: readonly string[]): Field {
    const child = (value: unknown, key: string): unknown =>
      typeof value === "object" && value !== null ? Reflect.get(value, key) : undefined;
    return new Field(path.reduce(child, this.value));
  }

  get exists(): boolean {
    return this.value !== undefined && this.value !== null;
  }

  get number(): number {
    const { value } = this;
    return typeof value === "number" && value > 0 && value < 2 ** 64 ? value : 0;
  }

  get text(): string {
    return typeof this.value === "string" ? this.value : "";
  }

  /** The text, truncated and with its control characters escaped. */
  get name(): string {
    return printableName(this.text);
  }

  /** The timestamp in seconds since 1970. */
  get time(): number {
    return (timeOf(this.text) ?? 0) / 1_000;
  }

  get items(): Field[] {
    return Array.isArray(this.value) ? this.value.map((item) => new Field(item)) : [];
  }

  /** The names and values of an object. */
  get entries(): [string, Field][] {
    const entries = typeof this.value === "object" ? Object.entries(this.value ?? {}) : [];
    return entries.map(([key, value]) => [printableName(key), new Field(value)]);
  }
}
