// Any box answers for its cluster. test/router/known-servers covers the rules in virtual time.

import { afterAll, expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import type { JsonObject, Member } from "../../lab/member.ts";
import { commandAt, expectProblem } from "../../lab/monitoring/commands.ts";
import { loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeWith, useWorld } from "../../lab/topology/sides.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(120_000);
guardProcesses();

const world = useWorld("all");
const WAIT_MILLIS = 40_000;
const accountsWith = (name: string) => ({ [name]: { users: [{ user: "app", password: "right" }] } });

function shows(box: Member, screen: RegExp): Promise<void> {
  return eventually(async () => expect((await commandAt(box, "status")).out).toMatch(screen), WAIT_MILLIS);
}

describeWith("two boxes beside a region of nats-server", ["isthmus", "2.15"], () => {
  afterAll(() => world.close());

  test("show each other's problems and different settings, and claim nothing about a nats-server", async () => {
    const [west, routes] = [loopback(), [loopback(), loopback()]];
    const keysOf = (listen: string, account: string) => ({
      accounts: accountsWith(account),
      cluster: { name: "east", listen, routes: routes.map((each) => `nats://${each}`) },
      gateway: { name: "east", listen: loopback(), gateways: [{ name: "west", urls: [`nats://${west}`] }] },
    });
    const startBox = (name: string, listen: string, account: string): Promise<Member> =>
      world.run(name, "isthmus", { admin: join(world.dir, `${name}.sock`), ...keysOf(listen, account) });
    const remote = await world.run("west-1", "2.15", {
      accounts: accountsWith("APP"),
      gateway: { name: "west", listen: west },
    });
    const [one, two] = [await startBox("gw-1", routes[0]!, "App"), await startBox("gw-2", routes[1]!, "APP")];

    await shows(two, /^account name differs in east: App\n {2}at gw-1: it is "App" here, but "APP" in west/m);
    await eventually(async () => {
      const { reason } = await expectProblem(two, "settings differ");
      expect(reason).toBe("the accounts of gw-1 differ from those of gw-2");
    }, WAIT_MILLIS);
    const refusal = await commandAt(two, "drain");
    expect([refusal.code, refusal.err]).toEqual([1, expect.stringContaining('"gw-1"')]);

    await one.edit((config) => ({ ...config, accounts: accountsWith("APP") }));
    expect((await commandAt(one, "reload")).code).toBe(0);
    await shows(two, /^no problems, as[\s\S]*^gw-1 +up +\S+ +0 +0 +west .*\ngw-2 +up +\S+ +0 +0 +west /m);

    // The mistake can also be repaired in the other region.
    const renamed = (config: JsonObject) => ({ ...config, accounts: accountsWith("app") });
    for (const box of [one, two]) await box.reload(renamed);
    await shows(two, /^account name differs in east.*: app\n {2}at gw-1, gw-2: /m);
    await remote.reload(renamed);
    await shows(two, /^no problems/);

    await world.run("nats-3", "2.15", keysOf(loopback(), "app"));
    await shows(two, /^no known problems[\s\S]*^nats-3 +unknown /m);
  });
});
