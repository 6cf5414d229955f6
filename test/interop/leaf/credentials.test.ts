// Leaf nodes that sign the nonce: with an nkey configured at the hub, and with credentials of an operator's
// account.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createUser } from "@nats-io/nkeys";
import { credsAuthenticator, type NatsConnection } from "@nats-io/transport-node";
import { leafs } from "../../lab/monitoring/leafz.ts";
import { type AccountKeys, Operator } from "../../lab/operator.ts";
import { guardProcesses } from "../../lab/process.ts";
import { acrossLeafs } from "../../lab/topology/leaf-sides.ts";
import { World } from "../../lab/topology/world.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

let world: World | undefined;
let dir: string;
beforeAll(() => {
  dir = mkdtempSync(join(tmpdir(), "isthmus-creds-"));
});
afterEach(async () => {
  await world?.close();
  world = undefined;
});
afterAll(() => rmSync(dir, { recursive: true, force: true }));

acrossLeafs(
  (pair) => {
    test("an nkey logs in to the account of its user at the hub, and an unknown nkey is rejected", async () => {
      const [known, unknown] = [createUser(), createUser()];
      const seed = (keys: ReturnType<typeof createUser>) => new TextDecoder().decode(keys.getSeed());
      const accounts = {
        RED: { users: [{ nkey: known.getPublicKey() }, { user: "RED-user", password: "RED-pass" }] },
      };
      world = await World.start({
        clusters: [
          { name: "HUB", kind: pair.hub, top: { accounts }, tapped: true },
          { name: "KNOWN", kind: pair.spoke },
          { name: "UNKNOWN", kind: pair.spoke },
        ],
        links: [
          { from: "KNOWN", to: "HUB", remote: { nkey: seed(known) } },
          { from: "UNKNOWN", to: "HUB", remote: { nkey: seed(unknown) } },
        ],
      });
      await world.leafLinked({ from: "KNOWN", to: "HUB" });
      await until("the unknown is refused", () => errorsTo(world!, "UNKNOWN").length > 0);
      expect(errorsTo(world, "UNKNOWN")[0]).toBe("-ERR 'Authorization Violation'");
      expect((await leafs(world.member("HUB"))).map(({ account }) => account)).toEqual(["RED"]);
      await allReach(await world.client("KNOWN"), await world.client("HUB", { account: "RED" }));
    });

    test("only the nkey in the leafnodes block is accepted", async () => {
      const [known, unknown] = [createUser(), createUser()];
      const seed = (keys: ReturnType<typeof createUser>) => new TextDecoder().decode(keys.getSeed());
      world = await World.start({
        clusters: [
          {
            name: "HUB",
            kind: pair.hub,
            accounts: ["RED"],
            leafnodes: { authorization: { nkey: known.getPublicKey(), account: "RED" } },
            tapped: true,
          },
          { name: "KNOWN", kind: pair.spoke },
          { name: "UNKNOWN", kind: pair.spoke },
        ],
        links: [
          { from: "KNOWN", to: "HUB", login: "", remote: { nkey: seed(known) } },
          { from: "UNKNOWN", to: "HUB", login: "", remote: { nkey: seed(unknown) } },
        ],
      });
      await world.leafLinked({ from: "KNOWN", to: "HUB" });
      await until("the unknown is refused", () => errorsTo(world!, "UNKNOWN").length > 0);
      await allReach(await world.client("KNOWN"), await world.client("HUB", { account: "RED" }));
    });
  },
  // 2.9 has no nkeys in remotes and in the leafnodes block.
  ({ hub, spoke }) => hub !== "2.9" && spoke !== "2.9",
);

acrossLeafs((pair) => {
  let operator: Operator;
  let account: AccountKeys;
  const hub = () => ({ name: "HUB", kind: pair.hub, top: operator.config(), tapped: true });
  const spoke = (name: string) => ({ name, kind: pair.spoke });
  const link = (from: string, credentials: string) => ({ from, to: "HUB", remote: { credentials } });
  const hubClient = async (): Promise<NatsConnection> => {
    const credentials = new TextEncoder().encode(await operator.credentials(account, "client"));
    return world!.client("HUB", { more: { authenticator: credsAuthenticator(credentials) } });
  };
  beforeAll(async () => {
    operator = await Operator.create(dir);
    account = await operator.account("ACC");
  });

  test("renewed credentials files are used for the next connection without a reload", async () => {
    const over = Math.floor(Date.now() / 1_000) - 60;
    const credentials = await operator.credentialsFile(account, "renewed", { expires: over });
    world = await World.start({
      clusters: [hub(), { name: "SPOKE", kind: pair.spoke }],
      links: [{ from: "SPOKE", to: "HUB", remote: { credentials } }],
    });
    await until("the old ones are refused", () => errorsTo(world!, "SPOKE").length > 0);
    await operator.credentialsFile(account, "renewed");
    await world.leafLinked({ from: "SPOKE", to: "HUB" });
  });

  test("valid credentials are accepted, and expired ones or those of another operator are rejected", async () => {
    const foreign = await Operator.create(dir);
    const theirs = await foreign.account("STRANGE");
    const expires = Math.floor(Date.now() / 1_000) - 60;
    world = await World.start({
      clusters: [hub(), spoke("GOOD"), spoke("LATE"), spoke("STRANGE")],
      links: [
        link("GOOD", await operator.credentialsFile(account, "good")),
        link("LATE", await operator.credentialsFile(account, "late", { expires })),
        link("STRANGE", await foreign.credentialsFile(theirs, "strange")),
      ],
    });
    await world.leafLinked({ from: "GOOD", to: "HUB" });
    for (const name of ["LATE", "STRANGE"]) {
      await until(`${name} is refused twice`, () => errorsTo(world!, name).length >= 2);
      expect(errorsTo(world, name)[0]).toBe("-ERR 'Authorization Violation'");
      // The spoke gets INFO before the refusal, so it may list the link for a moment.
      await eventually(async () => expect(await leafs(world!.member(name))).toEqual([]));
    }
    expect((await leafs(world.member("HUB"))).map((leaf) => leaf.account)).toEqual([account.id]);
    await allReach(await world.client("GOOD"), await hubClient());
  });

  // The version of the hub makes no difference for the spoke, and this test is slow.
  if (pair.hub === "2.15" || pair.hub === "isthmus")
    test("a leaf node is disconnected when its user expires, and rejected afterwards", async () => {
      world = await World.start({
        clusters: [hub(), { ...spoke("SHORT"), stopped: true }],
        links: [link("SHORT", await operator.credentialsFile(account, "short"))],
      });
      const atHub = await hubClient();
      // Enough seconds for the spoke to start on a busy machine.
      await operator.credentialsFile(account, "short", { expires: Math.floor(Date.now() / 1_000) + 7 });
      await world.member("SHORT").start();
      await world.linked();
      await allReach(await world.client("SHORT"), atHub);
      await until("he is refused afterwards", () => errorsTo(world!, "SHORT").length >= 2);
      expect(errorsTo(world, "SHORT").slice(0, 2)).toEqual([
        "-ERR 'User Authentication Expired'",
        "-ERR 'Authorization Violation'",
      ]);
      await eventually(async () => expect(await leafs(world!.member("SHORT"))).toEqual([]));
    });

  test("a leaf node over the limit of the account is rejected, and the others stay connected", async () => {
    const bounded = await operator.account("BOUNDED", 1);
    world = await World.start({
      clusters: [hub(), spoke("FIRST"), spoke("SECOND")],
      links: [
        link("FIRST", await operator.credentialsFile(bounded, "first")),
        link("SECOND", await operator.credentialsFile(bounded, "second")),
      ],
    });
    const refused = () => ["FIRST", "SECOND"].filter((name) => errorsTo(world!, name).length > 0);
    await until("one is refused", () => refused().length > 0);
    expect(errorsTo(world, refused()[0]!)[0]).toBe("-ERR 'maximum account active connections exceeded'");
    expect(refused().length).toBe(1);
    await eventually(async () => expect(await leafs(world!.member("HUB"))).not.toBeEmpty());
    expect((await leafs(world.member("HUB"))).length).toBe(1);
  });
});

function errorsTo(refusing: World, spoke: string): string[] {
  const said = refusing.tap("HUB").frames("back", spoke);
  return said.filter(({ verb }) => verb === "-ERR").map(({ line }) => line);
}
