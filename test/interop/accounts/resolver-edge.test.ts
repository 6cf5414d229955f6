// An edge server with a cache resolver, behind a box that does not know an account yet. The edge waits for as
// many responses as it knows servers, and it knows them from their statistics.

import { expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { credsAuthenticator } from "@nats-io/transport-node";
import { describeKind } from "../../lab/member.ts";
import { asked, idOf } from "../../lab/monitoring/system.ts";
import { Operator } from "../../lab/operator.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeWith, useWorld } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

for (const kind of ["isthmus", "2.15"] as const) {
  describeWith(`an edge server behind ${describeKind(kind)}`, [kind, "2.15"], () => {
    const { dir } = useWorld("all");

    test("knows all servers, and finds an account that only the other region has", async () => {
      const operator = await Operator.create(dir);
      const red = await operator.account("RED");
      const keptIn = (name: string, type = "full") => operator.keptIn(join(dir, name), { type });
      const { system } = operator;
      const credentials = await operator.credentialsFile(system, "edge");
      const preload = { resolver_preload: operator.config()["resolver_preload"]! };
      await using world = await World.up({
        clusters: [
          { name: "west", kind: "2.15", gateways: ["box"], top: { ...keptIn("west"), ...preload } },
          { name: "box", kind, gateways: ["west"], top: keptIn("box") },
          { name: "edge", kind: "2.15", top: keptIn("edge", "cache") },
        ],
        links: [{ from: "edge", to: "box", account: system.id, remote: { credentials } }],
      });
      const login = async (account: typeof red) => {
        const authenticator = credsAuthenticator(Buffer.from(await operator.credentials(account, "user")));
        return world.client("edge", { more: { authenticator, reconnect: false } });
      };
      const admin = await login(system);
      const statsz = `$SYS.REQ.SERVER.${await idOf(world, "edge")}.STATSZ`;
      await eventually(async () =>
        expect(await asked(admin, statsz)).toMatchObject({ statsz: { active_servers: 3 } }),
      );
      await (await login(red)).flush();
    });
  });
}
