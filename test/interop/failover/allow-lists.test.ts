// A yield under an allow list, between sidecars that compare their accounts. The subscriptions are wider
// than the list, so the regions know only their parts, and each response needs its tag.

import { afterAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { credsAuthenticator, type NatsConnection } from "@nats-io/transport-node";
import { isthmus } from "../../lab/admin.ts";
import type { JsonObject } from "../../lab/member.ts";
import { Operator } from "../../lab/operator.ts";
import { guardProcesses } from "../../lab/process.ts";
import { regionAt } from "../../lab/scenarios/pair/pair.ts";
import { socketOf, withGateways } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { Flow } from "../../lab/traffic/flow.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(120_000);
guardProcesses();

const SIDECARS = ["east/1", "east/2", "west/1"];
const KINDS = ["messages", "queue group", "requests"] as const;
const WITHIN_MILLIS = 30_000;

let dir: string;
let world: World | undefined;

/** Returns a client of each cluster. */
async function start(): Promise<[east: NatsConnection, west: NatsConnection]> {
  dir = mkdtempSync(join(tmpdir(), "isthmus-lists-"));
  const operator = await Operator.create(dir);
  const account = await operator.account("SHOP");
  const remote = { credentials: await operator.credentialsFile(account, "sidecar") };
  // Member writes the file as JSON, which omits a key without a value.
  const top = { accounts: ["SHOP"], system_account: undefined } as unknown as JsonObject;
  const gateways = ["east", "west"];
  world = await World.start({
    clusters: [
      ...["EAST", "WEST"].map((name) => ({ name, kind: "2.15" as const, top: operator.config() })),
      ...SIDECARS.map((name) => ({
        name,
        kind: "isthmus" as const,
        gateways,
        top: { ...top, admin: socketOf(name) },
        stopped: true,
      })),
    ],
    links: SIDECARS.map((from) => {
      const to = from.startsWith("east") ? "EAST" : "WEST";
      return { from, to, account: "SHOP", login: "", remote };
    }),
  });
  const accounts = { SHOP: { allow: ["public.>"] } };
  for (const name of SIDECARS) {
    const isOwn = (entry: JsonObject): boolean => String(entry["name"]).startsWith(name.split("/")[0]!);
    const listed = withGateways((all) => all.map((each) => (isOwn(each) ? each : { ...each, accounts })));
    await world.member(name).reconfigured(listed);
  }
  const more = { authenticator: credsAuthenticator(Buffer.from(await operator.credentials(account, "a"))) };
  return [await world.client("EAST", { more }), await world.client("WEST", { more })];
}

/** The client, but it subscribes to `*.a` in place of `public.a`. */
function widened(client: NatsConnection): NatsConnection {
  const subscribe: NatsConnection["subscribe"] = (subject, options) =>
    client.subscribe(subject.replace("public", "*"), options);
  return { subscribe } as NatsConnection;
}

describeWith("a pair under an allow list", ["2.15"], () => {
  afterAll(async () => {
    for (const name of SIDECARS) await world?.member(name).kill();
    await world?.close();
    rmSync(dir, { recursive: true });
  });

  test("keeps forwarding after a yield, and duplicates no message, queue message or response", async () => {
    const clients = await start();
    const activeServer = async () => {
      const { active, servers } = await regionAt(world!.member("east/1"));
      return active !== "" && servers.some(({ role }) => role === "standby") && active;
    };
    const admin = socketOf(await until("east has a standby", activeServer, WITHIN_MILLIS));
    const flows = clients.flatMap((from, at) =>
      KINDS.map(
        (kind, i) => new Flow(from, [widened(clients[1 - at]!)], { kind, subject: `public.${at}x${i}` }),
      ),
    );
    const allFlow = () => Promise.all(flows.map((flow) => flow.flows(20, WITHIN_MILLIS)));
    try {
      for (const flow of flows) flow.start();
      await allFlow();
      const yields = async () => (await isthmus("yield", "--admin", admin)).code === 0;
      await until("east yields", yields, WITHIN_MILLIS);
      await allFlow();
      for (const each of await Promise.all(flows.map((flow) => flow.stop(WITHIN_MILLIS))))
        expect(each).toMatchObject({ duplicated: 0 });
    } finally {
      for (const flow of flows) flow.stopPublishing();
    }
  });
});
