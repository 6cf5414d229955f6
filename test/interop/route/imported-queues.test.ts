// A queue group in an account that imports a stream, with members at different servers of a cluster. The
// cluster of two nats-servers proves the expected values.

import { expect, setDefaultTimeout, test } from "bun:test";
import type { JsonObject } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { accountsOf } from "../../lab/topology/description.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { collect, haveTogether, publishNumbers, reaches } from "../../lab/traffic/messages.ts";
import { rejectionOf, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const COUNT = 40;

const { A, B } = accountsOf(["A", "B"]) as Readonly<Record<string, JsonObject>>;

const ACCOUNTS = {
  A: { ...A, exports: [{ stream: ">" }] },
  B: { ...B, imports: [{ stream: { account: "A", subject: ">" } }] },
};

describeWith("a queue group in an importing account", ["isthmus", "2.15"], () => {
  test.each([
    ["2.15", "2.15"],
    ["2.15", "isthmus"],
    ["isthmus", "2.15"],
    ["isthmus", "isthmus"],
  ] as const)("prefers a client of %s to a leaf node of %s", async (first, second) => {
    await using world = await World.up({
      clusters: [
        { name: "hub", kind: [first, second], top: { accounts: ACCOUNTS } },
        { name: "edge", kind: "2.15" },
      ],
      links: [{ from: "edge", to: "hub", only: () => 1, account: "$G", login: "B-user:B-pass" }],
    });
    const publisher = await world.client("hub", { account: "A" });
    const [local, edge] = [await world.client("hub", { account: "B" }), await world.client("edge")];
    const [near, far] = [await collect(local, "job", "crew"), await collect(edge, "job", "crew")];
    await reaches(publisher, edge);
    await publishNumbers(publisher, "job", COUNT);
    await haveTogether([near, far], COUNT);
    expect([near.count, far.count]).toEqual([COUNT, 0]);

    near.unsubscribe();
    await local.flush();
    await publishNumbers(publisher, "job", COUNT);
    await far.has(COUNT);

    await world.member("edge").kill();
    await until("the leaf node's interest is withdrawn", async () =>
      /no responders/i.test(await rejectionOf(publisher.request("job"))),
    );
  });

  test.each([
    ["2.15", "2.15"],
    ["2.15", "isthmus"],
    ["isthmus", "isthmus"],
  ] as const)("gets its own cluster's messages via %s, behind a leaf node of %s", async (first, second) => {
    const edgeAccounts = accountsOf(["A", "B"]);
    await using world = await World.up({
      clusters: [
        { name: "hub", kind: [first, second], top: { accounts: ACCOUNTS } },
        { name: "edge", kind: "2.15", top: { accounts: edgeAccounts, cluster: { name: "edge" } } },
      ],
      links: [
        { from: "edge", to: "hub", only: () => 0, account: "A", login: "A-user:A-pass" },
        { from: "edge", to: "hub", only: () => 1, account: "B", login: "B-user:B-pass" },
      ],
    });
    const publisher = await world.client("edge", { account: "A" });
    const worker = await world.client("edge", { account: "B" });
    const jobs = await collect(worker, "job", "crew");
    await reaches(publisher, worker);
    await publishNumbers(publisher, "job", COUNT);
    await jobs.has(COUNT);
  });
});
