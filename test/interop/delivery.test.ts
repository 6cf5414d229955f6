// The contract of delivery, in both directions of each link of delivery/links.ts: clients at its two ends
// exchange messages as if they had one server.

import { afterAll, afterEach, beforeAll, describe, setDefaultTimeout } from "bun:test";
import { guardProcesses } from "../support/process.ts";
import { describeWith } from "../support/sides.ts";
import type { ServerWorld } from "../support/world.ts";
import { Crossing } from "./delivery/crossing.ts";
import { everywhere } from "./delivery/everywhere.ts";
import { interest } from "./delivery/interest.ts";
import { LINKS } from "./delivery/links.ts";
import { messages } from "./delivery/messages.ts";
import { queueGroups } from "./delivery/queue-groups.ts";
import { oldInboxes, requests } from "./delivery/requests.ts";

setDefaultTimeout(40_000);
guardProcesses();

for (const link of LINKS) {
  describeWith(link.title, link.kinds, () => {
    let world: ServerWorld;
    beforeAll(async () => {
      world = await link.start();
    });
    afterEach(() => world?.closeClients());
    afterAll(() => world?.close());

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
  });
}
