// A release embeds the tested version of Bun. Everything else also works with a newer version.

import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { dependencies, engines, version } from "../../package.json";
import { BUN_VERSION } from "../../src/lib/version.ts";
import { guardProcesses, ServerProcess } from "../lab/process.ts";
import { REPO_ROOT } from "../lab/tools/nats-server.ts";

guardProcesses();

const folder = mkdtempSync(join(tmpdir(), "isthmus-bun-"));
afterAll(() => rmSync(folder, { recursive: true }));

/** Tested versions that make the running Bun a newer or an older one. */
const [PAST, FUTURE] = ["0.0.1", "999.0.0"];

/** Returns a command that runs Bun as if `tested` were the tested version, because Bun.version cannot be
 *  changed. The JavaScript in `change` runs before the script. */
function bunWith(tested: string, change = ""): string[] {
  const preload = join(folder, "preload.js");
  const plugin = `Bun.plugin({
    name: "another version",
    setup: (build) => build.onLoad({ filter: /lib.version\\.ts$/ }, async ({ path }) => ({
      loader: "ts",
      contents: (await Bun.file(path).text()).replace(/BUN_VERSION = ".*"/, 'BUN_VERSION = "${tested}"'),
    })),
  });`;
  writeFileSync(preload, `${plugin}\n${change}`);
  return [process.execPath, `--preload=${preload}`];
}

function run(...command: string[]) {
  const { exitCode, stdout, stderr } = Bun.spawnSync(command, { cwd: REPO_ROOT, timeout: 120_000 });
  return { exitCode, stdout: `${stdout}`, stderr: `${stderr}` };
}

test("the manifest, the documents and CI name the tested version of Bun", () => {
  expect([engines.bun, dependencies.bun]).toEqual([`>=${BUN_VERSION}`, BUN_VERSION]);
  for (const path of [
    "README.md",
    "CONTRIBUTING.md",
    ".ci/run",
    ".github/workflows/release.yaml",
    ".github/workflows/search.yaml",
  ]) {
    const text = readFileSync(join(REPO_ROOT, path), "utf8");
    const named = [...text.matchAll(/(?:bun@|bun\.com\) )([\d.]+\d)/g)].map(([, number]) => number);
    expect([path, ...new Set(named)]).toEqual([path, BUN_VERSION]);
  }
});

test.each(["src/main.ts", "scripts/executable.ts"])("%s refuses an older Bun", (script) => {
  expect(run(...bunWith(FUTURE), script, "--version")).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining(
      `this is Bun ${Bun.version}, but Isthmus needs Bun ${FUTURE} or later; run`,
    ),
  });
});

test.each([PAST, FUTURE])("no release is built with this Bun if the tested version is %s", (tested) => {
  expect(run(...bunWith(tested), "packaging/build.ts", "--to", folder)).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining(
      `a release must embed Bun ${tested}, but this is Bun ${Bun.version}; run`,
    ),
  });
});

test("a newer Bun compiles an executable, with one warning", () => {
  const outfile = join(folder, "isthmus");
  const script = join(folder, "compile.js");
  const module = JSON.stringify(join(REPO_ROOT, "packaging/executable.ts"));
  writeFileSync(script, `await (await import(${module})).compileExecutable(${JSON.stringify({ outfile })});`);
  const { exitCode, stderr } = run(...bunWith(PAST), script);
  expect(stderr.match(/Isthmus is tested with Bun 0\.0\.1/g)).toHaveLength(1);
  expect([exitCode, run(outfile, "--version").exitCode]).toEqual([0, 0]);
});

test("a command has the same output with a newer Bun", () => {
  expect(run(...bunWith(PAST), "src/main.ts", "--version")).toEqual({
    exitCode: 0,
    stdout: `isthmus: v${version}\n`,
    stderr: "",
  });
});

test("a server starts on a newer Bun, and logs one warning", async () => {
  const command = [...bunWith(PAST), "src/main.ts", "-p", "-1"];
  const server = await ServerProcess.start({ name: "isthmus", command, cwd: REPO_ROOT, ready: /is ready/ });
  await server.kill();
  expect(server.log.match(/\[WRN\] Isthmus is tested with Bun 0\.0\.1, but this is Bun /g)).toHaveLength(1);
});

/** Changes to Bun that would do harm without causing an error, with the words that name each behavior. */
const CHANGES = [
  [
    "reads into one shared buffer",
    "read buffers",
    `const { connect } = Bun, shared = new Uint8Array(1 << 24);
     Bun.connect = (options) => connect({ ...options, socket: { ...options.socket, data(socket, chunk) {
       shared.set(chunk);
       options.socket.data(socket, shared.subarray(0, chunk.length));
     } } });`,
  ],
  [
    "reports a partial write as complete",
    "partial socket writes",
    `const { listen } = Bun;
     Bun.listen = (options) => listen({ ...options, socket: { ...options.socket, open: (socket) =>
       options.socket.open({ end: () => socket.end(), write(bytes, from, length) {
         socket.write(bytes, from, length >> 1);
         return length;
       } }) } });`,
  ],
  [
    "swaps the counters of a zlib stream",
    "zlib streams",
    `Object.defineProperty(require("node:zlib").ZstdDecompress.prototype, "_writeState", {
       set(state) { this.state = state; },
       get() { return this.state.toReversed(); },
     });`,
  ],
  ...["minVersion", "ciphers", "ecdhCurve", "requestCert"].map((option) => [
    `ignores the TLS option ${option}`,
    "TLS options",
    `const { listen } = Bun;
     Bun.listen = (options) => listen({ ...options, socket: { ...options.socket, open(socket) {
       const { upgradeTLS } = socket;
       const without = ({ tls: { ${option}: _, ...tls }, ...rest }) =>
         upgradeTLS.call(socket, { ...rest, tls });
       Object.defineProperty(socket, "upgradeTLS", { value: without });
       options.socket.open(socket);
     } } });`,
  ]),
];

test.each(CHANGES)("a server does not start on a newer Bun that %s", (_, behavior, change) => {
  expect(run(...bunWith(PAST, change), "src/main.ts", "-p", "-1")).toMatchObject({
    exitCode: 1,
    stderr: expect.stringMatching(
      `does not behave like Bun ${PAST} in a check of [^(;]*${behavior}[^(;]*; run`,
    ),
  });
});
