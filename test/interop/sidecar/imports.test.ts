// Clusters whose accounts import from each other: sidecars deliver what nats-server's own gateways deliver,
// except in the shapes that docs/explanation/sidecar-differences.md lists.

import { afterAll, beforeAll, expect, test } from "bun:test";
import { problemsAt } from "../../lab/monitoring/endpoints.ts";
import { readPage } from "../../lab/page.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { eventually } from "../../lab/wait.ts";
import { expectCounts, type Measured, measure } from "./imports/measure.ts";
import { type Layout, Regions } from "./imports/regions.ts";
import { SHAPES } from "./imports/shapes.ts";

const LAYOUTS: Readonly<Record<string, Partial<Layout>>> = {
  "nats-server's gateways": { sidecars: 0, servers: 2 },
  "pairs beside two nats-servers": { sidecars: 2, servers: 2 },
  "three regions with an operator": { regions: ["east", "west", "south"], hasOperator: true },
  "sidecars beside nats-server 2.10": { kind: "2.10" },
};

test("the decision record says how many import scenarios behave as they do with gateways", () => {
  const page = readPage("docs/develop/decisions/0029-imports-of-the-cluster.md");
  const same = SHAPES.filter(({ sidecars }) => sidecars === undefined);
  expect(page).toContain(`${same.length} of [${SHAPES.length} shapes]`);
});

for (const [title, layout] of Object.entries(LAYOUTS)) {
  describeWith(title, [layout.kind ?? "2.15"], () => {
    let regions: Regions;
    let measured: Measured[];
    beforeAll(async () => {
      regions = await Regions.start(SHAPES, layout);
      if (layout.sidecars === 2) await Promise.all(["east", "west"].map((each) => regions.pair(each)));
      measured = await measure(regions);
    }, 300_000);
    afterAll(() => regions?.close());

    for (const [id, { name }] of SHAPES.entries()) test(name, () => expectCounts(measured[id]!));

    if (layout.sidecars === 0) return;
    test("only the import of > is listed as too wide, and no built-in import is listed", async () => {
      const wide = `B${SHAPES.findIndex(({ imports }) => imports[0]?.subject === ">")}`;
      for (const sidecar of regions.sidecars("east")) {
        const listed = await eventually(async () => {
          const found = (await problemsAt(sidecar)).filter(({ kind }) => /^(system )?import /.test(kind));
          expect(found, sidecar.name).not.toBeEmpty();
          return found;
        });
        expect(listed).toMatchObject([{ kind: "import too wide", account: wide }]);
      }
    });
  });
}
