// The two servers of a region get a new login at their cluster, one after the other and under traffic.

import { expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { guardProcesses } from "../../lab/process.ts";
import { YIELD } from "../../lab/scenarios/pair/steps.ts";
import { expectKept, usePair } from "../../lab/scenarios/pair/suite.ts";
import { withLogin, withUsers } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

describeWith("a pair with a new login", ["2.15"], () => {
  const pair = usePair();

  test("keeps forwarding while its servers have different passwords, or the standby has a wrong one", async () => {
    const { world, active, standby } = pair();
    const password_file = join(world.dir, "password");
    const renewed = withLogin("APP", { user: "new", password_file });
    await world.member("EAST").reload(withUsers("APP", { user: "new", password: "new-password" }));
    await expectKept(pair(), {
      changes: 1,
      async act() {
        // The password follows later, to see that its file is read again.
        await Bun.write(password_file, "not known yet");
        await standby.reload(renewed);
        await eventually(() => expect(standby.log).toMatch(/Authorization Violation/));
        await Bun.write(password_file, "new-password\n");
        await pair().settled();
        expect(await active.reload(renewed)).toContain("Reloaded");
      },
    });
    await expectKept(pair(), YIELD);
  });
});
