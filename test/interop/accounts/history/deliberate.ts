// The differences that a history may show. Each has the title of an entry in sidecar-differences.md, which a
// test checks. A bug does not belong here.

import { hasExpired } from "./credentials.ts";
import type { History, Place, Step, Version } from "./plan.ts";
import { ACCOUNT_FULL, type Facts, OUTDATED } from "./system.ts";

export interface Difference {
  readonly key: string;
  /** What was observed with Isthmus, and with nats-server. */
  readonly ours: string;
  readonly theirs: string;
  readonly history: History;
  readonly step: Step;
  /** The latest state of the system without Isthmus. */
  readonly state: Facts;
  /** Everything that was observed in that system so far. */
  readonly seen: readonly string[];
  /** The latest state of the system with Isthmus. */
  readonly ourState: Facts;
}

interface Deliberate {
  readonly title: string;
  explains(difference: Difference): boolean;
  /** Whether the systems are in different states afterwards, so that the history cannot go on. */
  ends(difference: Difference): boolean;
}

export const NOTHING = "nothing";

const MORE_PUSHES = "A resolver acts on more pushes.";

const CATCHES_UP = "A spoke catches up with its hub's resolver when it connects.";

const RELOAD_CHECKS = "A reload checks the logins of leaf nodes too.";

export const DELIBERATE: readonly Deliberate[] = [
  {
    title: RELOAD_CHECKS,
    explains: (difference) => closesOutdatedLeaf(difference) && difference.step.does === "reload",
    ends: () => false,
  },
  {
    // A nats-server stays connected to its hub in an account that its memory resolver no longer has.
    title: RELOAD_CHECKS,
    explains: (difference) =>
      lacksLink(difference) &&
      difference.history.operator?.resolvers.tested === "memory" &&
      preloadOf(difference.step)?.every(({ account }) => account !== "A") === true,
    ends: () => true,
  },
  {
    title: "A new account JWT applies to connected leaf nodes at once.",
    explains: (difference) => closesOutdatedLeaf(difference) && difference.history.operator !== null,
    ends: () => false,
  },
  {
    // nats-server's memory resolver does not listen, or its resolver has not used the account yet.
    title: MORE_PUSHES,
    explains: ({ key, ours, theirs, history }) =>
      key.startsWith("answer of tested") &&
      ours !== NOTHING &&
      (theirs.endsWith(" skipped") ||
        (theirs === NOTHING && history.operator?.resolvers.tested === "memory")) &&
      !ours.endsWith(" skipped"),
    ends: (difference) => difference.ours.startsWith("200") && !isPreloaded(difference),
  },
  {
    // A memory resolver answers the lookups of the other server, which then knows more accounts.
    title: MORE_PUSHES,
    explains: ({ key, ours, theirs, history, state }) => {
      const [, user, file] = /^(?:login of \w+ (\w+)\/\w+|file <(\w+)>\.jwt) at remote$/.exec(key) ?? [];
      const isUnknown =
        user === undefined
          ? file !== undefined && theirs === NOTHING
          : ours === "in" && !state.has(`file <${user}>.jwt at remote`);
      // The spoke's own login in A causes such a lookup too.
      const isLinked =
        key === "accounts of the spoke" && ours === `<A>, ${theirs}` && !state.has("file <A>.jwt at remote");
      const { remote, tested } = history.operator?.resolvers ?? {};
      return (isUnknown || isLinked) && tested === "memory" && remote !== "memory";
    },
    ends: () => true,
  },
  {
    // A cache skips a JWT that a deletion covers.
    title: MORE_PUSHES,
    explains: (difference) =>
      difference.ours.endsWith("cache skipped") &&
      difference.theirs !== NOTHING &&
      isCovered(pushed(difference), difference),
    ends: ({ theirs }) => theirs.startsWith("200"),
  },
  {
    // A directory has stored a JWT that is not valid now, and nats-server still uses the previous one.
    title: MORE_PUSHES,
    explains: (difference) =>
      !difference.key.startsWith("file") &&
      difference.ours !== "in" &&
      /has ended|has not begun/.test(storedAt("tested", difference) ?? ""),
    ends: () => true,
  },
  {
    // A spoke's cache asks for the pushes that it has missed.
    title: CATCHES_UP,
    explains: (difference) => {
      const { history, key, ours } = difference;
      const [cached, ofHub] = [storedAt("tested", difference), storedAt("remote", difference)];
      const isCache = history.role === "spoke" && history.operator?.resolvers.tested === "cache";
      return isCache && issuedOf(ofHub) > issuedOf(cached) && (!key.startsWith("file") || ours === ofHub);
    },
    ends: () => true,
  },
  {
    // The spoke's own login in A causes a lookup, and nats-server uses the JWT although it has a tombstone.
    title: CATCHES_UP,
    explains: ({ key, ours, theirs, history, state }) => {
      const login = /^login of \w+ A\/\w+ at (\w+)$/.exec(key);
      const isInUse =
        login === null
          ? key === "accounts of the spoke" && theirs.includes("<A>")
          : theirs === "in" || (theirs === ACCOUNT_FULL && ours === "Authorization Violation");
      const file = "file <A>.jwt";
      const at = login?.[1] ?? "remote";
      return (
        history.role === "spoke" &&
        isInUse &&
        state.has(`${file}.deleted at ${at}`) &&
        !state.has(`${file} at ${at}`)
      );
    },
    ends: () => true,
  },
  {
    // A memory resolver refuses an invalid mapping.
    title: MORE_PUSHES,
    explains: (difference) =>
      difference.history.operator?.resolvers.tested === "memory" &&
      /^answer of tested.* 500 /.test(`${difference.key} ${difference.ours}`) &&
      difference.theirs.startsWith("200") &&
      pushed(difference)?.nats["mappings"] !== undefined,
    ends: () => true,
  },
  {
    // After a deletion without a tombstone, nats-server stores an older JWT, but does not use it.
    title: MORE_PUSHES,
    explains: (difference) => {
      const { key, ours, theirs, seen, state } = difference;
      const version = key.startsWith("answer of tested") ? pushed(difference) : undefined;
      const file = version === undefined ? key : `file <${version.account}>.jwt at tested`;
      const isLeftOut =
        version === undefined ? ours === NOTHING : !state.has(file) && theirs.startsWith("200");
      const earlier = seen.filter((fact) => fact.startsWith(`${file}: `)).map((fact) => fact.split(": ")[1]);
      const isOlder = earlier.some((label) => issuedOf(label) > (version?.issued ?? issuedOf(theirs)));
      return file.endsWith(".jwt at tested") && isLeftOut && isOlder;
    },
    ends: () => true,
  },
  {
    // After a deletion without a tombstone, nats-server restores the account from an unchanged preload.
    title: MORE_PUSHES,
    explains: (difference) => {
      const { key, ours, history, step } = difference;
      const version = preloadOf(step)?.find(({ account }) => account === accountOf(key));
      const earlier = history.steps.slice(0, history.steps.indexOf(step)).map(preloadOf);
      const { tested } = history.contents;
      const before = earlier.findLast(Boolean) ?? ("preload" in tested ? tested.preload : []);
      return (
        version !== undefined &&
        before.includes(version) &&
        isCovered(version, difference) &&
        issuedOf(storedAt("tested", difference)) === version.issued &&
        (lacksLink(difference) || (key.startsWith("file") && ours === NOTHING))
      );
    },
    ends: () => true,
  },
  {
    // Once nats-server has removed the file, an older JWT or tombstone from its preload or its peer may take
    // its place.
    title: "A resolver keeps the file of an expired JWT",
    explains: (difference) => {
      const { key, ourState } = difference;
      // The other resolver may then get that older JWT from nats-server.
      const isPassedOn = difference.ours === NOTHING && key.endsWith(".jwt at remote");
      const atTested = (isPassedOn ? key.replace(/remote$/, "tested") : key).replace(".deleted", "");
      const file = `file <${accountOf(atTested)}>.jwt at tested`;
      const [kept, theirs] = [ourState.get(file), difference.state.get(file)];
      const isRemoved = hasExpired(kept) && (theirs === undefined || issuedOf(theirs) < issuedOf(kept));
      if (isPassedOn) return isRemoved && difference.theirs === theirs;
      if (key.includes(".deleted"))
        return isRemoved && difference.ours === NOTHING && issuedOf(difference.theirs) < issuedOf(kept);
      return isRemoved && (key === file || (theirs !== undefined && lacksLink(difference)));
    },
    ends: () => true,
  },
];

/** The account that a difference at the tested server is about. */
function accountOf(key: string): string | undefined {
  return key === "accounts of the spoke" ? "A" : /(\w+)(?:\/\w+|>\.jwt) at tested$/.exec(key)?.[1];
}

/** For a difference at the tested server, which JWT of that account the system without Isthmus has stored. */
function storedAt(place: Place, { key, state }: Difference): string | undefined {
  return state.get(`file <${accountOf(key)}>.jwt at ${place}`);
}

/** Whether only nats-server is connected to its hub in A. */
function lacksLink({ key, ours, theirs }: Difference): boolean {
  return key === "accounts of the spoke" && theirs === `<A>, ${ours}`;
}

/** What the tested server preloads, if this step reloads it. */
function preloadOf(step: Step): readonly Version[] | undefined {
  const isReload = step.does === "reload" && step.at === "tested";
  return isReload && "preload" in step.contents ? step.contents.preload : undefined;
}

/** The time of issue in a label such as "A 7"; NaN if there is none. */
function issuedOf(label = ""): number {
  return Number(/^\w+ (\d+)/.exec(label)?.[1]);
}

function closesOutdatedLeaf({ ours, theirs }: Difference): boolean {
  return ours === "closed" && theirs === OUTDATED;
}

function pushed({ key, step }: Difference): Version | undefined {
  if (step.does !== "push") return undefined;
  return step.jwts.find(({ account, issued }) => key.endsWith(`push of ${account} ${issued}`));
}

/** The first step pushes JWTs that the server may already have. */
function isPreloaded(difference: Difference): boolean {
  const { history, step } = difference;
  const { tested } = history.contents;
  return step === history.steps[0] && "preload" in tested && tested.preload.includes(pushed(difference)!);
}

function isCovered(version: Version | undefined, difference: Difference): boolean {
  const { steps } = difference.history;
  return steps
    .slice(0, steps.indexOf(difference.step))
    .some(
      (step) =>
        step.does === "delete" &&
        version &&
        step.accounts.includes(version.account) &&
        step.issued >= version.issued,
    );
}
