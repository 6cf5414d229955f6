// Leaf node connections as a server's monitoring shows them; tests wait for these instead of fixed times.

import type { Member } from "../member.ts";
import { DEADLINE_MILLIS, until } from "../wait.ts";
import { monitor } from "./endpoints.ts";

export interface LeafConnection {
  readonly id?: number;
  /** The peer's server name. */
  readonly name: string;
  readonly is_spoke?: boolean;
  readonly is_isolated?: boolean;
  /** The local account. */
  readonly account: string;
  readonly rtt?: string;
  readonly in_msgs: number;
  readonly out_msgs: number;
  readonly in_bytes: number;
  readonly out_bytes: number;
  readonly subscriptions: number;
  readonly subscriptions_list?: readonly string[];
  /** Compression of what this server sends; absent if there is none. */
  readonly compression?: string;
}

/** The open leaf node connections of a server, dialed and accepted. */
export async function leafs(member: Member, query = ""): Promise<readonly LeafConnection[]> {
  const answer = await monitor<{ leafs?: readonly LeafConnection[] | null }>(member, `leafz${query}`);
  return answer.leafs ?? [];
}

/** The connections to one of `peers`, in all accounts or in one local account. */
export async function leafsTo(
  member: Member,
  peers: readonly Member[],
  account?: string,
): Promise<LeafConnection[]> {
  const names = new Set(peers.map(({ name }) => name));
  const all = await leafs(member);
  return all.filter((leaf) => names.has(leaf.name) && (account === undefined || leaf.account === account));
}

/** The condition under which a leaf link of the description counts as up. */
export interface Expected {
  readonly solicitors: readonly Member[];
  readonly acceptors: readonly Member[];
  /** Number of links in this account that each dialing server must have. */
  readonly links: number;
  /** The account's name at the dialing servers. */
  readonly account: string;
}

/** Waits until both ends list these links as connected. Servers that don't run are not asked. */
export async function leafsLinked(expected: Expected, withinMillis = DEADLINE_MILLIS): Promise<void> {
  const solicitors = expected.solicitors.filter((member) => member.running);
  const acceptors = expected.acceptors.filter((member) => member.running);
  const names = [solicitors, acceptors].map((side) => side.map(({ name }) => name).join(","));
  await until(
    `the leafs ${names.join(" -> ")} are linked in ${expected.account}`,
    async () => {
      let accepted = 0;
      for (const member of acceptors) accepted += (await leafsTo(member, solicitors)).length;
      if (accepted < solicitors.length * expected.links) return false;
      for (const member of solicitors) {
        const own = await leafsTo(member, acceptors, expected.account);
        if (own.length < expected.links) return false;
      }
      return true;
    },
    withinMillis,
  );
}
