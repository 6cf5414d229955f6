// The parts of `lab meaning` that need no servers. test/interop/scenarios/meaning.test.ts runs its seeds.

import { expect, test } from "bun:test";
import { join } from "node:path";
import { headers } from "@nats-io/transport-node";
import { shrink } from "../../shrink.ts";
import { REPO_ROOT } from "../../tools/nats-server.ts";
import { describeMessage, normalize } from "./observations.ts";
import { planFor } from "./plan.ts";
import { Coverage, describeDifference } from "./report.ts";
import { UNSUPPORTED } from "./unsupported.ts";

test("the plans leave out the features that are documented as missing, and no others", async () => {
  const page = await Bun.file(join(REPO_ROOT, "docs/explanation/sidecar-differences.md")).text();
  const section = page.split("## Features of nats-server")[1]!.split("\n#")[0]!;
  const titles = [...section.matchAll(/^- \*\*(.+?)\*\*/gms)].map(([, title]) => title!.replace(/\s+/g, " "));
  expect(UNSUPPORTED.map(({ title }) => title)).toEqual(titles);
});

test("a seed always gives the same plan, and another seed gives another", () => {
  expect(planFor(7)).toEqual(planFor(7));
  expect(planFor(12).steps).not.toEqual(planFor(7).steps);
});

test("the ids and times in Nats-Request-Info are ignored, but no other value and no missing field", () => {
  const observed = (info: object): string => {
    const fields = headers();
    fields.set("Nats-Request-Info", JSON.stringify(info));
    return normalize(describeMessage({ subject: "a", headers: fields, data: new Uint8Array() }), new Map());
  };
  const info = { acc: "A", kind: "Client", id: 7, rtt: 300, start: "2026-01-01T00:00:00Z", alts: ["x", "y"] };
  const later = { ...info, id: 8, rtt: 900, start: "2026-01-02T00:00:00Z", alts: ["y", "x"] };
  expect(observed(later)).toBe(observed(info));
  expect(observed({ ...info, acc: "B" })).not.toBe(observed(info));
  for (const field of Object.keys(info))
    expect(observed({ ...info, [field]: undefined }), field).not.toBe(observed(info));
});

test("a report names a message that arrives more often on one side", () => {
  const report = describeDifference({ stage: "final state", control: ["a", "b"], tested: ["a", "b", "b"] });
  expect(report.split("\n").slice(1)).toEqual(["    only Isthmus:     b (2 times, against 1)"]);
});

test("a combination is a gap in the coverage until it has succeeded in that deployment", () => {
  const { deployment, steps } = planFor(0);
  const reload = steps.filter(({ operation }) => operation === "reload");
  const coverage = new Coverage();
  expect(coverage.gaps).toContain("box: reload (direct)");
  coverage.add(deployment, reload);
  expect(coverage.gaps).not.toContain("box: reload (direct)");
  expect(coverage.gaps).toContain("hub: reload (direct)");
});

test("shrinking keeps exactly the items that a failure needs", async () => {
  const items = Array.from({ length: 37 }, (_, index) => index);
  for (const needed of [[], [0], [36], [3, 4, 29]])
    expect(await shrink(items, async (fewer) => needed.every((item) => fewer.includes(item)))).toEqual(
      needed,
    );
});
