// Servers that dial a port with another protocol. Both ends report the error and keep running, and other
// connections are not affected.

import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { connect } from "@nats-io/transport-node";
import { LinkTap } from "../../lab/faults/link-tap.ts";
import type { Kind } from "../../lab/member.ts";
import { gatewayz } from "../../lab/monitoring/gatewayz.ts";
import { leafs } from "../../lab/monitoring/leafz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

let world: World | undefined;
const taps: LinkTap[] = [];
afterEach(async () => {
  await world?.close();
  world = undefined;
  for (const tap of taps.splice(0)) tap.close();
});

const MEETINGS: readonly (readonly [Kind, Kind])[] = [
  ["isthmus", "2.15"],
  ["2.15", "isthmus"],
  ["2.9", "isthmus"],
];

for (const [guest, host] of MEETINGS) {
  describeWith(`a ${guest} at the ports of a ${host}`, [guest, host], () => {
    test("a leaf node cannot connect to the client, gateway and monitoring ports, and retries", async () => {
      const there = await World.start({
        clusters: [{ name: "HOST", kind: host, gateways: [] }],
        links: [],
      });
      try {
        const { client, gateway, monitor, leaf } = there.member("HOST").ports;
        const doors = [client, gateway, monitor].map((port) => new LinkTap(port));
        taps.push(...doors);
        const accounts = ["TO_CLIENTS", "TO_GATEWAYS", "TO_MONITORING", "RIGHT"];
        const ports = [...doors.map(({ port }) => port), leaf!];
        world = await World.start({
          clusters: [
            {
              name: "GUEST",
              kind: guest,
              accounts,
              remotes: accounts.map((account, i) => ({ url: `nats-leaf://127.0.0.1:${ports[i]}`, account })),
            },
          ],
          links: [],
        });
        for (const [i, door] of doors.entries())
          await until(`${accounts[i]} is dialed twice`, () => door.connections.length >= 2);
        await eventually(async () => expect(await leafs(world!.member("GUEST"))).not.toBeEmpty());
        const bound = (await leafs(world.member("GUEST"))).map(({ account }) => account);
        expect(bound).toEqual(["RIGHT"]);
        await allReach(await there.client("HOST"), await world.client("GUEST", { account: "RIGHT" }));
        for (const member of [...there.members(), ...world.members()]) expect(member.running).toBe(true);
      } finally {
        await there.close();
      }
    });

    test("clients and gateways are rejected on the leaf node port", async () => {
      world = await World.start({
        clusters: [{ name: "HOST", kind: host }],
        links: [],
      });
      const { leaf } = world.member("HOST").ports;
      const refusal = await connect({
        servers: `127.0.0.1:${leaf}`,
        reconnect: false,
        timeout: 3_000,
      }).catch((error: unknown) => error);
      expect(refusal).toBeInstanceOf(Error);
      const door = new LinkTap(leaf!);
      taps.push(door);
      const gateways = [{ name: "HOST", urls: [`nats://127.0.0.1:${door.port}`] }];
      const there = await World.start({
        clusters: [
          {
            name: "GUEST",
            kind: guest,
            gateways: [],
            top: { gateway: { name: "GUEST", listen: "127.0.0.1:-1", gateways } },
          },
        ],
        links: [],
      });
      try {
        await until("it is dialed twice", () => door.connections.length >= 2);
        expect(
          (await gatewayz(there.member("GUEST"))).outbound_gateways?.["HOST"]?.connection?.cid ?? 0,
        ).toBe(0);
        expect(await leafs(world.member("HOST"))).toEqual([]);
        for (const member of [...there.members(), ...world.members()]) expect(member.running).toBe(true);
      } finally {
        await there.close();
      }
    });
  });
}
