// One account overloads the route between two boxes, while another account sends requests across it.

import { join } from "node:path";
import { credsAuthenticator } from "@nats-io/transport-node";
import { LinkTap } from "../../test/lab/faults/link-tap.ts";
import { type AccountKeys, Operator } from "../../test/lab/operator.ts";
import { freePorts, loopback } from "../../test/lab/ports.ts";
import { accountsOf } from "../../test/lab/topology/description.ts";
import { World } from "../../test/lab/topology/world.ts";
import { allReach, collect, reaches, serve } from "../../test/lab/traffic/messages.ts";
import { until, within } from "../../test/lab/wait.ts";
import { type System, start } from "../lib/systems.ts";
import { Worker } from "../lib/worker.ts";
import { type Case, callDuring, type Figure, millisFigure } from "./case.ts";
import type { TenantOrder } from "./tenant-process.ts";

const FLOOD_MILLIS = 3_000;
const SUBSCRIPTIONS = 1_000;
const BURST = { count: 3_000, bytes: 10_000 };
const SLOW_ROUTE = { delayMillis: 1, bytesPerSecond: 2_500_000 };
const WAIT_MILLIS_MAX = 120_000;

export const ROUTE_CASES: readonly Case[] = [
  {
    name: "route: a flood for 1,000 subscriptions, on another route",
    measure: (system) => flood(system, false),
  },
  {
    name: "route: a flood for 1,000 subscriptions, on the same route",
    measure: (system) => flood(system, true),
  },
  { name: "route: a burst of 30 MB at 20 Mbit/s", measure: burst },
];

/** The receiving server's processor is the bottleneck, because it delivers each message 1,000 times. In a
 *  default pool, two accounts share a route with a chance of one in three, so each case fixes the outcome. */
async function flood(system: System, isShared: boolean): Promise<Figure[]> {
  await using world = new World();
  const operator = await Operator.create(world.dir);
  const [tenant, other] = [await operator.account("TENANT"), await operator.account("OTHER")];
  const ports = [freePorts(), freePorts()] as const;
  const routes = ports.map(({ route }) => `nats-route://${loopback(route)}`);
  const pool = isShared ? { pool_size: 1 } : { accounts: [tenant.id] };
  for (const [side, own] of ports.entries()) {
    const resolver = { type: "full", dir: join(world.dir, `accounts${side}`) };
    const cluster = { name: "C", listen: loopback(own.route), routes, ...pool };
    await start(world, `BOX${side}`, system, { ...operator.config(), resolver, cluster }, own);
  }
  const clientOf = async (account: AccountKeys, server: string) => {
    const authenticator = credsAuthenticator(Buffer.from(await operator.credentials(account, "user")));
    return await world.client(server, { more: { authenticator } });
  };
  const [client, service] = [await clientOf(other, "BOX0"), await clientOf(other, "BOX1")];
  const administrator = await clientOf(operator.system, "BOX0");
  await serve(service, "service");
  await allReach(client, service);
  // The kernel enlarges the buffers of a connection that has been busy, and nothing can overtake their bytes.
  const bulk = service.subscribe("bulk", { callback: () => {} });
  await reaches(client, service);
  // All of it at once could exceed the subscriber's max_pending.
  for (let count = 250; count <= 1_000; count += 250) {
    for (let i = 0; i < 250; i++) client.publish("bulk", new Uint8Array(100_000));
    await until(`the route has carried ${count / 10} MB`, () => bulk.getReceived() === count);
  }
  const credentials = await operator.credentials(tenant, "user", { nats: { bearer_token: true } });
  const jwt = credentials.split("\n")[1]!;
  await using process = new Worker<TenantOrder, void>(join(import.meta.dir, "tenant-process.ts"), null);
  await process.ask({ subscribeAt: ports[1].client, jwt, count: SUBSCRIPTIONS });
  await reaches(await clientOf(tenant, "BOX0"), await clientOf(tenant, "BOX1"));
  const revoked = await operator.renew(tenant, { revocations: { "*": Math.ceil(Date.now() / 1_000) + 60 } });
  const flooding = process.ask({ publishAt: ports[0].client, jwt, millis: FLOOD_MILLIS });
  const revoke = async (): Promise<number> => {
    await flooding;
    const from = performance.now();
    administrator.publish("$SYS.REQ.CLAIMS.UPDATE", revoked.jwt, { reply: "ignored" });
    await within("the subscriber is closed", process.ask("awaitClose"), WAIT_MILLIS_MAX);
    return performance.now() - from;
  };
  const [calls, revocationMillis] = await Promise.all([callDuring(flooding, client), revoke()]);
  const route = isShared ? "a route that both share" : "its own route";
  return [
    millisFigure(`A tenant floods ${route}: another account's longest request`, Math.max(...calls)),
    millisFigure("The time until that tenant's subscriber is closed after its revocation", revocationMillis),
  ];
}

async function burst(system: System): Promise<Figure[]> {
  await using world = new World();
  const [far, near] = [freePorts(), freePorts()];
  const tap = new LinkTap(far.route, SLOW_ROUTE);
  using _ = { [Symbol.dispose]: () => tap.close() };
  tap.dialerAt = () => "";
  // Without a pool, both accounts share one connection, and the tap's rate is that of the whole link.
  const common = { name: "C", pool_size: -1 };
  const accounts = accountsOf(["TENANT", "OTHER"]);
  const advertise = loopback(tap.port);
  await start(
    world,
    "FAR",
    system,
    { accounts, cluster: { ...common, listen: loopback(far.route), advertise } },
    far,
  );
  const cluster = { ...common, listen: loopback(near.route), routes: [`nats-route://${advertise}`] };
  await start(world, "NEAR", system, { accounts, cluster }, near);
  const [sender, receiver] = await world.clients(["NEAR", "FAR"], { account: "TENANT" });
  const [client, service] = await world.clients(["NEAR", "FAR"], { account: "OTHER" });
  const received = await collect(receiver!, "burst");
  await serve(service!, "service");
  await Promise.all([reaches(sender!, receiver!), allReach(client!, service!)]);
  const payload = new Uint8Array(BURST.bytes);
  for (let i = 0; i < BURST.count; i++) sender!.publish("burst", payload);
  const calls = await callDuring(received.has(BURST.count, WAIT_MILLIS_MAX), client!);
  return [millisFigure("A burst on a slow route: another account's longest request", Math.max(...calls))];
}
