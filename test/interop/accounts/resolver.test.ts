// The full resolver, which keeps accounts in a directory: push, delete and lookup, by clients and by the nats
// command line tool. The same tests run with a nats-server first.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createAccount } from "@nats-io/nkeys";
import { credsAuthenticator, type NatsConnection } from "@nats-io/transport-node";
import type { JsonObject, Kind } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { type AccountKeys, Operator } from "../../lab/operator.ts";
import { blocksOf, readPage, sectionOf } from "../../lab/page.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { testUnless, whyNo } from "../../lab/skip.ts";
import { findTool } from "../../lab/tools/find.ts";
import { findNatsCli, whyNoNatsCli } from "../../lab/tools/nats-cli.ts";
import { World } from "../../lab/topology/world.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

let dir: string;
let jwts: string;
let operator: Operator;
let world: World | undefined;
beforeAll(async () => {
  dir = mkdtempSync(join(tmpdir(), "isthmus-resolver-"));
  operator = await Operator.create(dir);
});
afterEach(async () => {
  await world?.close();
  world = undefined;
  rmSync(jwts, { recursive: true, force: true });
});
afterAll(() => rmSync(dir, { recursive: true, force: true }));

const authenticator = (credentials: string) => credsAuthenticator(new TextEncoder().encode(credentials));

const VIOLATION = /Authorization Violation/;

describe.each<Kind>(["isthmus", "2.15"])("%s with accounts in a directory", (kind) => {
  const start = async (more: JsonObject = {}, of = operator): Promise<void> => {
    jwts = mkdtempSync(join(dir, "jwt-"));
    world = await World.start({
      clusters: [{ name: "HUB", kind, top: of.keptIn(jwts, more) }],
      links: [],
    });
  };
  const comesWith = async (credentials: string): Promise<NatsConnection> => {
    const more = { reconnect: false, authenticator: authenticator(credentials) };
    return await world!.client("HUB", { more });
  };
  const comes = async (account: AccountKeys): Promise<NatsConnection> =>
    await comesWith(await operator.credentials(account, "x"));
  const refusal = (of: Promise<NatsConnection>): Promise<string> =>
    of.then(
      () => "",
      (error: Error) => error.message,
    );
  const asked = async (subject: string, payload = ""): Promise<JsonObject> => {
    const admin = await comes(operator.system);
    const answer = await admin.request(subject, payload, { timeout: 3_000 });
    await admin.close();
    return answer.string() === "" ? {} : answer.json<JsonObject>();
  };
  const push = (jwt: string) => asked("$SYS.REQ.CLAIMS.UPDATE", jwt);

  test("a pushed account can be used immediately, is saved in a file, and is loaded after a restart", async () => {
    await start();
    const red = await operator.account("RED");
    expect(await refusal(comes(red))).toMatch(VIOLATION);
    expect(await push(red.jwt)).toMatchObject({
      data: { account: red.id, code: 200, message: "jwt updated" },
    });
    await allReach(await comes(red), await comes(red));
    expect(readFileSync(join(jwts, `${red.id}.jwt`), "utf8")).toBe(red.jwt);
    expect(readdirSync(jwts).sort()).toEqual([`${red.id}.jwt`, `${operator.system.id}.jwt`].sort());
    await world!.closeClients();
    await world!.member("HUB").restart();
    expect(await refusal(comes(red))).toBe("");
    const list = await asked("$SYS.REQ.CLAIMS.LIST");
    expect((list["data"] as string[]).sort()).toEqual([red.id, operator.system.id].sort());
  });

  test("a newer JWT of an account applies to connected clients", async () => {
    await start();
    const red = await operator.account("RED");
    await push(red.jwt);
    const client = await comes(red);
    const later = await operator.renew(red, { revocations: { "*": Math.floor(Date.now() / 1_000) + 60 } });
    await push(later.jwt);
    expect(String(await client.closed())).toMatch(/revoked|authorization/i);
    expect(await refusal(comes(later))).toMatch(VIOLATION);
  });

  test("only clients of a deleted account are disconnected, and its JWT is refused from then on", async () => {
    await start({ allow_delete: true });
    const [red, blue] = [await operator.account("RED"), await operator.account("BLUE")];
    for (const { jwt } of [red, blue]) await push(jwt);
    const [one, other] = [await comes(red), await comes(blue)];
    expect(await asked("$SYS.REQ.CLAIMS.DELETE", operator.deletion(red.id))).toMatchObject({
      data: { code: 200, message: "deleted 1 accounts" },
    });
    expect(String(await one.closed())).toMatch(/expired/i);
    await other.flush();
    expect(await refusal(comes(red))).not.toBe("");
    expect(readdirSync(jwts).sort()).toEqual(
      [`${red.id}.jwt.deleted`, `${blue.id}.jwt`, `${operator.system.id}.jwt`].sort(),
    );
    const description = "jwt update resulted in error - jwt was deleted, it must be re-issued";
    expect(await push(red.jwt)).toMatchObject({ error: { account: red.id, code: 500, description } });
    const member = world!.member("HUB");
    await member.kill();
    await member.edit((config) => ({
      ...config,
      resolver_preload: { ...(config["resolver_preload"] as JsonObject), [red.id]: red.jwt },
    }));
    await member.start();
    expect(await refusal(comes(red))).toMatch(VIOLATION);
    expect(await push(red.jwt)).toMatchObject({ error: { description } });
  });

  // nats-server doesn't reload listener settings.
  if (kind === "isthmus")
    test("a reload without the directory changes nothing, also not the ports", async () => {
      await start();
      const red = await operator.account("RED");
      await push(red.jwt);
      rmSync(jwts, { recursive: true });
      const isthmus = world!.member("HUB");
      const moved = freePort();
      const said = await isthmus.reload((config) => ({
        ...config,
        listen: `127.0.0.1:${moved}`,
        max_payload: 2_000,
      }));
      expect(said).toMatch(/Reload failed, configuration not changed: cannot read resolver.dir/);
      const client = await comes(red);
      expect(client.info?.max_payload).toBe(1_048_576);
      const varz = await monitor<{ port: number; max_payload: number }>(isthmus, "varz");
      expect([varz.port, varz.max_payload]).toEqual([isthmus.ports.client, 1_048_576]);
      expect(
        await fetch(`http://127.0.0.1:${moved}`).then(
          () => "open",
          () => "closed",
        ),
      ).toBe("closed");
    });

  test("without allow_delete nothing is deleted; with hard_delete the file is removed", async () => {
    await start();
    const red = await operator.account("RED");
    await push(red.jwt);
    const error = { code: 500, description: expect.stringContaining("delete must be enabled") };
    expect(await asked("$SYS.REQ.CLAIMS.DELETE", operator.deletion(red.id))).toMatchObject({ error });
    expect(existsSync(join(jwts, `${red.id}.jwt`))).toBe(true);
    await world!.close();
    await start({ allow_delete: true, hard_delete: true });
    await push(red.jwt);
    await asked("$SYS.REQ.CLAIMS.DELETE", operator.deletion(red.id));
    expect(readdirSync(jwts)).toEqual([`${operator.system.id}.jwt`]);
  });

  test("the number of accounts stays within the limit", async () => {
    await start({ limit: 2 });
    const [red, blue] = [await operator.account("RED"), await operator.account("BLUE")];
    expect(await push(red.jwt)).toMatchObject({ data: { code: 200 } });
    expect(await push(blue.jwt)).toMatchObject({
      error: { account: blue.id, code: 500, description: "jwt update resulted in error - jwt store is full" },
    });
    expect(await refusal(comes(blue))).not.toBe("");
  });

  test("a JWT of an unknown signer is rejected", async () => {
    await start();
    const other = await Operator.create(dir);
    const foreign = await other.account("FOREIGN");
    await push(foreign.jwt);
    expect(await refusal(comesWith(await other.credentials(foreign, "x")))).toMatch(VIOLATION);
  });

  const cli = findNatsCli();
  testUnless(
    whyNoNatsCli(),
    "the nats tool creates an operator, pushes an account and finds it",
    async () => {
      const home = mkdtempSync(join(dir, "home-"));
      const env = {
        ...process.env,
        HOME: home,
        XDG_CONFIG_HOME: join(home, "c"),
        XDG_DATA_HOME: join(home, "d"),
      };
      const nats = async (...args: string[]): Promise<string> => {
        const child = Bun.spawn([cli!, "--no-context", ...args], {
          env,
          stdin: "ignore",
          stdout: "pipe",
          stderr: "pipe",
        });
        const [out, err, code] = await Promise.all([
          new Response(child.stdout).text(),
          new Response(child.stderr).text(),
          child.exited,
        ]);
        if (code !== 0) throw new Error(`nats ${args.join(" ")}: ${out}${err}`);
        return out;
      };
      const of = ["--operator", "OP"];
      const creds = (name: string): string => join(home, `${name}.creds`);
      await nats("auth", "operator", "add", "OP");
      await nats(
        "auth",
        "user",
        "add",
        "admin",
        "SYSTEM",
        ...of,
        "--credential",
        creds("admin"),
        "--defaults",
      );
      await nats("auth", "account", "add", "APP", ...of, "--defaults");
      await nats("auth", "user", "add", "bob", "APP", ...of, "--credential", creds("bob"), "--defaults");
      const store = join(home, "d", "nats", "nsc", "stores", "OP");
      const system = readFileSync(join(store, "accounts", "SYSTEM", "SYSTEM.jwt"), "utf8").trim();
      const id = String(
        (JSON.parse(Buffer.from(system.split(".")[1]!, "base64url").toString()) as JsonObject)["sub"],
      );
      jwts = mkdtempSync(join(dir, "jwt-"));
      const top = {
        operator: join(store, "OP.jwt"),
        system_account: id,
        resolver: { type: "full", dir: jwts },
        resolver_preload: { [id]: system },
      };
      world = await World.start({ clusters: [{ name: "HUB", kind, top }], links: [] });
      const bob = readFileSync(creds("bob"), "utf8");
      expect(await refusal(comesWith(bob))).toMatch(VIOLATION);
      const at = ["--server", world.member("HUB").clientUrl, "--creds", creds("admin"), "--timeout", "2s"];
      expect(await nats(...at, "auth", "account", "push", "APP", ...of)).toMatch(/Success 1 Failed 0/);
      expect(await refusal(comesWith(bob))).toBe("");
      expect(await nats(...at, "auth", "account", "query", "APP", ...of)).toMatch(/APP/);
    },
  );

  testUnless(
    whyNo("nsc", findTool("nsc")),
    "the guide's nsc commands delete and restore an account",
    async () => {
      const home = mkdtempSync(join(dir, "nsc-"));
      jwts = mkdtempSync(join(dir, "jwt-"));
      const nsc = async (line: string): Promise<string> =>
        (await Bun.$`${findTool("nsc")!} --all-dirs ${home} ${line.trim().split(" ")}`.text()).trim();
      await nsc("add operator --name OP --sys");
      await nsc("add account ORDERS");
      await nsc("add user bob");
      const bob = `${await nsc("generate creds --name bob")}\n`;
      const system = JSON.parse(await nsc("describe account SYS --field sub"));
      const top = {
        operator: await nsc("describe operator --raw"),
        system_account: system,
        resolver: { type: "full", dir: jwts, allow_delete: true, timeout: "100ms" },
        resolver_preload: { [system]: await nsc("describe account SYS --raw") },
      };
      world = await World.start({ clusters: [{ name: "HUB", kind, top }], links: [] });
      await nsc(`edit operator --account-jwt-server-url ${world.member("HUB").clientUrl}`);
      await nsc("push --account ORDERS");
      expect(await refusal(comesWith(bob))).toBe("");

      const [deletion] = blocksOf(sectionOf(readPage("docs/how-to/regions.md"), "Delete an account"));
      await nsc(deletion!.text.replace(/^nsc /, ""));
      expect(await refusal(comesWith(bob))).toMatch(VIOLATION);
      if (kind === "isthmus")
        await eventually(() => expect(world!.member("HUB").log).toMatch(/Account A\w+ was deleted/));

      // nsc has waited a second for responses to the deletion, so the edit issues a later JWT.
      await nsc("edit account ORDERS --tag restored");
      await nsc("push --account ORDERS");
      expect(await refusal(comesWith(bob))).toBe("");
    },
  );
});

test("an invalid account file is logged, and the others are used", async () => {
  jwts = mkdtempSync(join(dir, "jwt-"));
  const red = await operator.account("RED");
  writeFileSync(join(jwts, `${red.id}.jwt`), red.jwt);
  writeFileSync(join(jwts, `${createAccount().getPublicKey()}.jwt`), red.jwt);
  writeFileSync(join(jwts, `${createAccount().getPublicKey()}.jwt`), "\0".repeat(10_000));
  writeFileSync(join(jwts, "evil.jwt"), "x");
  world = await World.start({
    clusters: [{ name: "HUB", kind: "isthmus", top: operator.keptIn(jwts) }],
    links: [],
  });
  expect(world.member("HUB").log.match(/Account file \S+ ignored: /g)?.length).toBe(3);
  const credentials = await operator.credentials(red, "x");
  await world.client("HUB", { more: { reconnect: false, authenticator: authenticator(credentials) } });
});
