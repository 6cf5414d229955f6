// The lab's own count of lost messages, on which the other tests rely.

import { expect, test } from "bun:test";
import { guardProcesses } from "../../lab/process.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { Flow } from "../../lab/traffic/flow.ts";

guardProcesses();

describeWith("a flow", ["2.15"], () => {
  test("that is established counts the loss of its first messages", async () => {
    const world = await World.start({ clusters: [{ name: "east", kind: "2.15" }], links: [] });
    try {
      const client = await world.client("east");
      // The receiver ignores a message without a payload, so the first three count as lost.
      const flow = await Flow.established(client, client, { body: (n) => (n < 3 ? "" : String(n)) });
      await flow.flows(5);
      expect(await flow.stop()).toMatchObject({ lost: 3 });
    } finally {
      await world.close();
    }
  });
});
