// Where the core gets the JWTs of accounts in operator mode: from a directory, or from a URL.

import type { OperatorConfiguration } from "../config/blocks/operator.ts";
import { fetchAccount } from "../connection/net/account-fetch.ts";
import type { Log } from "../lib/log.ts";
import type { Environment } from "../server/options.ts";
import { AccountFiles } from "./account-files.ts";
import { resolverTls } from "./secrets/tls-contexts.ts";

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
