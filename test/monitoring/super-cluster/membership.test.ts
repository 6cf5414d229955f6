// What a tunnel remembers of regions and servers. interop/tunnel/bypass-seen.test.ts has real servers.

import { expect, test } from "bun:test";
import { Membership } from "../../../src/monitoring/super-cluster/membership.ts";
import { readStatus, type Status } from "../../../src/monitoring/super-cluster/responses.ts";
import type { Member } from "../../../src/monitoring/super-cluster/roster.ts";

type Server = Member<Status>;

function tunnel(name: string, address = `${name}:7222`, more = {}): Server {
  return { region: "west", name, address, response: readStatus({ name, address, ...more }) };
}

function plain(name: string, address = `${name}:7222`): Server {
  return { region: "west", name, address, plain: { name, address, version: "2.15.4", routed: [] } };
}

function closed(name: string, address = `${name}:7222`): Server {
  return { region: "west", name, address, failure: "its gateway port is closed", isSilent: false };
}

function after(...results: Server[][]): Membership {
  const membership = new Membership();
  for (const members of results) membership.updateServers("west", members);
  return membership;
}

function restarted(before: Membership): Membership {
  const membership = new Membership();
  membership.restore(JSON.parse(JSON.stringify(before.saved)));
  return membership;
}

/** Gives it the result of a request, and returns the state of each server. */
function shown(membership: Membership, members: Server[], other = new Membership()): string[] {
  membership.updateServers("west", members);
  return membership.compare("west", members, other.unresolved).map((member) => {
    const state = "failure" in member ? "missing" : member.isBypassed ? "bypass" : "well";
    return `${member.name} ${state}`;
  });
}

test.each([
  ["a server that nothing names any longer", [tunnel("a")], ["a well", "b missing"]],
  ["a server without its tunnel", [tunnel("a"), plain("b")], ["a well", "b bypass"]],
  ["a server whose dead tunnel cuts it off", [tunnel("a"), closed("b")], ["a well", "b missing"]],
  ["an address that fails without a name", [closed("b:7222", "b:7222")], ["a missing", "b missing"]],
  ["a server at another address", [tunnel("a"), tunnel("b", "new:7222")], ["a well", "b well"]],
  ["a server under another name", [tunnel("a"), plain("c", "b:7222")], ["a well", "c bypass"]],
  [
    "a server that never had a tunnel",
    [tunnel("a"), tunnel("b"), plain("c")],
    ["a well", "b well", "c well"],
  ],
])("after a restart, %s", (_, members, states) => {
  expect(shown(restarted(after([tunnel("a"), tunnel("b")])), members)).toEqual(states);
});

test("a tunnel is not remembered under the name that it has before its server has answered", () => {
  const membership = after([tunnel("tunnel.a", "a:7223", { isUnnamed: true })]);
  expect(shown(membership, [tunnel("a")])).toEqual(["a well"]);
});

test("a bypass ends when the tunnel returns, when the server dies, and when it is dismissed", () => {
  const bypassed = () => after([tunnel("a")], [], [plain("a")]);
  expect(bypassed().bypassed).toMatchObject([{ region: "west", name: "a" }]);
  const [returned, dead, dismissed] = [bypassed(), bypassed(), bypassed()];
  dismissed.dismiss("west", "a");
  expect([shown(returned, [tunnel("a")]), shown(dead, []), shown(dismissed, [plain("a")])]).toEqual([
    ["a well"],
    ["a missing"],
    ["a well"],
  ]);
  for (const each of [returned, dead, dismissed]) expect(each.bypassed).toEqual([]);
});

test("a tunnel that is being removed leaves no problem, although it goes on responding", () => {
  const membership = after([tunnel("a")], [tunnel("a", "a:7222", { isRetiring: true })]);
  expect(shown(membership, [plain("a")])).toEqual(["a well"]);
});

test("behind a load balancer, a server does not stand in for another one", () => {
  const [a, b] = [tunnel("a", "lb:7222"), tunnel("b", "lb:7222")];
  expect(shown(after([a, b]), [a])).toEqual(["a well", "b missing"]);
});

test("what another tunnel misses is compared with our own result, and is not stored", () => {
  const [membership, other] = [new Membership(), after([tunnel("a"), tunnel("b"), tunnel("c")], [])];
  expect(shown(membership, [tunnel("a"), plain("b")], other)).toEqual(["a well", "b bypass", "c missing"]);
  expect(shown(membership, [tunnel("a"), plain("b")])).toEqual(["a well", "b well"]);
});

test.each([
  [true, [], []],
  [false, ["west"], ["a missing"]],
])("a region that is no longer dialed (it was configured: %p)", (isConfigured, regions, states) => {
  const before = after([tunnel("a")]);
  before.updateRegions("east", new Map([["west", { isConfigured }]]));
  const membership = restarted(before);
  membership.updateRegions("east", new Map());
  expect([[...membership.regions], shown(membership, [])]).toEqual([regions, states]);
  membership.dismiss("west", "");
  expect([[...membership.regions], shown(membership, [])]).toEqual([[], []]);
});

test("invented regions and servers fill at most 1 MiB, and displace no real one", () => {
  const membership = after([tunnel("real")]);
  const long = (text: string): string => text.padEnd(128, "€");
  for (let round = 0; round < 110; round++) {
    const region = round < 5 ? "west" : long(`${round}`);
    const names = Array.from({ length: round < 20 ? 100 : 1 }, (_, i) => long(`${round}-${i}`));
    membership.updateRegions("west", new Map([[region, { isConfigured: false }]]));
    membership.updateServers(
      region,
      names.map((name) => ({ ...tunnel(name, name), address: `€${name}` })),
    );
  }
  expect(Buffer.byteLength(JSON.stringify(membership.saved))).toBeLessThan(1024 * 1024);
  expect(shown(membership, [])).toContain("real missing");
});

test.each([null, 7, { regions: {}, servers: [null, { addresses: 3 }] }])(
  "a damaged record %j is read",
  (saved) => {
    const membership = new Membership();
    membership.restore(saved);
    expect(shown(membership, [tunnel("a")])).toEqual(["a well"]);
  },
);
