// Watches certificate files: reloads renewed ones and warns before they expire.

import { checkOptions } from "../../connection/tls/options.ts";
import { type Clock, dateOf, type Millis } from "../../lib/clock.ts";
import type { Log } from "../../lib/log.ts";
import {
  aboutCertificate,
  certificateWarnings,
  checkKeepsName,
  checkReplacement,
  checkSupported,
  dateProblem,
  dateText,
  dropsAuthority,
  type TlsUse,
} from "./certificate-checks.ts";
import { filesOf, tlsOptions } from "./tls-contexts.ts";
import { CHECK_MILLIS, WatchedFiles } from "./watched-files.ts";

const DAY_MILLIS = 24 * 60 * 60 * 1_000;

/** Remaining lifetime below which a warning is logged, at the start and every day. */
const WARNING_MILLIS = 14 * DAY_MILLIS;

/** The tls blocks that use the same files. */
interface Shared {
  readonly watched: WatchedFiles;
  readonly uses: TlsUse[];
  /** Why the files cannot be used; null if they are in use. */
  refusal: string | null;
}

export class CertificateWatch {
  readonly #watched: Shared[] = [];
  #timer: Timer | null = null;
  #warnedAt: Millis = 0;

  constructor(
    uses: readonly TlsUse[],
    private readonly clock: Clock,
    private readonly log: Log,
  ) {
    const byFiles = new Map<string, Shared>();
    for (const use of uses) {
      const files = filesOf(use.tls);
      const key = JSON.stringify([use.tls.certFile, use.tls.keyFile, use.tls.caFile]);
      const same = byFiles.get(key);
      if (same !== undefined) same.uses.push(use);
      else if (files.length > 0)
        byFiles.set(key, { watched: new WatchedFiles(files), uses: [use], refusal: null });
    }
    this.#watched.push(...byFiles.values());
  }

  start(intervalMillis: Millis = CHECK_MILLIS): void {
    // The files may have changed after the contexts were made from them.
    for (const { watched } of this.#watched) watched.readAgain();
    this.#warn();
    this.#timer = setInterval(() => this.check(), intervalMillis);
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
  }

  /** Reloads the files that have changed, once they have stayed the same for two consecutive checks. */
  check(): void {
    for (const one of this.#watched) if (one.watched.check().length > 0) this.#renew(one);
    if (this.clock.now() - this.#warnedAt >= DAY_MILLIS) this.#warn();
  }

  /** The reasons why changed TLS files on disk were refused, one for each set of files. */
  get refusals(): string[] {
    return this.#watched.flatMap((one) =>
      one.refusal === null ? [] : `TLS of ${one.uses[0]!.who}: ${one.refusal}`,
    );
  }

  /** For a reload: throws an Error that names a block whose certificate must not replace the one in use. */
  checkReplacements(next: readonly TlsUse[]): void {
    const uses = this.#watched.flatMap((one) => one.uses);
    for (const { who, tls } of next) {
      // Skip a block whose ca_file has changed to another path: its certificate is meant for other peers.
      const inUse = uses.find((use) => use.who === who && use.tls.caFile === tls.caFile);
      try {
        if (inUse !== undefined) checkReplacement(inUse.context.files, tlsOptions(tls), dateOf(this.clock));
      } catch (error) {
        throw new Error(`TLS of ${who}: ${(error as Error).message}`);
      }
    }
  }

  /**
   * Calls `renew`, which loads the new files into the contexts of `next`. Then warns about each block whose
   * ca_file no longer trusts the peers' old certificates.
   */
  replace(next: readonly TlsUse[], renew: () => void): void {
    const uses = this.#watched.flatMap((one) => one.uses);
    const before = new Map(uses.map(({ who, context }) => [who, context.files]));
    renew();
    for (const { who, tls, context } of next) {
      if (!dropsAuthority(before.get(who) ?? context.files, context.files)) continue;
      this.log.warn(
        `TLS of ${who}: ${tls.caFile} no longer has the previous authority: peers with its certificates ` +
          "will be refused when they connect again; keep both authorities in ca_file until all are renewed",
      );
    }
  }

  #renew(one: Shared): void {
    try {
      const renewed = one.uses
        .map((use) => ({ ...use, options: tlsOptions(use.tls) }))
        .filter(({ context, options }) => !context.hasOptions(options));
      for (const { context, options, ...use } of renewed) {
        checkOptions(options);
        checkSupported(use, options);
        checkReplacement(context.files, options, dateOf(this.clock));
        checkKeepsName(context.files, options, use.advertised);
      }
      this.replace(one.uses, () => {
        for (const { context, options } of renewed) context.renew(options);
      });
      one.refusal = null;
      if (renewed.length === 0) return;
      const ends = one.uses[0]!.context.notAfter;
      this.log.info(
        `TLS of ${usersOf(one)}: renewed from disk${ends === null ? "" : `, expires at ${dateText(ends)}`}`,
      );
      this.#warnAbout(one);
    } catch (error) {
      const why = (error as Error).message;
      // Retry at the next check, because unchanged files can become usable: a certificate may not be valid
      // yet.
      one.watched.readAgain();
      if (why === one.refusal) return;
      one.refusal = why;
      this.log.error(
        `TLS of ${usersOf(one)}: ${why} (${one.watched.files.join(", ")}); the previous certificate stays in use`,
      );
    }
  }

  #warn(): void {
    this.#warnedAt = this.clock.now();
    for (const one of this.#watched) this.#warnAbout(one);
  }

  #warnAbout(one: Shared): void {
    for (const warning of one.uses.flatMap(certificateWarnings)) this.log.warn(warning);
    const { tls, context } = one.uses[0]!;
    const ends = context.notAfter;
    if (ends === null) return;
    const about = (problem: string): string => aboutCertificate({ who: usersOf(one), tls }, problem);
    const date = dateOf(this.clock);
    const outOfDate = dateProblem(context.files, date);
    if (outOfDate !== null) this.log.error(about(outOfDate));
    else if (ends - date < WARNING_MILLIS) {
      const days = Math.floor((ends - date) / DAY_MILLIS);
      this.log.warn(about(`expires at ${dateText(ends)}, in ${days === 1 ? "1 day" : `${days} days`}`));
    }
  }
}

function usersOf({ uses }: Shared): string {
  return uses.map(({ who }) => who).join(", ");
}
