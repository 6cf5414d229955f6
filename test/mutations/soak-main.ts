// `bun run soak:plants [number…]` plants each fault of soak-faults.ts in a copy of the repository, and
// reports whether the soak finds it. The exit code is the number of missed faults.

import { inCopy, mutate } from "./copy.ts";
import { SOAK_MUTATIONS } from "./soak.ts";

const only = process.argv.slice(2).map(Number);
let missed = 0;
for (const [i, fault] of SOAK_MUTATIONS.entries()) {
  if (only.length > 0 && !only.includes(i)) continue;
  const output = await inCopy(async (copy) => {
    await mutate(copy, fault);
    const command = [process.execPath, "test/lab/scenarios/soak/main.ts", "--seed=2", ...fault.options];
    const { stdout, stderr } = Bun.spawnSync(command, { cwd: copy });
    return `${stdout}${stderr}`;
  });
  const found = output.match(/(?<=BROKEN ).*/g)?.find((text) => fault.finding.test(text));
  if (found === undefined) missed++;
  console.log(`${i}. ${fault.what}\n   ${found === undefined ? `missed:\n${output}` : `found: ${found}`}`);
}
process.exit(missed);
