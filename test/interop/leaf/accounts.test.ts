// The account of a leaf node connection at each end. There are several accounts on one hub, different names
// at both ends, and users that only leaf nodes may use.

import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { leafs, leafsTo } from "../../lab/monitoring/leafz.ts";
import { guardProcesses } from "../../lab/process.ts";
import type { Frame } from "../../lab/raw/gateway-frames.ts";
import { acrossLeafs, mixed, newest } from "../../lab/topology/leaf-sides.ts";
import { World } from "../../lab/topology/world.ts";
import { allReach, collect, reaches, unique } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

let world: World | undefined;
afterEach(async () => {
  await world?.close();
  world = undefined;
});

acrossLeafs((pair) => {
  test("64 accounts over one hub: each has its own connection, and receives no messages of the others", async () => {
    const accounts = Array.from({ length: 64 }, (_, i) => `ACC${i}`);
    const links = accounts.map((account) => ({ from: "SPOKE", to: "HUB", account }));
    world = await World.up({
      clusters: [
        { name: "HUB", kind: pair.hub, accounts },
        { name: "SPOKE", kind: pair.spoke, accounts },
      ],
      links,
    });
    const at = (place: string) => Promise.all(accounts.map((account) => world!.client(place, { account })));
    const [hub, spoke] = [await at("HUB"), await at("SPOKE")];
    const subject = unique("same");
    const collectors = await Promise.all([...hub, ...spoke].map((client) => collect(client, subject)));
    await Promise.all(accounts.map((_, i) => allReach(hub[i]!, spoke[i]!)));
    for (const [i, account] of accounts.entries()) {
      hub[i]!.publish(subject, `${account} hub`);
      spoke[i]!.publish(subject, `${account} spoke`);
    }
    await Promise.all(accounts.map((_, i) => allReach(hub[i]!, spoke[i]!)));
    for (const [i, { texts }] of collectors.entries()) {
      const account = accounts[i % accounts.length]!;
      expect(texts.sort()).toEqual([`${account} hub`, `${account} spoke`]);
    }
    for (const member of world.members()) {
      const bound = (await leafs(member)).map(({ account }) => account);
      expect(bound.sort()).toEqual([...accounts].sort());
    }
  });
});

acrossLeafs((pair) => {
  test("accounts may have other names at the hub, and two accounts of a spoke stay separate", async () => {
    world = await World.up({
      clusters: [
        { name: "HUB", kind: pair.hub, accounts: ["RED", "BLUE"] },
        { name: "SPOKE", kind: pair.spoke, accounts: ["ONE", "TWO"] },
      ],
      links: [
        { from: "SPOKE", to: "HUB", account: "ONE", login: "BLUE-user:BLUE-pass" },
        { from: "SPOKE", to: "HUB", account: "TWO", login: "RED-user:RED-pass" },
      ],
    });
    await pairsUp(world, [
      ["ONE", "BLUE"],
      ["TWO", "RED"],
    ]);
  });

  test("users of the leafnodes block are in their accounts, and users of clients are rejected", async () => {
    const users = [
      { user: "edge1", password: "p1", account: "RED" },
      { user: "edge2", password: "p2", account: "BLUE" },
    ];
    world = await World.start({
      clusters: [
        {
          name: "HUB",
          kind: pair.hub,
          accounts: ["RED", "BLUE"],
          leafnodes: { authorization: { users } },
          tapped: true,
        },
        { name: "SPOKE", kind: pair.spoke, accounts: ["ONE", "TWO"] },
        { name: "CLIENT", kind: pair.spoke },
      ],
      links: [
        { from: "CLIENT", to: "HUB", login: "RED-user:RED-pass" },
        { from: "SPOKE", to: "HUB", account: "ONE", login: "edge1:p1" },
        { from: "SPOKE", to: "HUB", account: "TWO", login: "edge2:p2" },
      ],
    });
    await pairsUp(world, [
      ["ONE", "RED"],
      ["TWO", "BLUE"],
    ]);
    await until("a client's user is refused", () => refusals(world!, "CLIENT").length > 0);
  });

  test("a single user for all leaf nodes is in the account of the leafnodes block", async () => {
    const authorization = { user: "leaf", password: "s3cret", account: "RED" };
    world = await World.up({
      clusters: [
        { name: "HUB", kind: pair.hub, accounts: ["RED", "BLUE"], leafnodes: { authorization } },
        { name: "SPOKE", kind: pair.spoke },
      ],
      links: [{ from: "SPOKE", to: "HUB", login: "leaf:s3cret" }],
    });
    await pairsUp(world, [[undefined, "RED"]]);
  });
}, mixed);

acrossLeafs(
  (pair) => {
    test("a leaf node with wrong or missing credentials is rejected, and retries after a second", async () => {
      world = await World.start({
        clusters: [
          {
            name: "HUB",
            kind: pair.hub,
            leafnodes: { authorization: { user: "leaf", password: "s3cret" } },
            tapped: true,
          },
          ...["WRONG", "UNKNOWN", "NONE"].map((name) => ({ name, kind: pair.spoke })),
        ],
        links: [
          { from: "WRONG", to: "HUB", login: "leaf:wrong" },
          { from: "UNKNOWN", to: "HUB", login: "nobody:s3cret" },
          { from: "NONE", to: "HUB" },
        ],
      });
      await Promise.all(["WRONG", "UNKNOWN", "NONE"].map((name) => refusedTwice(world!, name)));
    });

    test("a rejected remote does not affect the other remotes of the same server", async () => {
      world = await World.start({
        clusters: [
          { name: "HUB", kind: pair.hub, accounts: ["RED", "BLUE"], tapped: true },
          { name: "SPOKE", kind: pair.spoke, accounts: ["RED", "BLUE"] },
        ],
        links: [
          { from: "SPOKE", to: "HUB", account: "RED" },
          { from: "SPOKE", to: "HUB", account: "BLUE", login: "BLUE-user:wrong" },
        ],
      });
      await world.leafLinked({ from: "SPOKE", to: "HUB", account: "RED" });
      await until("the other is refused twice", () => refusals(world!).length >= 2);
      await pairsUp(world, [["RED", "RED"]]);
      expect((await leafs(world.member("HUB"))).map(({ account }) => account)).toEqual(["RED"]);
    });
  },
  (pair) => newest(pair) && mixed(pair),
);

acrossLeafs(
  (pair) => {
    test("without users, leaf nodes are in the account of the leafnodes block", async () => {
      world = await World.up({
        clusters: [
          {
            name: "HUB",
            kind: pair.hub,
            leafnodes: { authorization: { account: "RED" } },
            top: { accounts: { RED: {} } },
          },
          { name: "SPOKE", kind: pair.spoke },
          { name: "OTHER", kind: pair.spoke },
        ],
        links: [
          { from: "SPOKE", to: "HUB" },
          { from: "OTHER", to: "HUB" },
        ],
      });
      for (const { account } of await leafs(world.member("HUB"))) expect(account).toBe("RED");
      const [one, other] = [await world.client("SPOKE"), await world.client("OTHER")];
      await allReach(one, other);
    });

    test("a leaf node without credentials uses no_auth_user, like clients", async () => {
      world = await World.up({
        clusters: [
          { name: "HUB", kind: pair.hub, accounts: ["RED", "BLUE"], top: { no_auth_user: "BLUE-user" } },
          { name: "SPOKE", kind: pair.spoke },
        ],
        links: [{ from: "SPOKE", to: "HUB", login: "" }],
      });
      await pairsUp(world, [[undefined, "BLUE"]]);
    });
  },
  // Without users, nats-server 2.10 and 2.9 ignore the account of the block.
  ({ hub }) => hub === "isthmus" || hub === "2.15",
);

/** Waits until a spoke was refused twice, with the normal delay, and checks that it is not connected. */
async function refusedTwice(refusing: World, name: string): Promise<void> {
  await until("the spoke is refused twice", () => refusals(refusing, name).length >= 2);
  const [first, second] = refusing.tap("HUB").connections.filter(({ dialer }) => dialer === name);
  expect(second!.openedAt - first!.openedAt).toBeGreaterThan(500);
  // The spoke gets INFO before the refusal, so it may list the link for a moment.
  await eventually(async () => expect(await leafs(refusing.member(name))).toEqual([]));
  expect(await leafsTo(refusing.member("HUB"), [refusing.member(name)])).toEqual([]);
}

function refusals(refusing: World, spoke = "SPOKE"): Frame[] {
  const said = refusing.tap("HUB").frames("back", spoke);
  return said.filter(({ line }) => line === "-ERR 'Authorization Violation'");
}

/** Checks that exactly these pairs of accounts at the spoke and the hub are connected. */
async function pairsUp(
  joined: World,
  pairs: readonly (readonly [string | undefined, string])[],
): Promise<void> {
  const client = (place: string, account: string | undefined) =>
    joined.client(place, account === undefined ? {} : { account });
  const subject = unique("bound");
  const spokes = await Promise.all(pairs.map(([account]) => client("SPOKE", account)));
  const hubs = await Promise.all(pairs.map(([, account]) => client("HUB", account)));
  const heardAt = await Promise.all([...spokes, ...hubs].map((each) => collect(each, subject)));
  for (const i of pairs.keys()) await allReach(spokes[i]!, hubs[i]!);
  for (const [i, spoke] of spokes.entries()) spoke.publish(subject, `pair ${i} up`);
  for (const [i, hub] of hubs.entries()) hub.publish(subject, `pair ${i} down`);
  for (const i of pairs.keys()) {
    await reaches(spokes[i]!, hubs[i]!);
    await reaches(hubs[i]!, spokes[i]!);
  }
  for (const [k, { texts }] of heardAt.entries()) {
    const i = k % pairs.length;
    expect(texts.sort()).toEqual([`pair ${i} down`, `pair ${i} up`]);
  }
}
