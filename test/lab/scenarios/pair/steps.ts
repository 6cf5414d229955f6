// What an operator does to the servers of a region, and what can happen to their processes.

import { PRESENCE_PREFIX } from "../../../../src/protocol/subject/reserved.ts";
import { during, freeze, kill } from "../../faults/faults.ts";
import type { Member } from "../../member.ts";
import { monitor } from "../../monitoring/endpoints.ts";
import { withGateways } from "../../topology/sidecars.ts";
import type { Pair, Step } from "./pair.ts";

/** How long the active server is frozen or cut off. The cluster would keep its connections for minutes. */
export const OUTAGE_MILLIS = 3_000;
/** The same for a standby. */
export const LONG_OUTAGE_MILLIS = 5_000;
/** Long enough for a standby to give up on the same nats-server. */
const HUB_PAUSE_MILLIS = 6_000;

export const UNNOTICED = { isLossless: true, changes: 0 };

export const YIELD: Step = { name: "`isthmus yield`", changes: 1, act: (pair) => pair.yield() };
export const STOP: Step = {
  name: "the active server stops",
  changes: 1,
  act: ({ active }) => active.stop(),
};
export const KILL: Step = {
  name: "the active server is killed",
  changes: 1,
  act: ({ active }) => active.kill(),
};
/** Follows STOP or KILL. */
export const RETURN: Step = { name: "it comes back", ...UNNOTICED, act: ({ standby }) => standby.start() };

export const UPGRADE: Step = {
  name: "both servers restart, the standby first",
  changes: 1,
  act: (pair) => inTurn(pair, (server) => server.restart()),
};

export const NEW_RULE: Step = {
  name: "both servers reload with a new rule, the standby first",
  ...UNNOTICED,
  act: (pair) => {
    const change = withGateways((entries) => [...entries, { name: "*", deny: ["internal.>"] }]);
    return inTurn(pair, (server) => server.reload(change));
  },
};

export const BOTH_YIELD: Step = {
  name: "the active servers of both regions yield at once",
  changes: 2,
  act: (pair) => Promise.all([pair.yield(), pair.facing!.yield()]),
};

export const CRASH: Step = {
  name: "the active server is killed and starts again at once",
  changes: 1,
  act: ({ active }) => active.kill().then(() => active.start()),
};

export const KILL_WITH_COPIED_PRESENCE: Step = {
  name: "the active server is killed, and a client keeps its presence subscriptions alive",
  changes: 1,
  async act(pair) {
    for (const { subject, account } of await presencesIn(pair)) {
      const client = await pair.world.client("EAST", account === "$G" ? {} : { account });
      client.subscribe(subject);
      await client.flush();
    }
    await pair.active.kill();
    await pair.takenOver();
    await pair.active.start();
  },
};

export const FREEZE: Step = {
  name: "the active server freezes for 3 s",
  // A process that froze in a flush completes it. Over a thousand messages wait for it in its sockets.
  lateCountMax: 20,
  changes: 1,
  act: (pair) => during(freeze(pair.active), outage(pair)),
};

export const STANDBY_FREEZES: Step = {
  name: "the standby freezes for 5 s",
  ...UNNOTICED,
  act: ({ standby }) => during(freeze(standby), LONG_OUTAGE_MILLIS),
};

export const HUB_KILLED: Step = {
  name: "the nats-server of the active server is killed",
  changes: 0,
  act: async (pair) => during(kill(pair.world.member("EAST", await pair.hub())), OUTAGE_MILLIS),
};

export const HUB_PAUSES: Step = {
  name: "the nats-server of the active server pauses for 6 s",
  ...UNNOTICED,
  act: async (pair) => during(freeze(pair.world.member("EAST", await pair.hub())), HUB_PAUSE_MILLIS),
};

/** The time of a fault of the active server. It lasts longer if the standby has not taken over by then. */
export function outage(pair: Pair): Promise<unknown> {
  return Bun.sleep(OUTAGE_MILLIS).then(() => pair.takenOver());
}

/** The presence subscriptions that leaf nodes hold in the cluster. Throws if there is none. */
export async function presencesIn({ world }: Pair): Promise<{ subject: string; account: string }[]> {
  type Leafz = { leafs: { account: string; subscriptions_list?: string[] }[] | null };
  const pages = await Promise.all(world.members("EAST").map((hub) => monitor<Leafz>(hub, "leafz?subs=1")));
  const presences = pages
    .flatMap(({ leafs }) => leafs ?? [])
    .flatMap(({ account, subscriptions_list = [] }) =>
      subscriptions_list.map((subject) => ({ subject, account })),
    )
    .filter(({ subject }) => subject.startsWith(PRESENCE_PREFIX));
  if (presences.length === 0) throw new Error("the cluster has no presence subscription");
  return presences;
}

/** Does something to the standby, and when that is ready again, to the active server. */
export async function inTurn(pair: Pair, act: (server: Member) => Promise<unknown>): Promise<void> {
  for (const server of [pair.standby, pair.active]) {
    await act(server);
    await pair.settled();
  }
}
