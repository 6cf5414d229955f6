// `isthmus demo` of the compiled executable, with simulated and with real nats-servers: what it shows, the
// commands that it prints, and how it ends. Each demo gets its own PATH, so the machine's has no effect.

import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { compileExecutable } from "../../../packaging/executable.ts";
import type { Gatewayz } from "../../../src/monitoring/api/shapes/gatewayz.ts";
import type { Leafz } from "../../../src/monitoring/api/shapes/leafz.ts";
import { readPage } from "../../lab/page.ts";
import { guardProcesses, ServerProcess } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { findNatsServer, whyMissing } from "../../lab/tools/nats-server.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(180_000);
guardProcesses();

// The printed commands must quote this name.
const dir = mkdtempSync(join(tmpdir(), "isthmus demo's-"));
/** The demo's working, home, temporary and state folder. */
const empty = join(dir, "empty");
const natsServer = join(dir, "real", "nats-server");
const folders = ["HOME", "TMPDIR", "STATE_DIRECTORY"].map((name) => `${name}=${empty}`);
const DEMO = [join(dir, "isthmus"), "demo"];
const SIMULATED = ["env", "-i", ...folders, `PATH=${empty}`, ...DEMO];
const REAL = findingOnPath(natsServer);
const LAST_LINE = /^The tunnels: .* traffic --url /ms;
const DASHBOARD_PORT = 8231;
/** If this cannot listen, something else has the port. */
const squatter = createServer().on("error", () => {});
const demos = {} as Record<"simulated" | "real", ServerProcess>;

/** The command for a demo that finds `program` first on its PATH. The other folders supply mktemp and rm. */
function findingOnPath(program: string): string[] {
  return ["env", "-i", ...folders, `PATH=${dirname(program)}:/usr/bin:/bin`, ...DEMO];
}

function start(command: readonly string[], ready: RegExp): Promise<ServerProcess> {
  return ServerProcess.start({ name: "demo", command, cwd: empty, ready, readyWithinMillis: 150_000 });
}

async function run(command: string[]): Promise<[exitCode: number, output: string]> {
  const { exited, stdout, stderr } = Bun.spawn(command, { cwd: "/", stderr: "pipe", timeout: 60_000 });
  return [await exited, `${await stdout.text()}${await stderr.text()}`];
}

/** The files of all demos, and the processes of their nats-servers. */
function leftovers(): string[] {
  const processes = Bun.spawnSync(["ps", "-A", "-ww", "-o", "args"]).stdout.toString().split("\n");
  return [...readdirSync(empty), ...processes.filter((line) => line.includes(natsServer))];
}

/** The numbers in each row with this label, from left to right. */
function rowsOf({ log }: ServerProcess, label: string): number[][] {
  const rows = log.match(new RegExp(`(?<=${label}) {2}.*`, "g")) ?? [];
  return rows.map((row) => row.match(/[\d.]+/g)!.map(Number));
}

/** Writes a shell script named nats-server into a new folder, and returns its path. */
function fakeServer(text: string): string {
  const path = join(mkdtempSync(join(dir, "fake-")), "nats-server");
  writeFileSync(path, `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  return path;
}

/** Stops a demo after its introduction, and returns what it has printed. */
async function introductionOf(command: readonly string[]): Promise<string> {
  const demo = await start(command, /^The WAN is simulated/m);
  demo.signal("SIGINT");
  await until("the demo ends", () => !demo.running);
  expect(demo.exitCode).toBe(0);
  return demo.log;
}

beforeAll(async () => {
  for (const folder of [empty, dirname(natsServer)]) mkdirSync(folder);
  squatter.listen(DASHBOARD_PORT, "127.0.0.1");
  await compileExecutable({ outfile: join(dir, "isthmus") });
  const found = findNatsServer("2.15");
  if (found !== undefined) symlinkSync(found.path, natsServer);
  // One demo at a time, so that each has the processor to itself while it measures.
  demos.simulated = await start(SIMULATED, LAST_LINE);
  if (found !== undefined) demos.real = await start(REAL, LAST_LINE);
}, 480_000);
afterAll(async () => {
  await Promise.all(Object.values(demos).map((demo) => demo.stop()));
  squatter.close();
  rmSync(dir, { recursive: true, force: true });
});

function testScenes(kind: keyof typeof demos, transfer: string): void {
  test("the quiet edge's requests wait behind the noisy edge, and overtake it with a box", () => {
    const [plainSlowest, boxSlowest] = rowsOf(demos[kind], "slowest request")[0]!;
    const [plainSlow, plainAll, boxSlow, boxAll] = rowsOf(demos[kind], "slower than 1 s")[0]!;
    // The WAN's rate and delay are lower bounds, which no load on the machine can break.
    expect(Math.min(...rowsOf(demos[kind], "transfer time")[0]!)).toBeGreaterThan(4);
    expect(boxSlowest).toBeGreaterThanOrEqual(0.08);
    expect(boxSlowest).toBeLessThan(plainSlowest!);
    expect(plainSlow).toBeGreaterThan(plainAll! / 4);
    expect(boxSlow).toBeLessThan(plainSlow! / 2);
    expect(boxAll).toBe(plainAll!);
  });

  test("the titles of the columns say whether the other servers are simulated", () => {
    expect(demos[kind].log.match(/\S.*?(?= +(?:Isthmus box|with tunnels)$)/gm)).toEqual<string[]>(
      kind === "real" ? ["nats-server", "plain gateways"] : ["simulated server", "simulated gateways"],
    );
  });

  test("orders from the edge cross the box only while west has a subscriber", () => {
    // Each row has the orders that crossed, that were published, and that the warehouse received.
    expect(rowsOf(demos[kind], "subscribes")).toEqual([
      [0, 100, 0],
      [100, 100, 100],
      [0, 100, 0],
    ]);
  });

  test("unwanted messages cross until the box has rejected 1,000 subjects, and then no longer", () => {
    expect(rowsOf(demos[kind], "Optimistic").flat()).toEqual([400, 400, 400, 400]);
    expect(rowsOf(demos[kind], "switching to Interest-Only")[0]![0]).toBeGreaterThan(200);
    expect(rowsOf(demos[kind], "  Interest-Only")).toEqual([[0, 400]]);
  });

  test("the box stays connected to the edge servers and to west", async () => {
    const [url] = /(?<=^The box: ).*(?=\/ui\/$)/m.exec(demos[kind].log)!;
    const { leafs } = (await (await fetch(`${url}/leafz`)).json()) as Leafz;
    const { outbound_gateways } = (await (await fetch(`${url}/gatewayz`)).json()) as Gatewayz;
    const version = kind === "real" ? findNatsServer("2.15")!.version : expect.any(String);
    const edges = leafs.toSorted((a, b) => a.name.localeCompare(b.name));
    expect(edges).toMatchObject(["edge-1", "edge-2"].map((name) => ({ name, version })));
    expect(outbound_gateways).toMatchObject({ west: { server_name: "west-1", version } });
  });

  test("requests wait behind the transfer with gateways, and overtake it with tunnels", async () => {
    await eventually(() => expect(demos[kind].log).toContain(transfer));
    const [plainCopy] = rowsOf(demos[kind], "transfer time")[1]!;
    const [plainSlowest, tunnelSlowest] = rowsOf(demos[kind], "slowest request")[1]!;
    const [plainSlow, plainAll, , tunnelAll] = rowsOf(demos[kind], "slower than 1 s")[1]!;
    expect(plainCopy).toBeGreaterThan(5);
    expect(tunnelSlowest).toBeLessThan(plainSlowest!);
    expect(plainSlow).toBeGreaterThan(plainAll! / 4);
    expect(tunnelAll).toBe(plainAll!);
  });

  test("gateways lose orders in the outage, and send more than twice the bytes", () => {
    // The row has lost and sent with gateways, and then with tunnels.
    const [cut] = rowsOf(demos[kind], "orders lost");
    expect(cut![0]).toBeGreaterThan(cut![1]! / 2);
    expect(cut!.slice(2)).toEqual([0, cut![1]!]);
    const [plain, tunnels] = rowsOf(demos[kind], "bytes that crossed the WAN")[0]!;
    expect([plain! > 5, tunnels! < plain! / 2]).toEqual([true, true]);
  });

  test("its text fits 80 columns, and the dashboards and the commands work as printed", async () => {
    const lines = demos[kind].log.split("\n");
    const commands = lines.filter((line) => line.startsWith("  '"));
    expect(lines.filter((line) => line.length > 80 && !commands.includes(line))).toEqual([]);
    const [, port] = /^Port 8231 is in use, so the dashboard is on port (\d+)\.$/m.exec(demos[kind].log)!;
    await eventually(() => expect(demos[kind].log).toContain(`The box: http://127.0.0.1:${port}/ui/`));
    for (const url of demos[kind].log.match(/http:\S+\/ui\//g)!)
      expect(await (await fetch(url)).text()).toContain("app.js");
    const results = await Promise.all(commands.map((each) => run(["env", "-i", "/bin/sh", "-c", each])));
    expect<unknown>(results).toEqual([
      [0, expect.stringMatching(/^west +up /m)],
      [0, expect.stringMatching(/^to west +SHOP +orders\.created +sent /m)],
      [0, expect.stringMatching(/^east → west +in time/m)],
      [0, expect.stringMatching(/^east → west +SHOP +orders\.created +sent /m)],
    ]);
  });
}

describe("without a nats-server on the PATH", () => {
  testScenes("simulated", "JSON in one burst of messages.");

  test("it says that it simulates nats-server, and why", async () => {
    await eventually(() =>
      expect(demos.simulated.log).toContain(
        "no executable nats-server on the PATH.\nThis demo simulates nats-server",
      ),
    );
  });

  test("the README shows its text", () => {
    const shapeOf = (text: string): string[] => {
      const lines = text
        .replace(/^Port .*/m, "")
        .replaceAll(/^ {2}\S.*(?= (?:status|traffic) )/gm, "isthmus")
        .replaceAll(/ *[\d.]*\d( [kM]?B)?/g, "0");
      return [...new Set(lines.split("\n"))].filter((line) => line !== "");
    };
    const shown = /^```text\n(An Isthmus.*?)^```/ms.exec(readPage("README.md"))![1]!;
    expect(shapeOf(shown)).toEqual(shapeOf(demos.simulated.log));
  });

  test("a closed terminal ends it", async () => {
    demos.simulated.signal("SIGHUP");
    await until("the demo ends", () => !demos.simulated.running);
    expect(demos.simulated.exitCode).toBe(0);
  });
});

describe("with an unsupported nats-server", () => {
  test("--nats-server is refused before anything starts, even if the PATH has a good one", async () => {
    const demo = findingOnPath(fakeServer("echo nats-server: v2.15.4"));
    const old = fakeServer("echo nats-server: v2.8.4");
    const reasons = {
      [join(dir, "missing")]: `there is no executable ${dir}/missing`,
      [dir]: `there is no executable ${dir}`,
      [join(dir, "isthmus")]: `${dir}/isthmus --version does not print a nats-server version`,
      [old]: `${old} is too old (version 2.8.4)`,
    };
    for (const [path, reason] of Object.entries(reasons)) {
      const said = `isthmus demo: ${reason}; set --nats-server to the path of nats-server 2.9 or later\n`;
      expect(await run([...demo, "--nats-server", path])).toEqual([1, said]);
    }
  });

  test("an old one on the PATH is named, and simulated instead", async () => {
    const old = fakeServer("echo nats-server: v2.8.4");
    const text = await introductionOf(findingOnPath(old));
    expect(text).toContain(`${old} is too old (version 2.8.4).\nThis demo simulates nats-server`);
  });

  test("a newer one than Isthmus was tested with is used, with a warning", async () => {
    const text = await introductionOf(findingOnPath(fakeServer("echo nats-server: v2.99.0")));
    expect(text).toContain("which run nats-server 2.99.0.\nIsthmus is not tested with this version");
  });
});

describeUnless(whyMissing("2.15"), "with a nats-server on the PATH", () => {
  testScenes("real", "JSON with a JetStream mirror.");

  test("it runs that server, and says so", async () => {
    const { version } = findNatsServer("2.15")!;
    await eventually(() =>
      expect(demos.real.log).toContain(`real servers, which run nats-server ${version}.\n\n`),
    );
    expect(demos.real.log).not.toContain("simulates");
    expect(leftovers()).toContainEqual(expect.stringContaining(natsServer));
  });

  test("Ctrl-C leaves no process and no file", async () => {
    const demo = demos.real;
    expect(readdirSync(empty)).toHaveLength(11);
    demo.signal("SIGINT");
    await until("the demo ends", () => !demo.running);
    expect([demo.exitCode, leftovers()]).toEqual([0, []]);
  });

  test.each(["SIGTERM", "SIGKILL"] as const)("nor does %s while the servers start", async (signal) => {
    const demo = await start(REAL, /^The WAN is simulated/m);
    await until("a server starts", () => readdirSync(empty).length > 0);
    demo.signal(signal);
    await until("all is gone", () => !demo.running && leftovers().length === 0);
    expect(demo.exitCode).toBe(signal === "SIGTERM" ? 0 : null);
  });

  test("nor does a closed pipe", async () => {
    const [exitCode, output] = await run(["/bin/sh", "-c", '"$@" | head -n 1', "sh", ...REAL]);
    expect([exitCode, output, leftovers()]).toEqual([0, expect.stringMatching(/^An Isthmus.*\n$/), []]);
  });

  test("nor does a server whose port is in use, and the demo names it", async () => {
    const clashing = fakeServer(`exec "${natsServer}" --port ${DASHBOARD_PORT} "$@"`);
    const [exitCode, output] = await run([...REAL, "--nats-server", clashing]);
    expect(output).toMatch(/^isthmus demo: nats-server \S+ did not start: .*8231.*address already in use/m);
    expect(output).toEndWith("took this port after the demo had chosen it. Run the demo again.\n");
    expect([exitCode, leftovers()]).toEqual([1, []]);
  });
});
