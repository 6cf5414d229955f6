// A fleet of leaf node clusters behind other servers of the cluster, which all want the same subject.

import { expect, spyOn, test } from "bun:test";
import { Draw } from "../../lab/draw.ts";
import { TEST_SEED } from "../../lab/seed.ts";
import { TestServer } from "../../support/test-server.ts";

test.each(["", " workers 1"])("a route's lines for a whole fleet take linear work: a%s", (queue) => {
  const server = new TestServer({ route: {} });
  const [leaf, route] = [server.spoke("near"), server.route("r")];
  using visits = spyOn(server.core.store, "nextRow");
  route.send(...Array.from({ length: 2_000 }, (_, n) => `LS+ edge${n} $G a${queue}`));
  expect(leaf.received().at(-1)).toBe(queue === "" ? "LS+ a" : "LS+ a workers 2000");
  route.disconnect();
  server.wait(1_000);
  expect(leaf.received().at(-1)).toBe(queue === "" ? "LS- a" : "LS- a workers");
  expect(visits.mock.calls.length).toBeLessThan(20_000);
});

test("a leaf node gets the weight of all members outside its cluster, as the fleet grows and shrinks", () => {
  const server = new TestServer({ route: {} });
  const leaf = server.spoke("near", { cluster: "edge0" });
  const routes = [server.route("r0"), server.route("r1")];
  const draw = new Draw(TEST_SEED);
  /** Null stands for a server's own clients. */
  const origins = [null, ...Array.from({ length: 30 }, (_, n) => `edge${n}`)];
  const weights = new Map<string, number>();
  let advertised = 0;
  const change = (route: number, origin: string | null, weight: number): void => {
    const [verb, from] = origin === null ? ["RS", ""] : ["LS", `${origin} `];
    routes[route]!.send(weight === 0 ? `${verb}- ${from}$G a q` : `${verb}+ ${from}$G a q ${weight}`);
    if (origin !== "edge0") weights.set(`${route} ${origin}`, weight);
    for (const line of leaf.received())
      if (/^LS. a q/.test(line)) advertised = Number(line.split(" ")[3] ?? 0);
    expect(advertised).toBe(weights.values().reduce((sum, each) => sum + each, 0));
  };
  for (let round = 0; round < 3; round++) {
    for (let n = 0; n < 300; n++) change(draw.below(2), draw.of(origins), draw.below(5));
    for (const origin of origins) for (const route of [0, 1]) change(route, origin, 0);
  }
});
