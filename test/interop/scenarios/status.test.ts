// Faults of region west, one after the other. `isthmus status` in east must name each within a minute, on one
// screen and with a remedy, and must find no problem after the repair.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { isthmusOnTerminal } from "../../lab/admin.ts";
import { freeze, kill, type Repair } from "../../lab/faults/faults.ts";
import type { JsonObject } from "../../lab/member.ts";
import { HEALTHY } from "../../lab/monitoring/commands.ts";
import { guardProcesses } from "../../lab/process.ts";
import { descriptionOf, SMALLEST, socketOf, withGateways, withLogin } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { Flow } from "../../lab/traffic/flow.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(180_000);
guardProcesses();

const WEST = ["west/1", "west/2"];
const account = "APP";

let world: World;

type Change = (config: JsonObject) => JsonObject;

/** Reloads these servers with a change; the repair reloads them without it. */
async function reloaded(names: readonly string[], change: Change): Promise<Repair> {
  const before = names.map((name) => [world.member(name), world.member(name).config] as const);
  for (const [server] of before) await server.reload(change, 30_000);
  return async () => {
    for (const [server, config] of before) await server.reload(() => config, 30_000);
  };
}

/** The same with a restart. */
async function restarted(name: string, change: Change): Promise<Repair> {
  const server = world.member(name);
  const { config } = server;
  const restart = (to: Change) => server.stop().then(() => server.reconfigured(to));
  await restart(change);
  return () => restart(() => config);
}

/** Sends messages of this size from one cluster to the other, until the repair. */
async function withTraffic(from: string, to: string, bytes: number, repair: Repair): Promise<Repair> {
  const [publisher, subscriber] = [
    await world.client(from, { account }),
    await world.client(to, { account }),
  ];
  const options = { batch: 4, everyMillis: 20, body: (n: number) => `${n}`.padEnd(bytes) };
  const flow = new Flow(publisher, [subscriber], options).start();
  return async () => {
    flow.stopPublishing();
    await world.closeClients();
    await repair();
  };
}

const FAULTS: readonly (readonly [title: string, named: RegExp, begin: () => Repair | Promise<Repair>])[] = [
  [
    "its cluster is dead",
    /^account down in west .*: APP, BILLING\n.*west\/\d.* says?: /m,
    () => kill(world.member("WEST")),
  ],
  ["its standby is dead", /^notice: no standby.*: west$/m, async () => kill(world.member(await standby()))],
  [
    "its standby is frozen",
    /^notice: no standby.*: west$/m,
    async () => freeze(world.member(await standby())),
  ],
  [
    "both its sidecars are dead",
    /^region down .*: west$/m,
    async () => {
      const repairs = await Promise.all(WEST.map((name) => kill(world.member(name))));
      return () => Promise.all(repairs.map((repair) => repair()));
    },
  ],
  [
    "one account has a wrong password",
    /^account down in west .*: BILLING\n.*\n?.*Authorization/m,
    () => reloaded(WEST, withLogin("BILLING", { user: "BILLING-user", password: "wrong" })),
  ],
  [
    "a reload was refused",
    /^reload failed.*: west.*\n {2}west\/2 says: /m,
    () => reloaded(["west/2"], (config) => ({ ...config, no_such_key: 1 })),
  ],
  [
    "its standby demands a password that east does not have",
    /^notice: server down .*: west\/\d\n.*\n?.*Authorization/m,
    async () =>
      restarted(await standby(), (config) => {
        const authorization = { user: "gateway", password: "new" };
        return { ...config, gateway: { ...(config["gateway"] as JsonObject), authorization } };
      }),
  ],
  [
    "its cluster refuses the subscriptions of east",
    /^subscription refused in west.*: APP$/m,
    async () => {
      const repair = await restarted("WEST", (config) => ({ ...config, max_subscriptions: 20 }));
      const client = await world.client("EAST", { account });
      for (let at = 0; at < 40; at++) client.subscribe(`orders.${at}`);
      return () => world.closeClients().then(repair);
    },
  ],
  [
    "its link is slower than messages come",
    /^link too slow.*: east\/\d\n {2}west\/\d says: /m,
    async () => {
      const link = {
        max_rate: "64KB",
        compression: "off",
        traffic_classes: [{ name: "all", max_age: "1s" }],
      };
      const capped = withGateways((entries) =>
        entries.map((each) => (each["name"] === "east" ? { ...each, link } : each)),
      );
      return withTraffic("WEST", "EAST", 2_000, await reloaded(WEST, capped));
    },
  ],
  [
    "one of its sidecars has a rule that the other lacks",
    /^notice: settings differ.*: rules\n.*the rules of west\/1 differ from those of\s+west\/2/m,
    async () => {
      const narrowed = withGateways((entries) =>
        entries.map((each) => (each["name"] === "east" ? { ...each, accounts: { APP: {} } } : each)),
      );
      return reloaded([await standby()], narrowed);
    },
  ],
  [
    "its sidecars misspell an account",
    /^account down in west.*: Billing$[\s\S]*login of its own account[\s\S]*^account name differs in west.*: Billing$/m,
    () => reloaded(WEST, (config) => JSON.parse(JSON.stringify(config).replaceAll('"BILLING"', '"Billing"'))),
  ],
  // Last, because it is listed for a minute after its end.
  [
    "its cluster takes smaller messages than east's",
    /^message too large in west.*: APP$/m,
    async () =>
      withTraffic(
        "EAST",
        "WEST",
        2_000,
        await restarted("WEST", (config) => ({ ...config, max_payload: 1_024 })),
      ),
  ],
];

async function standby(): Promise<string> {
  return /^west .* west\/1 /m.test(await shown(HEALTHY, 0)) ? "west/2" : "west/1";
}

function shown(pattern: RegExp, code: number): Promise<string> {
  return eventually(async () => {
    await Bun.sleep(500);
    const told = await isthmusOnTerminal("status", "--admin", socketOf("east/2"));
    expect(told.out).toMatch(pattern);
    expect(told.code, told.out).toBe(code);
    return told.out;
  }, 60_000);
}

describeWith("isthmus status in east says of west that", ["isthmus", "2.15"], () => {
  beforeAll(async () => {
    world = await World.start(descriptionOf({ ...SMALLEST, west: WEST, accounts: [account, "BILLING"] }));
  });
  afterAll(() => world?.close());

  for (const [title, named, begin] of FAULTS) {
    test(title, async () => {
      await shown(HEALTHY, 0);
      const repair = await begin();
      try {
        const screen = await shown(named, named.source.startsWith("^notice") ? 0 : 1);
        expect(screen).toContain("\n  remedy: ");
        expect(screen.split("\n").length).toBeLessThanOrEqual(24);
      } finally {
        await repair();
      }
    });
  }
});
