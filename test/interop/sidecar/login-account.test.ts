// A sidecar whose login belongs to another account of the cluster than its name says, towards a region of
// nats-servers. That region compares nothing, so the cluster's word alone must stop the account.

import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Leafz } from "../../../src/monitoring/api/shapes/leafz.ts";
import type { JsonObject, Kind } from "../../lab/member.ts";
import { monitor, problemsAt } from "../../lab/monitoring/endpoints.ts";
import { Operator } from "../../lab/operator.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

let world: World;
afterEach(() => world?.close());

/** The sidecar connects SHOP with the user of OTHER. */
function withPasswords(kind: Kind, remote: JsonObject): Promise<World> {
  return World.start({
    clusters: [
      { name: "EAST", kind, accounts: ["OTHER"] },
      { name: "WEST", kind: "2.15", accounts: ["SHOP"], gateways: ["east/1"] },
      { name: "east/1", kind: "isthmus", accounts: ["SHOP"], gateways: ["WEST"] },
    ],
    links: [{ from: "east/1", to: "EAST", account: "SHOP", login: "OTHER-user:OTHER-pass", remote }],
  });
}

async function expectRefusal(text: string): Promise<void> {
  await eventually(async () => {
    const problems = await problemsAt(world.member("east/1"));
    expect(problems.find(({ code }) => code === "Account Mismatch")).toMatchObject({
      kind: "account down",
      reason: expect.stringContaining(text),
    });
  }, 20_000);
  const { remotes } = await monitor<Leafz>(world.member("east/1"), "leafz");
  expect(remotes.map(({ state }) => state)).not.toContain("connected");
}

for (const kind of ["2.8", "2.9", "2.10", "2.11", "2.12", "2.14", "2.15"] as const) {
  describeWith(`a sidecar beside nats-server ${kind}`, [kind, "2.15"], () => {
    test("does not connect an account with the password of another one", async () => {
      world = await withPasswords(kind, {});
      await expectRefusal("the login for SHOP belongs to account OTHER of the cluster, not to SHOP");
    });
  });
}

describeWith("a sidecar", ["2.15"], () => {
  test("gives an account of the cluster another name if remote_account says so", async () => {
    world = await withPasswords("2.15", { remote_account: "OTHER" });
    const east = await world.client("EAST", { account: "OTHER" });
    await reaches(east, await world.client("WEST", { account: "SHOP" }));
  });

  test("does not connect an account that is named by a public key with the file of another one", async () => {
    const dir = mkdtempSync(join(tmpdir(), "isthmus-login-"));
    const operator = await Operator.create(dir);
    const [shop, other] = [await operator.account("SHOP"), await operator.account("OTHER")];
    const credentials = await operator.credentialsFile(other, "sidecar");
    world = await World.start({
      clusters: [
        { name: "EAST", kind: "2.15", top: operator.config() },
        { name: "WEST", kind: "2.15", top: operator.config(), gateways: ["east/1"] },
        { name: "east/1", kind: "isthmus", accounts: [shop.id], gateways: ["WEST"] },
      ],
      links: [{ from: "east/1", to: "EAST", account: shop.id, login: "", remote: { credentials } }],
    }).finally(() => rmSync(dir, { recursive: true }));
    await expectRefusal(`${credentials} belongs to account ${other.id} of the cluster, not to ${shop.id}`);
  });
});
