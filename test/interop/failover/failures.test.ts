// Whatever happens to the active server, nothing arrives twice or late, and the role moves only if it must.
// `bun run lab pair --failures` has more faults.

import { setDefaultTimeout } from "bun:test";
import { describeKind } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { CLUSTER_RESET, directLinkCut, NO_CLUSTER, NO_NETWORK } from "../../lab/scenarios/pair/cuts.ts";
import { FREEZE, HUB_PAUSES, KILL, STANDBY_FREEZES } from "../../lab/scenarios/pair/steps.ts";
import { testSteps, usePair } from "../../lab/scenarios/pair/suite.ts";
import { CABLED } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";

setDefaultTimeout(90_000);
guardProcesses();

for (const kind of ["2.15", "2.14", "2.12", "2.11", "2.10", "2.9"] as const) {
  describeWith(`a pair beside a cluster of ${describeKind(kind)}`, ["2.15", kind], () => {
    const steps = [
      FREEZE,
      NO_NETWORK,
      // The sidecars only wait in these two steps, which take long, so one release is enough.
      ...(kind === "2.15" ? [HUB_PAUSES, NO_CLUSTER] : []),
      CLUSTER_RESET,
      directLinkCut("unplug", 3),
      STANDBY_FREEZES,
      KILL,
    ];
    testSteps(usePair({ ...CABLED, kind }), steps);
  });
}
