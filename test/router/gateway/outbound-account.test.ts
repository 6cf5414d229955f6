import { expect, test } from "bun:test";
import {
  OUTBOUND_TRANSITIONS,
  type OutboundEvent,
  type OutboundMode,
} from "../../../src/connection/gateway/outbound-modes.ts";
import { shownMode } from "../../../src/router/gateway/outbound-account.ts";
import { complete, start, TestServer } from "../../support/test-server.ts";

const MODES: OutboundMode[] = ["Unknown", "NoInterest", "Optimistic", "Transitioning", "InterestOnly"];
const LINES: OutboundEvent[] = ["RS+", "RS-", "A+", "A-", "Start", "Complete", "Queue"];

/** The transitions of gateway.md §3.3, §3.5, §3.7, written again as `to/action`; a dash is a null cell.
 *  Columns as in LINES. */
const EXPECTED: Record<OutboundMode, string> = {
  Unknown: "- Optimistic/addNoInterest - NoInterest/forget Transitioning/snapshot - Optimistic/none",
  NoInterest: "- Optimistic/addNoInterest Optimistic/open - Transitioning/snapshot - Optimistic/open",
  Optimistic:
    "Optimistic/removeNoInterest Optimistic/addNoInterest Optimistic/open NoInterest/forget Transitioning/snapshot - Optimistic/none",
  Transitioning:
    "Transitioning/add Transitioning/drop Optimistic/open NoInterest/forget Transitioning/snapshot InterestOnly/finish Transitioning/none",
  InterestOnly:
    "InterestOnly/add InterestOnly/drop Optimistic/open NoInterest/forget Transitioning/snapshot - InterestOnly/none",
};

/** The lines with which a remote without gateway_iom brings an account into a mode. */
const WAY: Record<OutboundMode, string[]> = {
  Unknown: [],
  NoInterest: ["A- ACC"],
  Optimistic: ["RS- ACC other"],
  Transitioning: [start("B", "ACC")],
  InterestOnly: [start("B", "ACC"), complete("B", "ACC")],
};

const SAID: Record<OutboundEvent, string> = {
  "RS+": "RS+ ACC foo",
  "RS-": "RS- ACC foo",
  "A+": "A+ ACC",
  "A-": "A- ACC",
  Start: start("B", "ACC"),
  Complete: complete("B", "ACC"),
  Queue: "RS+ ACC foo q 1",
};

for (const mode of MODES) {
  const cells = EXPECTED[mode].split(/\s+/);
  for (const [at, line] of LINES.entries()) {
    const cell = cells[at]!;
    test(`outbound: in ${mode}, ${line} leads to ${cell}`, () => {
      expect(OUTBOUND_TRANSITIONS[mode][line]?.join("/") ?? "-").toBe(cell);
    });

    test(`${line} in ${mode} changes the mode of the account, or is counted as ignored`, () => {
      const server = new TestServer();
      const remote = server.outbound("B", { gateway_iom: false });
      remote.send(...WAY[mode]);
      const state = remote.session.state(server.account("ACC"));
      expect(state.mode).toBe(mode);
      const ignored = state.ignored;
      remote.send(SAID[line]);
      expect(remote.ended).toBeNull();
      expect(state.mode).toBe(cell === "-" ? mode : (cell.split("/")[0] as OutboundMode));
      expect(state.ignored - ignored).toBe(cell === "-" ? 1 : 0);
    });
  }
}

test("outbound: this test knows all rows and columns of the table", () => {
  expect(Object.keys(OUTBOUND_TRANSITIONS).sort()).toEqual([...MODES].sort());
  const columns = new Set(Object.values(OUTBOUND_TRANSITIONS).flatMap((row) => Object.keys(row)));
  for (const column of columns) expect(LINES).toContain(column as OutboundEvent);
});

test("modes have the names that /gatewayz uses", () => {
  expect(MODES.map(shownMode)).toEqual([
    "Optimistic",
    "Optimistic",
    "Optimistic",
    "Transitioning",
    "Interest-Only",
  ]);
  expect(shownMode("Unknown")).toBe("Optimistic");
});
