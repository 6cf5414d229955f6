// The state file: what a restart keeps, and that no fault of the file stops the server.

import { afterAll, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { stateFileOf } from "../../src/appliance/state-file.ts";
import { loadText } from "../../src/config/load.ts";
import { Incidents } from "../../src/monitoring/status/incidents/incidents.ts";
import { STATE_BYTES_MAX } from "../../src/monitoring/status/incidents/saved-state.ts";
import { TestServer } from "../support/test-server.ts";

const root = mkdtempSync(join(tmpdir(), "isthmus-state-"));
afterAll(() => rmSync(root, { recursive: true }));

const newFolder = (): string => mkdtempSync(join(root, "case-"));
const fileIn = (folder: string): string => join(folder, "isthmus-state.json");

function started(stateDir: string | null, serverName = "one") {
  const server = new TestServer();
  server.dateAhead = Date.now() - server.now;
  const incidents = new Incidents(server.core);
  const file = stateFileOf({ letter: "a", stateDir, serverName }, server.core, incidents)!;
  file?.restore();
  const warnings = () => server.log.filter((line) => line.includes("state file"));
  return { server, incidents, file, usage: server.core.regions.usage, warnings };
}

test("the records and the bytes of earlier months outlast a stop", async () => {
  const folder = newFolder();
  const first = started(folder);
  first.incidents.log.add({ about: "B", cause: "closed", at: first.server.now, messages: 7 });
  first.usage.restore([
    ["1969-12", "B", "", 30, 90],
    ["1969-12", "B", "ACC", 20, 60],
  ]);
  await first.file.close("none");
  const second = started(folder);
  expect(second.incidents.log.all).toEqual(first.incidents.log.all);
  expect([...second.usage.rows()]).toEqual([...first.usage.rows()]);
  expect([second.usage.months.map(({ name }) => name), second.warnings()]).toEqual([
    ["1969-12", "1970-01"],
    [],
  ]);
  expect([readdirSync(folder).length, statSync(fileIn(folder)).mode & 0o777]).toEqual([1, 0o600]);
});

test("the edge servers outlast a stop", async () => {
  const folder = newFolder();
  const first = started(folder);
  first.server.spoke("edge-1");
  first.server.wait(1_000);
  await first.file.close("none");
  const { server } = started(folder);
  server.wait(60_000);
  expect(server.core.knownServers.edges.states(server.now).absent).toMatchObject([{ name: "edge-1" }]);
});

test("edge servers that keep inventing names cause no extra writes", async () => {
  const folder = newFolder();
  const { server, file } = started(folder);
  await file.check();
  for (let i = 0; i < 30; i++) {
    server.spoke(`invented-${i}`);
    server.wait(1_000);
    await file.check();
  }
  expect(await Bun.file(fileIn(folder)).text()).not.toContain("invented");
});

test("a server that was forwarding and recorded no stop counts as crashed", async () => {
  const folder = newFolder();
  const { server, incidents, file } = started(folder);
  server.outbound("B");
  server.inbound("B");
  incidents.check();
  await file.check();
  expect(started(folder).incidents.log.all).toMatchObject([{ causes: ["crash"], isUncounted: true }]);
});

test("the folder is systemd's, unless one is configured", async () => {
  const folder = newFolder();
  const folderOf = (text: string, STATE_DIRECTORY?: string) =>
    loadText(text, "test.yaml", { environment: { STATE_DIRECTORY } }).configuration.stateDir;
  expect(started(folderOf("{}")).file).toBeNull();
  expect(folderOf("state_dir: /own", folder)).toBe("/own");
  const { file } = started(folderOf("{}", `${folder}:/other`));
  await file.check();
  expect(readdirSync(folder)).toEqual(["isthmus-state.json"]);
});

test("the file stays bounded, and keeps the sums before the accounts", async () => {
  const folder = newFolder();
  const { usage, file } = started(folder);
  for (const period of ["1970-01", "1970-01-01", "1969-12"]) {
    usage.restore(Array.from({ length: 10_000 }, (_, i) => [period, "B", `${i}${"\0".repeat(200)}`, 1, 1]));
    usage.restore([[period, "B", "", 5, 5]]);
  }
  await file.check();
  expect(statSync(fileIn(folder)).size).toBeLessThan(STATE_BYTES_MAX);
  expect(started(folder).usage.months.map(({ clusters }) => clusters.get("B")!.all.wireBytes)).toEqual([
    5, 5,
  ]);
});

test.each<[string, (path: string) => unknown]>([
  ["not valid JSON", (path) => writeFileSync(path, '{"secret')],
  ["not a state file", (path) => writeFileSync(path, "null")],
  ["has more than", (path) => writeFileSync(path, " ".repeat(STATE_BYTES_MAX + 1))],
  ["another name", (path) => started(join(path, ".."), "two").file.close("sole")],
  ["not a regular file", (path) => Bun.spawnSync(["mkfifo", path])],
  ["not a regular file", (path) => symlinkSync("/dev/zero", path)],
])("a file is ignored with one warning, and replaced: %s", async (why, spoil) => {
  const folder = newFolder();
  await spoil(fileIn(folder));
  const { file, incidents, warnings } = started(folder);
  await file.check();
  expect([warnings(), incidents.log.all]).toEqual([[expect.stringContaining(why)], []]);
  expect(started(folder).warnings()).toEqual([]);
});

test("a file that cannot be written is logged once, and so is the recovery", async () => {
  const folder = join(newFolder(), "absent");
  const { server, file, warnings } = started(folder);
  for (let minute = 0; minute < 4; minute++) {
    if (minute === 3) mkdirSync(folder);
    server.now += 60_000;
    await file.check();
  }
  expect(warnings()).toEqual([
    expect.stringContaining("cannot be written"),
    expect.stringContaining("again"),
  ]);
});
