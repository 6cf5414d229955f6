// Table tests for warnings about dangerous settings: each with its text, and with a similar harmless setting.

import { describe, expect, test } from "bun:test";
import { dangers, read } from "./support.ts";

/** A dangerous setting, its warning, and a similar harmless setting. */
type Case = [dangerous: string, told: string, harmless: string];

/** The warnings of one kind for a text, without other warnings. */
export function of(danger: string, text: string): string[] {
  return dangers(text, { environment: { PASSWORD: "p" } }).filter((line) => line.startsWith(`${danger} `));
}

export function table(danger: string, cases: readonly Case[]): void {
  describe(danger, () => {
    test.each([...cases])("%p", (dangerous, told, harmless) => {
      const lines = of(danger, dangerous);
      expect(lines).toHaveLength(1);
      expect(lines[0]).toStartWith(`${danger} isthmus.yaml:${told}`);
      // These are only warnings: Isthmus can start with such a configuration.
      expect(read(dangerous, { environment: { PASSWORD: "p" } }).configuration).toBeDefined();
      expect(of(danger, harmless)).toEqual([]);
    });
  });
}
