// The exit code of `isthmus reload` when the server cannot yield first. The changes are applied anyway.

import { expect, setDefaultTimeout, test } from "bun:test";
import { isthmus } from "../../lab/admin.ts";
import { guardProcesses } from "../../lab/process.ts";
import { usePair } from "../../lab/scenarios/pair/suite.ts";
import { socketOf, withRemotes } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { unique } from "../../lab/traffic/messages.ts";

setDefaultTimeout(90_000);
guardProcesses();

describeWith("a reload that reconnects", ["2.15"], () => {
  const pair = usePair();
  const reload = () => isthmus("reload", "--admin", socketOf(pair().active.name));

  /** Changes the hubs in the file of the active server. */
  async function changeHubs(): Promise<void> {
    await pair().settled();
    await pair().active.edit(
      withRemotes((all) => all.map((each) => ({ ...each, deny_exports: unique("denied") }))),
    );
  }

  test("reload warns, and exits with 0, if no standby can take over", async () => {
    await changeHubs();
    await pair().standby.kill();
    const { code, out, err } = await reload();
    expect(out).toMatch(
      /leafnodes\.remotes.*\nwarning: the reload will interrupt traffic: there is no standby/s,
    );
    expect([code, err]).toEqual([0, ""]);
  });
});
