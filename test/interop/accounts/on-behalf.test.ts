// A requester cannot make somebody else call JetStream by choosing a reply subject that is an imported name
// for the JetStream API. Every test also runs with a nats-server, which proves the expected values. Source:
// rewrites.md §6.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { describeKind } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { loginOf } from "../../lab/topology/description.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { allReach, collect, reaches } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const user = (name: string, more: object = {}) => ({
  user: loginOf(name).user,
  password: loginOf(name).pass,
  ...more,
});

const ACCOUNTS = {
  PAY: { users: [user("PAY")], exports: [{ service: "$JS.pay.API.>" }] },
  APP: {
    users: [user("APP"), user("responder", { permissions: { allow_responses: true } })],
    imports: [{ service: { account: "PAY", subject: "$JS.pay.API.>" }, to: "alias.>" }],
  },
};

for (const kind of ["isthmus", "2.15"] as const) {
  describeWith(`${describeKind(kind)} with an imported name for the JetStream API`, [kind, "2.15"], () => {
    let world: World;
    beforeAll(async () => {
      world = await World.up({
        clusters: [
          { name: "hub", kind, top: { accounts: ACCOUNTS } },
          { name: "edge", kind: "2.15", accounts: ["APP"] },
        ],
        links: [{ from: "edge", to: "hub", account: "APP", login: "APP-user:APP-pass" }],
      });
    });
    afterAll(() => world?.close());

    /** Returns a function that sends a last call from the hub, and returns the subjects of all calls. */
    async function watchCalls(): Promise<() => Promise<string[]>> {
      const calls = await collect(await world.client("hub", { account: "PAY" }), "$JS.>");
      const subjects = () => calls.messages.map(({ subject }) => subject);
      return async () => {
        (await world.client("hub", { account: "APP" })).publish("alias.END");
        await until("the last call arrives", () => subjects().includes("$JS.pay.API.END"));
        return subjects().slice(0, -1);
      };
    }

    test("a response that only allow_responses permits does not reach the API", async () => {
      const calls = await watchCalls();
      const responder = await world.client("hub", { account: "responder" });
      const requests = await collect(responder, "service");
      const requester = await world.client("hub", { account: "APP" });
      const responses = await collect(requester, "alias.PURGE");
      requester.publish("service", "", { reply: "alias.PURGE" });
      await requests.has(1);
      requests.messages[0]!.respond();
      await responses.has(1);
      expect(await calls()).toEqual([]);
    });

    test("a leaf node's message reaches the API only if it is a request", async () => {
      const calls = await watchCalls();
      const [edge, hub] = await world.clients(["edge", "hub"], { account: "APP" });
      await allReach(edge!, hub!);
      edge!.publish("alias.PURGE");
      edge!.publish("alias.INFO", "", { reply: "inbox" });
      await reaches(edge!, hub!);
      expect(await calls()).toEqual(["$JS.pay.API.INFO"]);
    });
  });
}
