// `plan` and `reload` read the configuration outside the forwarding thread. The file is a pipe here, so a
// load lasts until the test ends it.

import { expect, setDefaultTimeout, test } from "bun:test";
import { rmSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { guardProcesses } from "../../lab/process.ts";
import { descriptionOf, SMALLEST, socketOf } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { Flow } from "../../lab/traffic/flow.ts";

setDefaultTimeout(60_000);
guardProcesses();

const SIDECAR = "east/1";
const LOGIN = { account: "APP" };
const WITHIN_MILLIS = 15_000;

describeWith("a sidecar", ["2.15"], () => {
  test.each(["plan", "reload"])("forwards messages while %s reads the file", async (action) => {
    await using world = await World.start(descriptionOf({ ...SMALLEST, east: [SIDECAR] }));
    const file = join(world.dir, "east-1.yaml");
    rmSync(file);
    await Bun.$`mkfifo ${file}`;
    const traffic = Flow.steady(await world.client("EAST", LOGIN), await world.client("WEST", LOGIN));
    const answer = fetch(`http://isthmus/-/${action}`, { unix: socketOf(SIDECAR), method: "POST" });
    try {
      // A pipe opens when the reader has opened it too.
      await using pipe = await open(file, "w");
      await traffic.flows(20, WITHIN_MILLIS);
      await pipe.write(JSON.stringify({ ...world.member(SIDECAR).config, debug: true }));
    } finally {
      traffic.stopPublishing();
    }
    expect(await (await answer).json()).toMatchObject({ changes: [{ key: "debug" }] });
  });
});
