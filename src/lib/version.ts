// Versions of this product, of its runtime, and of the nats-server release that it is compatible with.

/** The product's own version. */
export const PRODUCT_VERSION = "0.11.0";

/** The nats-server release whose protocols and monitoring fields this product implements. NATS tools check it
 *  to decide which features they can use. */
export const NATS_VERSION = "2.15.4";

/** The minor versions of nats-server with which the tests run. */
export const TESTED_NATS_LINES: readonly string[] = ["2.15", "2.14", "2.12", "2.11", "2.10", "2.9", "2.8"];

/** Whether a nats-server version, such as "2.15.4", belongs to one of the tested minor versions. */
export function isTestedNats(version: string): boolean {
  return TESTED_NATS_LINES.some((line) => version.startsWith(`${line}.`));
}

/** The version of Bun with which all tests have run. Releases embed exactly this version. */
export const BUN_VERSION = "1.5.0";

/** The remedy for any problem with another version of Bun. */
export const USE_TESTED_BUN = 'run "bun install --frozen-lockfile", and then use node_modules/.bin/bun';

/** Throws an Error that says what to do if `running` is older than BUN_VERSION. This check is needed because
 *  Bun ignores `engines` in package.json. */
export function refuseOlderBun(running: string): void {
  if (isAtLeast(running, BUN_VERSION)) return;
  throw new Error(`this is Bun ${running}, but Isthmus needs Bun ${BUN_VERSION} or later; ${USE_TESTED_BUN}`);
}

/** Returns a warning that `running` has not been tested, or null if it is BUN_VERSION. */
export function untestedBunWarning(running: string): string | null {
  if (running === BUN_VERSION) return null;
  return `Isthmus is tested with Bun ${BUN_VERSION}, but this is Bun ${running}; for production, ${USE_TESTED_BUN}`;
}

/** Whether version x.y.z is at least `least`. As in nats-server, a suffix is ignored, and an unreadable
 *  version is too old. Bun.semver does not fit versions that peers send: it puts "2.11.0-RC.1" before
 *  "2.11.0", takes "x" for a later version, and throws for "". */
export function isAtLeast(version: string, least: string): boolean {
  const parts = (text: string): number[] => (/^v?(\d+)\.(\d+)\.(\d+)/.exec(text) ?? []).slice(1).map(Number);
  const own = parts(version);
  if (own.length === 0) return false;
  for (const [i, wanted] of parts(least).entries()) {
    if (own[i] !== wanted) return own[i]! > wanted;
  }
  return true;
}

/** Value of the `Server` header in monitoring responses, which distinguishes Isthmus from a nats-server with
 *  the same endpoints. */
export const SERVER_HEADER = "isthmus";
