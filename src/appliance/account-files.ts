// Gives the core its account JWTs in operator mode, from a directory or from a URL. The directory has the
// layout of nats-server's full resolver: files are named `<public key>.jwt`, or `<public key>.jwt.deleted`
// for deleted accounts. Source: client-and-auth.md §4.1, nats-server 2.15.

import { lstatSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { JWT_CHARACTERS_MAX, STORED_ACCOUNTS_MAX } from "../access/jwt/limits.ts";
import { isPublicKey } from "../access/jwt/nkey.ts";
import type { OperatorConfiguration } from "../config/blocks/operator.ts";
import { fetchAccount } from "../connection/net/account-fetch.ts";
import type { Log } from "../lib/log.ts";
import { withResolvedPath } from "../lib/system-error.ts";
import type { AccountDisk, AccountFile } from "../router/operator/resolver.ts";
import type { Environment } from "../server/options.ts";
import { resolverTls } from "./secrets/tls-contexts.ts";

const ENDING = ".jwt";
const DIRECTORY_MODE = 0o750;
const FILE_MODE = 0o640;
/** Maximum number of unusable files that are reported. */
const PROBLEMS_MAX = 100;

export class AccountFiles implements AccountDisk {
  /** Creates the directory if it does not exist. Throws an Error that names the directory if it is
   *  unusable. */
  constructor(
    private readonly dir: string,
    private readonly renamesDeleted: boolean,
  ) {
    try {
      mkdirSync(dir, { recursive: true, mode: DIRECTORY_MODE });
      readdirSync(dir);
    } catch (error) {
      throw new Error(withResolvedPath(`cannot use resolver.dir ${dir}: ${(error as Error).message}`, dir));
    }
  }

  load(): AccountFile[] {
    const files: AccountFile[] = [];
    let problems = 0;
    for (const name of this.#names().sort()) {
      if (!name.endsWith(ENDING) || files.length > STORED_ACCOUNTS_MAX + PROBLEMS_MAX) continue;
      const file = `${this.dir}/${name}`;
      const read = this.#read(file, name.slice(0, -ENDING.length));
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
  #read(file: string, key: string): AccountFile {
    if (!isPublicKey(key, "account"))
      return { file, problem: "the file name is not the public key of an account" };
    try {
      const stat = lstatSync(file);
      if (!stat.isFile()) return { file, problem: "not a regular file" };
      if (stat.size > JWT_CHARACTERS_MAX) return { file, problem: "the file is too large for a JWT" };
      return { file, key, jwt: readFileSync(file, "latin1").trim() };
    } catch (error) {
      return { file, problem: (error as Error).message };
    }
  }

  /** Writes a new file and renames it, so that a crash never leaves a partial JWT. */
  save(account: string, jwt: string): void {
    const file = this.#fileOf(account);
    const written = `${file}.new`;
    writeFileSync(written, jwt, { mode: FILE_MODE });
    renameSync(written, file);
  }

  remove(account: string): void {
    const file = this.#fileOf(account);
    if (!this.renamesDeleted) return rmSync(file, { force: true });
    try {
      renameSync(file, `${file}.deleted`);
    } catch (error) {
      if ((error as { code?: string }).code !== "ENOENT") throw error;
    }
  }

  #fileOf(account: string): string {
    return `${this.dir}/${account}${ENDING}`;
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
    return { accountDisk: new AccountFiles(directory.dir, !directory.hardDelete) };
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
