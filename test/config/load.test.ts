// A configuration file is read once and with a size limit, and every failure becomes a diagnostic.

import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { FILE_BYTES_MAX, loadClusterFile, loadConfiguration } from "../../src/config/load.ts";
import { planOf } from "../../src/config/plan.ts";
import { ConfigurationError, formatDiagnostic } from "../../src/config/schema/diagnostic.ts";
import { Operator } from "../lab/operator.ts";

let folder = "";
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "isthmus-load-"));
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function file(name: string, content: string | Uint8Array): string {
  const path = join(folder, name);
  writeFileSync(path, content);
  return path;
}

function problems(path: string): string[] {
  try {
    loadConfiguration(path, { environment: {} });
  } catch (error) {
    if (error instanceof ConfigurationError) return error.diagnostics.map(formatDiagnostic);
    throw error;
  }
  return [];
}

test("a valid file is loaded", () => {
  const path = file("good.yaml", "\uFEFFserver_name: isthmus\r\nhost: 127.0.0.1\r\nport: 4333\r\n");
  expect(loadConfiguration(path, { environment: {} }).configuration).toMatchObject({
    serverName: "isthmus",
    client: { listen: { port: 4333 } },
  });
});

test("a file in nats-server's format may have any name, and variables of any name", () => {
  const authorization = "authorization { PASS: abc\n users [ {user: a, password: $PASS} ] }\n";
  const accounts = "accounts { PASS: abc\n A { users [ {user: a, password: $PASS} ] } }\n";
  for (const [name, text] of [
    ["server.cfg", authorization],
    ["accounts.conf", accounts],
  ] as const) {
    const { accounts } = loadConfiguration(file(name, text), { environment: {} }).configuration;
    const users = accounts.users;
    expect(users).toMatchObject([{ user: "a", password: "abc" }]);
    expect(accounts.names).not.toContain("PASS");
  }
});

test("all files that a configuration names or includes are listed with a digest", async () => {
  const operator = await Operator.create(folder);
  const names = ["listed-cert.pem", "listed-key.pem", "listed-ca.pem", "hub-ca.pem", "users.conf"];
  const [cert, key, ca, hubCa, users] = names.map((name) => file(name, "# one\n"));
  const creds = file("hub.creds", await operator.credentials(operator.system, "leaf"));
  const remotes = `[{url: "nats://127.0.0.1:7422", credentials: "${creds}", tls { ca_file: "${hubCa}" }}]`;
  const path = file(
    "files.conf",
    `listen: 127.0.0.1:4222\ninclude users.conf\nleafnodes { remotes: ${remotes} }\n` +
      `tls { cert_file: "${cert}", key_file: "${key}", ca_file: "${ca}" }\n`,
  );
  const list = () => loadConfiguration(path, { environment: {} });
  const before = list();
  const all = [cert!, key!, ca!, hubCa!, users!, creds];
  expect([...before.files.keys()].sort()).toEqual(all.toSorted());
  for (const each of all) {
    await Bun.write(each, `${await Bun.file(each).text()}# two\n`);
    const changed = planOf(before, list()).map(({ key: name }) => name);
    expect(changed).toContain(each);
  }
  expect(planOf(list(), list())).toEqual([]);
});

test("without a file, defaults and flags are used", () => {
  const { configuration } = loadConfiguration(null, { environment: {}, overrides: { port: 5222 } });
  expect(configuration.client.listen).toEqual({ host: "127.0.0.1", port: 5222 });
});

test("a file that is missing, a directory, too large or not text is reported", () => {
  expect(problems(join(folder, "none.yaml"))).toEqual([`${folder}/none.yaml: no such file`]);
  mkdirSync(join(folder, "sub"));
  expect(problems(join(folder, "sub"))).toEqual([`${folder}/sub: is a directory, not a file`]);
  const large = file("large.yaml", "");
  truncateSync(large, FILE_BYTES_MAX + 1);
  expect(problems(large)).toEqual([`${large}: is larger than ${FILE_BYTES_MAX} bytes`]);
  const binary = file("binary.yaml", new Uint8Array([0x61, 0xff, 0xfe]));
  expect(problems(binary)).toEqual([`${binary}: is not UTF-8 text`]);
});

test("a nats-server's file that is not UTF-8 can be read, but not copied", () => {
  const conf = loadClusterFile(file("latin1.conf", Buffer.from("# Zürich\nport: 4222", "latin1")), {});
  expect(() => conf.changed()).toThrow("cannot be copied, because it is not UTF-8 text");
});

test("an endless device is read up to the size limit", () => {
  expect(problems("/dev/zero")).toEqual([`/dev/zero: is larger than ${FILE_BYTES_MAX} bytes`]);
});

test("missing files of a tls block are reported", () => {
  const cert = file("cert.pem", "x");
  const key = join(folder, "key.pem");
  const path = file("tls.yaml", `gateway: {name: a, host: h, tls: {cert_file: ${cert}, key_file: ${key}}}`);
  const told = problems(path);
  expect(told).toHaveLength(1);
  expect(told[0]).toEndWith(` gateway.tls.key_file: ${key}: no such file`);
});

test("the error message contains one diagnostic per line", () => {
  const path = file("bad.yaml", "prot: 1\ndebug: 5\n");
  try {
    loadConfiguration(path, { environment: {} });
    expect.unreachable();
  } catch (error) {
    expect((error as ConfigurationError).code).toBe("configuration");
    expect((error as ConfigurationError).message).toBe(problems(path).join("\n"));
    expect((error as ConfigurationError).diagnostics).toHaveLength(2);
  }
});
