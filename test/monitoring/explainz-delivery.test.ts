// Compares /explainz with real messages, for random subscriptions of clients, leaf nodes and a region.

import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { Count } from "../../src/lib/counters.ts";
import type { ExplainedReceiver, ExplainedSubject } from "../../src/monitoring/api/shapes/explainz.ts";
import { EXPLAINZ_OPTIONS, explainz } from "../../src/monitoring/endpoints/explainz.ts";
import { inUrl } from "../../src/monitoring/query/options.ts";
import { runAtOnce } from "../../src/monitoring/query/slices.ts";
import type { ImportOptions } from "../../src/router/routing/imports/options.ts";
import { MonitoredInstance, OPTIONS } from "./support.ts";

const TRAFFIC: readonly ImportOptions[] = [
  {
    account: "$G",
    streams: [],
    services: [
      {
        account: "SHOP",
        subject: "a.price",
        to: "a.ask",
        response: "single",
        thresholdMillis: 1_000,
        share: false,
      },
    ],
    mappings: [{ source: "a.old", destinations: [{ destination: "a.b", weight: 100, cluster: null }] }],
  },
  {
    account: "SHOP",
    streams: [{ account: "$G", subject: "a.news", to: "a.news" }],
    services: [],
    mappings: [],
  },
];

const SUBJECTS = ["a.b", "a.old", "a.news", "a.ask"];

/** The connections that subscribe. `edge` also sends; `twin` and `shopEdge` are in its cluster. */
function subscribersOf(server: MonitoredInstance) {
  server.core.start(server.now);
  const region = server.dialed("EAST");
  for (const account of ["$G", "SHOP"])
    for (const step of [2, 3] as const) server.command(region, step, account);
  return {
    ann: server.client("ann"),
    sam: server.client("sam"),
    edge: server.spoke("edge", "ann", { cluster: "near" }),
    twin: server.spoke("twin", "ann", { cluster: "near" }),
    other: server.spoke("other", "ann"),
    shopEdge: server.spoke("shop-edge", "sam", { cluster: "near" }),
    region,
  };
}

const SUBSCRIPTIONS = fc.array(
  fc.record({
    holder: fc.constantFrom("ann", "sam", "edge", "twin", "other", "shopEdge", "region"),
    pattern: fc.constantFrom("a.*", "a.>", "a.b", "a.news"),
    queue: fc.constantFrom("", "q", "r"),
  }),
  { maxLength: 6 },
);

/** Connection ids, one list for each copy of the message: one connection of each list must get it. */
function promisesOf(found: ExplainedSubject): number[][] {
  const idsOf = (...lists: (readonly ExplainedReceiver[] | undefined)[]): number[] =>
    lists.flatMap((list) => list ?? []).map(({ cid, lid }) => cid ?? lid!);
  return [
    ...idsOf(found.clients, found.leafs, found.imported_clients, found.imported_leafs).map((id) => [id]),
    ...(found.gateways ?? []).filter(({ sends }) => sends).map(({ gid }) => [gid!]),
    ...(found.queues ?? []).map(({ members, leafs }) => idsOf(members, leafs)),
    ...[...(found.mapping?.to ?? []), ...(found.services ?? [])].flatMap(promisesOf),
  ];
}

test.each(["client", "leaf", "gateway"])(
  "a message from a %s reaches the receivers in /explainz, and no others",
  async (from) => {
    const agrees = fc.property(SUBSCRIPTIONS, fc.constantFrom(...SUBJECTS), (subscriptions, subject) => {
      const server = new MonitoredInstance({ ...OPTIONS, traffic: TRAFFIC });
      const subscribers = subscribersOf(server);
      for (const [sid, { holder, pattern, queue }] of subscriptions.entries()) {
        const interest = `${holder === "region" ? "RS+ $G" : "LS+"} ${pattern}${queue && ` ${queue} 1`}`;
        const line = holder === "ann" || holder === "sam" ? `SUB ${pattern} ${queue} ${sid}` : interest;
        server.feed(subscribers[holder], `${line}\r\n`);
      }
      const options = EXPLAINZ_OPTIONS.read(inUrl(`subject=${subject}&from=${from}`));
      const promises = promisesOf(runAtOnce(explainz(server.source, options)));

      if (from === "client") server.feed(server.client(), `PUB ${subject} 0\r\n\r\n`);
      else if (from === "leaf") server.feed(subscribers.edge, `LMSG ${subject} | q r 0\r\n\r\n`);
      else server.feed(server.accepted("WEST"), `RMSG $G ${subject} | q r 0\r\n\r\n`);
      const reached = Object.values(subscribers)
        .filter(({ counters }) => counters[Count.OutMessages]! > 0)
        .map(({ id }) => id);
      expect({
        unlisted: reached.filter((id) => !promises.flat().includes(id)),
        missed: promises.filter((ids) => !ids.some((id) => reached.includes(id))),
      }).toEqual({ unlisted: [], missed: [] });
    });
    await fc.assert(agrees, { numRuns: 100 });
  },
);

test("a request of a service import does not go on through a stream import, and /explainz says so", () => {
  const streams = [{ account: "SHOP", subject: "a.price", to: "seen" }];
  const server = new MonitoredInstance({ ...OPTIONS, traffic: [{ ...TRAFFIC[0]!, streams }] });
  const { ann, sam } = subscribersOf(server);
  server.feed(ann, "SUB seen 1\r\nSUB seen q 2\r\n");
  server.feed(sam, "SUB a.price 1\r\n");
  server.feed(server.client(), "PUB a.ask 0\r\n\r\n");
  expect([ann, sam].map(({ counters }) => counters[Count.OutMessages])).toEqual([0, 1]);
  const found = runAtOnce(explainz(server.source, EXPLAINZ_OPTIONS.read(inUrl("subject=a.ask"))));
  expect(promisesOf(found)).toEqual([[sam.id]]);
});
