// The folder for install.sh is a copy from a nats-server, so whoever can write there chooses its names. No
// name, and no value of a configuration, may run as a command. Nor may a host, or its user nats, make the
// script read or write other files.

import { afterEach, beforeEach, describe, expect, setDefaultTimeout, test } from "bun:test";
import { createPrivateKey, X509Certificate } from "node:crypto";
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { ROOT } from "../architecture/sources.ts";
import { whyNoCertificates } from "../lab/certificates.ts";
import { describeUnless, testUnless } from "../lab/skip.ts";

setDefaultTimeout(60_000);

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

/** A file in which the host is a sidecar. */
const listing = (host: string): string => `gateways: [{ urls: ["nats://${host}:7222"] }]`;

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
    write("my east/sidecar/appliance.yaml");
    expect(run("install.sh", "apply", "my east", "h")).toMatchObject({ exitCode: 0, stderr: "" });
    const read = (name: string): string => readFileSync(join(dir, "host/etc/nats", name), "utf8");
    for (const name of NAMES) expect([read(name), read(`${name}.orig`)]).toEqual(["old\nnew\n", "old\n"]);
  });

  describe("apply, for a nats-server that it has installed before,", () => {
    const accounts = (...names: string[]): string =>
      `accounts {\n${names.map((name) => `  ${name} {\n    users: [\n      { user: ${name} }\n    ]\n  }\n`).join("")}}\n`;
    const conf = (): string => readFileSync(join(dir, "host/etc/nats/nats.conf"), "utf8");
    const apply = () => run("install.sh", "apply", "east", "h");
    beforeEach(() => {
      write("east/sidecar/appliance.yaml", 'leafnodes:\n  remotes: [{ urls: ["tls://nats:7422"] }]\n');
      write("host/etc/nats/nats.conf", `server_name: h\n\n${accounts("A", "B", "C")}`);
      write("host/etc/nats/nats.conf.installed", `server_name: nats\n\n${accounts("A", "B", "C")}`);
      write("east/nats.conf.new", `server_name: nats\n\n${accounts("A", "C")}`);
      write("host/etc/nats/leaf-tls/tls.crt");
      // Each signal changes the time at which the server has loaded its files.
      write("host/signals");
      write("bin/systemctl", "#!/bin/sh\necho >>signals\n");
      write("bin/curl", `#!/bin/sh\necho '"config_load_time":' "$(wc -l <signals)"\n`);
    });

    test("removes an account that ends with the same lines as the one before it", () => {
      expect(apply()).toMatchObject({ exitCode: 0, stdout: "h: changed nats.conf\nh: reloaded\n" });
      expect(conf()).toBe(`server_name: h\n\n${accounts("A", "C")}`);
      expect(apply().stdout).toBe("h: no file of the nats-server differs\n");
    });

    test("completes a run that was interrupted before the reload", () => {
      write("host/etc/nats/nats.conf.before", conf());
      write("host/etc/nats/nats.conf", `server_name: h\n\n${accounts("A", "C")}`);
      expect(apply().stdout).toContain("h: reloaded");
      expect(readFileSync(join(dir, "host/etc/nats/nats.conf.orig"), "utf8")).toContain("user: B");
    });

    test("refuses a host of another region", () => {
      write("certificates/nats/region.crt", "east");
      write("certificates/h/region.crt", "west");
      expect(apply().stderr).toContain("h has a certificate of another region than nats");
      expect(conf()).toContain("user: B");
    });

    test("does not take it for a sidecar because of a URL with tls://, or one in a comment", () => {
      write("east/sidecar/appliance.yaml", `# ${listing("h")}\nleafnodes:\n  remotes: [{ url: tls://h }]\n`);
      expect(apply()).toMatchObject({ exitCode: 0, stdout: "h: changed nats.conf\nh: reloaded\n" });
    });

    test("stops if ssh fails", () => {
      write("bin/ssh", "#!/bin/sh\nexit 255\n");
      expect(apply().stderr).toBe("install.sh: h cannot be reached\n");
    });
  });

  test("mirrors the files of a sidecar, whatever their names, and shows no content", () => {
    for (const name of NAMES) write(`east/sidecar/creds/${name}.creds`, `secret ${name}`);
    write("east/sidecar/appliance.yaml", listing("h"));
    for (const name of ["two words.creds", "$(>ran)"]) write(`host/etc/isthmus/creds/${name}`, "old secret");
    const { exitCode, stdout, stderr } = run("install.sh", "apply", "east", "h");
    expect([exitCode, stderr]).toEqual([0, ""]);
    expect(stdout).toContain("h: changed creds/two words.creds\n");
    expect(stdout).toContain("h: removed creds/$(>ran)\n");
    expect(stdout).not.toContain("secret");
    const read = (path: string): string => readFileSync(join(dir, "host/etc/isthmus", path), "utf8");
    for (const name of NAMES) expect(read(`creds/${name}.creds`)).toBe(`secret ${name}`);
    expect(readdirSync(join(dir, "host/etc/isthmus/creds"))).toHaveLength(NAMES.length);
    expect(read(".previous/creds/$(>ran)")).toBe("old secret");
  });

  test("reads the variables of the service, and runs none", () => {
    write("east/sidecar/appliance.yaml", listing("h"));
    write("host/etc/isthmus/appliance.yaml");
    write("host/etc/default/isthmus", "# a comment\nPASSWORD=a=$(>ran);b=\n\nQUOTED='c d'");
    expect(run("install.sh", "apply", "east", "h").stdout).toStartWith("a=$(>ran);b=\nc d\n");
  });

  test("refuses a link in the folder, which would send a file of this machine", () => {
    write("east/sidecar/appliance.yaml", listing("h"));
    write("id_ed25519", "a key of the administrator");
    symlinkSync(join(dir, "id_ed25519"), join(dir, "east/sidecar/planted"));
    expect(run("install.sh", "apply", "east", "h").stderr).toContain("sidecar/planted is a symbolic link");
  });

  test("passes no control character of a host to the terminal", () => {
    write("east/sidecar/appliance.yaml", listing("h"));
    write("host/etc/isthmus/\x1b[2J\u009b2Jname");
    write("bin/isthmus", "#!/bin/sh\nprintf '\\033[2Joutput'; printf '\\033[2Jerror' >&2\n");
    const { stdout, stderr } = run("install.sh", "apply", "east", "h");
    expect([stdout, stderr]).toEqual([expect.stringContaining("removed [2J2Jname"), "[2Jerror"]);
    expect(stdout).toStartWith("[2Joutput\n");
  });

  test("stop removes the keys that apply has copied, and no others", () => {
    write("east/sidecar/appliance.yaml", listing("h"));
    write("host/usr/share/isthmus/appliance.yaml");
    write("host/etc/isthmus/own.key");
    const left = () => readdirSync(join(dir, "host/etc/isthmus"), { recursive: true });
    expect([run("install.sh", "stop", "h").exitCode, left()]).toEqual([0, ["own.key"]]);
    run("install.sh", "apply", "east", "h");
    expect(left()).toContain("tls/password");
    expect([run("install.sh", "stop", "h").exitCode, left()]).toEqual([0, ["appliance.yaml"]]);
  });

  test("refuses a name with a line break", () => {
    write("east/sidecar/appliance.yaml");
    write("east/a\n>ran\n.new");
    expect(run("install.sh", "apply", "east", "h").stderr).toContain("has a line break");
  });

  test("refuses a folder with the key of a CA", () => {
    for (const file of ["east/sidecar/appliance.yaml", "east/sidecar/certificates/east.ca.key"]) write(file);
    expect(run("install.sh", "apply", "east", "h").stderr).toContain("has the key of a CA");
  });

  test("refuses a host that is neither in appliance.yaml nor a nats-server", () => {
    write("east/sidecar/appliance.yaml", listing("other"));
    expect(run("install.sh", "apply", "east", "h").stderr).toContain("h is not listed under gateways");
  });

  test("refuses a certificate without a region if the files need one", () => {
    write("east/sidecar/appliance.yaml");
    write("east/nats.conf.new", 'ca_file: "/etc/nats/leaf-tls/region.crt"');
    expect(run("install.sh", "apply", "east", "h").stderr).toContain("belongs to no region");
  });
});

const whyNoRoot =
  process.getuid?.() === 0 && Bun.which("setpriv") !== null ? undefined : "it needs root and setpriv";

describeUnless(whyNoRoot ?? whyNoCertificates(), "install.sh, with a hostile nats-server,", () => {
  /** The user `nobody` stands in for `nats`. */
  const NATS = "65534";
  const shell = (command: string) =>
    expect(Bun.spawnSync(["sh", "-ec", command], { cwd: dir }).exitCode).toBe(0);
  const read = (path: string): string => readFileSync(join(dir, path), "utf8");
  beforeEach(() => {
    chmodSync(dir, 0o755);
    const setpriv = `${Bun.which("setpriv")} --reuid ${NATS} --regid ${NATS} --clear-groups`;
    write("bin/setpriv", `#!/bin/sh\nshift 5; exec ${setpriv} "$@"\n`);
    write("bin/id", `#!/bin/sh\n[ "$2" = nats ] || exec ${Bun.which("id")} "$@"\n`);
    write("bin/curl", `#!/bin/sh\necho '"config_load_time":' "$(date +%N)"\n`);
    rmSync(join(dir, "certificates"), { recursive: true });
    run("certificates.sh", "certificates", "h");
    write("east/sidecar/appliance.yaml");
    for (const file of ["east/nats.conf", "host/etc/nats/nats.conf"]) write(file, "old\n");
    write("east/nats.conf.new", "old\nnew\n");
    shell("echo 'of root' >of-root && chmod 600 of-root");
  });

  test("writes no file of root in a rotation", () => {
    shell(`cp -R certificates/h host/etc/nats/leaf-tls && cd host/etc/nats/leaf-tls
      echo planted >password && ln -s ${dir}/of-root other-password && chown -hR ${NATS} .`);
    run("install.sh", "rotate", "2");
    expect(read("of-root")).toBe("of root\n");
  });

  test.each([
    ["owns", `chown ${NATS} . nats.conf`],
    ["may write", `chgrp ${NATS} . && chmod g+w . && chown ${NATS} nats.conf`],
  ])("reads and writes no file of root by a link in a folder that nats %s", (_, grant) => {
    shell(`cd host/etc/nats && ${grant}`);
    expect(run("install.sh", "apply", "east", "h")).toMatchObject({ exitCode: 0, stderr: "" });
    expect(read("host/etc/nats/nats.conf")).toBe("old\nnew\n");
    write("east/nats.conf.new", "old\nnewer\n");
    shell(`cd host/etc/nats && echo old >nats.conf && ln -sf ${dir}/of-root nats.conf.installed`);
    write("of-root", "old\n");
    run("install.sh", "apply", "east", "h");
    expect(read("of-root")).toBe("old\n");
    write("of-root", "of root\n\nold\nnewer\n");
    shell(`cd host/etc/nats && rm -f nats.conf.* && cp ${dir}/east/nats.conf.new nats.conf.installed
      ln -s ${dir}/of-root nats.conf.before`);
    run("install.sh", "apply", "east", "h");
    expect(read("host/etc/nats/nats.conf")).not.toContain("of root");
  });

  test("gives no gateway password to a host that only says that it is a sidecar", () => {
    write("host/etc/isthmus/tls/password");
    write("host/etc/isthmus/tls/other-password");
    write("host/etc/isthmus/appliance.yaml");
    expect(run("install.sh", "rotate").stderr).toContain("which apply has not installed");
    expect(read("host/etc/isthmus/tls/other-password")).toBe("");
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
