// The host folders of `isthmus import --sidecar`. ../systemd/rolling-restart.test.ts runs their restart.sh.

import { afterAll, expect, test } from "bun:test";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { loadClusterFile } from "../../src/config/load.ts";
import { healthUrlOf } from "../../src/config/nats-conf/sidecar-restart.ts";
import { describeUnless, whyNoLinux } from "../lab/skip.ts";
import { commandLine } from "../support/command-line.ts";

const root = mkdtempSync(join(tmpdir(), "isthmus-hosts-"));
afterAll(() => rmSync(root, { recursive: true, force: true }));

const ACCOUNTS = "accounts { A { users: [{ user: a, password: a }] } }";

/** A region with the nats-servers n1 and n2. Each certificate file contains its own name. */
function region(first = ACCOUNTS, second = first) {
  const dir = mkdtempSync(join(root, "region-"));
  const read = (path: string) => readFileSync(join(dir, path), "utf8");
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(dir, path)), { recursive: true });
    writeFileSync(join(dir, path), text);
  };
  const ofHosts = ["n1", "n2", "gw-1", "gw-2"].flatMap((host) =>
    ["tls.crt", "tls.key", "ca.crt", "region.crt", "ca.key"].map((name) => `${host}/${name}`),
  );
  for (const name of [...ofHosts, "ca.key", "password"]) write(`pki/${name}`, name);
  write("n1/nats.conf", `server_name: n1\n${first}`);
  write("n2/nats.conf", `server_name: n2\n${second}`);
  const run = (words = "east=gw-1,gw-2", servers = ["n1", "n2"], name = "east") => {
    const files = servers.map((host) => join(dir, host, "nats.conf"));
    const flags = ["-o", dir, "--certificates", join(dir, "pki"), "--region", name];
    return commandLine(["import", "--sidecar", ...files, ...flags, ...words.split(" ")]);
  };
  const contentsOf = (folder: string) => {
    const names = readdirSync(join(dir, folder), { recursive: true, encoding: "utf8" });
    const files = names.filter((name) => statSync(join(dir, folder, name)).isFile());
    return Object.fromEntries(files.map((name) => [name, read(join(folder, name))]));
  };
  return { dir, read, write, run, contentsOf };
}

test("a host's folder is private, and has its own configuration and key but no other key", async () => {
  const { dir, read, run, contentsOf } = region();
  await run();
  expect(statSync(join(dir, "hosts")).mode & 0o777).toBe(0o700);
  expect(contentsOf("hosts/gw-2/isthmus")).toEqual({
    "appliance.yaml": read("sidecar/appliance.yaml"),
    "tls/tls.crt": "gw-2/tls.crt",
    "tls/tls.key": "gw-2/tls.key",
    "tls/ca.crt": "gw-2/ca.crt",
    "tls/region.crt": "gw-2/region.crt",
    "tls/password": "password",
    "tls/other-password": "password",
  });
  expect(contentsOf("hosts/n2/nats")).toEqual({
    "leaf-tls/tls.crt": "n2/tls.crt",
    "leaf-tls/tls.key": "n2/tls.key",
    "leaf-tls/region.crt": "n2/region.crt",
    "sidecar-setup/nats.conf.old": `server_name: n2\n${ACCOUNTS}`,
    "sidecar-setup/nats.conf.new": read("n1/nats.conf.new").replace("name: n1", "name: n2"),
    "sidecar-setup/restart.sh": expect.any(String),
  });
});

test("a repeated import keeps the edited configuration, and adds the folder of a sidecar that it lists", async () => {
  const { read, write, run } = region();
  await run("east=gw-1");
  expect((await run()).stderr).toContain("does not list gw-2");
  const edited = read("sidecar/appliance.yaml").replace("nats://gw-1:7222", "$&, nats://gw-2:7222");
  write("sidecar/appliance.yaml", edited);
  expect((await run()).exitCode).toBe(0);
  for (const host of ["gw-1", "gw-2"]) expect(read(`hosts/${host}/isthmus/appliance.yaml`)).toBe(edited);
});

test("a missing key is reported with its path, unless its host sent a signing request", async () => {
  const { dir, write, run, contentsOf } = region();
  for (const host of ["gw-1", "gw-2"]) rmSync(join(dir, "pki", host, "tls.key"));
  write("pki/gw-2/tls.csr", "");
  expect((await run()).stderr.match(/^.*(?=: warning: no such file)/gm)).toEqual([`${dir}/pki/gw-1/tls.key`]);
  expect(Object.keys(contentsOf("hosts/gw-2/isthmus/tls"))).not.toContain("tls.key");
});

test("nothing is written if the servers' accounts differ, or if they would get the same name", async () => {
  const { dir, run } = region(ACCOUNTS, ACCOUNTS.replace("A", "B"));
  expect((await run()).stderr).toContain("differ in their accounts");
  expect((await run("east=gw-1 --servers n1,n2", ["n1"])).stderr).toContain("server_name: ");
  expect(["sidecar", "hosts", "n1/nats.conf.new"].filter((name) => existsSync(join(dir, name)))).toEqual([]);
});

test.each([
  ["with TLS", ""],
  ["without TLS", "gateway { name: east, port: 7222 }"],
])("another region's hosts do not get this region's passwords, %s", async (_, gateway) => {
  const { dir, run } = region(`${ACCOUNTS}\n${gateway}`);
  await run("east=gw-1 west=gw-2");
  expect((await run("east=gw-1 west=gw-2", ["n1", "n2"], "west")).stderr).toContain(
    "belongs to the region east",
  );
  expect(existsSync(join(dir, "hosts/gw-2"))).toBe(false);
});

test("a file that is fetched again does not pass for the one that was imported", async () => {
  const { read, write, run } = region();
  await run();
  write("n1/nats.conf", "edited on the server");
  expect(read("hosts/n1/nats/sidecar-setup/nats.conf.old")).toBe(`server_name: n1\n${ACCOUNTS}`);
});

test("the health check does not take its host from the importer's environment", () => {
  const { dir } = region("listen: $ADDRESS\nhttp_port: 9000");
  const cluster = loadClusterFile(join(dir, "n2/nats.conf"), { ADDRESS: "n1:4222" });
  expect(healthUrlOf(cluster.root)).toBe("");
});

/** Runs n1's restart.sh after the shell commands in `setup`, and returns its output. The outer shell stands
 *  in for the server's process, and `argument` is on its command line. */
async function restart(setup: string, argument = "nats.conf"): Promise<string> {
  const { dir, run } = region();
  await run();
  const script = `set -a
  SERVER=$$ GROUP= NATS_CONFIG_DIR=$PWD NATS_HEALTH_URL=http://own/healthz NATS_WAIT_SECONDS=0
  systemctl() { case $* in *MainPID) echo $SERVER ;; *Group) echo $GROUP ;; restart*) echo "$*" ;; esac; }
  id() { echo "user-$2"; }
  getent() { shift; printf 'group-%s:x\\n' "$@"; }
  # The unit names no user, and the check must still run as the owner of the server's process.
  runuser() { [ "$2 $3" = "user-$UID -ggroup-${process.getgid!()}" ]; }
  routes() { printf '"remote_id": "%s",\\n' B B; }
  curl() { case $* in *own/routez) routes ;; esac; }
  chown() { :; }
  ${setup}
  bash ../hosts/n1/nats/sidecar-setup/restart.sh 2>&1; exit`;
  return `${Bun.spawnSync(["bash", "-c", script, argument], { cwd: join(dir, "n1") }).stdout}`;
}

describeUnless(whyNoLinux(), "restart.sh", () => {
  test.each([
    ["nats.conf", /^restart nats-server\n.*waiting for http:..own.healthz/m],
    ["--config=./nats.conf", /^restart nats-server/m],
    ["../n2/nats.conf", /^\S+ nats-server does not run with/],
  ])("restarts only a server that uses the imported file: %s", async (argument, expected) => {
    expect(await restart("", argument)).toMatch(expected);
  });

  test.each([
    ["stops if another server is down", "routes() { :; }", /only 1 of 2 servers.*\n$/],
    ["counts several routes to one server once", "NATS_SERVER_COUNT=3", /only 2 of 3 servers.*\n$/],
    ["says so if it cannot check the other servers", "routes() { false; }", /not checked\nrestart /],
    [
      "checks a stopped server's configuration with the unit's group",
      'SERVER=0 GROUP=keys; runuser() { echo "$3"; }',
      /^-ggroup-keys\nrestart /,
    ],
  ])("%s", async (_, setup, expected) => {
    expect(await restart(setup)).toMatch(expected);
  });
});

test.each(["http_port: 0", "http_port: -1", 'https: "localhost:-1"'])("%s is refused", async (conf) => {
  const { dir, run } = region(conf);
  expect((await run()).stderr).toContain("needs a fixed monitoring port");
  expect(existsSync(join(dir, "hosts"))).toBe(false);
});

test.each([
  ['host: "::1", http_port: 9000', "http://[::1]:9000/healthz"],
  ["http_port: 9000, https_port: 0", "http://127.0.0.1:9000/healthz"],
  ["http: 0.0.0.0:9000", "http://127.0.0.1:9000/healthz"],
  ["listen: 10.0.0.1:4222, http_port: 9000", "http://10.0.0.1:9000/healthz"],
  ["https_port: 9000, http_base_path: nats", "https://127.0.0.1:9000/nats/healthz"],
])("a server with %s is checked at %s", async (conf, url) => {
  const { read, run } = region(conf);
  await run();
  expect(read("hosts/n1/nats/sidecar-setup/restart.sh")).toContain(`health='${url}'`);
});
