// Permissions, responses, imports and mappings compared with a real nats-server. Both get the same
// configuration, and their clients do the same random steps. Deliveries, errors and lines must be the same.
//
// ACCESS_SEED=7 ACCESS_ROUNDS=200 bun run test test/interop/accounts/access-random.test.ts tries more cases.

import { afterAll, expect, setDefaultTimeout, test } from "bun:test";
import { Draw } from "../../lab/draw.ts";
import { guardProcesses } from "../../lab/process.ts";
import { shrink } from "../../lab/shrink.ts";
import { startRegions } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { replay } from "./access-replay.ts";
import { drawScene, drawSteps, type Scene, type Step } from "./access-scene.ts";

const SEED = Number(process.env["ACCESS_SEED"] ?? 1);
const ROUNDS = Number(process.env["ACCESS_ROUNDS"] ?? 1);
const SCENES = 16;
const STEPS = 60;

setDefaultTimeout(20_000 + ROUNDS * 20_000);
guardProcesses();

describeWith("Isthmus and nats-server 2.15 with the same accounts and users", ["isthmus", "2.15"], () => {
  let world: World | undefined;
  afterAll(() => world?.close());

  /** The first step with different results, and what was received; null if there is none. */
  async function difference(steps: readonly Step[]): Promise<{ at: number; told: string } | null> {
    const [isthmus, real] = await Promise.all(
      ["ISTHMUS", "REAL"].map((name) => replay(world!.member(name).ports.client, steps)),
    );
    const at = steps.findIndex((_, i) => isthmus![i] !== real![i]);
    return at < 0 ? null : { at, told: `isthmus\n  ${isthmus![at]}\nnats-server\n  ${real![at]}` };
  }

  async function report(seed: number, scene: Scene, steps: readonly Step[]): Promise<string> {
    const few = await shrink(steps, async (fewer) => (await difference(fewer)) !== null);
    const found = await difference(few);
    const done = few.map(({ user, text }) => `${user} ${text}`).join("\n");
    const users = new Set(few.map(({ user }) => user.slice(0, -1)));
    const accounts = Object.entries(scene.accounts).filter(([name]) => users.has(name));
    return `seed ${seed}\n${accounts.map((each) => JSON.stringify(each)).join("\n")}\n${done}\n${found?.told}`;
  }

  test(`${ROUNDS * SCENES * STEPS} random steps from seed ${SEED}`, async () => {
    for (let seed = SEED; seed < SEED + ROUNDS; seed++) {
      const draw = new Draw(seed);
      const scenes = Array.from({ length: SCENES }, (_, i) => drawScene(draw, `S${i}`));
      const top = { accounts: Object.assign({}, ...scenes.map(({ accounts }) => accounts)) };
      await world?.close();
      world = await startRegions(
        { name: "ISTHMUS", kind: "isthmus", gateways: [], top },
        { name: "REAL", kind: "2.15", gateways: [], top },
      );
      const done = scenes.map((scene) => ({ scene, steps: drawSteps(draw, scene, STEPS) }));
      const found = await Promise.all(done.map(({ steps }) => difference(steps)));
      for (const [i, { scene, steps }] of done.entries()) {
        const at = found[i]?.at;
        if (at !== undefined) expect(await report(seed, scene, steps.slice(0, at + 1))).toBe("the same");
      }
    }
  });
});
