// The failure that tests report for a dial, unless its cause matters.

import type { DialFailure } from "../../src/connection/session/close.ts";

export const REFUSED_DIAL: DialFailure = {
  reason: "Dial Failed",
  kind: "refused",
  why: "connection refused",
};
