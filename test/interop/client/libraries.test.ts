// A service in nats.go or nats.py keeps its connection after each routine change, or reconnects by itself.
// The same steps run with a nats-server, which proves the expected outcomes.

import { expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { encodeUser } from "@nats-io/jwt";
import { createAccount, createUser } from "@nats-io/nkeys";
import { credsAuthenticator, type NodeConnectionOptions } from "@nats-io/transport-node";
import type { JsonObject, Kind, Member } from "../../lab/member.ts";
import { type AccountKeys, Operator } from "../../lab/operator.ts";
import { guardProcesses, ServerProcess } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { type Library, serviceCommand, whyNoLibrary } from "../../lab/tools/libraries.ts";
import { World } from "../../lab/topology/world.ts";
import { Collector } from "../../lab/traffic/messages.ts";
import { DEADLINE_MILLIS, until } from "../../lab/wait.ts";

setDefaultTimeout(120_000);
guardProcesses();

interface Step {
  readonly change: string;
  readonly apply: () => Promise<unknown>;
  readonly outcome: "stays" | "reconnects";
  /** A reply subject that the service may use only after this change. */
  readonly reply?: string;
}

interface Scenario {
  /** The arguments of the service. */
  readonly login: readonly string[];
  /** The login of a client in the service's current account. */
  readonly caller: () => NodeConnectionOptions;
  readonly steps: readonly Step[];
}

const OLD_RIGHTS = ["old"];
const NEW_RIGHTS = ["old", "new"];

async function withUsers(world: World, kind: Kind): Promise<Scenario> {
  const service = { user: "service", password: "p", permissions: { publish: OLD_RIGHTS } };
  const changed = { ...service, permissions: { publish: NEW_RIGHTS, subscribe: { deny: ["spare"] } } };
  const [a, b] = [
    { user: "a", password: "p" },
    { user: "b", password: "p" },
  ];
  const accounts = { A: { users: [service, a] } };
  const server = await world.run("box", kind, { accounts, lame_duck_grace_period: "100ms" });
  const reload = (accounts: JsonObject) => server.reload((config) => ({ ...config, accounts }));
  const limited = { limits: { max_connections: 100, max_subs: 100 }, exports: [{ stream: "news" }] };
  let user = "a";
  const move = () => {
    user = "b";
    return reload({ A: { users: [a] }, B: { users: [b, changed] } });
  };
  const steps: Step[] = [
    {
      change: "an account is added",
      apply: () => reload({ ...accounts, B: { users: [b] } }),
      outcome: "stays",
    },
    {
      change: "limits and exports change",
      apply: () => reload({ A: { ...accounts.A, ...limited } }),
      outcome: "stays",
    },
    {
      change: "permissions change",
      apply: () => reload({ A: { users: [changed, a] } }),
      outcome: "stays",
      reply: "new",
    },
    { change: "the user moves to another account", apply: move, outcome: "reconnects" },
    { change: "the server restarts", apply: () => server.restart(), outcome: "reconnects" },
    { change: "the server enters lame duck mode", apply: () => replace(server), outcome: "reconnects" },
  ];
  return {
    login: [server.clientUrl.replace("//", "//service:p@")],
    caller: () => ({ user, pass: "p" }),
    steps,
  };
}

async function replace(server: Member): Promise<void> {
  server.process.signal("SIGUSR2");
  await until("the server has stopped", () => !server.running);
  await server.start();
}

async function withOperator(world: World, kind: Kind): Promise<Scenario> {
  const operator = await Operator.create(world.dir);
  const server = await world.run("box", kind, operator.keptIn(join(world.dir, "jwt")));
  const [account, role] = [await operator.account("APP"), createAccount()];
  const loginAt = async (of: AccountKeys) => ({
    authenticator: credsAuthenticator(new TextEncoder().encode(await operator.credentials(of, "caller"))),
  });
  const [admin, caller] = [await loginAt(operator.system), await loginAt(account)];
  const scope = (allow: string[]): JsonObject => {
    const template = { pub: { allow }, bearer_token: true, subs: -1, data: -1, payload: -1 };
    return { kind: "user_scope", key: role.getPublicKey(), role: "service", template };
  };
  let claims: JsonObject = {};
  const push = (more: JsonObject) => async () => {
    claims = { ...claims, ...more };
    const client = await world.client("box", { more: admin });
    const { jwt } = await operator.renew(account, claims);
    const answer = await client.request("$SYS.REQ.CLAIMS.UPDATE", jwt, { timeout: DEADLINE_MILLIS });
    expect(answer.json<JsonObject>()).toMatchObject({ data: { code: 200 } });
  };
  await push({ signing_keys: [scope(OLD_RIGHTS)] })();
  const jwt = await encodeUser("service", createUser(), account.keys, {}, { signer: role, scopedUser: true });
  const [added, revoked] = [createAccount().getPublicKey(), createUser().getPublicKey()];
  const steps: Step[] = [
    { change: "limits change", apply: push({ limits: { conn: 100, subs: 100 } }), outcome: "stays" },
    {
      change: "an export is added",
      apply: push({ exports: [{ subject: "news", type: "stream" }] }),
      outcome: "stays",
    },
    {
      change: "a signing key is added",
      apply: push({ signing_keys: [scope(OLD_RIGHTS), added] }),
      outcome: "stays",
    },
    { change: "another user is revoked", apply: push({ revocations: { [revoked]: 1 } }), outcome: "stays" },
    {
      change: "the server reloads",
      apply: () => server.reload((config) => ({ ...config, ping_max: 3 })),
      outcome: "stays",
    },
    { change: "the server restarts", apply: () => server.restart(), outcome: "reconnects" },
    {
      change: "the role is edited",
      apply: push({ signing_keys: [scope(NEW_RIGHTS), added] }),
      outcome: "reconnects",
      reply: "new",
    },
  ];
  return { login: [server.clientUrl, jwt], caller: () => caller, steps };
}

/** Applies each step, and waits until the service answers a new client. */
async function follow(world: World, library: Library, { login, caller, steps }: Scenario): Promise<void> {
  const command = [...serviceCommand(library), ...login];
  const service = await ServerProcess.start({ name: library, command, cwd: world.dir, ready: /^ready$/m });
  try {
    let reconnects = 0;
    for (const { change, apply, outcome, reply = "old" } of steps) {
      await apply();
      const client = await world.client("box", { more: caller() });
      const responses = new Collector(client, reply);
      // An empty response says that there are no responders.
      const latest = () => Number(responses.texts.findLast((text) => text !== "") ?? -1);
      const least = reconnects + (outcome === "stays" ? 0 : 1);
      await until(`the service answers after ${change}`, () => {
        client.publish("service", "", { reply });
        return latest() >= least || !service.running;
      });
      expect([change, service.running ? "running" : service.log]).toEqual([change, "running"]);
      expect([change, latest() > reconnects ? "reconnects" : "stays"]).toEqual([change, outcome]);
      reconnects = latest();
      await world.closeClients();
    }
  } finally {
    await service.kill();
  }
}

for (const library of ["nats.go", "nats.py"] as const) {
  describeUnless(whyNoLibrary(library), library, () => {
    test.each<Kind>(["isthmus", "2.15"])(
      "survives each routine change of %s with configured users",
      async (kind) => {
        await using world = new World();
        await follow(world, library, await withUsers(world, kind));
      },
    );

    test.each<Kind>(["isthmus", "2.15"])(
      "survives each routine change of %s with an operator",
      async (kind) => {
        await using world = new World();
        await follow(world, library, await withOperator(world, kind));
      },
    );
  });
}
