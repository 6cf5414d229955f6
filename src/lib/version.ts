// Versions of this product and of the nats-server release that it is compatible with.

/** The product's own version. */
export const PRODUCT_VERSION = "0.5.0";

/**
 * The nats-server release whose protocols and monitoring fields this product implements. Tools compare it.
 */
export const NATS_VERSION = "2.15.2";

/** Whether version x.y.z, with or without a suffix, is at least `least`; false if it is unreadable. */
export function isAtLeast(version: string, least: string): boolean {
  const parts = (text: string): number[] => (/^v?(\d+)\.(\d+)\.(\d+)/.exec(text) ?? []).slice(1).map(Number);
  const own = parts(version);
  if (own.length === 0) return false;
  for (const [i, wanted] of parts(least).entries()) {
    if (own[i] !== wanted) return own[i]! > wanted;
  }
  return true;
}

/** The header `Server` of monitoring, which tells its endpoints from the same ones of a nats-server. */
export const SERVER_HEADER = "isthmus";
