// Real clients with .creds files and a server in operator mode. The same tests run with a nats-server
// first, so that the expectations are its behaviour.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createUser } from "@nats-io/nkeys";
import { credsAuthenticator, jwtAuthenticator, type NatsConnection } from "@nats-io/transport-node";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import type { JsonObject, Kind } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { type AccountKeys, Operator, type UserOptions } from "../../lab/operator.ts";
import { guardProcesses } from "../../lab/process.ts";
import { testUnless } from "../../lab/skip.ts";
import { World } from "../../lab/topology/world.ts";
import { allReach, collect } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

let dir: string;
let operator: Operator;
let [red, blue]: AccountKeys[] = [];
let world: World | undefined;
beforeAll(async () => {
  dir = mkdtempSync(join(tmpdir(), "isthmus-operator-"));
  operator = await Operator.create(dir);
  red = await operator.account("RED");
  blue = await operator.account("BLUE");
});
afterEach(async () => {
  await world?.close();
  world = undefined;
});
afterAll(() => rmSync(dir, { recursive: true, force: true }));

const once = { reconnect: false } as const;

const authenticator = (credentials: string) => credsAuthenticator(new TextEncoder().encode(credentials));

async function comes(
  account: AccountKeys,
  options: UserOptions = {},
  cluster = "HUB",
): Promise<NatsConnection> {
  const credentials = await operator.credentials(account, "client", options);
  return await world!.client(cluster, { more: { ...once, authenticator: authenticator(credentials) } });
}

/** Why the login was refused; "" if it was accepted. */
async function refusal(of: Promise<NatsConnection>): Promise<string> {
  return await of.then(
    () => "",
    (error: Error) => error.message,
  );
}

const VIOLATION = /Authorization Violation/;

describe.each<Kind>(["isthmus", "2.15"])("%s in operator mode", (kind) => {
  const start = async (top: JsonObject = operator.config()): Promise<void> => {
    world = await World.start({ clusters: [{ name: "HUB", kind, top }], links: [] });
  };

  test("credentials log in to the account of their user, and other accounts receive none of its messages", async () => {
    await start();
    const [one, two, other] = [await comes(red!), await comes(red!), await comes(blue!)];
    const heard = await collect(one, ">");
    const alien = await collect(other, ">");
    two.publish("orders", "1");
    await heard.has(1);
    await allReach(one, two);
    await other.flush();
    expect(alien.count).toBe(0);
    expect(heard.texts[0]).toBe("1");
  });

  test("other credentials are rejected, without the reason", async () => {
    await start();
    const foreign = await Operator.create(dir);
    const unknown = await foreign.account("UNKNOWN");
    const credentials = await foreign.credentials(unknown, "foreign");
    const now = Math.floor(Date.now() / 1_000);
    const jwt = jwtIn(await operator.credentials(red!, "thief"));
    const tries = [
      world!.client("HUB", { more: once }),
      world!.client("HUB", { more: { ...once, user: "red", pass: "red" } }),
      world!.client("HUB", { more: { ...once, authenticator: authenticator(credentials) } }),
      world!.client("HUB", {
        more: { ...once, authenticator: jwtAuthenticator(jwt, createUser().getSeed()) },
      }),
      comes(red!, { expires: now - 60 }),
      comes(red!, { nats: { allowed_connection_types: ["LEAFNODE"] } }),
      comes(red!, { nats: { src: ["192.0.2.0/24"] } }),
    ];
    for (const reason of await Promise.all(tries.map(refusal))) expect(reason).toMatch(VIOLATION);
    expect(await refusal(comes(red!, { nats: { src: ["127.0.0.0/8"] } }))).toBe("");
  });

  test("a bearer token needs no seed", async () => {
    await start();
    const jwt = jwtIn(await operator.credentials(red!, "bearer", { nats: { bearer_token: true } }));
    expect(
      await refusal(world!.client("HUB", { more: { ...once, authenticator: jwtAuthenticator(jwt) } })),
    ).toBe("");
  });

  test("a client without a JWT uses default_sentinel, if configured", async () => {
    const jwt = jwtIn(await operator.credentials(red!, "sentinel", { nats: { bearer_token: true } }));
    await start({ ...operator.config(), default_sentinel: jwt });
    const anybody = await world!.client("HUB", { more: once });
    await allReach(anybody, await comes(red!));
    const alien = await collect(await comes(blue!), ">");
    anybody.publish("x");
    await anybody.flush();
    expect(alien.count).toBe(0);
    const authenticator = () => ({ jwt: "a token of another system" });
    await allReach(await world!.client("HUB", { more: { ...once, authenticator } }), anybody);
  });

  test("trusted_keys can replace the operator JWT", async () => {
    const { operator: jwt, ...rest } = operator.config();
    await start({ ...rest, trusted_keys: [String(claimsOf(String(jwt))["sub"])] });
    await allReach(await comes(red!), await comes(red!));
    const foreign = await Operator.create(dir);
    const credentials = await foreign.credentials(await foreign.account("X"), "x");
    const more = { ...once, authenticator: authenticator(credentials) };
    expect(await refusal(world!.client("HUB", { more }))).toMatch(VIOLATION);
  });

  testUnless(whyNoCertificates(), "accounts are requested over https with a private authority", async () => {
    const authority = new Authority(dir, `resolver-${kind}`);
    const [server, caller] = [authority.tls("server"), authority.tls("caller")];
    const file = (block: JsonObject, key: string) => Bun.file(String(block[key]));
    using resolver = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      tls: {
        cert: file(server, "cert_file"),
        key: file(server, "key_file"),
        ca: file(server, "ca_file"),
        requestCert: true,
        rejectUnauthorized: true,
      },
      fetch: (request) => new Response(operator.jwtOf(new URL(request.url).pathname.split("/").pop()!) ?? ""),
    });
    const { resolver_preload: _, ...config } = operator.config();
    const url = `URL(https://127.0.0.1:${resolver.port}/jwt/v1/accounts/)`;
    const { cert_file, key_file, ca_file } = caller as Record<string, string>;
    const tls = { cert_file: cert_file!, key_file: key_file!, ca_file: ca_file! };
    await start({ ...config, resolver: url, resolver_tls: tls });
    await allReach(await comes(red!), await comes(red!));
  });

  test("permissions of a user apply", async () => {
    await start();
    const [bound, free] = [
      await comes(red!, { permissions: { pub: { allow: ["in.>"] }, sub: { deny: ["secret"] } } }),
      await comes(red!),
    ];
    const heard = await collect(free, ">");
    bound.publish("out", "1");
    bound.publish("in.a", "2");
    await heard.has(1);
    expect(heard.texts).toEqual(["2"]);
    const errors: string[] = [];
    bound.subscribe("secret", { callback: (error) => void errors.push(String(error?.message)) });
    await bound.flush().catch(() => {});
    await until("he is told", () => errors.length > 0);
    expect(errors[0]).toMatch(/Permissions Violation for Subscription to "secret"/);
  });

  test("a user is disconnected when it expires", async () => {
    await start();
    const client = await comes(red!, { expires: Math.floor(Date.now() / 1_000) + 5 });
    const ended = await client.closed();
    expect(String((ended as Error | undefined)?.message)).toMatch(/expired/i);
  });

  test("the number of connections of an account is limited", async () => {
    const own = await Operator.create(dir);
    const few = await own.renew(await own.account("FEW"), { limits: { conn: 1 } });
    await start(own.config());
    const come = async () => {
      const more = { ...once, authenticator: authenticator(await own.credentials(few, "x")) };
      return await world!.client("HUB", { more });
    };
    const first = await come();
    expect(await refusal(come())).not.toBe("");
    await eventually(async () =>
      expect(await monitor(world!.member("HUB"), "connz?state=closed")).toMatchObject({
        connections: [{ reason: "Maximum Account Connections Exceeded" }],
      }),
    );
    await first.close();
    await until("there is room again", async () => (await refusal(come())) === "");
  });

  test("a reload that revokes a user disconnects only that user", async () => {
    const own = await Operator.create(dir);
    const account = await own.account("SHIFTING");
    await start(own.config());
    const [one, other] = [await own.credentials(account, "one"), await own.credentials(account, "other")];
    const come = (credentials: string) =>
      world!.client("HUB", { more: { ...once, authenticator: authenticator(credentials) } });
    const [revoked, stays] = [await come(one), await come(other)];
    const key = subjectOf(one);
    await own.renew(account, { revocations: { [key]: Math.floor(Date.now() / 1_000) + 60 } });
    await world!.member("HUB").reload((config) => ({ ...config, ...own.config() }));
    const ended = await revoked.closed();
    expect(String((ended as Error | undefined)?.message)).toMatch(/revoked|authorization/i);
    expect(stays.isClosed()).toBe(false);
    await stays.flush();
    expect(await refusal(come(one))).toMatch(VIOLATION);
  });

  test("accounts are requested from a URL", async () => {
    const asked: string[] = [];
    using server = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      fetch: (request) => {
        const id = new URL(request.url).pathname.split("/").pop()!;
        asked.push(id);
        if (id === "") return new Response("");
        return new Response(operator.jwtOf(id), { status: operator.jwtOf(id) === null ? 404 : 200 });
      },
    });
    const { resolver_preload: _, ...config } = operator.config();
    const resolver = `URL(http://127.0.0.1:${server.port}/jwt/v1/accounts/)`;
    await start({ ...config, resolver });
    const [one, two] = await Promise.all([comes(red!), comes(red!)]);
    await allReach(one!, two!);
    expect(asked.filter((id) => id === red!.id).length).toBeGreaterThan(0);
    const gone = await Operator.create(dir);
    const credentials = await gone.credentials(await gone.account("GONE"), "x");
    const come = world!.client("HUB", { more: { ...once, authenticator: authenticator(credentials) } });
    expect(await refusal(come)).toMatch(VIOLATION);
  });

  // nats-server accepts accounts on this subject only with a resolver of type full.
  if (kind === "isthmus")
    test("a user of the system account can push an account, and its users can log in", async () => {
      const own = await Operator.create(dir);
      await start(own.config());
      const pushed = await own.account("PUSHED");
      const come = async () => {
        const more = { ...once, authenticator: authenticator(await own.credentials(pushed, "x")) };
        return await world!.client("HUB", { more });
      };
      expect(await refusal(come())).toMatch(VIOLATION);
      const more = { ...once, authenticator: authenticator(await own.credentials(own.system, "admin")) };
      const admin = await world!.client("HUB", { more });
      const answer = await admin.request("$SYS.REQ.CLAIMS.UPDATE", pushed.jwt, { timeout: 10_000 });
      expect(answer.json()).toMatchObject({ data: { account: pushed.id, code: 200 } });
      expect(await refusal(come())).toBe("");
    });

  test("monitoring shows the names in the JWTs of account and user", async () => {
    const own = await Operator.create(dir);
    const account = await own.renew(await own.account("SHOWN"), { revocations: { "*": 100 } });
    await start(own.config());
    const credentials = await own.credentials(account, "bob", { nats: { tags: ["a:b"] } });
    await world!.client("HUB", { more: { ...once, authenticator: authenticator(credentials) } });
    const shown = async (path: string) => {
      const answer = await fetch(`${world!.member("HUB").monitorUrl}${path}`);
      return (await answer.json()) as { account_detail: JsonObject; connections: JsonObject[] };
    };
    const issuer = claimsOf(own.jwtOf(account.id)!)["iss"];
    expect((await shown(`/accountz?acc=${account.id}`)).account_detail).toMatchObject({
      account_name: account.id,
      update_time: expect.stringMatching(/^20\d\d-/),
      expired: false,
      complete: true,
      client_connections: 1,
      jwt: own.jwtOf(account.id)!,
      issuer_key: issuer,
      name_tag: "SHOWN",
      decoded_jwt: { iss: issuer, sub: account.id, nats: { type: "account", revocations: { "*": 100 } } },
      revoked_user: { "*": "1970-01-01T00:01:40Z" },
    });
    expect((await shown("/connz?auth=1")).connections[0]).toMatchObject({
      authorized_user: subjectOf(credentials),
      account: account.id,
      jwt: jwtIn(credentials),
      issuer_key: account.id,
      name_tag: "SHOWN",
      tags: ["a:b"],
    });
  });

  test("a leaf node remote can name its account by its public key", async () => {
    const top = operator.config();
    const credentials = await operator.credentialsFile(red!, "spoke");
    world = await World.up({
      clusters: [
        { name: "HUB", kind: "2.15", top },
        { name: "SPOKE", kind, top },
      ],
      links: [{ from: "SPOKE", to: "HUB", account: red!.id, login: "", remote: { credentials } }],
    });
    await allReach(await comes(red!, {}, "SPOKE"), await comes(red!));
  });

  test("accounts have their public keys as names across gateways", async () => {
    const top = operator.config();
    const cluster = (name: string, of: Kind, other: string) => ({ name, kind: of, top, gateways: [other] });
    world = await World.up({
      clusters: [cluster("HUB", kind, "FAR"), cluster("FAR", "2.15", "HUB")],
      links: [],
    });
    const [near, far, alien] = [
      await comes(red!),
      await comes(red!, {}, "FAR"),
      await comes(blue!, {}, "FAR"),
    ];
    const none = await collect(alien, ">");
    await allReach(near, far);
    await alien.flush();
    expect(none.count).toBe(0);
  });
});

const jwtIn = (credentials: string): string => /BEGIN NATS USER JWT-+\s+(\S+)/.exec(credentials)![1]!;

const claimsOf = (jwt: string): JsonObject =>
  JSON.parse(Buffer.from(jwt.split(".")[1]!, "base64url").toString());

const subjectOf = (credentials: string): string => String(claimsOf(jwtIn(credentials))["sub"]);
