// Which peers a tunnel keeps for an address that several servers share. The tests in
// interop/tunnel/super-cluster-layouts.test.ts have real servers behind a load balancer.

import { expect, test } from "bun:test";
import { SuperClusterPeer } from "../../../src/monitoring/super-cluster/peer.ts";
import { Roster } from "../../../src/monitoring/super-cluster/roster.ts";
import { Failing } from "../../tunnel/failing.ts";

test("of several peers with the same name and address, the one that responded last is kept", () => {
  const { tunnel } = new Failing().near;
  const [west, now] = [tunnel.regions.get("west")!, tunnel.core.now()];
  const roster = new Roster(tunnel, () => {});
  const peers = roster.peersOf(west);
  // This peer has only been given its name by another tunnel's response.
  const listed = Object.assign(peers[0]!, { name: "west-2", aliveAt: now });
  const found = [now - 2_000, now, now - 1_000].map((respondedAt) => {
    const peer = new SuperClusterPeer(tunnel, west, listed.url, () => {});
    return Object.assign(peer, { name: "west-2", aliveAt: now, respondedAt });
  });
  peers.push(...found);
  roster.check(now);
  expect(found.map((peer) => roster.peersOf(west).includes(peer))).toEqual([false, true, false]);
});
