import { expect, test } from "bun:test";
import {
  INBOUND_TRANSITIONS,
  type InboundEvent,
  type InboundMode,
} from "../../../src/router/gateway/inbound-account.ts";

const MODES: InboundMode[] = ["Unknown", "Optimistic", "Transitioning", "InterestOnly"];
const TELLINGS: InboundEvent[] = ["Missed", "Full", "First", "Last", "Switch", "Written"];

/** The transitions of gateway.md §3.4–§3.7, written again as `to/action`; a dash is a null cell. Columns as
 *  in TELLINGS. */
const EXPECTED: Record<InboundMode, string> = {
  Unknown: "Optimistic/addNoInterest Transitioning/snapshot - - Transitioning/snapshot -",
  Optimistic:
    "Optimistic/addNoInterest Transitioning/snapshot Optimistic/removeNoInterest - Transitioning/snapshot -",
  Transitioning: "- - Transitioning/add Transitioning/drop - InterestOnly/finish",
  InterestOnly: "- - InterestOnly/add InterestOnly/drop - -",
};

for (const mode of MODES) {
  const cells = EXPECTED[mode].split(" ");
  for (const [at, telling] of TELLINGS.entries()) {
    test(`inbound: in ${mode}, ${telling} leads to ${cells[at]}`, () => {
      expect(INBOUND_TRANSITIONS[mode][telling]?.join("/") ?? "-").toBe(cells[at]!);
    });
  }
}

test("inbound: this test knows all rows and columns of the table", () => {
  expect(Object.keys(INBOUND_TRANSITIONS).sort()).toEqual([...MODES].sort());
  const columns = new Set(Object.values(INBOUND_TRANSITIONS).flatMap((row) => Object.keys(row)));
  for (const column of columns) expect(TELLINGS).toContain(column as InboundEvent);
});

test("inbound: after start, no transition leads back to Optimistic", () => {
  for (const mode of ["Transitioning", "InterestOnly"] as const) {
    for (const telling of TELLINGS) {
      const step = INBOUND_TRANSITIONS[mode][telling];
      expect(["Transitioning", "InterestOnly"]).toContain(step?.[0] ?? mode);
    }
  }
});
