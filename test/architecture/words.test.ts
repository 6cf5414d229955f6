// Keeps out everyday words for which the field has a term. Only words without another use are listed.

import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { filesOf, ROOT } from "./sources.ts";

/** Each pattern is matched against whole words, also those inside identifiers. */
const TERMS = {
  "hand[- ]?overs?|hand(?:s|ed|ing) over": "switchover",
  "take-?overs?": "failover",
  "beats?": "heartbeat",
  "heirs?": "successor",
  "partners?": "peer",
  "strangers?": "conflicting server, or unauthenticated",
  outranked: "superseded",
  "vacan(?:t|cy)": "no leader",
  patience: "failover timeout",
  "mend(?:s|ed)?": "fix, or restore",
  "compiled code": "WebAssembly",
  "planted faults?": "mutation",
  "monitoring documents?": "monitoring response",
};

/** Not ours: a parameter of WebSocket compression. */
const FOREIGN = /no_context_takeover/g;

const FOLDERS = ["src", "test", "bench", "scripts", "packaging", "examples", "docs"];
const paths = ["README.md", "SECURITY.md", "appliance.yaml", ...FOLDERS.flatMap(filesOf)]
  .filter((path) => /\.(?:tsx?|as|md|ya?ml|json|sh)$/.test(path))
  // Recorded data, encoded WebAssembly, results of benchmarks, and this file.
  .filter((path) => !/^test\/corpus\/|-code\.ts$|^bench\/out\/|\/words\.test\.ts$/.test(path));

/** The text with `isHeir` as `is Heir`, and `HEIR_MAX` as `HEIR MAX`. */
function wordsOf(text: string): string {
  return text.replace(FOREIGN, "").replace(/(?<=[a-z])(?=[A-Z])|_/g, " ");
}

const OLD = new RegExp(`\\b(?:${Object.keys(TERMS).join("|")})\\b`, "gi");

function adviceFor(text: string): string[] {
  return (wordsOf(text).match(OLD) ?? []).map((word) => {
    const [, term] = Object.entries(TERMS).find(([old]) => new RegExp(`^(?:${old})$`, "i").test(word))!;
    return `write "${term}" for "${word}"`;
  });
}

test("an old word is found inside an identifier, but not inside another word", () => {
  expect(adviceFor("isHeir BEAT_MILLIS handOver")).toHaveLength(3);
  expect(adviceFor("their heartbeat is recommended")).toEqual([]);
});

test("code and documentation use the field's terms", () => {
  const found = paths.flatMap((path) =>
    adviceFor(`${path}\n${readFileSync(join(ROOT, path), "utf8")}`).map((advice) => `${path}: ${advice}`),
  );
  expect([...new Set(found)]).toEqual([]);
});
