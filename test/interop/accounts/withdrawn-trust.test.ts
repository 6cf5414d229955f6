// In operator mode, a server stops admitting the users of an account that its configuration no longer vouches
// for. Each test runs with a nats-server too.

import { expect, setDefaultTimeout, test } from "bun:test";
import { credsAuthenticator } from "@nats-io/transport-node";
import { describeKind, type JsonObject } from "../../lab/member.ts";
import { type AccountKeys, Operator } from "../../lab/operator.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeWith, useWorld } from "../../lab/topology/sides.ts";
import { collect } from "../../lab/traffic/messages.ts";
import { DEADLINE_MILLIS, rejectionOf, until, within } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

/** More than a server needs to start and admit a client on a busy machine. */
const STARTUP_SECONDS = 10;

for (const kind of ["2.15", "isthmus"] as const) {
  describeWith(`${describeKind(kind)} with a memory resolver`, [kind], () => {
    const world = useWorld("each");

    async function login(operator: Operator, account: AccountKeys) {
      const credentials = new TextEncoder().encode(await operator.credentials(account, "user"));
      const more = { authenticator: credsAuthenticator(credentials), reconnect: false };
      return world.client("server", { more });
    }

    test("closes and refuses the users of an account that a reload removes from resolver_preload", async () => {
      const operator = await Operator.create(world.dir);
      const [removed, kept] = [await operator.account("REMOVED"), await operator.account("KEPT")];
      const server = await world.run("server", kind, operator.config());
      const [closes, stays] = [await login(operator, removed), await login(operator, kept)];
      await server.reload((config) => {
        const { [removed.id]: _, ...rest } = config["resolver_preload"] as JsonObject;
        return { ...config, resolver_preload: rest };
      });
      expect(await rejectionOf(login(operator, removed))).toMatch(/Authorization Violation/i);
      await within("the removed account's client is closed", closes.closed(), DEADLINE_MILLIS);
      await stays.flush();
      await server.reload((config) => ({ ...config, ...operator.config() }));
      await login(operator, removed);
    });

    test("stops a streamed response when the exporter's JWT withdraws the export", async () => {
      const operator = await Operator.create(world.dir);
      const feed = { name: "feed", subject: "feed", type: "service" };
      const exports = [{ ...feed, response_type: "Stream" }];
      const exporter = await operator.renew(await operator.account("B"), { exports });
      const imports = [{ ...feed, account: exporter.id }];
      const importer = await operator.renew(await operator.account("A"), { imports });
      const server = await world.run("server", kind, operator.config());
      const [service, caller] = [await login(operator, exporter), await login(operator, importer)];
      const [requests, responses] = [await collect(service, "feed"), await collect(caller, "inbox")];
      caller.publish("feed", "", { reply: "inbox" });
      await requests.has(1);
      const respond = async (body: string) => {
        requests.messages[0]!.respond(body);
        await service.flush();
        await caller.flush();
      };
      await respond("first");
      await server.reload((config) => config);
      await respond("after a reload");
      await operator.renew(exporter, {});
      await server.reload((config) => ({ ...config, ...operator.config() }));
      await respond("after the withdrawal");
      expect(responses.texts).toEqual(["first", "after a reload"]);
    });

    test("refuses new logins once the operator has expired, and keeps the connected users", async () => {
      const expires = Math.ceil(Date.now() / 1_000) + STARTUP_SECONDS;
      const operator = await Operator.create(world.dir, expires);
      const account = await operator.account("APP");
      await world.run("server", kind, operator.config());
      const connected = await login(operator, account);
      await until("the operator has expired", () => Date.now() > expires * 1_000);
      expect(await rejectionOf(login(operator, account))).toMatch(/Authorization Violation/i);
      await connected.flush();
    });
  });
}
