// The only way to skip a test. The reason becomes a part of its title, where the runner reads it: it prints
// each reason, and in `.ci/run` it counts a skipped test as failed unless the reason is in ALLOWED_SKIPS.

import { describe, test } from "bun:test";
import { SOURCES } from "./tools/find.ts";

/** The reasons for which `.ci/run` skips a test without failing. No tool is among them. */
export const ALLOWED_SKIPS = {
  // These suites would make the run too long. Each old release has a smoke test that does run.
  oldRelease: "the suites with old nats-servers run in `bun run test old`",
  // The test needs a machine without this folder, and must not disturb a service that is installed.
  installedService: "this machine has /run/isthmus",
} as const;

/** The packages that are not named after their program. */
const DEBIAN_PACKAGES: Readonly<Record<string, string>> = {
  Chromium: "chromium-headless-shell fonts-open-sans",
  "dpkg-deb": "dpkg",
  ip: "iproute2",
  nft: "nftables",
  nsenter: "util-linux",
  ps: "procps",
  rpmbuild: "rpm",
  setpriv: "util-linux",
  "systemd-analyze": "systemd",
  unshare: "util-linux",
};

/** `describe`, skipped if `why` gives a reason. */
export function describeUnless(why: string | undefined, title: string, cases: () => void): void {
  if (why === undefined) describe(title, cases);
  else describe.skip(titleWith(why, title), cases);
}

/** `test`, skipped if `why` gives a reason. */
export function testUnless(
  why: string | undefined,
  title: string,
  run: () => unknown,
  timeoutMillis?: number,
): void {
  const body = async (): Promise<void> => void (await run());
  if (why === undefined) test(title, body, timeoutMillis);
  else test.skip(titleWith(why, title), body);
}

/** The reason for a tool that was not found, and how to get it; undefined if there is a `path`. */
export function whyNo(tool: string, path: string | null | undefined): string | undefined {
  if (typeof path === "string") return undefined;
  if (tool in SOURCES)
    return `there is no ${tool}; put it on the PATH, or run: bun test/lab/tools/fetch.ts ${tool}`;
  return `there is no ${tool}; on Debian, run: apt-get install ${DEBIAN_PACKAGES[tool] ?? tool}`;
}

/** The reason for the first of these programs that is not on the PATH. */
export function whyNotOnPath(...tools: string[]): string | undefined {
  return tools.map((tool) => whyNo(tool, Bun.which(tool))).find((why) => why !== undefined);
}

export function whyNoMountNamespace(): string | undefined {
  const canMount = () => Bun.spawnSync(["unshare", "--mount", "true"]).success;
  return whyNotOnPath("unshare") ?? (canMount() ? undefined : "a mount namespace needs root");
}

export function whyNoLinux(): string | undefined {
  return process.platform === "linux" ? undefined : "this is not Linux";
}

function titleWith(why: string, title: string): string {
  return `${title} [skipped: ${why}]`;
}

/** The reason in the full title of a skipped test; undefined if the test was skipped in another way. */
export function reasonIn(title: string): string | undefined {
  return /\[skipped: (.*?)\](?: > |$)/s.exec(title)?.[1];
}
