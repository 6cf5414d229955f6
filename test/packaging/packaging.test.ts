// The packaging files match Isthmus: ports, paths, probes, flags and configurations.

import { expect, setDefaultTimeout, test } from "bun:test";
import { X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import { COMMANDS } from "../../src/cli/commands.ts";
import { parseArguments } from "../../src/cli/flags.ts";
import { PRODUCT_VERSION } from "../../src/lib/version.ts";
import { filesOf, ROOT } from "../architecture/sources.ts";
import { whyNoCertificates } from "../lab/certificates.ts";
import { blocksOf, sectionOf } from "../lab/page.ts";
import { testUnless, whyNo } from "../lab/skip.ts";
import { panelsOf } from "../lab/tools/grafana.ts";

setDefaultTimeout(60_000);

const FILES = filesOf("packaging");
const YAML_FILES = FILES.filter((path) => path.endsWith(".yaml") && !path.includes("/templates/"));

const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");

function documents<T>(path: string): T[] {
  return parseAllDocuments(read(path), { merge: true }).map((document) => {
    expect(document.errors).toEqual([]);
    return document.toJS() as T;
  });
}

test("every YAML file is YAML", () => {
  expect(YAML_FILES.length).toBeGreaterThan(6);
  for (const path of YAML_FILES) expect(documents(path).length).toBeGreaterThan(0);
});

test("compose runs the image of this version", () => {
  expect(read("packaging/compose.yaml")).toContain(`  image: isthmus:${PRODUCT_VERSION}\n`);
});

test("Grafana of compose asks its Prometheus, and shows the dashboard that is mounted where it looks", () => {
  type Compose = { services: Record<string, { volumes: string[] }> };
  const [compose] = documents<Compose>("packaging/compose.yaml");
  const mounted = new Map(
    compose!.services["grafana"]!.volumes.map((volume) => volume.split(":").slice(0, 2) as [string, string]),
  );
  const [source] = documents<{ datasources: { type: string; url: string }[] }>(
    "packaging/compose/grafana-source.yaml",
  );
  expect(source!.datasources).toMatchObject([{ type: "prometheus", url: "http://prometheus:9090" }]);
  expect(mounted.get("./compose/grafana-source.yaml")).toStartWith("/etc/grafana/provisioning/datasources/");
  const [boards] = documents<{ providers: { type: string; options: { path: string } }[] }>(
    "packaging/compose/grafana-boards.yaml",
  );
  expect(mounted.get("./compose/grafana-boards.yaml")).toStartWith("/etc/grafana/provisioning/dashboards/");
  expect(mounted.get("./grafana")).toBe(boards!.providers[0]!.options.path);
});

/** A metric with its labels, as in Prometheus expressions. */
const ASKED = /\b(isthmus_\w+)(?:\{([^}]*)\})?/g;

test("alerts and the dashboards of Grafana ask for metrics and labels that there are", () => {
  const known = new Map(
    [...read("docs/reference/metrics.md").matchAll(/^\| `(isthmus_\w+)` \| \w+ \| (.*?) \|/gm)].map(
      ([, name, labels]) => [name!, labels!] as const,
    ),
  );
  const targets = [...panelsOf("isthmus"), ...panelsOf("sidecars")].flatMap((panel) => panel.targets);
  const alerts = read("packaging/compose/alerts.yaml");
  const planning = sectionOf(read("docs/how-to/monitoring.md"), "Alerts for capacity");
  const capacity = blocksOf(planning).find(({ marks }) => marks.includes("alerts"))!.text;
  for (const text of [alerts, capacity, ...targets.map(({ expr }) => expr)]) {
    const asked = [...text.matchAll(ASKED)];
    expect(asked.length).toBeGreaterThan(0);
    for (const [, name, labels = ""] of asked) {
      expect([name, known.has(name!)]).toEqual([name, true]);
      for (const [, label] of labels.matchAll(/(\w+)[=!]/g)) {
        if (label !== "instance")
          expect([name, known.get(name!)]).toEqual([name, expect.stringContaining(label!)]);
      }
    }
  }
  for (const { expr, legendFormat } of targets) {
    const labels = known.get(/isthmus_\w+/.exec(expr)![0])!;
    for (const [, label] of legendFormat.matchAll(/\{\{(\w+)\}\}/g)) {
      if (label !== "instance")
        expect([expr, labels]).toEqual([expr, expect.stringContaining(`\`${label}\``)]);
    }
  }
});

test("the unit of systemd leaves the JIT alive, has a valid command line, and restarts after a failure", () => {
  const unit = read("packaging/isthmus.service");
  const lines = unit.split("\n").filter((line) => !line.startsWith("#"));
  expect(lines.filter((line) => line.includes("MemoryDenyWriteExecute"))).toEqual([]);
  for (const line of ["Restart=on-failure", "User=isthmus", "KillSignal=SIGTERM"]) {
    expect(lines).toContain(line);
  }
  const [, rest] = /^ExecStart=\/usr\/bin\/isthmus (.*)$/m.exec(unit)!;
  expect(parseArguments(COMMANDS[""]!, rest!.split(" ")).flags).toEqual({
    config: "/etc/isthmus/appliance.yaml",
    admin: "/run/isthmus/admin.sock",
  });
});

test("the template for further pairs differs from that unit only in naming the pair", () => {
  const linesOf = (name: string) => read(`packaging/${name}.service`).match(/^[^#\n].*/gm)!;
  const expected = linesOf("isthmus").map((line) =>
    line.replace(/^Exec.*/, "$& --pair %i").replace(/^Description.*/, "$& (%i)"),
  );
  expect([...linesOf("isthmus@")]).toEqual(expected);
});

const analyze = Bun.which("systemd-analyze");
testUnless(whyNo("systemd-analyze", analyze), "systemd-analyze finds no error in the unit", () => {
  const dir = mkdtempSync(join(tmpdir(), "isthmus-unit-"));
  try {
    // The executable is not installed on this machine; any existing one is enough for the check.
    const text = read("packaging/isthmus.service").replaceAll("/usr/bin/isthmus", process.execPath);
    const file = join(dir, "isthmus.service");
    writeFileSync(file, text);
    const run = Bun.spawnSync([analyze!, "verify", file], { stdout: "pipe", stderr: "pipe" });
    const ours = `${run.stdout}${run.stderr}`.split("\n").filter((line) => line.includes("isthmus"));
    expect(ours).toEqual([]);
    writeFileSync(file, text.replace("Restart=on-failure", "Restart=on-whim"));
    const wrong = Bun.spawnSync([analyze!, "verify", file], { stdout: "pipe", stderr: "pipe" });
    expect(`${wrong.stdout}${wrong.stderr}`).toContain("on-whim");
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
});

testUnless(whyNoCertificates(), "certificates.sh tells names from addresses, and reports errors", () => {
  const folder = mkdtempSync(join(tmpdir(), "isthmus-certificates-"));
  const run = (names: string) => Bun.spawnSync([join(ROOT, "packaging/certificates.sh"), folder, names]);
  try {
    expect(run("a,gw1.a2.b3.c4,192.0.2.1,::1").exitCode).toBe(0);
    expect(new X509Certificate(readFileSync(join(folder, "a/tls.crt"))).subjectAltName).toEndWith(
      "DNS:gw1.a2.b3.c4, IP Address:192.0.2.1, IP Address:0:0:0:0:0:0:0:1",
    );
    const { exitCode, stderr } = run("b,192.0.2.300");
    expect([exitCode, `${stderr}`]).toEqual([1, expect.stringContaining("b,192.0.2.300 failed")]);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});

const shellcheck = Bun.which("shellcheck");
testUnless(whyNo("shellcheck", shellcheck), "shellcheck finds no fault in the tunnel's supervisor", () => {
  const run = Bun.spawnSync([shellcheck!, join(ROOT, "packaging/tunnel-supervisor")]);
  expect([`${run.stdout}`, run.exitCode]).toEqual(["", 0]);
});
