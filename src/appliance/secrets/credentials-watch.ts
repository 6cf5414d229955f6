// Watches the credentials files of leaf node remotes. It connects an account when its file appears,
// disconnects it when the file is removed, and logs in again when the credentials are renewed. It never reads
// the configuration file.

import { isDeepStrictEqual } from "node:util";
import type { Configuration } from "../../config/blocks/config.ts";
import type { Millis } from "../../lib/clock.ts";
import type { Log } from "../../lib/log.ts";
import { runAtOnce, runSlice } from "../../monitoring/query/slices.ts";
import type { LeafDialRequest, LeafRemote } from "../../router/leaf/hub-session.ts";
import type { LeafRemoteOptions } from "../../router/leaf/options.ts";
import type { Pair } from "../../router/sidecar/failover/failover.ts";
import type { Core } from "../../server/router-core.ts";
import { type AccountChangeCheck, type CredentialsSet, readCredentials } from "./credentials.ts";
import { CHECK_MILLIS, stateOf } from "./watched-files.ts";

/**
 * A connection that forwards messages keeps its old credentials until this long before they expire. The
 * margin allows for a failover and a difference between our clock and the hub's.
 */
const RENEWAL_MILLIS: Millis = 60_000;

/**
 * Files are read in slices of this length, with pauses of the same length in which messages are forwarded.
 */
const SLICE_MILLIS: Millis = 1;

/**
 * While no folder changes, the interval between two scans is this time multiplied by the number of files, so
 * that scans take about 0.1 % of a core. These infrequent scans are needed only to find a file that was
 * overwritten in place. Every other change also modifies the folder, which triggers a scan at once.
 */
const PAUSE_MILLIS_PER_FILE: Millis = 10;

interface WatchingServer {
  readonly log: Log;
  readonly router: Core | null;
  useCredentials(credentials: CredentialsSet): void;
}

export class CredentialsWatch {
  /** The credentials from the latest scan; null before the start and after the stop. */
  #newest: CredentialsSet | null = null;
  #timer: Timer | undefined;
  /** When the last periodic scan began, and the state of the folders at that time. */
  #read = { at: 0, folders: "" };

  /** `yieldRole` resolves when the standby has taken over, or when it is clear that it will not. */
  constructor(
    private readonly server: WatchingServer,
    private readonly yieldRole: (pair: Pair) => Promise<unknown>,
  ) {}

  /**
   * Reads the credentials for a start or reload, without applying them. Throws an Error that names an
   * unusable file.
   */
  read(configuration: Configuration): CredentialsSet {
    return runAtOnce(readCredentials(configuration, this.#newest, false, this.#mayChange));
  }

  /** Starts to watch the files of these credentials, and stops watching the previous ones. */
  watch(credentials: CredentialsSet): void {
    this.stop();
    this.#newest = credentials;
    if (credentials.contents.size + credentials.listings.size === 0) return;
    this.#timer = setTimeout(() => void this.#check(credentials), CHECK_MILLIS).unref();
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#newest = null;
  }

  /**
   * Gives a new connection the latest credentials. A fence connection, which logs in only to make the cluster
   * close a rival server's connection, uses the same credentials as the remote's open connection.
   */
  withNewest(request: LeafDialRequest): LeafDialRequest {
    const { remote, fence } = request;
    const credentials = this.#newest?.logins.get(remote.options.credentialsFile ?? "");
    if (credentials !== undefined && fence === undefined) remote.options = { ...remote.options, credentials };
    return request;
  }

  /**
   * Decides whether a credentials file may now belong to another account of the cluster. That is allowed only
   * to correct a mistake: the cluster has never accepted the old file, or another server already uses the new
   * account under this name.
   */
  readonly #mayChange: AccountChangeCheck = (account, clusterAccount) => {
    const { gateways, leafs } = this.server.router!;
    if (gateways?.identities.isExpected(account, clusterAccount) === true) return true;
    const hasForwarded = leafs?.remotes.all.some(
      (each) => each.options.account === account && each.everConnected,
    );
    return hasForwarded !== true && (gateways?.identities.keyOf(account) ?? null) === null;
  };

  /**
   * Scans the files and applies changes. Does nothing if a reload or stop has replaced `before` in the
   * meantime.
   */
  async #check(before: CredentialsSet): Promise<void> {
    const now = { at: performance.now(), folders: [...before.listings.keys()].map(stateOf).join() };
    const isRecent = now.at - this.#read.at < before.contents.size * PAUSE_MILLIS_PER_FILE;
    const isQuiet = isRecent && now.folders === this.#read.folders && faultsOf(before) === "";
    const next = isQuiet ? before : await readInSlices(before, this.#mayChange);
    if (this.#newest !== before) return;
    const { pair } = this.server.router!;
    if (!isQuiet) this.#read = now;
    this.#newest = next;
    const due = this.#outdated(next).filter((remote) => isDue(remote, next));
    const forwarding = due.filter(isForwarding);
    if (pair !== null && forwarding.length > 0) {
      if (pair.status.standbys > 0) await Bun.sleep(standbyScanMillis(forwarding, next));
      // A remote that has reconnected during the wait already uses the new credentials.
      const isStillDue = this.#outdated(next).some((remote) => forwarding.includes(remote));
      if (this.#newest === next && isStillDue) await this.yieldRole(pair);
    }
    if (this.#newest !== next) return;
    const affectsProblems =
      faultsOf(before) !== faultsOf(next) || !isDeepStrictEqual(before.dividedAccounts, next.dividedAccounts);
    if (this.#logChanges(before, next) || due.length > 0 || affectsProblems) this.#use(next);
    this.watch(next);
  }

  /**
   * Applies the new credentials. A remote reconnects when its credentials change, so remotes whose renewal is
   * not due yet keep their current ones.
   */
  #use(next: CredentialsSet): void {
    const waiting = this.#outdated(next).filter((remote) => !isDue(remote, next));
    const kept = new Map(waiting.map(({ options }) => [idOf(options), options]));
    this.server.useCredentials({
      ...next,
      remotes: next.remotes.map((each) => kept.get(idOf(each)) ?? each),
    });
  }

  #outdated({ logins }: CredentialsSet): LeafRemote[] {
    return (this.server.router!.leafs?.remotes.all ?? []).filter(({ options }) => {
      const newest = logins.get(options.credentialsFile ?? "");
      return newest !== undefined && newest.jwt !== options.credentials?.jwt;
    });
  }

  /** Logs the added, renewed and removed files. Returns whether there were any. */
  #logChanges({ logins: before }: CredentialsSet, { logins: after }: CredentialsSet): boolean {
    const changes = { added: [] as string[], renewed: [] as string[], removed: [] as string[] };
    for (const [file, { jwt }] of after) {
      if (jwt !== before.get(file)?.jwt) changes[before.has(file) ? "renewed" : "added"].push(file);
    }
    for (const file of before.keys()) if (!after.has(file)) changes.removed.push(file);
    const found = Object.entries(changes).filter(([, files]) => files.length > 0);
    for (const [what, files] of found) this.server.log.info(`Credentials ${what}: ${files.join(", ")}`);
    return found.length > 0;
  }
}

async function readInSlices(before: CredentialsSet, mayChange: AccountChangeCheck): Promise<CredentialsSet> {
  const reading = readCredentials(before.configuration, before, true, mayChange);
  for (; ; await Bun.sleep(SLICE_MILLIS)) {
    const read = runSlice(reading, SLICE_MILLIS, () => performance.now());
    if (read !== null) return read.value;
  }
}

/**
 * Whether a remote with outdated credentials must log in again now. A remote that forwards nothing, as on a
 * standby, always logs in at once: reconnecting loses no messages, and shows early whether the hub accepts
 * the new credentials. A forwarding remote waits until its old credentials are about to expire, unless the
 * cluster account has changed.
 */
function isDue(remote: LeafRemote, { logins }: CredentialsSet): boolean {
  const { credentials, credentialsFile } = remote.options;
  const [old, newest] = [credentials!, logins.get(credentialsFile!)!];
  if (!isForwarding(remote) || old.clusterAccount !== newest.clusterAccount) return true;
  return old.expiresAt - Date.now() < RENEWAL_MILLIS;
}

/**
 * How long the active server waits before it yields for these remotes. The standby's files were probably
 * renewed at the same time, so it gets the time for its next scan, and another CHECK_MILLIS to log in.
 * Otherwise it would take over with its old credentials, and then yield back. The wait takes at most half of
 * the time for which the old credentials are still valid.
 */
function standbyScanMillis(remotes: readonly LeafRemote[], { contents }: CredentialsSet): Millis {
  const expiresAt = Math.min(...remotes.map(({ options }) => options.credentials!.expiresAt));
  const scanMillis = CHECK_MILLIS + contents.size * PAUSE_MILLIS_PER_FILE;
  return Math.max(0, Math.min(scanMillis + CHECK_MILLIS, (expiresAt - Date.now()) / 2));
}

function isForwarding({ session, options }: LeafRemote): boolean {
  return session?.ready === true && options.inspect !== true;
}

function idOf({ index, account }: LeafRemoteOptions): string {
  return `${index} ${account}`;
}

function faultsOf({ statuses }: CredentialsSet): string {
  return statuses.flatMap(({ fault }) => fault ?? []).join();
}
