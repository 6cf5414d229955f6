// The folder for install.sh is a copy from a nats-server, so whoever can write there chooses its names. No
// name, and no value of a configuration, may run as a command.

import { afterEach, beforeEach, describe, expect, setDefaultTimeout, test } from "bun:test";
import { createPrivateKey, X509Certificate } from "node:crypto";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { ROOT } from "../architecture/sources.ts";
import { whyNoCertificates } from "../lab/certificates.ts";
import { testUnless } from "../lab/skip.ts";

setDefaultTimeout(30_000);

/** Each of them creates the file `ran` if a shell reads it, or falls apart into words. */
const NAMES = ["x;>ran;", "$(>ran)", "`>ran`", "x';>ran;'", 'x";>ran;"', "two words", "*", "-x", "a\\b"];

/** The host is the folder `host`, in which a shell runs the command. */
const PROGRAMS = {
  ssh: `shift; cd host; exec sh -c "$(printf '%s\\n' "$*" | sed -E 's#/(etc|usr/share)/#'"$PWD"'&#g')"`,
  isthmus: 'printf "%s\\n" "$PASSWORD" "$QUOTED"',
  systemctl: "",
  chown: "",
  curl: "",
};

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "isthmus-names-"));
  for (const [name, script] of Object.entries(PROGRAMS)) write(`bin/${name}`, `#!/bin/sh\n${script}\n`);
  for (const file of ["certificates/h/tls.crt", "certificates/password", "host/usr/share/isthmus/x"])
    write(file);
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

function write(path: string, text = ""): void {
  mkdirSync(dirname(join(dir, path)), { recursive: true });
  writeFileSync(join(dir, path), text, { mode: 0o755 });
}

/** Also checks that nothing has created the file `ran`. */
function run(script: string, ...words: readonly string[]) {
  const env = { ...process.env, PATH: `${dir}/bin:${process.env["PATH"]}` };
  const command = ["sh", join(ROOT, "packaging", script), ...words];
  const { exitCode, stdout, stderr } = Bun.spawnSync(command, { cwd: dir, env });
  expect(readdirSync(dir, { recursive: true }).filter((path) => /(^|\/)ran$/.test(`${path}`))).toEqual([]);
  return { exitCode, stdout: `${stdout}`, stderr: `${stderr}` };
}

describe("install.sh", () => {
  test("--help names each variable that the script reads", () => {
    const { exitCode, stdout } = run("install.sh", "--help");
    expect(exitCode).toBe(0);
    const variables = readFileSync(join(ROOT, "packaging/install.sh"), "utf8").match(/(?<=\$\{)[A-Z_]+/g)!;
    expect(variables.filter((name) => !stdout.includes(`$${name}`))).toEqual([]);
  });

  test("changes the files of a nats-server, whatever their names", () => {
    for (const name of NAMES) {
      for (const folder of ["my east", "host/etc/nats"]) write(`${folder}/${name}`, "old\n");
      write(`my east/${name}.new`, "old\nnew\n");
    }
    expect(run("install.sh", "nats-server", "my east", "h")).toMatchObject({ exitCode: 0, stderr: "" });
    const read = (name: string): string => readFileSync(join(dir, "host/etc/nats", name), "utf8");
    for (const name of NAMES) expect([read(name), read(`${name}.orig`)]).toEqual(["old\nnew\n", "old\n"]);
  });

  test("compares the credentials of a sidecar, whatever their names", () => {
    for (const name of NAMES) write(`east/creds/${name}.creds`, name);
    write("east/appliance.yaml");
    write("host/etc/isthmus/creds/two words.creds", "another");
    expect(run("install.sh", "sidecar", "east", "h")).toMatchObject({
      exitCode: 0,
      stderr: "install.sh: h keeps its ./creds/two words.creds, which differs\n",
    });
  });

  test("gives a tunnel the certificate of its nats-server, whatever its path", () => {
    for (const name of NAMES) write(`host/etc/nats/${name}`, name);
    write("sources", NAMES.map((name, at) => `${at}.crt ${name}\n`).join(""));
    write("east/import.sh", 'mkdir "$2" && cp sources "$2/tls.sources"');
    for (const file of ["east/appliance.yaml", "east/tls.sources", "host/etc/isthmus/other"]) write(file);
    expect(run("install.sh", "tunnel", "east", "nats")).toMatchObject({ exitCode: 0, stderr: "" });
    expect(NAMES.map((_, at) => readFileSync(join(dir, `host/etc/isthmus/tls/${at}.crt`), "utf8"))).toEqual(
      NAMES,
    );
  });

  test("switches the files of a nats-server and back, whatever their names", () => {
    for (const name of NAMES) write(`host/etc/nats/${name}`, "old\n");
    write(
      "east/import.sh",
      'for file in "$1"/*; do echo new >"$file.new"; done; mkdir "$2"; >"$2/appliance.yaml"',
    );
    write("east/appliance.yaml");
    const texts = () => NAMES.map((name) => readFileSync(join(dir, "host/etc/nats", name), "utf8"));
    expect(run("install.sh", "switch", "east", "h")).toMatchObject({ exitCode: 0, stderr: "" });
    expect(texts()).toEqual(NAMES.map(() => "new\n"));
    expect(run("install.sh", "revert", "h")).toMatchObject({ exitCode: 0, stderr: "" });
    expect(texts()).toEqual(NAMES.map(() => "old\n"));
  });

  test("reads the variables of the service, and runs none", () => {
    write("east/appliance.yaml");
    write("host/etc/isthmus/appliance.yaml");
    write("host/etc/default/isthmus", "# a comment\nPASSWORD=a=$(>ran);b=\n\nQUOTED='c d'");
    expect(run("install.sh", "sidecar", "east", "h").stdout).toBe("a=$(>ran);b=\nc d\n");
  });

  test("refuses a name with a line break", () => {
    write("east/a\n>ran\n.new");
    expect(run("install.sh", "nats-server", "east", "h").stderr).toContain("has a line break");
  });

  test("refuses a certificate without a region if the files need one", () => {
    write("east/nats.conf.new", 'ca_file: "/etc/nats/leaf-tls/region.crt"');
    expect(run("install.sh", "nats-server", "east", "h").stderr).toContain("belongs to no region");
  });
});

testUnless(whyNoCertificates(), "certificates.sh takes only hosts and regions for names", () => {
  for (const name of ["a\nbasicConstraints=CA:TRUE", "../a", "a/O=b", "-a", "a b", "$(>ran)"]) {
    expect(run("certificates.sh", "made", name).stderr).toContain("is no list of host names");
    expect(run("certificates.sh", "--region", name, "made").stderr).toContain("a region has only letters");
  }
});

testUnless(whyNoCertificates(), "certificates.sh takes nothing but the key from a signing request", () => {
  const names = ["-subj", "/CN=gw-1.east", "-addext", "subjectAltName=DNS:gw-1.east"];
  const files = ["-keyout", "own.key", "-out", "made/gw.vendor/tls.csr"];
  write("made/gw.vendor/tls.csr");
  Bun.spawnSync(["openssl", "req", "-newkey", "rsa:2048", "-nodes", ...names, ...files], { cwd: dir });
  expect(run("certificates.sh", "made", "gw.vendor").exitCode).toBe(0);
  const read = (path: string) => readFileSync(join(dir, path));
  const certificate = new X509Certificate(read("made/gw.vendor/tls.crt"));
  expect([certificate.subject, certificate.subjectAltName]).toEqual(["CN=gw.vendor", "DNS:gw.vendor"]);
  expect(certificate.checkPrivateKey(createPrivateKey(read("own.key")))).toBe(true);
  expect(certificate.verify(new X509Certificate(read("made/ca.crt")).publicKey)).toBe(true);
  expect(readdirSync(join(dir, "made/gw.vendor")).sort()).toEqual(["ca.crt", "tls.crt", "tls.csr"]);
});
