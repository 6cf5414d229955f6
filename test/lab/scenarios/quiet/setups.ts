// The deployments of `bun run lab quiet`, with their traffic. Each has two regions and mutual TLS.

import { expect } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import type { Statusz } from "../../../../src/monitoring/api/shapes/statusz.ts";
import type { Superclusterz } from "../../../../src/monitoring/api/shapes/superclusterz.ts";
import { findingsOf } from "../../../../src/monitoring/api/status.ts";
import { Authority } from "../../certificates.ts";
import type { Member } from "../../member.ts";
import { commandAt, expectNoProblem, superClusterAt } from "../../monitoring/commands.ts";
import { monitor } from "../../monitoring/endpoints.ts";
import { FACING, securedDescriptionOf, tlsBlocksOf, withGateways } from "../../topology/sidecars.ts";
import { SuperCluster } from "../../topology/super-cluster.ts";
import { type ClientOptions, World } from "../../topology/world.ts";
import { Flow } from "../../traffic/flow.ts";
import { reaches, unique } from "../../traffic/messages.ts";
import { eventually, until } from "../../wait.ts";
import { DeliveryScenario } from "../delivery/scenario.ts";
import { Boxes } from "./boxes.ts";
import type { Setup } from "./watch.ts";

const ACCOUNTS = ["APP", "PAY"];
const VISIT_MILLIS = 500;
const WAIT_MILLIS = 60_000;

/** Each adds what it starts to the stack. */
export const SETUPS = new Map<string, (stack: AsyncDisposableStack) => Promise<Setup>>([
  ["boxes", boxes],
  ["sidecars", sidecars],
  ["tunnels", tunnels],
  ["super-cluster", superCluster],
]);

async function boxes(stack: AsyncDisposableStack): Promise<Setup> {
  const deployment = stack.use(new Boxes(ACCOUNTS));
  await deployment.start();
  const optionsOf = (region: string) => deployment.clientOptions(region);
  return {
    ...(await operated(stack, deployment.world, ["east", "west"], {}, optionsOf)),
    ...deployment.changes,
  };
}

async function sidecars(stack: AsyncDisposableStack): Promise<Setup> {
  let authority: Authority;
  const world = await World.start((dir) => {
    authority = new Authority(dir, "quiet");
    return securedDescriptionOf({ ...FACING, accounts: ACCOUNTS, cabled: false }, authority);
  });
  const renew = (server: Member): void => {
    for (const block of Object.values(tlsBlocksOf(server))) authority.renew(block!);
  };
  const yieldInRegion = async (member: Member): Promise<void> => {
    const { regions } = await monitor<Statusz>(member, "statusz");
    const active = world.member(regions[0]!.report!.active);
    await until(
      `${active.name} yields`,
      async () => (await commandAt(active, "yield")).code === 0,
      WAIT_MILLIS,
    );
  };
  const steps = { "certificate renewal": renew, reload, yield: yieldInRegion, upgrade };
  return operated(stack, stack.use(world), ["EAST", "WEST"], steps);
}

async function tunnels(stack: AsyncDisposableStack): Promise<Setup> {
  const layout = { servers: 2, tunnels: 2, isSecure: true, accounts: ACCOUNTS };
  const { world, authority } = stack.use(await SuperCluster.up(layout));
  const names = "IP:127.0.0.1,IP:127.0.0.2,DNS:localhost";
  const renew = (server: Member) => authority!.renew(tlsBlocksOf(server).gateway, { names });
  return operated(stack, world, ["east-1", "west-2"], { "certificate renewal": renew, reload, upgrade });
}

/** It has no steps, because an operator's work rightly causes notices and losses. */
async function superCluster(stack: AsyncDisposableStack): Promise<Setup> {
  const scenario = stack.use(await DeliveryScenario.up({ servers: 3, jetstream: true }));
  scenario.publish(10_000);
  const servers = scenario.cluster.tunnels();
  const { now } = await eventually(async () => {
    const view = await superClusterAt(servers[0]!);
    expect(findingsOf(view)).toEqual([]);
    return view;
  }, 40_000);
  const ask = async (server: Member) => {
    const view = await monitor<Superclusterz>(server, "superclusterz");
    const losses = (view.losses ?? []).filter(({ end }) => Date.parse(end) > Date.parse(now));
    return { alarms: [...findingsOf(view), ...losses.map((loss) => ({ ...loss, kind: "loss" }))] };
  };
  return { servers, steps: {}, pollMillis: 5_000, ask };
}

/** Starts flows and visitors in these two clusters. Each Isthmus server is asked once per second. */
async function operated(
  stack: AsyncDisposableStack,
  world: World,
  clusters: readonly [string, string],
  steps: Setup["steps"],
  optionsOf: (cluster: string) => ClientOptions = () => ({}),
): Promise<Setup> {
  const servers = world.members().filter(({ kind }) => kind === "isthmus");
  const clientOf = (cluster: string, account: string) =>
    world.client(cluster, { account, ...optionsOf(cluster) });
  const [east, west] = await Promise.all(clusters.map((name) => clientOf(name, "APP")));
  await reaches(east!, west!, WAIT_MILLIS);
  await eventually(() => expectNoProblem(servers), 40_000);
  // A flow ends when its client closes.
  new Flow(east!, [west!], { everyMillis: 100 }).start();
  new Flow(west!, [east!], { everyMillis: 200, kind: "requests", inboxesMax: 50 }).start();
  const visits = (async () => {
    for (let i = 0; !stack.disposed; i++) await visit(await clientOf(clusters[i % 2]!, "PAY"));
  })();
  stack.defer(() => visits);
  const ask = async (server: Member) => {
    const { problems, notices } = await monitor<Statusz>(server, "statusz");
    return { alarms: problems, notices };
  };
  return { servers, steps, pollMillis: 1_000 / servers.length, ask };
}

/** A new client subscribes, publishes and leaves. */
async function visit(client: NatsConnection): Promise<void> {
  client.subscribe(unique("visit"), { queue: "visitors", callback: () => {} });
  client.publish("visits");
  await Bun.sleep(VISIT_MILLIS);
  await client.close();
  await Bun.sleep(VISIT_MILLIS);
}

function reload(server: Member, round: number): Promise<unknown> {
  const own = (server.config["gateway"] as { name: string }).name.split("/")[0];
  const deny = [`unused.${round}`];
  return server.reload(
    withGateways((all) => all.map((each) => (each["name"] === own ? each : { ...each, deny }))),
  );
}

async function upgrade(server: Member): Promise<void> {
  await server.restart();
  await until(`${server.name} is ready`, () => monitor(server, "readyz"), WAIT_MILLIS);
}
