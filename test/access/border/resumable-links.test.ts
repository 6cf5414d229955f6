// The resumable links of a region are charged to its budget when they begin.

import { expect, test } from "bun:test";
import type { Refusals } from "../../../src/access/budgets/refusals.ts";
import { DEFAULT_BUDGET, RegionBudget, UNTRUSTED_BUDGET } from "../../../src/access/budgets/region-budget.ts";
import { SMALL_DECODER_BYTES } from "../../../src/lib/limits.ts";
import { openFrame } from "../../../src/wan/frame.ts";
import { PLAIN_LINK } from "../../../src/wan/options.ts";
import { DrivenServer, MemorySocket } from "../../connection/net/driven-server.ts";
import { url } from "../../support/test-server.ts";

const MIB = 1024 * 1024;
const remotes = ["B", "C"].map((name) => ({ name, urls: [url(name.toLowerCase())] }));

test("a region gets no more resumable links than its memory holds, before they fill their zstd windows", () => {
  const budgets = { others: UNTRUSTED_BUDGET, remotes: new Map() };
  const resumable = {
    others: { ...PLAIN_LINK, resumeMillisMax: 1_000, unacknowledgedBytesMax: MIB },
    remotes: new Map(),
  };
  const hub = new DrivenServer({ gateway: { remotes, budgets, resumable } });
  const isOpen = ["C", ...Array<string>(20).fill("B"), "C"].map((gateway, i) => {
    const session = hub.server.core.acceptGateway({ ip: "10.0.0.1", port: 1 }, hub.server.now);
    const socket = new MemorySocket(hub.driver, session);
    socket.send(`CONNECT ${JSON.stringify({ gateway, name: `ID${i}`, isthmus_link: 1 })}\r\n`);
    hub.settle();
    socket.send(openFrame({ id: String(i).padStart(32, "0"), exists: false, received: 0 }));
    hub.settle();
    return session.closing === null;
  });
  expect(isOpen).toEqual([...Array(17).fill(true), ...Array(4).fill(false), true]);
});

test.each([
  ["by default", DEFAULT_BUDGET, 8],
  ["under an allow list", UNTRUSTED_BUDGET, 1],
])(
  "a region that uses all that its links were promised stays within its budget, %s",
  (_what, options, size) => {
    const budget = new RegionBudget("B", -1, { add() {} } as unknown as Refusals);
    budget.configure(options);
    const links = Array.from({ length: 8 }, () => budget.reserveLink());
    const held = links.map(
      (link) => link.unfinishedBytesMax + link.contextsMax * SMALL_DECODER_BYTES + 2 * MIB,
    );
    expect(held.reduce((sum, bytes) => sum + bytes)).toBeLessThan(budget.connectionBytesMax);
    expect(links.at(-1)!.unfinishedBytesMax).toBeGreaterThan(size * MIB);
    for (const link of links) link.release();
    expect({ ...budget.reserveLink(), release: null }).toEqual({ ...links[0]!, release: null });
  },
);
