// Authentication of gateways: passwords, names and certificates, valid and invalid, in both dial directions.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import type { JsonObject } from "../../lab/member.ts";
import { inbound, outbound } from "../../lab/monitoring/gatewayz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { meshRegions, startRegions } from "../../lab/topology/clusters.ts";
import { againstPeers, DIRECTIONS, type PeerSpec } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { allReach, collect, reaches } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const single = (peer: PeerSpec) => peer.servers === 1;
// The refusal code is the same in each release line, so the newest, the oldest and Isthmus are enough.
const thorough = (peer: PeerSpec) => peer.kind === "2.15" || peer.kind === "2.8" || peer.kind === "isthmus";
const pair = (user: string, password: string): JsonObject => ({ authorization: { user, password } });

let world: World | undefined;
afterEach(async () => {
  await world?.close();
  world = undefined;
});

againstPeers((peer) => {
  test("each region accepts the credentials in the URL of the other region", async () => {
    world = await meshRegions(
      { name: "ISTHMUS", kind: "isthmus", gateway: pair("isthmus", "b1"), credentials: { PEER: "peer:p1" } },
      { name: "PEER", kind: peer.kind, gateway: pair("peer", "p1"), credentials: { ISTHMUS: "isthmus:b1" } },
    );
    await allReach(await world.client("ISTHMUS"), await world.client("PEER"));
  });

  test("a wrong password is rejected in both directions and does not affect other connections", async () => {
    world = await startRegions(
      { name: "ISTHMUS", kind: "isthmus", gateway: pair("gate", "right"), tapped: true },
      { name: "PEER", kind: peer.kind, gateway: pair("gate", "wrong"), tapped: true },
    );
    for (const [from, to] of DIRECTIONS) {
      const refusals = () =>
        world!
          .tap(to)
          .frames("back", from)
          .filter(({ line }) => line === "-ERR 'Authorization Violation'").length;
      await until(`${to} refuses ${from} twice`, () => refusals() >= 2);
    }
    await expectApart(world);
    for (const name of ["ISTHMUS", "PEER"]) {
      const [publisher, subscriber] = [await world.client(name), await world.client(name)];
      await reaches(publisher, subscriber);
    }
  });
}, single);

againstPeers((peer) => {
  describe.each([...DIRECTIONS])("reject_unknown, with %s not known by %s", (foreign, host) => {
    test("an unknown gateway is rejected by its name and not dialed", async () => {
      const kinds = { ISTHMUS: "isthmus", PEER: peer.kind } as const;
      world = await startRegions(
        { name: foreign, kind: kinds[foreign], gateways: [host], tapped: true },
        { name: host, kind: kinds[host], gateways: [], gateway: { reject_unknown: true }, tapped: true },
      );
      const refusal = `-ERR 'Connection to gateway "${host}" rejected'`;
      await until("the unknown cluster is refused twice", () => {
        const said = world!.tap(host).frames("back", foreign);
        return said.filter(({ line }) => line === refusal).length >= 2;
      });
      await expectApart(world);
      expect(world.tap(foreign).connections.length).toBe(0);
    });
  });
}, single);

const noCertificates = whyNoCertificates();

describeUnless(noCertificates, "gateways with TLS", () => {
  let dir: string;
  let ours: Authority;
  let theirs: Authority;
  beforeAll(() => {
    dir = mkdtempSync(join(tmpdir(), "isthmus-tls-"));
    ours = new Authority(dir, "ours");
    theirs = new Authority(dir, "theirs");
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  againstPeers((peer) => {
    const regions = (isthmus: JsonObject, other: JsonObject) =>
      startRegions(
        { name: "ISTHMUS", kind: "isthmus", gateway: isthmus, tapped: true },
        { name: "PEER", kind: peer.kind, gateway: other, tapped: true },
      );

    test("two regions with certificates of the same CA connect", async () => {
      world = await regions(
        { tls: ours.tls("isthmus"), ...pair("gate", "s3cret") },
        { tls: ours.tls("peer"), ...pair("gate", "s3cret") },
      );
      await world.meshed();
      for (const [from, to] of DIRECTIONS) {
        const [publisher, subscriber] = [await world.client(from), await world.client(to)];
        const whole = await collect(subscriber, "tls.big");
        await reaches(publisher, subscriber);
        publisher.publish("tls.big", new Uint8Array(1024 * 1024).fill(7));
        await whole.has(1);
        expect(whole.messages[0]!.data).toEqual(new Uint8Array(1024 * 1024).fill(7));
        whole.unsubscribe();
      }
      // Nothing is sent in plain text in either direction: the first byte is a handshake record, and no verb
      // is readable.
      for (const [from, to] of DIRECTIONS) {
        expect(world.tap(to).bytes("forth")).toBeGreaterThan(1024 * 1024);
        expect(world.tap(to).frames("forth", from)).toEqual([]);
        expect(
          world
            .tap(to)
            .frames("back")
            .filter(({ verb }) => verb === "INFO"),
        ).toEqual([]);
      }
    });

    if (!thorough(peer)) return;
    test("a certificate of another CA is rejected in both directions", async () => {
      world = await regions({ tls: ours.tls("isthmus2") }, { tls: theirs.tls("peer2") });
      await dialsInVain(world, 2);
    });

    test("a region with TLS and a region without TLS do not connect", async () => {
      world = await regions({ tls: { ...ours.tls("isthmus3"), timeout: 1 } }, {});
      await dialsInVain(world, 1);
    });
  }, single);
});

/** Neither side has a connection to or from the other, except while a new attempt is refused. */
async function expectApart(regions: World): Promise<void> {
  await eventually(async () => {
    for (const [from, to] of DIRECTIONS) {
      expect(await outbound(regions.member(from), to)).toBeUndefined();
      expect(await inbound(regions.member(to), from)).toEqual([]);
    }
  });
}

/** Waits until each side has dialed this many times and was refused; there must be no link, and both must
 *  keep running. */
async function dialsInVain(regions: World, times: number): Promise<void> {
  for (const [from, to] of DIRECTIONS) {
    const vain = () => regions.tap(to).connections.filter(({ closed }) => closed).length;
    await until(`${from} is turned away ${times} times by ${to}`, () => vain() >= times, 15_000);
  }
  for (const [from, to] of DIRECTIONS) expect(await inbound(regions.member(to), from)).toEqual([]);
  for (const member of regions.members()) expect(member.running).toBe(true);
}
