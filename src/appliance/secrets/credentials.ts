// Reads the credentials of a configuration's leaf node remotes. An entry that names a folder becomes one
// remote for each file in it. An unusable file affects only its own account. If several pairs of
// sidecars divide the accounts, only the remotes of our own pair are returned.

import { readdirSync } from "node:fs";
import type { Configuration } from "../../config/blocks/config.ts";
import { isCredentialsFolder } from "../../config/blocks/users.ts";
import { nameProblem } from "../../config/schema/kinds.ts";
import { FIRST_PAIR } from "../../lib/pair-name.ts";
import { withResolvedPath } from "../../lib/system-error.ts";
import type { Sliced } from "../../monitoring/query/slices.ts";
import type { CredentialsStatus } from "../../router/auth/credentials-problems.ts";
import type { LeafCredentials, LeafRemoteOptions } from "../../router/leaf/options.ts";
import type { PairsOptions } from "../../server/options.ts";
import { type FileContent, readCredentialsFile } from "./credentials-file.ts";

const ENDING = ".creds";

/** The result of one scan of all credentials files. */
export interface CredentialsSet {
  readonly configuration: Pick<Configuration, "leaf" | "pairs">;
  /** The remotes in the order of the configuration. Those from one folder are sorted by account name. */
  readonly remotes: readonly LeafRemoteOptions[];
  readonly statuses: readonly CredentialsStatus[];
  readonly dividedAccounts: PairsOptions["dividedAccounts"];
  /**
   * Keyed by file. `contents`: what the file contains now. `logins`: the credentials for the next login,
   * which are older if the current contents are unusable.
   */
  readonly contents: ReadonlyMap<string, FileContent>;
  readonly logins: ReadonlyMap<string, LeafCredentials>;
  /** For each folder, the accounts that had a file in it. */
  readonly listings: ReadonlyMap<string, readonly string[]>;
}

/** Returns whether the local `account` may now log in to a different account of the cluster. */
export type AccountChangeCheck = (account: string, clusterAccount: string) => boolean;

/** A remote whose credentials are still being chosen. */
interface Candidate {
  readonly remote: Omit<LeafRemoteOptions, "credentials">;
  readonly isOfFolder: boolean;
  readonly previous: LeafCredentials | null;
  credentials: LeafCredentials | null;
  fault: string | null;
}

/** Reads the files that have changed since `before`. Throws an Error that names the file if an account's own
 *  file, as opposed to one in a folder, is unusable and there are no previous credentials. With
 *  `delaysRemoval`, an account is removed only when two consecutive scans have not found its file, because
 *  some tools delete a file before they rewrite it. `mayChange` decides whether a file may now belong to
 *  another account of the cluster. */
export function* readCredentials(
  configuration: CredentialsSet["configuration"],
  before: CredentialsSet | null = null,
  delaysRemoval = false,
  mayChange: AccountChangeCheck = () => false,
): Sliced<CredentialsSet> {
  const entries = (configuration.leaf?.remotes ?? []).map(({ tls: _, proxyTls: _proxy, ...entry }) => entry);
  const [contents, listings] = [new Map<string, FileContent>(), new Map<string, readonly string[]>()];
  const statuses: CredentialsStatus[] = [];
  const candidates: Candidate[] = [];
  function* add(remote: Candidate["remote"], isOfFolder: boolean): Sliced<void> {
    const file = remote.disabled ? null : (remote.credentialsFile ?? null);
    if (file !== null) contents.set(file, readCredentialsFile(file, before?.contents.get(file)));
    const previous = file === null ? null : (before?.logins.get(file) ?? null);
    const content = file === null ? null : contents.get(file)!.content;
    candidates.push({ remote, isOfFolder, previous, ...choose(remote, content, previous, mayChange) });
    yield;
  }
  // An account's own entry takes precedence over a file in a folder, so that the account can have its own
  // options.
  const own = entries.filter(
    ({ credentialsFile, inspect }) => !isCredentialsFolder(credentialsFile) && !inspect,
  );
  const taken = new Set(own.map(({ account }) => account));
  const named = new Set(entries.map(({ credentialsFile }) => credentialsFile));
  for (const entry of entries) {
    const folder = entry.credentialsFile ?? "";
    if (!isCredentialsFolder(folder)) yield* add(entry, false);
    else if (!entry.disabled) {
      const earlier = before?.listings.get(folder) ?? [];
      const listed = accountsIn(folder, statuses) ?? earlier;
      listings.set(folder, listed);
      for (const account of delaysRemoval ? [...new Set([...listed, ...earlier])].sort() : listed) {
        const credentialsFile = folder + account + ENDING;
        if (taken.has(account) || named.has(credentialsFile)) continue;
        taken.add(account);
        yield* add({ ...entry, account, credentialsFile }, true);
      }
    }
  }
  const { ours, dividedAccounts } = divide(candidates, configuration);
  const broken = ours.find((each) => isRequired(each) && each.fault && !each.previous);
  if (broken !== undefined) throw new Error(broken.fault!);
  refuseDuplicates(candidates);
  yield;
  return { configuration, contents, listings, dividedAccounts, ...resultOf(ours, statuses) };
}

/** Separates our pair's remotes from the others, whose credentials only tell us their accounts' public keys.
 *  Every pair uses the `inspect` remote. */
function divide(candidates: readonly Candidate[], { pairs }: CredentialsSet["configuration"]) {
  const ours: Candidate[] = [];
  const dividedAccounts = new Map<string, { account: string; pair: string }>();
  for (const candidate of candidates) {
    const { account, remoteAccount, inspect, disabled } = candidate.remote;
    const pair = pairs?.byAccount.get(account) ?? FIRST_PAIR;
    if (pairs === null || pair === pairs.own || inspect) ours.push(candidate);
    if (pairs !== null && !inspect && !disabled)
      dividedAccounts.set(remoteAccount ?? (candidate.credentials?.clusterAccount || account), {
        account,
        pair,
      });
  }
  return { ours, dividedAccounts };
}

/** Whether an unusable file is an error. It is not for a file in a credentials folder, or for the `inspect`
 *  remote's file, because the other accounts work without these files. */
function isRequired({ isOfFolder, remote }: Candidate): boolean {
  return !isOfFolder && remote.inspect !== true;
}

/**
 * Returns the accounts that have a file in the folder; null if the folder cannot be read. Read errors and
 * invalid file names are added to `statuses`.
 */
function accountsIn(folder: string, statuses: CredentialsStatus[]): string[] | null {
  const refuse = (file: string, why: string): void =>
    void statuses.push({ file, account: null, fault: `${file}: ${why}`, expiresAt: Infinity });
  try {
    const files = readdirSync(folder).filter((name) => name.endsWith(ENDING) && !name.startsWith("."));
    const accounts = files.map((name) => name.slice(0, -ENDING.length)).sort();
    return accounts.filter((account) => {
      const problem = nameProblem(account);
      if (problem !== null) refuse(folder + JSON.stringify(account + ENDING), problem);
      return problem === null;
    });
  } catch (error) {
    const why = withResolvedPath(`cannot be read (${(error as NodeJS.ErrnoException).code})`, folder);
    refuse(folder, `${why}; its accounts stay as they are`);
    return null;
  }
}

/**
 * Chooses between the file's contents and the previous credentials. Working credentials are kept if the new
 * ones are unusable, expired or for another account. The `inspect` remote may change its account, because it
 * forwards no messages.
 */
function choose(
  { credentialsFile: file, account, inspect }: Candidate["remote"],
  content: FileContent["content"] | null,
  previous: LeafCredentials | null,
  mayChange: AccountChangeCheck,
): Pick<Candidate, "credentials" | "fault"> {
  if (typeof content === "string") return { credentials: previous, fault: content };
  const [from, to] = [previous?.clusterAccount, content?.clusterAccount];
  if (from !== undefined && to !== undefined && from !== to && inspect !== true && !mayChange(account, to)) {
    const how = "restart the server, or remove the file from its directory until the account disconnects";
    return {
      credentials: previous,
      fault: `${file} now belongs to another account, ${to} (if that is intended, ${how})`,
    };
  }
  if (content === null || !hasExpired(content) || previous === null || hasExpired(previous))
    return { credentials: content, fault: null };
  return { credentials: previous, fault: `${file}: the new credentials have expired` };
}

function hasExpired(credentials: LeafCredentials): boolean {
  return credentials.expiresAt <= Date.now();
}

/**
 * If several files of a folder log in to the same account of the cluster, accepts only the file that used
 * this account before. If all of these files are new, all are refused, because a wrong guess would forward
 * one account's messages under the name of another.
 */
function refuseDuplicates(candidates: readonly Candidate[]): void {
  const keyOf = (credentials: LeafCredentials | null): string => credentials?.clusterAccount ?? "";
  const linked = candidates.filter(({ remote }) => remote.inspect !== true);
  const byKey = Map.groupBy(linked, ({ credentials }) => keyOf(credentials));
  for (const [key, same] of byKey) {
    if (key === "" || same.length === 1) continue;
    const holder =
      same.find(({ isOfFolder }) => !isOfFolder) ?? same.find(({ previous }) => keyOf(previous) === key);
    for (const each of same) {
      if (each === holder || !each.isOfFolder) continue;
      const other = holder ?? same.find((one) => one !== each)!;
      const files = `${each.remote.credentialsFile} and ${other.remote.credentialsFile}`;
      each.fault = `${files} are for the same account of the cluster, ${key}`;
      each.credentials = byKey.has(keyOf(each.previous)) ? null : each.previous;
    }
  }
}

function resultOf(candidates: readonly Candidate[], statuses: CredentialsStatus[]) {
  const remotes: LeafRemoteOptions[] = [];
  const logins = new Map<string, LeafCredentials>();
  for (const { remote, credentials, fault } of candidates) {
    const { credentialsFile: file = null, inspect, account } = remote;
    if (credentials !== null || fault === null) remotes.push({ ...remote, credentials });
    if (file === null || remote.disabled) continue;
    if (credentials !== null) logins.set(file, credentials);
    const outcome =
      credentials === null
        ? inspect === true
          ? "imports are not read, and may arrive twice"
          : "the account is not connected"
        : "the previous credentials stay in use";
    statuses.push({
      file,
      account: inspect === true ? null : account,
      fault: fault === null ? null : `${fault}; ${outcome}`,
      expiresAt: credentials?.expiresAt ?? Infinity,
    });
  }
  return { remotes, logins, statuses };
}
