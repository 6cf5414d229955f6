// `-t` and `isthmus check` report that a file is valid, or all its errors, and exit with 0 or 1.

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Authority, whyNoCertificates } from "../lab/certificates.ts";
import { Operator } from "../lab/operator.ts";
import { testUnless } from "../lab/skip.ts";
import { commandLine } from "../support/command-line.ts";

let folder = "";
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "isthmus-check-"));
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function check(text: string, ...flags: string[]) {
  const file = join(folder, "isthmus.yaml");
  writeFileSync(file, text);
  const { exitCode, stderr } = await commandLine(["-t", "-c", file, ...flags], { SET: "5222" });
  return { exitCode, lines: stderr.replaceAll(file, "isthmus.yaml").split("\n") };
}

test("a valid file is reported with its digest", async () => {
  const { exitCode, lines } = await check("server_name: isthmus\n");
  expect(exitCode).toBe(0);
  expect(lines).toEqual([
    expect.stringMatching(/^isthmus: configuration file isthmus.yaml is valid \(sha256:[0-9a-f]{64}\)$/),
    "",
  ]);
});

test("a file with warnings is valid, and the warnings are printed", async () => {
  const { exitCode, lines } = await check("port: $SET\n");
  expect(exitCode).toBe(0);
  expect(lines[0]).toStartWith("isthmus.yaml:1:1 port: warning: without a host");
  expect(lines[1]).toMatch(
    /^isthmus: configuration file isthmus.yaml is valid \(sha256:\w+\), with 1 warning$/,
  );
});

test("a box with rules gets a note if it shares its system account, but a sidecar does not", async () => {
  const hasNote = async (accounts: string, more = ""): Promise<boolean> => {
    const gateway = `{ name: east, listen: 127.0.0.1:7222, gateways: [{ name: "*", accounts: { ${accounts} } }] }`;
    const { exitCode, lines } = await check(
      `accounts: [A, S]\nsystem_account: S\ngateway: ${gateway}\n${more}`,
    );
    expect(exitCode).toBe(0);
    return /shares its system account.*stored messages/.test(lines.join(" "));
  };
  const remote = "leafnodes: { remotes: [{ url: nats-leaf://127.0.0.1:7422, account: A }] }";
  expect(await hasNote("A: { allow: a }, S: {}")).toBe(true);
  expect(await hasNote("A: { allow: a }")).toBe(false);
  expect(await hasNote("A: { allow: a }, S: {}", remote)).toBe(false);
});

test("an invalid file is reported with all diagnostics and the number of errors", async () => {
  const { exitCode, lines } = await check("prot: 1\nport: 1\nmax_payload: 1XB\n");
  expect(exitCode).toBe(1);
  expect(lines).toEqual([
    "isthmus.yaml:1:1 prot: unknown key; did you mean port?",
    expect.stringContaining("isthmus.yaml:2:1 port: warning:"),
    'isthmus.yaml:3:14 max_payload: expected a size in bytes such as 64KB or 1MB, got the text "1XB"; use 1MB',
    "isthmus: 2 errors in the configuration",
    "",
  ]);
});

test("flags and file are checked together", async () => {
  const { exitCode, lines } = await check("http: 127.0.0.1:8222\n", "-p", "8222");
  expect(exitCode).toBe(1);
  expect(lines.slice(0, 2)).toEqual([
    "isthmus.yaml:1:7 http: monitoring cannot listen on 127.0.0.1:8222, where clients do",
    "isthmus: 1 error in the configuration",
  ]);
});

describe("isthmus check", () => {
  async function told(text: string, ...flags: string[]) {
    const file = join(folder, "isthmus.yaml");
    writeFileSync(file, text);
    const { exitCode, stdout, stderr } = await commandLine(["check", "-c", file, ...flags]);
    return { exitCode, stdout: stdout.replaceAll(file, "isthmus.yaml"), stderr };
  }

  test.each(["server_name: isthmus\n", "port: 5222\n", "host: h\n", "prot: 1\nhost: h\n", "[\n"])(
    "has the same output and exit code as -t for %p",
    async (text) => {
      const { exitCode, stderr, stdout } = await told(text);
      const lines = stderr.replaceAll(join(folder, "isthmus.yaml"), "isthmus.yaml").split("\n");
      expect({ exitCode, lines, stdout }).toEqual({ ...(await check(text)), stdout: "" });
    },
  );

  test("exits with 0 if there are only warnings, and --json lists them", async () => {
    const { exitCode, stdout, stderr } = await told(
      "max_payload: 9MB\nclient_advertise: gw.local\n",
      "--json",
    );
    expect([exitCode, stderr]).toEqual([0, ""]);
    const place = { file: "isthmus.yaml", severity: "warning", message: expect.any(String) };
    expect(JSON.parse(stdout)).toEqual([
      { ...place, line: 1, column: 14, key: "max_payload", danger: "large-payload" },
      { ...place, line: 2, column: 19, key: "client_advertise", danger: "unreachable" },
    ]);
  });

  test("exits with 1 if there are errors, and --json has the allowed values and the nearest key", async () => {
    const { exitCode, stdout, stderr } = await told(
      "gateway: {name: a, host: ::1, advertize: h}\nhttp_port: x\n",
      "--json",
    );
    expect([exitCode, stderr]).toEqual([1, ""]);
    const [key, value] = JSON.parse(stdout);
    expect(key).toMatchObject({
      ...{ file: "isthmus.yaml", line: 1, column: 31, key: "gateway.advertize", severity: "error" },
      nearest: "advertise",
      allowed: expect.arrayContaining(["name", "host", "advertise", "gateways"]),
    });
    expect(value).toMatchObject({ line: 2, column: 12, key: "http_port", allowed: ["a port"] });
    expect(value).not.toHaveProperty("nearest");
  });

  test("--json reports a missing file like other diagnostics", async () => {
    const { exitCode, stdout } = await commandLine(["check", "-c", join(folder, "none.yaml"), "--json"]);
    expect(exitCode).toBe(1);
    expect(JSON.parse(stdout)).toMatchObject([
      { line: 0, key: "", severity: "error", message: "no such file" },
    ]);
  });

  test("--json prints an empty list for a valid file", async () => {
    expect(await told("server_name: isthmus\n", "--json")).toEqual({
      exitCode: 0,
      stdout: "[]\n",
      stderr: "",
    });
  });
});

testUnless(whyNoCertificates(), "a key of another certificate is an error", async () => {
  const authority = new Authority(folder, "check");
  const [one, other] = ["one", "other"].map((holder) => authority.tls(holder));
  const text = (key: unknown) =>
    `tls: {cert_file: ${one!["cert_file"]}, key_file: ${key}}\nhost: 127.0.0.1\n`;
  expect((await check(text(one!["key_file"]))).exitCode).toBe(0);
  const { exitCode, lines } = await check(text(other!["key_file"]));
  expect(exitCode).toBe(1);
  expect(lines[0]).toContain("TLS of clients: the private key does not match the certificate");
});

testUnless(
  whyNoCertificates(),
  "a certificate without the host of gateway.advertise is a warning",
  async () => {
    const { cert_file, key_file, ca_file } = new Authority(folder, "advertised").tls("one");
    const tls = `{cert_file: ${cert_file}, key_file: ${key_file}, ca_file: ${ca_file}}`;
    const text = (host: string) =>
      `host: 127.0.0.1\ngateway: {name: A, host: 127.0.0.1, advertise: ${host}, tls: ${tls}}\n`;
    const wanted = "is not valid for gw.example.com, which is advertised: peers will refuse it";
    const { exitCode, lines } = await check(text("gw.example.com"));
    expect([exitCode, lines.filter((line) => line.includes("warning:") && line.includes(wanted))]).toEqual([
      0,
      [expect.stringContaining("TLS of gateways")],
    ]);
    for (const host of ["localhost", "10.0.0.1"])
      expect((await check(text(host))).lines.join()).not.toContain("is not valid");
  },
);

testUnless(whyNoCertificates(), "a certificate that regions will refuse is a warning", async () => {
  const own = new Authority(folder, "own");
  const warnings = async (tls: object): Promise<string[]> => {
    const gateway = { name: "A", host: "127.0.0.1", tls: { ...tls, ca_file: own.certificate } };
    return (await check(JSON.stringify({ gateway }))).lines.filter((line) => line.includes("warning:"));
  };
  expect(await warnings(own.tls("good"))).toEqual([]);
  expect(await warnings(own.tls("old", { days: -1 }))).toEqual([expect.stringContaining("expired at 20")]);
  expect(await warnings(new Authority(folder, "other").tls("foreign"))).toEqual([
    expect.stringContaining("is not signed by an authority of ca_file"),
  ]);
});

describe("credentials", () => {
  const remote = (keys: string): string =>
    `leafnodes: {remotes: [{url: "nats://127.0.0.1:7422", ${keys}}]}\n`;
  const inDays = (days: number): number => Math.floor(Date.now() / 1_000) + days * 86_400;

  test.each([
    [-1, "leaf.creds have expired, so the hub will refuse them"],
    [13, "leaf.creds expire on 2"],
    [15, "is valid"],
  ])("those that expire in %d days: %s", async (days, text) => {
    const operator = await Operator.create(folder);
    const file = await operator.credentialsFile(operator.system, "leaf", { expires: inDays(days) });
    const { exitCode, lines } = await check(remote(`credentials: ${file}`));
    expect([exitCode, lines[0]]).toEqual([0, expect.stringContaining(text)]);
  });

  test("beside gateways, a file of another account than the public key in its name is a warning", async () => {
    const operator = await Operator.create(folder);
    const { id } = await operator.account("SHOP");
    const file = await operator.credentialsFile(operator.system, "leaf");
    const gateway = 'gateway: {name: east/1, listen: "127.0.0.1:7222"}\n';
    const { lines } = await check(gateway + remote(`credentials: ${file}, account: ${id}`));
    expect(lines.join()).toContain(
      `warning: ${file} belongs to account ${operator.system.id} of the cluster`,
    );
  });

  test("an unusable file is a warning in a folder, and an error as the file of an entry", async () => {
    const creds = join(folder, "creds/");
    mkdirSync(creds);
    writeFileSync(`${creds}A.creds`, "-----BEGIN NATS USER JWT-----\n");
    const text = `${creds}A.creds: not a .creds file`;
    const inFolder = await check(remote(`credentials: ${creds}`));
    expect([inFolder.exitCode, inFolder.lines[0]]).toEqual([0, expect.stringContaining(`warning: ${text}`)]);
    const alone = await check(remote(`credentials: ${creds}A.creds`));
    expect([alone.exitCode, alone.lines[0]]).toEqual([1, expect.stringContaining(text)]);
  });

  test.each([
    ["credentials: nowhere/", "nowhere/: no such file"],
    ["credentials: src", "only credentials can be a folder, written with a / at its end"],
    ["credentials: src/, account: A", "account: cannot be combined with a folder of credentials"],
    ["credentials: src/, inspect: true", "inspect: cannot be combined with a folder of credentials"],
  ])("%s is an error", async (keys, text) => {
    const { exitCode, lines } = await check(remote(keys));
    expect([exitCode, lines[0]]).toEqual([1, expect.stringContaining(text)]);
  });

  test("rules may name the accounts of remotes, and with a folder any account", async () => {
    const west = '{name: west, url: "nats://127.0.0.1:7223", accounts: {A: {}}, link: {weights: {A: 2}}}';
    const gateway = `gateway: {name: east/1, listen: "127.0.0.1:7222", gateways: [${west}]}\n`;
    const exitCodeOf = async (keys: string, more = "") =>
      (await check(gateway + remote(keys) + more)).exitCode;
    expect(await exitCodeOf("credentials: src/")).toBe(0);
    expect(await exitCodeOf("account: A")).toBe(0);
    expect(await exitCodeOf("account: B")).toBe(1);
    expect(await exitCodeOf("account: B", "accounts: [A]")).toBe(1);
  });
});

describe("the file that a tunnel adds to nats.conf", () => {
  const RULES = "http: 127.0.0.1:8221\ngateway:\n  gateways:\n    - { name: west, accounts: { SHOP: {} } }\n";

  function write(name: string, text: string): string {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  }

  test("is valid for check, which says what it cannot know, and not for a server", async () => {
    expect(await commandLine(["check", "-c", write("tunnel.yaml", RULES)])).toMatchObject({
      exitCode: 0,
      stderr: expect.stringMatching(/^isthmus: \S+ is valid as a tunnel's addition to nats.conf\n.*plan -c /),
    });
    expect((await check(RULES)).exitCode).toBe(1);
  });

  test("gets a note that its rules are only a filter, unlike a file without rules or a router's", async () => {
    const stderrOf = async (text: string): Promise<string> => {
      const { exitCode, stderr } = await commandLine(["check", "-c", write("any.yaml", text)]);
      expect(exitCode).toBe(0);
      return stderr;
    };
    expect(await stderrOf(RULES)).toMatch(/traffic filter.*system\saccount.*stored in JetStream.*bypass/s);
    expect(await stderrOf(RULES)).not.toContain("JetStream API");
    expect(await stderrOf("gateway: { link: { max_rate: 2MB } }")).not.toContain("traffic filter");
    const west = "{ name: west, url: nats://127.0.0.1:7223, deny: a }";
    const router = `gateway: { name: east, listen: 127.0.0.1:7222, gateways: [${west}] }`;
    expect(await stderrOf(router)).not.toContain("traffic filter");
  });

  test("has only its own errors", async () => {
    const file = write("tunnel.yaml", RULES.replace("accounts", "acounts"));
    const { exitCode, stderr } = await commandLine(["check", "-c", file]);
    expect(stderr).toMatch(/^\S+:4:21 gateway.gateways\[0\].acounts: .*\nisthmus: 1 error in /);
    expect(exitCode).toBe(1);
  });

  test("can be compared with another one", async () => {
    const [from, to] = [write("old.yaml", RULES), write("new.yaml", RULES.replace("{} }", "{} }, deny: a"))];
    expect(await commandLine(["plan", "--from", from, "-c", to])).toMatchObject({
      exitCode: 0,
      stdout: expect.stringMatching(/^added +gateway.gateways\[west\].deny/),
    });
  });

  test("is not confused with a server's file that lacks its name", async () => {
    const file = write("server.yaml", "gateway: { gateways: [{ name: west, url: nats://w:7222 }] }");
    expect((await commandLine(["check", "-c", file])).stderr).toContain("gateway.name");
  });
});
