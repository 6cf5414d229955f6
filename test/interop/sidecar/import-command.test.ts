// `isthmus import --sidecar`: with the files that it writes, a sidecar logs in to each account of a real
// nats-server, whose clients and leaf nodes log in as before. packaging/pages.test.ts has two regions.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ConnectionOptions, connect } from "@nats-io/transport-node";
import { commandFor, startWithFile, whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses, type ServerProcess } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { REPO_ROOT } from "../../lab/tools/nats-server.ts";
import { eventually, rejectionOf } from "../../lab/wait.ts";
import { commandLine } from "../../support/command-line.ts";

setDefaultTimeout(60_000);
guardProcesses();

const APP = { user: "app", pass: "app" };
const USERS = "users: [ { user: app, password: app } ]";
const GATEWAY = 'gateway { name: old, listen: "127.0.0.1:-1" }';
const LISTENER = 'leafnodes { listen: "0.0.0.0:7422" }';
const ISSUER = "AAXLBUXERZHIECGNHHW2AOH5VP752XL2DUYH2BCYNFFCSBTP2GJZGHPQ";
const CALLOUT = `auth_callout { issuer: ${ISSUER}, account: A, auth_users: [app] }`;

/** The cluster's file, the login of its clients, and the accounts in which the sidecar must be. */
const CLUSTERS: [string, ConnectionOptions, string[]][] = [
  ["", {}, ["$G"]],
  [LISTENER, {}, ["$G"]],
  [`${LISTENER}\nauthorization { token: '$app' }`, { token: "$app" }, ["$G"]],
  [`${GATEWAY}\nauthorization { user: app, password: app }`, APP, ["$G"]],
  [`authorization { ${USERS} }\naccounts { "TEAM-A" {}, TEAMA {} }`, APP, ["$G", "$SYS", "TEAM-A", "TEAMA"]],
  ["accounts { S { users: [ { user: s, password: s } ] } }\nsystem_account: S", {}, ["$G"]],
  [`${LISTENER}\naccounts { A { ${USERS} } }\nno_auth_user: app`, {}, ["$SYS", "A"]],
  [`${GATEWAY}\naccounts { A { ${USERS}, default_permissions { publish: a } } }`, APP, ["$SYS", "A"]],
  [`accounts { A { ${USERS} } }\nauthorization { ${CALLOUT} }`, APP, ["$SYS", "A"]],
  [`accounts { A { ${USERS} }, B {} }\nleaf { authorization { ${USERS} } }`, APP, ["$SYS", "A", "B"]],
];

async function leafsAt(port: number) {
  const leafz = await (await fetch(`http://127.0.0.1:${port}/leafz?subs=1`)).json();
  return (leafz as { leafs: { account: string; subscriptions_list?: string[] }[] }).leafs;
}

describeUnless(whyNoIsthmus() ?? whyAbsent("2.15"), "isthmus import --sidecar", () => {
  const root = mkdtempSync(join(tmpdir(), "isthmus-sidecar-"));
  const servers: ServerProcess[] = [];
  beforeAll(
    () =>
      void Bun.spawnSync([
        join(REPO_ROOT, "packaging/certificates.sh"),
        "--region",
        "east",
        root,
        "localhost",
      ]),
  );
  afterEach(() => Promise.all(servers.splice(0).map((server) => server.stop())));
  afterAll(() => rmSync(root, { recursive: true, force: true }));

  /** A new folder with this nats.conf, and the arguments that import it. */
  function prepare(conf: string) {
    const dir = mkdtempSync(join(root, "cluster-"));
    writeFileSync(join(dir, "nats.conf"), conf);
    const regions = ["--region", "east", `east=localhost:${freePort()}`, "--servers", "localhost"];
    return { dir, argv: ["import", "--sidecar", join(dir, "nats.conf"), "-o", dir, ...regions] };
  }

  /** Starts a server with a file that was written; tests may use only free ports and their own folders. */
  async function start(kind: "isthmus" | "2.15", file: string, changes: Record<string, string>) {
    const pairs = Object.entries(changes);
    writeFileSync(
      file,
      pairs.reduce((text, [from, to]) => text.replaceAll(from, to), readFileSync(file, "utf8")),
    );
    const command = ["env", "GATEWAY_NAME=east/1", "GATEWAY_HOST=localhost", ...commandFor(kind)];
    servers.push(await startWithFile(command, file, kind));
  }

  /** A client's user does not get in at the new listener. */
  async function expectCertificateRequired(dir: string, port: number): Promise<void> {
    const remote = `url: "tls://app:app@localhost:${port}", tls { ca_file: tls/region.crt }`;
    writeFileSync(join(dir, "edge.conf"), `listen: 127.0.0.1:-1\nleaf { remotes: [ { ${remote} } ] }`);
    await start("2.15", join(dir, "edge.conf"), {});
    await eventually(() => expect(servers[0]!.log).toMatch(/didn't provide a certificate/));
  }

  test.each(CLUSTERS)("a cluster with %j", async (conf, login, accounts) => {
    const [client, http, leaf, monitor] = [freePort(), freePort(), freePort(), freePort()];
    const { dir, argv } = prepare(`listen: 127.0.0.1:${client}\nhttp: 127.0.0.1:${http}\n${conf}`);
    const { exitCode, stdout } = await commandLine([...argv, "--certificates", root]);
    expect(exitCode).toBe(0);
    await Bun.$`sh -c ${"cp -RL hosts/localhost/*/* ."}`.cwd(dir);
    const here = { "0.0.0.0": "127.0.0.1", ":7422": `:${leaf}`, "/etc/nats/": "" };
    const file = ["nats.conf.new", "nats.conf"].map((name) => join(dir, name)).find(existsSync)!;
    await start("2.15", file, here);
    const ports = { ":8221": `:${monitor}`, "/run/isthmus": dir };
    await start("isthmus", join(dir, "appliance.yaml"), { ...here, ...ports, "disabled: true": "" });
    const linked = async () => (await leafsAt(http)).map(({ account }) => account).sort();
    await eventually(async () => expect(await linked()).toEqual([...accounts]));
    const app = await connect({ servers: `127.0.0.1:${client}`, ...login });
    app.subscribe("wanted");
    if (conf.includes(USERS))
      expect(await rejectionOf(app.request("$SYS.REQ.ACCOUNT.PING.CONNZ", "", { timeout: 10_000 }))).toMatch(
        /permissions violation/i,
      );
    if (conf.includes(USERS) && !conf.includes("default_permissions"))
      expect(stdout).toContain("`nats account report connections` fails");
    await eventually(async () =>
      expect((await leafsAt(monitor)).flatMap((link) => link.subscriptions_list)).toContain("wanted"),
    ).finally(() => app.close());
    if (!conf.includes(LISTENER)) return await expectCertificateRequired(dir, leaf);
    const url = `nats-leaf://${login.token === undefined ? "" : `${login.token}@`}127.0.0.1:${leaf}`;
    writeFileSync(join(dir, "edge.conf"), `listen: 127.0.0.1:-1\nleaf { remotes: [ { url: '${url}' } ] }`);
    await start("2.15", join(dir, "edge.conf"), {});
    await eventually(async () => expect((await linked()).length).toBeGreaterThan(accounts.length));
  });

  test("import writes nothing if one of its files exists, or if a sidecar would do harm", async () => {
    for (const [conf, reason] of [
      ["", "nats.conf.new: already exists"],
      [`${GATEWAY}\njetstream {}`, "isthmus tunnel enable"],
    ] as const) {
      const { dir, argv } = prepare(conf);
      writeFileSync(join(dir, "nats.conf.new"), "");
      const { exitCode, stderr } = await commandLine(argv);
      expect([exitCode, existsSync(join(dir, "sidecar"))]).toEqual([1, false]);
      expect(stderr).toContain(reason);
    }
  });

  test.each([
    [["east=a"], "set this cluster's region"],
    [["--region", "east", "west=a"], "set this cluster's region"],
    [["--region", "east", "east"], '"east" is not a region with hosts'],
    [["--region", "east", "east=a", "east=b"], "listed twice"],
    [["--region", "east", "east=a,"], "region east: "],
    [["--region", "east", "east=a:1,b:2"], "need the same port"],
  ])("the regions %j are refused", async (regions, reason) => {
    const { argv } = prepare("");
    expect((await commandLine([...argv.slice(0, 5), ...regions])).stderr).toContain(reason);
  });
});
