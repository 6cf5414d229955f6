// The contract of delivery, in both directions of a link: clients at its two ends exchange messages as if
// they had one server.

import { afterAll, afterEach, beforeAll, describe, test } from "bun:test";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { losesNothing } from "../../lab/traffic/outage.ts";
import { Crossing } from "./crossing.ts";
import { everywhere } from "./everywhere.ts";
import { interest } from "./interest.ts";
import type { TestedLink } from "./links.ts";
import { messages } from "./messages.ts";
import { queueGroups } from "./queue-groups.ts";
import { oldInboxes, requests } from "./requests.ts";

export function keepsContract(link: TestedLink): void {
  describeWith(link.title, link.kinds, () => {
    let world: World;
    beforeAll(async () => {
      world = await link.start();
    });
    afterEach(() => world?.closeClients());
    afterAll(() => link.stop?.() ?? world?.close());

    const ways = [link.places, link.places.toReversed()].map(
      (places) => new Crossing(link, places, () => world),
    );
    everywhere(ways[0]!);
    for (const way of ways) {
      describe(`from ${way.from} to ${way.to}`, () => {
        for (const clause of [messages, requests, queueGroups, interest]) clause(way);
      });
    }
    if (link.wire?.protocol === "gateway") oldInboxes(ways);
    const { taps } = link;
    if (taps === undefined) return;
    test("after an outage, all messages arrive once and in order", async () => {
      await losesNothing(await ways[0]!.ends(), taps(world));
    });
  });
}
