// What `isthmus yield` reports agrees with what the traffic has lost, also if a fault disturbs it.

import { expect, setDefaultTimeout, test } from "bun:test";
import { cut, during, freeze, gatewayCables } from "../../lab/faults/faults.ts";
import { ISTHMUS_COMMAND } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { regionAt } from "../../lab/scenarios/pair/pair.ts";
import { usePair } from "../../lab/scenarios/pair/suite.ts";
import { socketOf } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

describeWith("a yield with a fault", ["2.15"], () => {
  const pair = usePair({ west: ["west/1"], cabled: true });
  const resetWan = () => cut("sever", gatewayCables(pair().world, pair().servers, pair().facing!.servers));

  /** Runs the command under traffic, and `fault` as soon as both servers forward. */
  async function yieldWith(fault: () => Promise<unknown>) {
    let said = { code: -1, err: "" };
    const act = async (): Promise<void> => {
      const { active, standby } = pair();
      const command = [...ISTHMUS_COMMAND, "yield", "--admin", socketOf(active.name)];
      const child = Bun.spawn(command, { stdout: "ignore", stderr: "pipe" });
      await until("the successor joins", async () => {
        const { servers } = await regionAt(standby);
        return servers.some(({ link, role }) => link === "self" && role !== "standby");
      });
      await fault();
      said = { code: await child.exited, err: await child.stderr.text() };
    };
    const { lost } = await pair().run({ act });
    return { ...said, lost };
  }

  test.each([
    ["a WAN that is reset for 1.5 s", () => during(resetWan(), 1_500)],
    // It learns of the switchover's group late, and nobody can ask it.
    ["a pause of the other region's nats-server", () => during(freeze(pair().world.member("WEST")), 800)],
  ])("loses nothing if it begins during %s", async (_, fault) => {
    let answer: unknown;
    const successor = pair().standby.name;
    const act = async (): Promise<void> => {
      [, answer] = await Promise.all([fault(), pair().yield()]);
    };
    const { lost } = await pair().run({ act });
    expect({ answer, lost }).toEqual({ answer: { active: successor }, lost: 0 });
  });

  // A busy machine can make these faults so long that messages are lost.
  test.each([
    ["the WAN is reset for 1.5 s", () => during(resetWan(), 1_500)],
    ["the old server pauses for 1.8 s", () => during(freeze(pair().active), 1_800)],
    ["the successor pauses for 1.8 s", () => during(freeze(pair().standby), 1_800)],
  ])("loses nothing, or says so, if %s", async (_, fault) => {
    const result = await yieldWith(fault);
    const reported = { code: 1, err: expect.stringContaining("may have lost") };
    expect(result).toMatchObject(result.code === 0 ? { lost: 0 } : reported);
  });

  test("exits with 1, and says why, if the old server pauses for 3 s", async () => {
    const { code, err } = await yieldWith(() => during(freeze(pair().active), 3_000));
    expect([code, err]).toEqual([1, expect.stringMatching(/may have lost.*was paused/)]);
  });
});
