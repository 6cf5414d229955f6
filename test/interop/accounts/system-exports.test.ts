// The exports and imports that a server adds by itself. Each test also runs with a nats-server, which proves
// the expected values. Source: reloads-and-reserved-names.md §4.

import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { credsAuthenticator, type NatsConnection } from "@nats-io/transport-node";
import type { JsonObject, Kind } from "../../lab/member.ts";
import { Operator } from "../../lab/operator.ts";
import { guardProcesses } from "../../lab/process.ts";
import { World } from "../../lab/topology/world.ts";
import { collect, reaches } from "../../lab/traffic/messages.ts";
import { DEADLINE_MILLIS } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

/** Whether the request is answered. It throws if the request only times out. */
function isAnswered(client: NatsConnection, subject: string): Promise<boolean> {
  return client.request(subject, "", { timeout: DEADLINE_MILLIS }).then(
    () => true,
    (error: Error) => (/no responders/i.test(error.message) ? false : Promise.reject(error)),
  );
}

describe.each<Kind>(["isthmus", "2.15"])("the system account of %s", (kind) => {
  test("exports an account's own data without a claim, unless its JWT makes that export private", async () => {
    await using world = new World();
    const operator = await Operator.create(world.dir);
    const [red, blue] = [await operator.account("RED"), await operator.account("BLUE")];
    const exports = [{ subject: "$SYS.REQ.ACCOUNT.*.STATZ", type: "service", token_req: true }];
    const system = await operator.renew(operator.system, { exports });
    const subjects = {
      connz: `$SYS.REQ.ACCOUNT.${red.id}.CONNZ`,
      user: `$SYS.REQ.USER.${red.id}.INFO`,
      foreign: `$SYS.REQ.ACCOUNT.${blue.id}.CONNZ`,
      subsz: `$SYS.REQ.ACCOUNT.${red.id}.SUBSZ`,
      private: `$SYS.REQ.ACCOUNT.${red.id}.STATZ`,
    };
    const importOf = ([local_subject, subject]: [string, string]): JsonObject => ({
      type: "service",
      account: system.id,
      subject,
      local_subject,
      share: true,
    });
    await operator.renew(red, { imports: Object.entries(subjects).map(importOf) });
    await world.run("S", kind, operator.config());
    const credentials = new TextEncoder().encode(await operator.credentials(red, "app"));
    const client = await world.client("S", { more: { authenticator: credsAuthenticator(credentials) } });
    const answered: string[] = [];
    for (const local of [...Object.keys(subjects), "$SYS.REQ.ACCOUNT.PING.STATZ"])
      if (await isAnswered(client, local)) answered.push(local);
    expect(answered).toEqual(["connz", "user", "$SYS.REQ.ACCOUNT.PING.STATZ"]);
  });

  test("gets a request only through an account's own import of a built-in subject", async () => {
    await using world = new World();
    const to = "$SYS.REQ.ACCOUNT.PING.CONNZ";
    const accounts = {
      SYS: { users: [{ user: "sys", password: "p" }], exports: [{ service: "own" }] },
      A: {
        users: [{ user: "a", password: "p" }],
        imports: [{ service: { account: "SYS", subject: "own" }, to }],
      },
    };
    await world.run("S", kind, { accounts, system_account: "SYS" });
    const comes = (user: string) => world.client("S", { more: { user, pass: "p" } });
    const [admin, client] = [await comes("sys"), await comes("a")];
    const requests = [await collect(admin, "own"), await collect(admin, "$SYS.REQ.ACCOUNT.A.CONNZ")];
    client.publish(to, "", { reply: "in" });
    await client.flush();
    await reaches(admin, admin);
    expect(requests.map(({ count }) => count)).toEqual([1, 0]);
  });
});
