// Where the core gets the JWTs of accounts in operator mode: from a directory, or from a URL.

import type { OperatorConfiguration } from "../config/blocks/operator.ts";
import type { Log } from "../lib/log.ts";
import { fetchAccount } from "../net/account-fetch.ts";
import type { Environment } from "../server/options.ts";
import { AccountFiles } from "./account-files.ts";
import { resolverTls } from "./tls-contexts.ts";

/** Empty if the resolver has neither. `fetched` gets each answer from the URL. Throws an Error that names an
 *  unusable directory or certificate. */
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
  // Read for each request, because certificates may be renewed. Also read once now, to report unusable files
  // at the start.
  const readTls = () => tls && resolverTls("resolver_tls", tls);
  readTls();
  return {
    fetchAccount: (key) => void fetchAccount(url, key, readTls).then((answer) => fetched(key, answer)),
  };
}
