// The README's commands work with appliance.yaml. The example sidecar, which the packages install, works with
// a nats-server, and the commands find its admin socket without flags.

import { afterEach, beforeEach, expect, setDefaultTimeout, test } from "bun:test";
import { chmodSync, existsSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { connect } from "@nats-io/transport-node";
import { $ } from "bun";
import { loadText } from "../../../src/config/load.ts";
import { isthmus } from "../../lab/admin.ts";
import { ISTHMUS_COMMAND, startWithFile } from "../../lab/member.ts";
import { blocksOf, readPage, sectionOf } from "../../lab/page.ts";
import { onFreePorts } from "../../lab/ports.ts";
import { guardProcesses, ServerProcess } from "../../lab/process.ts";
import { ALLOWED_SKIPS, testUnless, whyNoMountNamespace } from "../../lab/skip.ts";
import { findNatsCli, whyNoNatsCli } from "../../lab/tools/nats-cli.ts";
import { findNatsServer, REPO_ROOT, whyMissing } from "../../lab/tools/nats-server.ts";
import { collect, reaches } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";
import { ISOLATED } from "../../lab/wan/lan.ts";
import { whyNoWan } from "../../lab/wan/wan.ts";

setDefaultTimeout(60_000);
guardProcesses();

const TEXT = readPage("examples/sidecar.yaml");

let dir: string;
let started: ServerProcess[];
let ports: Record<string, number>;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "isthmus-shipped-"));
  [started, ports] = [[], {}];
});
afterEach(async () => {
  for (const server of started) await server.stop();
  rmSync(dir, { recursive: true, force: true });
});

async function start(command: readonly string[], name: string, text: string): Promise<ServerProcess> {
  writeFileSync(join(dir, name), onFreePorts(text, ports));
  started.push(await startWithFile(command, join(dir, name)));
  return started.at(-1)!;
}

/** Runs a command that only the admin socket answers, in another folder. */
function askSocket(...prefix: readonly string[]): string {
  const { stdout, stderr } = Bun.spawnSync([...prefix, ...ISTHMUS_COMMAND, "log-level"], { cwd: "/" });
  return `${stdout}${stderr}`;
}

test("the sidecar has no warnings, and listens on the loopback address beside a nats-server", () => {
  const { configuration, warnings } = loadText(TEXT, "appliance.yaml", { environment: {} });
  expect(warnings).toEqual([]);
  const { client, monitor, gateway } = configuration;
  expect(client.hasListener).toBe(false);
  expect([monitor?.listen, gateway?.listen]).toEqual(
    [8221, 7221].map((port) => ({ host: "127.0.0.1", port })),
  );
});

test("alone, it serves the dashboard and reports its region and its account as down", async () => {
  await start(["env", `HOME=${dir}`, ...ISTHMUS_COMMAND], "appliance.yaml", TEXT);
  const url = `http://127.0.0.1:${ports["8221"]}`;
  expect((await fetch(`${url}/ui/`)).status).toBe(200);
  await eventually(async () => {
    const { out } = await isthmus("status", "--url", url);
    expect(out).toMatch(/region down.*west/);
    expect(out).toMatch(/account down.*\$G/);
  });
});

const noServer = whyMissing("2.15");
testUnless(noServer, "it connects a cluster to a region, and its rule holds", async () => {
  const nats = [findNatsServer("2.15")!.path];
  const needed = /nats-servers need: (.*)/.exec(TEXT)![1];
  await start(nats, "east.conf", `listen: 127.0.0.1:4222\n${needed}`);
  await start(nats, "west.conf", "listen: 127.0.0.1:4223\ngateway { name: west, listen: 127.0.0.1:7223 }");
  await start(["env", `HOME=${dir}`, ...ISTHMUS_COMMAND], "appliance.yaml", TEXT);
  const east = await connect({ port: ports["4222"]! });
  const west = await connect({ port: ports["4223"]! });
  try {
    const received = await collect(west, "*.news");
    await reaches(east, west);
    for (const kind of ["private", "public"]) east.publish(`${kind}.news`, kind);
    await received.has(1);
    expect(received.texts).toEqual(["public"]);
  } finally {
    await Promise.all([east.close(), west.close()]);
  }
});

/** Runs the command that follows with a /run of its own, which has these folders. */
function withRun(...folders: readonly string[]): string[] {
  const script = `mount -t tmpfs run /run && mkdir -p /run ${folders.join(" ")} && exec "$@"`;
  return ["unshare", "--mount", "sh", "-c", script, "sh"];
}

const installed = existsSync("/run/isthmus") ? ALLOWED_SKIPS.installedService : undefined;
testUnless(installed, "outside a service, the socket is in the home folder until the stop", async () => {
  const home = ["env", `HOME=${dir}`];
  const server = await start([...home, ...ISTHMUS_COMMAND], "appliance.yaml", TEXT);
  expect(askSocket(...home)).toContain("info");
  expect(existsSync(join(dir, ".isthmus.sock"))).toBe(true);
  await server.stop();
  expect(existsSync(join(dir, ".isthmus.sock"))).toBe(false);
  const homeless = ["env", "HOME=/dev/null/none", ...ISTHMUS_COMMAND, "-c", join(dir, "appliance.yaml")];
  expect(`${Bun.spawnSync(homeless, { timeout: 20_000 }).stderr}`).toContain("set admin to a path instead");
});

testUnless(installed ?? whyNoWan() ?? whyNoNatsCli(), "the README's boxes work as it says", async () => {
  for (const name of ["appliance.yaml", "examples"]) symlinkSync(join(REPO_ROOT, name), join(dir, name));
  await Bun.write(join(dir, "dist/isthmus"), `#!/bin/sh\nexec ${ISTHMUS_COMMAND.join(" ")} "$@"\n`);
  chmodSync(join(dir, "dist/isthmus"), 0o755);
  // The first command gets a network namespace and the others join it, so that they can use the real ports.
  const shell = (line: string) => [
    ...(started.length === 0 ? ISOLATED : ["nsenter", "--net", `--target=${started[0]!.pid}`]),
    ...["env", "-i", `HOME=${dir}`, `PATH=${dirname(findNatsCli()!)}:/usr/bin:/bin`, "sh", "-c", line],
  ];
  const ready = /Server is ready|Subscribing on/;
  let output = "";
  for (const { marks, text } of blocksOf(sectionOf(readPage("README.md"), "Try it"))) {
    if (marks.includes("run")) output = await $`${shell(text)}`.cwd(dir).text();
    if (!marks.includes("start")) continue;
    started.push(await ServerProcess.start({ name: text, command: shell(`exec ${text}`), cwd: dir, ready }));
    // A reader is slower than the regions, which need a moment to connect.
    const healthy = text.includes("west") ? /^no problems.*^west +up /ms : /^no problems/;
    await eventually(async () =>
      expect(await $`${shell("dist/isthmus status")}`.cwd(dir).text()).toMatch(healthy),
    );
  }
  const [east, subscriber, west] = started;
  await eventually(() => expect(subscriber!.log).toMatch(/^hello$.*^hello from west$/ms));
  expect(output).toMatch(/ COMPRESSION .*\nto east .* [78]\d(?:\.\d)? kB +0 B$/m);
  expect(east!.log + west!.log).not.toMatch(/\[(?:WRN|ERR)\]/);
});

const noMount = whyNoMountNamespace();
testUnless(noMount, "in a service or container, the socket is in /run/isthmus", async () => {
  const command = [...withRun("/run/isthmus"), "env", `HOME=${dir}`, ...ISTHMUS_COMMAND];
  const server = await start(command, "appliance.yaml", TEXT);
  await eventually(() => expect(server.log).toContain("admin requests on /run/isthmus/admin.sock"));
  expect(askSocket("nsenter", "--mount", `--target=${server.pid}`)).toContain("info");
});
