// Declares the rules that decide which subjects and accounts may cross to another region. They appear in the
// entries of `gateway.gateways`. nats-server has no such keys.

import type { DirectionRules, RemoteRuleOptions, RuleOptions } from "../../access/border/rules.ts";
import { subjects } from "../schema/kinds.ts";
import { block, key, table, type ValueOf } from "../schema/schema.ts";
import { listOf } from "./permissions.ts";

const LISTS = {
  allow: key(
    subjects(),
    "Subjects that may cross in this direction, in addition to responses (default: all).",
  ),
  deny: key(
    subjects(),
    "Filter: messages published on these subjects do not cross in this direction. deny wins over allow.",
  ),
};

const DIRECTION = block(LISTS);

const DIRECTIONS = {
  allow: key(
    subjects(),
    "Security boundary: only these subjects and their responses cross. Tunnels refuse it (default: all).",
  ),
  deny: key(
    subjects(),
    "Filter: messages published on these subjects do not cross, but copies from a stream do. deny wins over allow.",
  ),
  export: key(DIRECTION, "Rules for messages sent to the remote cluster."),
  import: key(DIRECTION, "Rules for messages received from the remote cluster."),
};

const OF_ACCOUNT = block(DIRECTIONS);

export const RULES = {
  ...DIRECTIONS,
  accounts: key(
    table(OF_ACCOUNT, {
      wants: "accounts by name (with an operator, by public key), each with its rules",
      example: 'EU: {deny: ["internal.>"]}',
    }),
    "Accounts that may cross, each with its own rules. Tunnels pass stored messages anyway (default: all).",
  ),
};

type WrittenRules = ValueOf<typeof OF_ACCOUNT>;

type WrittenLists = ValueOf<typeof DIRECTION>;

/** The rules in the entry of one remote, or in the entry "*". */
interface WrittenRemoteRules extends WrittenRules {
  readonly accounts?: Readonly<Record<string, WrittenRules>> | undefined;
}

/** Builds an entry's rules, or returns null if it has none. `location` is the entry's path in the
 *  configuration, which identifies the rules to users. */
export function rulesOf(written: WrittenRemoteRules, location: string): RemoteRuleOptions | null {
  const { accounts } = written;
  const crossing = crossingOf(written, location);
  if (accounts === undefined && crossing.in.length + crossing.out.length === 0) return null;
  const accountsName = `${location}.accounts`;
  return {
    ...crossing,
    accountsName,
    accounts:
      accounts === undefined
        ? null
        : new Map(
            Object.entries(accounts).map(([name, of]) => [name, crossingOf(of, `${accountsName}.${name}`)]),
          ),
  };
}

function crossingOf(written: WrittenRules, location: string): DirectionRules {
  const both = ruleOf(written, location);
  return {
    out: [...both, ...ruleOf(written.export, `${location}.export`)],
    in: [...both, ...ruleOf(written.import, `${location}.import`)],
  };
}

/** An empty `allow` list allows nothing. */
function ruleOf(written: WrittenLists | undefined, name: string): RuleOptions[] {
  const { allow, deny } = written ?? {};
  if (allow === undefined && deny === undefined) return [];
  const permission = { allow: allow === undefined ? null : listOf(allow), deny: listOf(deny) };
  return [{ name, permission }];
}
