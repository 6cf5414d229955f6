// The shipped appliance.yaml is short, works as the sidecar of a nats-server, and the commands find its
// admin socket without flags.

import { afterEach, beforeEach, expect, setDefaultTimeout, test } from "bun:test";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@nats-io/transport-node";
import { loadText } from "../../../src/config/load.ts";
import { isthmus } from "../../lab/admin.ts";
import { ISTHMUS_COMMAND, startWithFile } from "../../lab/member.ts";
import { onFreePorts } from "../../lab/ports.ts";
import { guardProcesses, type ServerProcess } from "../../lab/process.ts";
import { ALLOWED_SKIPS, testUnless, whyNoMountNamespace } from "../../lab/skip.ts";
import { findNatsServer, REPO_ROOT, whyMissing } from "../../lab/tools/nats-server.ts";
import { collect, reaches } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const TEXT = readFileSync(join(REPO_ROOT, "appliance.yaml"), "utf8");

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

test("it has no warnings, and listens on the loopback address beside a nats-server", () => {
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

const noMount = whyNoMountNamespace();
testUnless(noMount, "in a service or container, the socket is in /run/isthmus", async () => {
  const command = [...withRun("/run/isthmus"), "env", `HOME=${dir}`, ...ISTHMUS_COMMAND];
  const server = await start(command, "appliance.yaml", TEXT);
  await eventually(() => expect(server.log).toContain("admin requests on /run/isthmus/admin.sock"));
  expect(askSocket("nsenter", "--mount", `--target=${server.pid}`)).toContain("info");
});
