// What `isthmus tunnel enable` prints before it changes anything. `bun run test systemd` runs the command.

import { expect, test } from "bun:test";
import type { EnablePlan } from "../../src/cli/systemd/enable.ts";
import { planLines } from "../../src/cli/tunnel-switch.ts";

/** Returns the printed plan for a stopped nats-server. The plan has only the fields that are printed. */
function printed(action: EnablePlan["action"], hasRules: boolean): string {
  const plan = {
    action,
    unit: { name: "nats-server", properties: { MainPID: "0" }, settings: [] },
    found: { region: "east", listen: "127.0.0.1:7222", has_rules: hasRules },
    setup: { natsConf: "nats.conf", lameDuckMillis: 1_000 },
    wanted: { outbound: ["west"], inbound: [] },
  };
  return planLines(plan as unknown as EnablePlan).join(" ");
}

test.each(["restart", "write", "nothing"] as const)(
  "a plan with the action %p says what rules do not cover, if the tunnel has rules",
  (action) => {
    expect(printed(action, true)).toMatch(/traffic filter.*system account.*stored in JetStream.*bypass/);
    expect(printed(action, false)).not.toContain("traffic filter");
  },
);
