// Generates the JSON Schema for editors. `bun run generate` writes it; a test checks that it is up to date.

import { toJsonSchema } from "../src/config/json-schema.ts";

export const SCHEMA_FILE = new URL("../docs/reference/appliance.schema.json", import.meta.url).pathname;

/** Returns the schema as text, with the title that editors show. */
export function schemaText(): string {
  const { $schema, ...rest } = toJsonSchema();
  const title = "appliance.yaml, the configuration of Isthmus";
  return `${JSON.stringify({ $schema, title, ...rest }, null, 1)}\n`;
}

if (import.meta.main) await Bun.write(SCHEMA_FILE, schemaText());
