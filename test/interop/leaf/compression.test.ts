// Compression of leaf node connections: all combinations of modes, the compression that each end reports, and
// unchanged messages.

import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { stall } from "../../lab/faults/faults.ts";
import { HAS_STAND_IN, type JsonObject, type Kind } from "../../lab/member.ts";
import { leafs } from "../../lab/monitoring/leafz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { acrossLeafs, type LeafPair, newest, startPair } from "../../lab/topology/leaf-sides.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { bodiesOf, carriesBothWays } from "../../lab/traffic/bodies.ts";
import { collect, reaches, unique } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const MODES = ["s2_auto", "s2_fast", "s2_better", "s2_best", "accept", "off"] as const;
type Mode = (typeof MODES)[number] | "s2_uncompressed";

/** nats-server sends uncompressed blocks if s2_auto chooses that; it has no such mode. */
function modesOf(kind: Kind): readonly Mode[] {
  return kind === "isthmus" && !HAS_STAND_IN ? [...MODES, "s2_uncompressed"] : MODES;
}

/** An older peer uses the same block format, so a few modes of the hub are enough. */
function hubModesOf(pair: LeafPair): readonly Mode[] {
  return newest(pair) ? modesOf(pair.hub) : ["s2_auto", "s2_best", "accept"];
}

const BODIES = bodiesOf(2_000);

/** The block format doesn't depend on the version of the peer, so fewer messages are enough for an older
 *  one. */
function loadFor(pair: LeafPair): readonly Uint8Array[] {
  return newest(pair) ? BODIES : BODIES.slice(0, 500);
}

describeWith("a hub whose login timeout ends during the negotiation", ["isthmus", "2.15"], () => {
  test("is reported with its own reason, and is dialed again", async () => {
    const world = await World.start({
      clusters: [
        { name: "HUB", kind: "2.15", leafnodes: { authorization: { timeout: 0.5 } } },
        { name: "SPOKE", kind: "isthmus", cabled: true, stopped: true },
      ],
      links: [{ from: "SPOKE", to: "HUB", remote: { compression: "s2_fast", first_info_timeout: "10s" } }],
    });
    try {
      const spoke = world.member("SPOKE");
      const repair = stall(world.cables("SPOKE").hubs, "forth");
      await spoke.start();
      const firstError = () => /Error trying to connect.*/.exec(spoke.log)?.[0];
      await eventually(() => expect(firstError()).toContain("Authentication Timeout"), 10_000);
      repair();
      await reaches(await world.client("HUB"), await world.client("SPOKE"));
    } finally {
      await world.close();
    }
  });
});

// One link per mode of the spoke, each in its own account, so that two servers cover many combinations.
acrossLeafs(
  (pair) => {
    describe.each([...hubModesOf(pair)])("the hub has %s", (hub) => {
      let world: World;
      beforeAll(async () => {
        world = await linkOfEachMode(pair, hub);
      });
      afterAll(() => world?.close());

      test.each([...modesOf(pair.spoke)])("and the spoke %s", async (spoke) => {
        const said = async (place: "HUB" | "SPOKE") => {
          const all = await leafs(world.member(place));
          return all.find(({ account }) => account === spoke)?.compression ?? "off";
        };
        const clients = await Promise.all(
          ["HUB", "SPOKE"].map((place) => world.client(place, { account: spoke })),
        );
        await carriesBothWays(clients[0]!, clients[1]!, loadFor(pair));
        await world.closeClients();
        expect(shownBy(pair.hub, sentWith(hub, spoke))).toContain(await said("HUB"));
        expect(shownBy(pair.spoke, sentWith(spoke, hub))).toContain(await said("SPOKE"));
      });
    });
  },
  ({ hub, spoke }) => hub !== "2.9" && spoke !== "2.9" && !(hub === "isthmus" && spoke === "isthmus"),
);

acrossLeafs(
  (pair) => {
    for (const compression of ["s2_auto", "s2_best", "accept", "off"]) {
      const block = { compression };
      const own = pair.hub === "isthmus" ? { hub: { leafnodes: block } } : { link: { remote: block } };
      test(`Isthmus with ${compression} works with a server that does not support compression`, async () => {
        const world = await startPair(pair, own);
        try {
          await carriesBothWays(await world.client("HUB"), await world.client("SPOKE"), loadFor(pair));
          const isthmus = world.member(pair.hub === "isthmus" ? "HUB" : "SPOKE");
          const said = (await leafs(isthmus))[0]!.compression ?? "off";
          expect(["off", "not supported"]).toContain(said);
        } finally {
          await world.close();
        }
      });
    }
  },
  ({ hub, spoke }) => hub === "2.9" || spoke === "2.9",
);

acrossLeafs(
  (pair) => {
    test("compression reduces the size of text in both directions, and off leaves it unchanged", async () => {
      const sizes: Record<string, readonly number[]> = {};
      for (const compression of ["s2_fast", "s2_better", "s2_best", "off"]) {
        sizes[compression] = await wireBytes(pair, { compression });
      }
      for (const way of [0, 1]) {
        expect(sizes["off"]![way]).toBeGreaterThan(TEXT_BYTES);
        for (const mode of ["s2_fast", "s2_better", "s2_best"])
          expect(sizes[mode]![way]).toBeLessThan(TEXT_BYTES / 4);
      }
    });
  },
  ({ hub, spoke }) => hub !== "2.9" && spoke !== "2.9",
);

const TEXT = Buffer.from(
  Array.from({ length: 200 }, (_, i) => `{"order":${4_711 + i},"region":"eu-west","state":"shipped"}`).join(
    "\n",
  ),
);
const TEXT_COUNT = 50;
const TEXT_BYTES = TEXT.length * TEXT_COUNT;

function linkOfEachMode(pair: LeafPair, mode: Mode): Promise<World> {
  return World.up({
    clusters: [
      { name: "HUB", kind: pair.hub, accounts: modesOf(pair.spoke), leafnodes: { compression: mode } },
      { name: "SPOKE", kind: pair.spoke, accounts: modesOf(pair.spoke) },
    ],
    links: modesOf(pair.spoke).map((account) => ({
      from: "SPOKE",
      to: "HUB",
      account,
      remote: { compression: account },
    })),
  });
}

/** The levels with which an end with mode `own` may send, depending on the mode of the other end. With
 *  s2_auto the round-trip time decides. */
function sentWith(own: Mode, other: Mode): readonly string[] {
  const auto = ["s2_uncompressed", "s2_fast", "s2_better", "s2_best"];
  if (own === "off" || other === "off") return ["off"];
  if (own === "s2_auto") return auto;
  if (own !== "accept") return [own];
  if (other === "accept") return ["off"];
  return other === "s2_auto" ? ["s2_fast"] : [other];
}

/** Isthmus has one level of compression, and shows it as s2_fast. */
function shownBy(kind: string, levels: readonly string[]): readonly string[] {
  return kind === "isthmus" ? levels.map((level) => level.replace(/better|best/, "fast")) : levels;
}

/** The size of a text on the wire in bytes, from the hub and from the spoke. */
async function wireBytes(pair: LeafPair, block: JsonObject): Promise<number[]> {
  const world = await startPair(pair, {
    hub: { tapped: true, leafnodes: block },
    link: { remote: block },
  });
  try {
    const sizes: number[] = [];
    for (const [from, to, way] of [
      ["HUB", "SPOKE", "back"],
      ["SPOKE", "HUB", "forth"],
    ] as const) {
      const [publisher, subscriber] = [await world.client(from), await world.client(to)];
      const subject = unique("text");
      const received = await collect(subscriber, subject);
      await reaches(publisher, subscriber);
      const before = world.tap("HUB").bytes(way);
      for (let i = 0; i < TEXT_COUNT; i++) publisher.publish(subject, TEXT);
      await received.has(TEXT_COUNT);
      sizes.push(world.tap("HUB").bytes(way) - before);
    }
    return sizes;
  } finally {
    await world.close();
  }
}
