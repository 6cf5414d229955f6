// `isthmus import --sidecar --pairs`. ../packaging/pages.test.ts starts servers with its files.

import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parse } from "yaml";
import { commandLine } from "../support/command-line.ts";

const root = mkdtempSync(join(tmpdir(), "isthmus-pairs-"));
afterAll(() => rmSync(root, { recursive: true, force: true }));

const from = (account: string, type = "stream") =>
  `imports: [{ ${type}: { account: ${account}, subject: s } }]`;

/** A cluster with an account for each letter. */
function confOf(letters: string, more: Record<string, string> = {}): string {
  const accounts = [...letters].map(
    (name) => `${name} { users: [{ user: ${name}, password: p }], ${more[name] ?? ""} }`,
  );
  return `accounts {\n${accounts.join("\n")}\nSYS {}\n}\nsystem_account: SYS\n`;
}

function region(conf: string) {
  const dir = mkdtempSync(join(root, "region-"));
  writeFileSync(join(dir, "nats.conf"), conf);
  const common = ["-o", dir, "--region", "east", "--servers", "nats", "east=gw-1,gw-2", "west=gw-3"];
  return {
    dir,
    read: (name = "sidecar/appliance.yaml") => readFileSync(join(dir, name), "utf8"),
    run: (flags: string, file = "nats.conf") =>
      commandLine(["import", "--sidecar", join(dir, file), ...common, ...(flags.match(/\S+/g) ?? [])]),
  };
}

async function divided(conf: string, flags: string) {
  const { run, read } = region(conf);
  const result = await run(flags);
  expect(result).toMatchObject({ exitCode: 0 });
  return { ...result, ...parse(read()) };
}

test("a number divides the accounts evenly, whatever their order in the file", async () => {
  for (const letters of ["ABCDEFGH", "HCAFBGED"])
    expect((await divided(confOf(letters), "--pairs 4")).pairs).toEqual({
      b: ["B", "F"],
      c: ["C", "G"],
      d: ["D", "H"],
    });
});

test("a chain of imports stays in one pair, but imports from the system account join nothing", async () => {
  const conf = confOf("ABCDE", { A: from("SYS"), B: from("C"), C: from("E", "service"), D: from("SYS") });
  expect((await divided(conf, "--pairs 3")).pairs).toEqual({ b: ["A"], c: ["D"] });
});

test("the printed options give a region with other accounts the same division", async () => {
  const first = await divided(confOf("BCDE"), "--pairs 2");
  const second = await divided(confOf("ABCD"), /`(--pairs .*?)`/.exec(first.stdout)![1]!);
  expect([first.pairs, second.pairs]).toEqual([{ b: ["C", "E"] }, { b: ["C", "E"] }]);
  expect(second.stderr).toContain("--pairs names E,");
});

test("a second import keeps the logins, rules and comments, and leaves the cluster alone", async () => {
  const { dir, run, read } = region(confOf("AB"));
  await run("");
  const [edited, conf] = [
    read().replace('- name: "*"', '$&\n      deny: ["secret.>"] # audited'),
    read("nats.conf.new"),
  ];
  writeFileSync(join(dir, "sidecar/appliance.yaml"), edited);
  for (const file of ["nats.conf", "nats.conf.new"]) {
    rmSync(join(dir, "sidecar/appliance.yaml.new"), { force: true });
    expect((await run("", file)).stdout).toContain("Kept ");
    expect((await run("--pairs 2", file)).exitCode).toBe(0);
    expect(read("sidecar/appliance.yaml.new")).toBe(`${edited}pairs:\n  b: [B]\n`);
    expect([read(), read("nats.conf.new")]).toEqual([edited, conf]);
  }
  renameSync(join(dir, "sidecar/appliance.yaml.new"), join(dir, "sidecar/appliance.yaml"));
  expect((await run("--pairs 2")).stderr).toContain("already has pairs");
});

test("a region of nats-servers is marked as undivided", async () => {
  const old = 'gateway { name: east, gateways: [{ name: south, url: "nats://south:7222" }] }';
  const { gateway } = await divided(confOf("AB") + old, "--pairs 2");
  expect(gateway.gateways.filter((entry: object) => "undivided" in entry)).toMatchObject([
    { name: "south", undivided: true },
  ]);
});

test("a second import does not take a forgotten region for one of nats-servers", async () => {
  const { dir, run, read } = region(confOf("AB"));
  await run("north=gw-4");
  expect(await run("--pairs 2")).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining("north=HOST"),
  });
  writeFileSync(
    join(dir, "sidecar/appliance.yaml"),
    read().replace("- name: north", "$&\n      undivided: true"),
  );
  expect((await run("--pairs 2")).exitCode).toBe(0);
});

test("a service import between pairs is only a warning, and operator mode takes any names", async () => {
  const { stderr } = await divided(confOf("AB", { B: from("A", "service") }), "--pairs b=B");
  expect(stderr).toContain("account B in pair b imports a service from A in pair a");
  expect((await divided("operator: op.jwt", "--pairs b=X")).pairs).toEqual({ b: ["X"] });
});

test.each([
  ["--pairs b=A --pairs c=A,B", "account A is in two pairs, b and c", confOf("ABC")],
  ["--pairs b=B", "account B in pair b imports a stream from A in pair a", confOf("AB", { B: from("A") })],
  ["--pairs 2", "cannot fill 2 pairs with [A, B]", confOf("AB", { B: from("A") })],
  ["--pairs b=SYS", "pair b would have no account", confOf("AB")],
  ["--pairs a=A", "use a letter from b to p", confOf("AB")],
  ["--pairs 17", "one number from 1 to 16", confOf("AB")],
  ["--pairs 2", "in operator mode", "operator: op.jwt"],
])("%s writes nothing, and says: %s", async (flags, message, conf) => {
  const { dir, run } = region(conf);
  expect(await run(flags)).toMatchObject({ exitCode: 1, stderr: expect.stringContaining(message) });
  expect(readdirSync(dir)).toEqual(["nats.conf"]);
});
