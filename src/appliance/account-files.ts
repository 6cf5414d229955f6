// Gives the core its account JWTs in operator mode, from a directory or from a URL. The directory has the
// layout of nats-server's full resolver: `<public key>.jwt` holds an account's JWT, and
// `<public key>.jwt.deleted` its tombstone. Source: account-updates.md §5.

import {
  closeSync,
  fsyncSync,
  linkSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { JWT_CHARACTERS_MAX, STORED_ACCOUNTS_MAX } from "../access/jwt/limits.ts";
import { isPublicKey } from "../access/jwt/nkey.ts";
import type { OperatorConfiguration } from "../config/blocks/operator.ts";
import { fetchAccount } from "../connection/net/account-fetch.ts";
import type { Log } from "../lib/log.ts";
import { withResolvedPath } from "../lib/system-error.ts";
import type { AccountDisk, AccountFile } from "../router/operator/resolver.ts";
import type { Environment } from "../server/options.ts";
import { resolverTls } from "./secrets/tls-contexts.ts";

const JWT_ENDING = ".jwt";
const TOMBSTONE_ENDING = ".jwt.deleted";
const DIRECTORY_MODE = 0o750;
const FILE_MODE = 0o640;
/** Maximum number of unusable files that are reported. */
const PROBLEMS_MAX = 100;

export class AccountFiles implements AccountDisk {
  /** For each proof that was saved since the last flush, a tombstone file whose content is on the disk. */
  readonly #fileOfProof = new Map<string, string>();

  /** Creates the directory if it does not exist. Throws an Error that names the directory if it is
   *  unusable. */
  constructor(private readonly dir: string) {
    try {
      mkdirSync(dir, { recursive: true, mode: DIRECTORY_MODE });
      readdirSync(dir);
    } catch (error) {
      throw new Error(withResolvedPath(`cannot use resolver.dir ${dir}: ${(error as Error).message}`, dir));
    }
  }

  load(): AccountFile[] {
    const names = this.#names().sort();
    return [...this.#load(names, JWT_ENDING), ...this.#load(names, TOMBSTONE_ENDING)];
  }

  #load(names: readonly string[], ending: string): AccountFile[] {
    const files: AccountFile[] = [];
    let problems = 0;
    for (const name of names) {
      if (!name.endsWith(ending) || files.length > STORED_ACCOUNTS_MAX + PROBLEMS_MAX) continue;
      const read = this.#read(name.slice(0, -ending.length), ending);
      if (!("problem" in read) || problems++ < PROBLEMS_MAX) files.push(read);
    }
    return files;
  }

  #names(): string[] {
    try {
      return readdirSync(this.dir);
    } catch (error) {
      throw new Error(
        withResolvedPath(`cannot read resolver.dir ${this.dir}: ${(error as Error).message}`, this.dir),
      );
    }
  }

  /** The directory may contain links to devices or very large files, so type and size are checked before
   *  reading. */
  #read(key: string, ending: string): AccountFile {
    const file = this.#fileOf(key, ending);
    if (!isPublicKey(key, "account"))
      return { file, problem: "the file name is not the public key of an account" };
    try {
      const stat = lstatSync(file);
      if (!stat.isFile()) return { file, problem: "not a regular file" };
      if (stat.size > JWT_CHARACTERS_MAX) return { file, problem: "the file is too large for a JWT" };
      const text = readFileSync(file, "latin1").trim();
      return ending === JWT_ENDING ? { file, key, jwt: text } : { file, key, tombstone: text };
    } catch (error) {
      return { file, problem: (error as Error).message };
    }
  }

  /** Does not wait for the disk, because the other resolvers return a JWT that a power failure has lost. */
  save(account: string, jwt: string): void {
    const file = this.#fileOf(account, JWT_ENDING);
    renameSync(writeBeside(file, jwt), file);
  }

  /** The tombstones of one request are hard links to one file, so that they need only one wait for the disk.
   *  So a tombstone is replaced by renaming, and never written in place as in nats-server. */
  saveTombstone(account: string, proof: string): void {
    const file = this.#fileOf(account, TOMBSTONE_ENDING);
    for (const [earlier, path] of this.#fileOfProof) if (path === file) this.#fileOfProof.delete(earlier);
    const existing = this.#fileOfProof.get(proof);
    const linked = existing === undefined ? null : linkBeside(file, existing);
    const written = linked ?? writeBeside(file, proof);
    if (linked === null) waitForDisk(written);
    renameSync(written, file);
    this.#fileOfProof.set(proof, file);
  }

  remove(account: string): void {
    rmSync(this.#fileOf(account, JWT_ENDING), { force: true });
  }

  flush(): void {
    this.#fileOfProof.clear();
    waitForDisk(this.dir);
  }

  #fileOf(account: string, ending: string): string {
    return `${this.dir}/${account}${ending}`;
  }
}

/** Writes a new file and returns its path. The caller renames it to `file`, so that a crash never leaves a
 *  partial JWT there. */
function writeBeside(file: string, text: string): string {
  const written = `${file}.new`;
  // A crash may have left a hard link here, and writing to it would change other accounts' tombstones.
  rmSync(written, { force: true });
  writeFileSync(written, text, { mode: FILE_MODE });
  return written;
}

/** Like writeBeside(), but gives an existing file another name. Returns null if that fails, for example
 *  because the file system has no hard links. */
function linkBeside(file: string, existing: string): string | null {
  const linked = `${file}.new`;
  try {
    linkSync(existing, linked);
    return linked;
  } catch {
    return null;
  }
}

/** Returns when a file's content or a directory's entries are on the disk. */
function waitForDisk(path: string): void {
  const descriptor = openSync(path, "r");
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Returns the source of account JWTs; empty if the resolver has neither a directory nor a URL. `fetched` is
 * called with each response from the URL. Throws an Error that names an unusable directory or certificate.
 */
export function accountSource(
  operator: OperatorConfiguration | null,
  log: Log,
  fetched: (key: string, answer: Awaited<ReturnType<typeof fetchAccount>>) => void,
): Pick<Environment, "fetchAccount" | "accountDisk"> {
  if (operator === null) return {};
  const { resolverUrl: url, resolverTls: tls, directory } = operator;
  if (directory !== null) {
    log.info(`Managing JWTs of accounts in directory ${directory.dir}`);
    return { accountDisk: new AccountFiles(directory.dir) };
  }
  if (url === null) return {};
  // The TLS files are read for each request, because certificates may be renewed. They are also read once
  // now, so that unusable files are reported at the start.
  const readTls = () => tls && resolverTls("resolver_tls", tls);
  readTls();
  return {
    fetchAccount: (key) => void fetchAccount(url, key, readTls).then((answer) => fetched(key, answer)),
  };
}
