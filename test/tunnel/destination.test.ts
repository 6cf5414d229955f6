// Which URL a tunnel dials for a new connection.

import { expect, spyOn, test } from "bun:test";
import { infoLine } from "../lab/raw/raw-gateway.ts";
import { GATEWAY_PORT } from "../simulation/server.ts";
import { Failing } from "./failing.ts";
import { Peer, TUNNEL_PORT, Tunneled } from "./tunneled.ts";

test("a server that has refused a dial while it restarted gets connections as soon as it is back", () => {
  const urls = ["nats://west:7223", "nats://west:7224"];
  const world = new Tunneled({}, { gateway: { tunnel: { urls, system_account: "SYS" } } });
  // The second connection at the latest tries the less used URL, which refuses.
  for (const serverId of ["E1", "E2"]) world.connect({ serverId });
  const accepted: Peer[] = [];
  world.network.listen("west", 7224, (end) => {
    accepted.push(new Peer(world, end));
    accepted.at(-1)!.send(infoLine({ gateway: "west", urls: ["west:7224"] }));
  });
  world.connect({ serverId: "E3" });
  expect(accepted.flatMap((peer) => peer.got("CONNECT"))).toHaveLength(1);
});

test("a peer on the same host that has the local port of a dial is not taken for the tunnel itself", () => {
  const world = new Tunneled();
  const { tunnel } = world.east;
  const dialed = spyOn(tunnel, "dialed");
  world.open("east", "gw.east", TUNNEL_PORT);
  while (dialed.mock.calls.length === 0) world.pass(1);
  const [, , , local] = dialed.mock.calls[0]!;
  expect([tunnel.hasDialed(local, TUNNEL_PORT), tunnel.hasDialed(local, GATEWAY_PORT)]).toEqual([
    false,
    true,
  ]);
});

test("a region that has restarted is found well before the nats-server's next dial", () => {
  for (const downMillis of [5_000, 5_300, 5_600]) {
    const world = new Failing({ tunnels: "none", servers: 1 }).connect();
    world.cause("kill", downMillis);
    world.pass(downMillis + 400);
    expect(world.near.tunnel.regions.get("west")!.state).toBe("connected");
  }
});

// A gateway needs one round trip for its last refused dial, pauses for a second, and connects in another one.
test.each([0, 200, 400, 600, 800, 1_000, 1_200])(
  "a nats-server reconnects to a region as soon as it would without a tunnel (%d ms into its cycle)",
  (offsetMillis) => {
    const roundTripMillis = 400;
    const world = new Failing({ tunnels: "none", servers: 1, delayMillis: roundTripMillis / 2 }).connect();
    const downMillis = 10_000 + offsetMillis;
    world.cause("kill", downMillis);
    world.pass(downMillis + 1_000 + 2 * roundTripMillis);
    expect([world.connections.size, world.connection.ready]).toEqual([2, true]);
  },
);

test("in a long outage, the dials of the nats-server are refused, so that it can back off", () => {
  const world = new Failing({ tunnels: "none", servers: 1 }).connect();
  world.cause("kill", 600_000);
  world.pass(90_000);
  const accepted = world.toWest.history.length;
  world.pass(10_000);
  expect(world.toWest.history.length).toBe(accepted);
});
