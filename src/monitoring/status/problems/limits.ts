// Finds messages and subscriptions that were refused because of a peer's limit or one of our own.

import type { Session } from "../../../connection/session/session.ts";
import type { Millis } from "../../../lib/clock.ts";
import { SERVER_LINE_BYTES, SERVER_PAYLOAD_BYTES } from "../../../lib/limits.ts";
import { GatewayOutbound } from "../../../router/gateway/outbound.ts";
import type { AnyCore } from "../../../server/any-core.ts";
import type { Found } from "./kinds.ts";

/** How long a problem is shown after a message was dropped. */
const RECENT_MILLIS: Millis = 60_000;

const LACKS_INTEREST = "the refused interest is missing until the next reconnect";

export const LIMIT_CHECKS = [refusedSubscriptions, largeMessages, exceededBudgets];

/**
 * Finds regions and accounts that have exceeded a limit. Each limit is named by its configuration key. A
 * region gets one entry for all its limits, because a report holds only one reason for each kind of problem
 * and region. An account gets one entry for each limit, with the key as the entry's `code`, because a report
 * groups the problems of accounts by code.
 */
function exceededBudgets({ refusals, regions, environment }: AnyCore): Found[] {
  const recent = refusals.recent(environment.clock.now()).map(({ region, account, what, key, count }) => {
    return { region, account, key, fact: `${count} ${what} were refused` };
  });
  const outbounds = regions.connections.flatMap(({ session }) =>
    session instanceof GatewayOutbound ? session : [],
  );
  const lasting = outbounds.flatMap(({ memory: { budget, reachedKeys } }) =>
    [...reachedKeys].map((key) => ({ region: budget.region, account: "", key, fact: LACKS_INTEREST })),
  );
  const entries = Map.groupBy([...recent, ...lasting], ({ region, account, key }) =>
    JSON.stringify([region, account, account === "" ? "" : key]),
  );
  return [...entries.values()].map((all) => {
    const { region, account, key } = all[0]!;
    const facts = [...Map.groupBy(all, (each) => each.key)].map(
      ([reached, own]) => `${reached}: ${[...new Set(own.map(({ fact }) => fact))].join(", ")}`,
    );
    return {
      kind: "over budget",
      about: region === "" ? key : region,
      ...(account === "" ? {} : { account, code: key }),
      reason: `${subjectOf(region, account)} reached ${facts.join("; and ")}`,
    };
  });
}

function subjectOf(region: string, account: string): string {
  if (region === "") return `account ${account} has`;
  return region === "*" ? "the regions that are not listed have" : `region "${region}" has`;
}

/** Finds connections that have recently dropped an oversized message. There is at most one entry for the leaf
 *  node connections of each account, one for each region, and one for all routes together. */
function largeMessages(core: AnyCore): Found[] {
  const since = core.now() - RECENT_MILLIS;
  const drops = ({ tooLargeAt }: Session): boolean => tooLargeAt > since;
  const entry = (peer: string, bytes = SERVER_PAYLOAD_BYTES) => ({
    kind: "message too large" as const,
    reason:
      `the connection with ${peer} has dropped a message of more than ${Math.min(bytes, SERVER_PAYLOAD_BYTES)} ` +
      `bytes in the last minute, or a line of more than ${SERVER_LINE_BYTES}`,
  });
  const leafs = new Map(
    core.leafs?.all
      .values()
      .filter(drops)
      .map((leaf) => [leaf.account, leaf] as const),
  );
  const dropping = core.regions.connections.filter(({ session, tunneled }) =>
    drops(tunneled?.accepted ?? session),
  );
  const regions = new Set(dropping.map(({ gateway }) => gateway));
  return [
    ...leafs.values().map(({ account, peer, payload }) => ({
      ...entry(`"${peer.serverName}"`, payload.max),
      account: core.accounts.text(account),
    })),
    ...regions.values().map((about) => ({ ...entry(`"${about}"`), about })),
    ...(core.routes?.ready.some(drops) ? [{ ...entry("a server of this cluster"), about: "routes" }] : []),
  ];
}

function* refusedSubscriptions({ leafs, accounts }: AnyCore): Iterable<Found> {
  const kind = "subscription refused";
  for (const { session } of leafs?.remotes.ofAccounts ?? []) {
    if (session === null || session.closing !== null) continue;
    const { peer, refusedInterest, ignoredInterestCount } = session;
    const refusedCount = refusedInterest?.count ?? 0;
    const account = accounts.text(session.account);
    if (refusedCount > 0) {
      const reason = `"${peer.serverName}" has refused ${refusedCount} subscriptions, so their messages are not forwarded`;
      yield { kind, account, about: "by the cluster", reason };
    }
    if (ignoredInterestCount > 0) {
      const fact = `this server had no room for ${ignoredInterestCount} subscriptions of "${peer.serverName}"`;
      yield { kind, account, about: "by this server", reason: `${fact}; they are missing until a reconnect` };
    }
  }
}
