// `isthmus import --sidecar`: the files that it writes connect an existing nats-server to another region.

import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { commandLine } from "../support/command-line.ts";
import { commandFor, HAS_STAND_IN, whyAbsent } from "../support/member.ts";
import { reaches } from "../support/messages.ts";
import { REPO_ROOT } from "../support/nats-server.ts";
import { freePort } from "../support/ports.ts";
import { guardProcesses, ServerProcess } from "../support/process.ts";

setDefaultTimeout(60_000);
guardProcesses();

const ports = { east: freePort(), west: freePort(), westGateway: freePort(), leaf: freePort() };
const free = [freePort(), freePort(), freePort()];

/** Accounts, a system account and JetStream, as many clusters have them. */
const EAST = `
server_name: east-1
listen: 127.0.0.1:${ports.east}
accounts {
  APP { users: [ { user: app, password: app } ] }
  SYS { users: [ { user: admin, password: admin } ] }
}
system_account: SYS
`;

const WEST = `
server_name: west-1
listen: 127.0.0.1:${ports.west}
accounts { APP { users: [ { user: app, password: app } ] } }
gateway { name: west, listen: "127.0.0.1:${ports.westGateway}" }
`;

describe.skipIf(HAS_STAND_IN || whyAbsent("2.15") !== undefined)("isthmus import --sidecar", () => {
  const dir = mkdtempSync(join(tmpdir(), "isthmus-sidecar-"));
  const servers: ServerProcess[] = [];
  const clients: NatsConnection[] = [];
  const certificate: [string, string] = ["/etc/nats/leaf-tls", join(dir, "nats")];
  let said = "";

  const start = async (name: string, kind: "isthmus" | "2.15", file: string): Promise<void> => {
    const cwd = kind === "isthmus" ? REPO_ROOT : dir;
    const command = [...commandFor(kind), "-c", join(dir, file)];
    servers.push(await ServerProcess.start({ name, command, cwd, ready: /Server is ready/ }));
  };

  /** Replaces ports in a file that was written, since the test may use free ones only. */
  const edit = async (file: string, ...changes: readonly [string, string][]): Promise<void> => {
    let text = await Bun.file(join(dir, file)).text();
    for (const [from, to] of changes) {
      expect(text).toContain(from);
      text = text.replaceAll(from, to);
    }
    await Bun.write(join(dir, file), text);
  };

  beforeAll(async () => {
    Bun.spawnSync([join(REPO_ROOT, "packaging/certificates.sh"), dir, "nats"]);
    await Bun.write(join(dir, "west.conf"), WEST);
    await Bun.write(join(dir, "east.conf"), EAST);
    const command = [...commandFor("isthmus"), "import", "--sidecar", join(dir, "east.conf"), "-o", dir];
    said = await new Response(Bun.spawn(command, { cwd: REPO_ROOT, stdout: "pipe" }).stdout).text();
  });
  afterAll(async () => {
    await Promise.all(clients.map((client) => client.close()));
    await Promise.all(servers.map((server) => server.stop()));
    rmSync(dir, { recursive: true, force: true });
  });

  test("its steps connect the accounts of the cluster to another region", async () => {
    expect(said).toContain("2. Write `include ./leafnodes.conf`");
    await Bun.write(join(dir, "east.conf"), `${EAST}\ninclude ./leafnodes.conf\n`);
    await edit("leafnodes.conf", ["0.0.0.0:7422", `127.0.0.1:${ports.leaf}`], certificate);
    const urls = `gateways: [{ name: west, url: "nats://127.0.0.1:${ports.westGateway}" }]`;
    await edit(
      "isthmus.yaml",
      ["tls/ca.crt", join(dir, "ca.crt")],
      ["7422", String(ports.leaf)],
      ["127.0.0.1:4221", `127.0.0.1:${free[0]}`],
      ["127.0.0.1:8221", `127.0.0.1:${free[1]}`],
      ["listen: 0.0.0.0:7222", `listen: 127.0.0.1:${free[2]}\n  ${urls}`],
    );
    await start("west", "2.15", "west.conf");
    await start("east", "2.15", "east.conf");
    await start("isthmus", "isthmus", "isthmus.yaml");
    for (const port of [ports.east, ports.west]) {
      clients.push(await connect({ servers: `127.0.0.1:${port}`, user: "app", pass: "app" }));
    }
    await reaches(clients[0]!, clients[1]!);
    await reaches(clients[1]!, clients[0]!);
  });

  const gateway = `gateway { name: east, listen: "127.0.0.1:-1" }`;
  const users = (name: string): string => `"${name}" { users: [ { user: "${name}", password: p } ] }`;
  test.each([
    ["gateways and a single user", `${gateway}\nauthorization { user: app, password: app }`],
    ["gateways and a token", `${gateway}\nauthorization { token: app }`],
    ["accounts with similar names", `accounts { ${["TEAM-A", "TEAMA", "G"].map(users).join()} }`],
  ])("a nats-server with %s starts with its file", async (name, conf) => {
    const folder = name.replaceAll(" ", "-");
    const file = join(dir, folder, "nats.conf");
    await Bun.write(file, `listen: 127.0.0.1:-1\n${conf}`);
    expect((await commandLine(["import", "--sidecar", file, "-o", join(dir, folder)])).exitCode).toBe(0);
    await edit(`${folder}/leafnodes.conf`, ["0.0.0.0:7422", "127.0.0.1:-1"], certificate);
    await Bun.write(file, `${await Bun.file(file).text()}\ninclude ./leafnodes.conf\n`);
    await start(folder, "2.15", `${folder}/nats.conf`);
  });

  test("it never overwrites a file", async () => {
    const command = [...commandFor("isthmus"), "import", "--sidecar", join(dir, "east.conf"), "-o", dir];
    const again = Bun.spawn(command, { cwd: REPO_ROOT, stderr: "pipe", stdout: "ignore" });
    expect(await new Response(again.stderr).text()).toContain("isthmus.yaml: already exists");
    expect(await again.exited).toBe(1);
  });
});
