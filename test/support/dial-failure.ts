// The failure that tests report for a dial, unless its cause matters.

import type { DialFailure } from "../../src/sessions/common/close.ts";

export const REFUSED_DIAL: DialFailure = {
  reason: "Dial Failed",
  kind: "refused",
  why: "connection refused",
};
