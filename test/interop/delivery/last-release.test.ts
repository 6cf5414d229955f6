// The contract of delivery between this version and the last release. upgrade.test.ts has both in one
// region.

import { expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { version } from "../../../package.json";
import { commandFor } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { LAST_RELEASE } from "../../lab/tools/last-release.ts";
import { REPO_ROOT } from "../../lab/tools/nats-server.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { keepsContract } from "./contract.ts";
import { LAST_RELEASE_LINKS } from "./links.ts";

setDefaultTimeout(60_000);
guardProcesses();

test("last-release.ts names the release before the version in package.json", async () => {
  const released = (await Bun.file(join(REPO_ROOT, "CHANGELOG.md")).text()).match(/(?<=^## )[\d.]+/gm);
  expect(released?.find((each) => each !== version)).toBe(LAST_RELEASE?.version);
  if (LAST_RELEASE === null) return;
  const [major, minor, patch] = LAST_RELEASE.version.split(".").map(Number) as [number, number, number];
  expect([`${major}.${minor}.${patch + 1}`, `${major}.${minor + 1}.0`, `${major + 1}.0.0`]).toContain(
    version,
  );
});

describeWith("the executable of the last release", ["release"], () => {
  test("has its version", () => {
    const { stdout } = Bun.spawnSync([...commandFor("release"), "--version"]);
    expect(`${stdout}`).toBe(`isthmus: v${LAST_RELEASE?.version ?? version}\n`);
  });
});

// Other files cover two servers of this version, so without a release the gateway and the tunnels are enough.
for (const link of LAST_RELEASE === null ? LAST_RELEASE_LINKS.slice(0, 2) : LAST_RELEASE_LINKS) {
  keepsContract(link);
}
