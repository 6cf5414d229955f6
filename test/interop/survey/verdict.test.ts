// The verdict for traffic that the laboratory cannot produce. The survey assumes a slow processor, which
// reaches about half of the rates in docs/how-to/tunnels.md.

import { expect, test } from "bun:test";
import { verdictOf } from "../../../src/cli/survey/verdict.ts";

type Findings = Parameters<typeof verdictOf>[0];

/** The verdict for a congested link between two regions with this many servers each. */
function verdictFor(servers: number, messages: number, size: number) {
  const regionOf = (name: string) => ({
    name,
    servers: Array.from({ length: servers }, (_, at) => ({ name: `${name}-${at}`, version: "2.15.4" })),
    silent_servers: 0,
  });
  const totals = { messages_per_second: messages, bytes_per_second: messages * size, cost: 1_000 };
  const links = [{ from: "east", to: "west", state: "congested", ...totals }];
  return verdictOf(
    { regions: ["east", "west"].map(regionOf), links, totals } as unknown as Findings,
    "",
    false,
  );
}

test.each([
  ["many small messages", 200_000, 128],
  ["a few large messages", 2_000, 65_536],
])("the survey advises against tunnels for %s, unless enough servers share them", (_, messages, size) => {
  expect(verdictFor(1, messages, size)).toMatchObject({
    kind: "too busy",
    reasons: [
      expect.stringMatching(/^Each server in east .* of what one tunnel can carry\.$/),
      expect.any(String),
    ],
  });
  expect(verdictFor(5, messages, size).kind).toBe("congested");
});
