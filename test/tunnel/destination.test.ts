// Which URL a tunnel dials for a new connection.

import { describe, expect, spyOn, test } from "bun:test";
import { outageAt } from "../../src/tunnel/dialing/outages.ts";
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

describe("behind a service mesh that waits 10 s for the dialer's first byte", () => {
  /** `act` gets each connection to west after that wait. */
  function meshed(act: (peer: Peer, now: number) => void): Failing {
    const world = new Failing({ tunnels: "none", servers: 1 });
    world.network.stopListening("west1", GATEWAY_PORT);
    world.network.listen("west1", GATEWAY_PORT, (end) => {
      const peer = new Peer(world, end);
      world.clock.after(10_000, () => act(peer, world.clock.now()));
    });
    world.toWest.dial();
    return world;
  }

  const greet = (peer: Peer): void => peer.send(infoLine({ gateway: "west" }));

  test("a nats-server connects at its first attempt", () => {
    const world = meshed(greet);
    world.pass(12_000);
    expect(world.connections.size).toBe(1);
    expect(world.trace.tail(Number.POSITIVE_INFINITY)).not.toContain('Error connecting to gateway "west"');
  });

  test("it does not have to wait for a probe after an outage", () => {
    let backAt = Number.POSITIVE_INFINITY;
    const world = meshed((peer, now) => (now >= backAt ? greet(peer) : peer.end.end()));
    world.pass(25_000);
    backAt = world.clock.now();
    // A gateway's attempts take 10 s, with a pause of a second.
    world.pass(11_500);
    expect(world.connections.size).toBe(1);
  });

  test("a region that never answers is blamed, not the nats-server that waits for it", () => {
    let greeted = 0;
    // Only the tunnel's first probe gets an INFO.
    const world = meshed((peer) => void (greeted++ === 0 && greet(peer)));
    world.pass(30_000);
    expect(outageAt(world.near.tunnel.regions.get("west")!)?.why).toContain("no INFO");
  });
});

test("a URL that accepts connections and stays silent is given up before the nats-server gives up", () => {
  const world = new Failing({ tunnels: "none", servers: 1 });
  world.network.stopListening("west1", GATEWAY_PORT);
  world.network.listen("west1", GATEWAY_PORT, (end) => void new Peer(world, end));
  world.toWest.dial();
  world.pass(20_000);
  expect(world.near.tunnel.regions.get("west")!.lastError).toContain("no INFO within");
});
