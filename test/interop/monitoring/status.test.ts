// `isthmus status` at a sidecar with 1,000 accounts, whose other region has nats-servers.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { isthmus, isthmusOnTerminal } from "../../lab/admin.ts";
import { guardProcesses } from "../../lab/process.ts";
import { descriptionOf, SMALLEST, socketOf } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

const ACCOUNTS = Array.from({ length: 1_000 }, (_, at) => `TENANT_${at}`);
const ADMIN = ["--admin", socketOf("east")];
/** Connecting the accounts takes about 15 s of processor time, and five files share two cores. */
const WAIT_MILLIS = 75_000;

/** Waits for a screen that matches, and checks that it fits a terminal of 80 by 24. */
async function screenWith(pattern: RegExp): Promise<{ code: number; out: string }> {
  const shown = await eventually(async () => {
    const told = await isthmusOnTerminal("status", ...ADMIN);
    expect(told.out).toMatch(pattern);
    return told;
  }, WAIT_MILLIS);
  const lines = shown.out.split("\n");
  expect(lines.length).toBeLessThanOrEqual(24);
  expect(lines.filter((line) => Bun.stringWidth(line) > 80)).toEqual([]);
  return shown;
}

describeWith("a sidecar with 1,000 accounts", ["isthmus", "2.15"], () => {
  let world: World;
  beforeAll(async () => {
    world = await World.start(descriptionOf({ ...SMALLEST, east: ["east"], accounts: ACCOUNTS }));
  });
  afterAll(() => world?.close());

  test("without a problem, status exits with 0, and says what it cannot know", async () => {
    const { code, out } = await screenWith(/^no problems,[\s\S]* 1000 of 1000 +0\n/);
    expect(code).toBe(0);
    expect(out).toMatch(/^WEST +up .* \? +\? +\? +\?\n\? WEST: \w/m);
  });

  test("without its cluster, status shows the problem and its remedy", async () => {
    await world.member("EAST").kill();
    const problem =
      /^account down in east for .*: 1000 accounts: TENANT_0, .*\n {2}at east: not connected to /m;
    const { code, out } = await screenWith(problem);
    expect(code).toBe(1);
    expect(out).toContain("\n  remedy: ");
  });

  test("a server that does not respond is a problem too", async () => {
    await world.member("east").kill();
    const told = await isthmus("status", ...ADMIN);
    expect(told).toMatchObject({ code: 1, err: expect.stringMatching(/cannot be reached: .*\nremedy: /) });
  });
});
