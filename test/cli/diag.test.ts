// The archive for bug reports contains the state of a server, but no secrets of its configuration or of
// its clients.

import { afterEach, beforeEach, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createUser } from "@nats-io/nkeys";
import { connect } from "@nats-io/transport-node";
import { IsthmusProcess, isthmus } from "../lab/admin.ts";
import { ISTHMUS_COMMAND } from "../lab/member.ts";
import { freePort } from "../lab/ports.ts";
import { guardProcesses } from "../lab/process.ts";
import { dialAsGateway } from "../lab/raw/raw-gateway.ts";
import { RawLink } from "../lab/raw/raw-link.ts";
import { eventually } from "../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

let dir: string;
let server: IsthmusProcess | undefined;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "isthmus-diag-"));
});
afterEach(async () => {
  await server?.process.stop();
  rmSync(dir, { recursive: true, force: true });
});

const SEED = new TextDecoder().decode(createUser().getSeed());
const HASH = "$2a$04$W2zko751KUvVy59mUTWmpOcKIvGBuQtTdOJIkp7ZWWTLbxzLtYnu6";
const JWT = `eyJ0eXAiOiJKV1QiLCJhbGciOiJlZDI1NTE5LW5rZXkifQ.${"c".repeat(80)}.${"d".repeat(60)}`;

/** Each is in the configuration or was sent by a client. */
const SECRETS = ["sesame", SEED, HASH, JWT];

const SETTINGS = {
  debug: true,
  trace: true,
  authorization: {
    users: [
      { user: "u1", password: "sesame-1" },
      { user: "u2", password: HASH },
    ],
  },
  accounts: { A: { users: [{ user: "u3", password: "sesame-2" }] } },
  gateway: {
    name: "HERE",
    listen: "127.0.0.1:-1",
    authorization: { user: "g", password: "sesame-3" },
    gateways: [{ name: "THERE", urls: ["nats://gu:sesame-4@127.0.0.1:1"] }],
  },
  leafnodes: {
    listen: "127.0.0.1:-1",
    authorization: { users: [{ user: "l", password: "sesame-5", account: "A" }] },
    remotes: [
      { url: "nats-leaf://hu:sesame-6@127.0.0.1:1", account: "A" },
      { url: "nats-leaf://sesame-7@127.0.0.1:1", account: "$G" },
      { url: "nats-leaf://127.0.0.1:2", nkey: SEED, account: "A" },
      {
        url: "nats-leaf://127.0.0.1:3",
        account: "A",
        proxy: { url: "http://127.0.0.1:1", username: "p", password: "sesame-8" },
      },
    ],
  },
};

/** The files of an archive, by name without the folder. */
async function filesOf(file: string): Promise<Map<string, string>> {
  const files = await new Bun.Archive(readFileSync(file)).files();
  const texts = await Promise.all(
    [...files].map(async ([name, data]) => [name.split("/")[1]!, await data.text()] as const),
  );
  return new Map(texts);
}

test("the archive from the admin socket is complete and has no secrets", async () => {
  server = await IsthmusProcess.start(dir, SETTINGS);
  const servers = server.ports.nats[0]!;
  const client = await connect({ servers, user: "u1", pass: "sesame-1", name: "mine" });
  await client.flush();
  for (const wrong of [{ user: "u1", pass: "sesame-9" }, { token: "sesame-10" }]) {
    await connect({ servers, reconnect: false, ...wrong }).then(
      () => expect.unreachable(),
      () => {},
    );
  }
  const raw = await Bun.connect({
    hostname: "127.0.0.1",
    port: Number(servers.split(":").at(-1)),
    socket: { data() {} },
  });
  raw.write(`CONNECT ${JSON.stringify({ jwt: JWT, sig: "sesame-11", verbose: false })}\r\nPING\r\n`);
  await eventually(() =>
    expect(server!.process.log).toMatch(
      /authentication error[\s\S]*authentication error[\s\S]*authentication error/,
    ),
  );
  const file = join(dir, "report.tar.gz");
  const { code, out } = await isthmus("diag", "-o", file, "--admin", server.socket);
  expect([code, out]).toEqual([
    0,
    `${file}: 20 files, without secrets; check the content before you send it\n`,
  ]);
  expect(statSync(file).mode & 0o777).toBe(0o600);
  const files = await filesOf(file);
  expect([...files.keys()].sort()).toEqual([
    ...["about.json", "accountz.json", "accstatz.json", "config.json", "connz-closed.json", "connz.json"],
    "eventz.json",
    ...["gatewayz.json", "healthz.json", "leafz.json", "livez.json", "log.txt", "metrics.txt", "readyz.json"],
    ...["routez.json", "state.json", "statusz.json", "subsz.json", "trafficz.json"],
    "varz.json",
  ]);
  const whole = [...files.values()].join("\n");
  for (const secret of SECRETS) expect(whole).not.toContain(secret);
  expect(JSON.parse(files.get("config.json")!)).toMatchObject({ gateway: { name: "HERE" }, ping_max: 2 });
  expect(JSON.parse(files.get("connz.json")!)).toMatchObject({ connections: [{ name: "mine" }] });
  expect(files.get("log.txt")).toContain("Server is ready");
  expect(files.get("metrics.txt")).toContain("# TYPE isthmus_");
  expect(JSON.parse(files.get("state.json")!)).toMatchObject({
    clients: 1,
    interest: {
      cache_slots: 65_536,
      topology_generation: expect.any(Number),
      account_generations: { A: expect.any(Number) },
    },
  });
  expect(JSON.parse(files.get("about.json")!)).toMatchObject({
    missing: [],
    system: { platform: process.platform },
  });
  // Proves that the secrets were in the file and in the received data.
  for (const secret of ["sesame-1", SEED, HASH]) expect(readFileSync(server.file, "utf8")).toContain(secret);
  raw.end();
  await client.close();
});

test("the archive has no subjects of messages or subscriptions", async () => {
  const port = freePort();
  const deny = { deny: ["denied.>"] };
  server = await IsthmusProcess.start(dir, {
    trace: true,
    authorization: { users: [{ user: "u", password: "p", permissions: { publish: deny, subscribe: deny } }] },
    gateway: { name: "HERE", listen: `127.0.0.1:${port}` },
  });
  const client = await RawLink.dial(Number(server.ports.nats[0]!.split(":").at(-1)));
  client.send('CONNECT {"user":"u","pass":"p"}\r\nSUB > 1\r\nSUB denied.sesame 2\r\n');
  client.send('PUB denied."sesame 0\r\n\r\nPING\r\n');
  await client.next("PONG");
  const gateway = await dialAsGateway(port, { gateway: "THERE" });
  for (const subject of ["reset.sesame", "sesame", "invalid.ses\rame.sesame"])
    gateway.send(`RMSG $G ${subject} 0\r\n\r\n`);
  gateway.send("RMSG $G reset.sesame\r\n");
  for (const source of [/Publish to/, /Subscription to/, /<<-/, /name:/, /near/])
    await eventually(() => expect(server!.process.log).toMatch(new RegExp(`${source.source} .*sesame`)));
  const traffic = async () => (await fetch(`${server!.ports.monitoring[0]}/trafficz?period=hour`)).text();
  await eventually(async () => expect(await traffic()).toContain("reset.sesame"));
  const file = join(dir, "report.tar.gz");
  await isthmus("diag", "-o", file, "--admin", server.socket);
  const files = await filesOf(file);
  expect([...files].filter(([, text]) => text.includes("sesame"))).toEqual([]);
  expect(files.get("trafficz.json")).toContain('"pattern": "reset.***"');
  expect(files.get("config.json")).toContain("denied.>");
  for (const link of [client, gateway]) link.close();
});

test("the archive from the monitoring port lists missing parts, and no file is overwritten", async () => {
  server = await IsthmusProcess.start(dir);
  const file = join(dir, "report.tar.gz");
  const url = server.ports.monitoring[0]!;
  const { code, out } = await isthmus("diag", "-o", file, "--json", "--url", url);
  expect(code).toBe(0);
  expect(JSON.parse(out)).toMatchObject({ file, missing: ["config.json", "state.json", "log.txt"] });
  expect([...(await filesOf(file)).keys()]).not.toContain("config.json");
  const again = await isthmus("diag", "-o", file, "--url", url);
  expect(again).toEqual({ code: 1, out: "", err: `isthmus diag: ${file}: already exists\n` });
});

test("with -o -, standard output has the archive and nothing else", async () => {
  server = await IsthmusProcess.start(dir);
  const file = join(dir, "piped.tar.gz");
  await Bun.$`${ISTHMUS_COMMAND} diag -o - --admin ${server.socket} > ${file}`.quiet();
  await Bun.$`gzip --test ${file}`;
  expect((await filesOf(file)).get("log.txt")).toContain("Server is ready");
});
