// The shell completions offer exactly what the command line accepts, and the committed files are up to date.

import { expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { completionFiles } from "../../scripts/completion.ts";
import { ROOT } from "../architecture/sources.ts";
import { testUnless, whyNo } from "../lab/skip.ts";

setDefaultTimeout(60_000);

test("the files are written anew after a change: bun run generate", () => {
  for (const [name, text] of Object.entries(completionFiles())) {
    expect(readFileSync(join(ROOT, "packaging/completion", name), "utf8")).toBe(text);
  }
});

/** The suggestions of bash; the last word is the one being typed. */
function completed(...words: string[]): string[] {
  const script = `source packaging/completion/isthmus.bash
    COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _isthmus; printf '%s\\n' "\${COMPREPLY[@]}"`;
  const run = Bun.spawnSync(["bash", "-c", script, "bash", ...words], {
    cwd: ROOT,
    stdout: "pipe",
    stderr: "pipe",
  });
  expect(`${run.stderr}`).toBe("");
  return `${run.stdout}`.trim().split("\n");
}

const bash = Bun.which("bash");
testUnless(whyNo("bash", bash), "bash completes commands, flags and files", () => {
  expect(completed("isthmus", "pl")).toEqual(["plan"]);
  expect(completed("isthmus", "--ser")).toEqual(["--server_name"]);
  expect(completed("isthmus", "-c", "applia")).toEqual(["appliance.yaml"]);
  expect(completed("isthmus", "plan", "--fr")).toEqual(["--from"]);
  expect(completed("isthmus", "check", "--j")).toEqual(["--json"]);
});

testUnless(whyNo("bash", bash), "bash offers the name of a file as it is", () => {
  const dir = mkdtempSync(join(tmpdir(), "isthmus-completion-"));
  try {
    writeFileSync(join(dir, "a *.yaml"), "");
    expect(completed("isthmus", "-c", `${dir}/a`)).toEqual([`${dir}/a *.yaml`]);
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
});

const OTHERS = [
  ["zsh", "_isthmus"],
  ["fish", "isthmus.fish"],
] as const;
for (const [shell, file] of OTHERS) {
  const found = Bun.which(shell);
  testUnless(whyNo(shell, found), `${shell} can read its file`, () => {
    const run = Bun.spawnSync([found!, "-n", join(ROOT, "packaging/completion", file)], { stderr: "pipe" });
    expect([run.exitCode, `${run.stderr}`]).toEqual([0, ""]);
  });
}
