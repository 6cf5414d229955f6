// A subscribe deny list also applies to the stored subject of a consumer's message, which travels on another
// subject. Every test also runs with a nats-server, which proves the expected values. Source: rewrites.md §5.

import { expect, setDefaultTimeout, test } from "bun:test";
import { jetstreamManager } from "@nats-io/jetstream";
import { describeKind } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { loginOf } from "../../lab/topology/description.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { allReach, collect } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const user = (name: string, more: object = {}) => ({
  user: loginOf(name).user,
  password: loginOf(name).pass,
  ...more,
});

const READER = user("reader", { permissions: { subscribe: { deny: ["orders.secret", "other workers"] } } });

for (const kind of ["2.15", "isthmus"] as const) {
  describeWith(`a client of ${describeKind(kind)} that is denied a subject`, [kind, "2.15"], () => {
    test.each([
      ["does not get it from a consumer after it has subscribed to a wider one", "orders.*", undefined],
      ["does not get it in a queue group either", "orders.*", "workers"],
      ["gets it from a consumer if no wildcard or queue subscription overlaps a denial", "other", undefined],
    ])("%s", async (_, subscribed, queue) => {
      await using world = await World.up({
        clusters: [
          { name: "hub", kind, top: { accounts: { A: { users: [user("A"), READER] } } } },
          { name: "edge", kind: "2.15", jetstream: true },
        ],
        links: [{ from: "edge", to: "hub", account: "$G", login: "A-user:A-pass" }],
      });
      const edge = await world.client("edge");
      const manager = await jetstreamManager(edge);
      await manager.streams.add({ name: "ORDERS", subjects: ["orders.*"] });
      for (const subject of ["orders.secret", "orders.public"]) await edge.request(subject);
      const reader = await world.client("hub", { account: "reader" });
      await collect(reader, subscribed);
      const delivered = await collect(reader, "delivery", queue);
      await allReach(edge, reader);
      await manager.consumers.add("ORDERS", {
        deliver_subject: "delivery",
        ack_policy: "none",
        ...(queue && { deliver_group: queue }),
      });
      const subjects = () => delivered.messages.map(({ subject }) => subject);
      await until("the last message arrives", () => subjects().includes("orders.public"));
      expect(subjects().includes("orders.secret")).toBe(subscribed === "other");
    });
  });
}
