// A health check answers each option as a nats-server does, over HTTP and in the system account.

import { expect, setDefaultTimeout, test } from "bun:test";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { encodeOperator } from "@nats-io/jwt";
import { createOperator } from "@nats-io/nkeys";
import type { Member } from "../../lab/member.ts";
import { leafs } from "../../lab/monitoring/leafz.ts";
import { asked } from "../../lab/monitoring/system.ts";
import { loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeWith, useWorld } from "../../lab/topology/sides.ts";
import type { Keys } from "../../lab/topology/world.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

type Options = Readonly<Record<string, string | boolean>>;

const SYSTEM = {
  accounts: { SYS: { users: [{ user: "sys", password: "s" }] }, APP: {} },
  system_account: "SYS",
};

/** More than four servers need to start on a busy machine. */
const STARTUP_SECONDS = 15;

/** The list of problems is an addition of Isthmus. */
function withoutProblems(body: unknown): object {
  const { problems: _, ...rest } = body as { problems?: unknown };
  return rest;
}

async function overHttp({ monitorUrl }: Member, options: Options) {
  const query = Object.entries(options).map(([name, value]) => `${name}=${value}`);
  const response = await fetch(`${monitorUrl}/healthz?${query.join("&")}`, { keepalive: false });
  const text = await response.text();
  return { status: response.status, body: text.startsWith("{") ? withoutProblems(JSON.parse(text)) : text };
}

describeWith("a health check", ["isthmus", "2.15"], () => {
  const world = useWorld("each");

  async function startBoth(keys: Keys): Promise<void> {
    await world.startAll([world.add("nats", "2.15", keys), world.add("isthmus", "isthmus", keys)]);
  }

  test("succeeds with HAProxy's request, which uses OPTIONS and has no Host header", async () => {
    await startBoth({});
    for (const { ports } of world.members()) {
      for (const path of ["/healthz", "/"]) {
        await eventually(async () => {
          const socket = connect(ports.monitor, "127.0.0.1");
          socket.write(`OPTIONS ${path} HTTP/1.0\r\n\r\n`);
          expect(await text(socket)).toMatch(/^HTTP\/1\.[01] 200 /);
        });
      }
    }
  });

  /** Compares the responses with and without details, and checks that nats-server's status is `status`. */
  async function expectSameOverHttp(options: Options, status: number): Promise<void> {
    for (const each of [options, { ...options, details: true }]) {
      const expected = await overHttp(world.member("nats"), each);
      expect([each, expected.status]).toEqual([each, status]);
      expect([each, await overHttp(world.member("isthmus"), each)]).toEqual([each, expected]);
    }
  }

  async function expectSame(options: Options, status: number): Promise<void> {
    await expectSameOverHttp(options, status);
    const [expected, actual] = await Promise.all(
      ["nats", "isthmus"].map(async (name) => {
        const client = await world.client(name, { more: { user: "sys", pass: "s" } });
        return (await asked(client, "$SYS.REQ.SERVER.PING.HEALTHZ", options)).data;
      }),
    );
    expect([options, actual]).toEqual([options, expected]);
  }

  test("with leaf-remotes-connected fails while any enabled remote is not connected", async () => {
    const hubs = [loopback(), loopback()];
    const remotes = [
      { urls: [`nats://${hubs[0]}`, `nats://${loopback()}`], account: "APP" },
      { url: `nats://${hubs[1]}` },
      { url: `nats://${loopback()}`, disabled: true },
    ];
    await startBoth({ ...SYSTEM, leafnodes: { remotes, reconnect: "100ms" } });
    const servers = world.members();
    const connected = (count: number) =>
      until(`both servers have ${count} hubs`, async () => {
        const lists = await Promise.all(servers.map((server) => leafs(server)));
        return lists.every(({ length }) => length === count);
      });
    const options = { "leaf-remotes-connected": true };
    await expectSame({}, 200);
    await expectSame(options, 503);
    const first = await world.run("first", "2.15", { leafnodes: { listen: hubs[0]! } });
    await connected(1);
    await expectSame(options, 503);
    await world.run("second", "2.15", { leafnodes: { listen: hubs[1]! } });
    await connected(2);
    await expectSame(options, 200);
    await first.kill();
    await connected(1);
    await expectSame(options, 503);
  });

  test("with leaf-remotes-connected does not reveal the login in a URL", async () => {
    const remotes = [{ url: `nats://s3cret@${loopback()}` }];
    const server = await world.run("isthmus", "isthmus", { leafnodes: { remotes } });
    const response = await overHttp(server, { "leaf-remotes-connected": true });
    expect(response.status).toBe(503);
    expect(JSON.stringify(response)).not.toContain("s3cret");
  });

  test("validates its options, and performs no checks for the JetStream options", async () => {
    await startBoth(SYSTEM);
    for (const name of ["js-enabled", "js-enabled-only", "js-server-only", "js-meta-only"])
      await expectSame({ [name]: true }, 200);
    await expectSame({ account: "NONE", stream: "S", consumer: "C" }, 200);
    await expectSame({ stream: "S" }, 400);
    await expectSame({ account: "APP", consumer: "C" }, 400);
    for (const name of ["leaf-remotes-connected", "operators-valid"]) {
      await expectSame({ [name]: true }, 200);
      await expectSameOverHttp({ [name]: "maybe" }, 400);
    }
  });

  test("with operators-valid fails once every operator has expired", async () => {
    // A server does not start with an expired operator, so these expire while the servers run.
    const exp = Math.ceil(Date.now() / 1_000) + STARTUP_SECONDS;
    const signed = (period: { exp?: number }) => encodeOperator("tests", createOperator(), {}, period);
    const operator = [await signed({ exp: exp + 1 }), await signed({ exp })];
    const renewed = { operator: [...operator, await signed({})], resolver: "MEMORY" };
    await startBoth({ operator, resolver: "MEMORY" });
    const others = [world.add("nats-2", "2.15", renewed), world.add("isthmus-2", "isthmus", renewed)];
    await world.startAll(others);
    const options = { "operators-valid": true };
    await until("the operators have expired", () => Date.now() > (exp + 1) * 1_000);
    await expectSameOverHttp({}, 200);
    await expectSameOverHttp(options, 503);
    for (const server of others) expect((await overHttp(server, options)).status).toBe(200);
  });
});
