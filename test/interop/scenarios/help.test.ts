// With --help, the commands for developers print their usage, and start nothing.

import { expect, test } from "bun:test";
import { REPO_ROOT } from "../../lab/tools/nats-server.ts";

const TIMEOUT_MILLIS = 60_000;

test.each(["build", "lab", "lab delivery", "lab quiet", "lab machines"])(
  "bun run %s --help prints the usage",
  (words) => {
    const command = [process.execPath, "run", ...words.split(" "), "--help"];
    const { exitCode, stdout } = Bun.spawnSync(command, { cwd: REPO_ROOT, timeout: TIMEOUT_MILLIS });
    expect(`${stdout}`).toStartWith(`bun run ${words}`);
    expect(exitCode).toBe(0);
  },
  TIMEOUT_MILLIS,
);
