// Resolves host names the way the released nats-server does, which uses Go's own resolver: /etc/hosts first,
// then the name servers and search domains of /etc/resolv.conf, without a cache.
//
// Neither of Bun's lookup methods is suitable. getaddrinfo blocks a thread of a pool that has one thread per
// core, so a few names with a silent name server stall all other lookups, as well as bcrypt and asynchronous
// file access. Bun's shared c-ares channel does not block, but it caches answers and reads resolv.conf only
// once.

import { Resolver } from "node:dns/promises";
import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import { hostname } from "node:os";

/** The error codes which mean that a name has no address of the requested type. */
const NO_ADDRESS: ReadonlySet<string> = new Set(["ENOTFOUND", "ENODATA", "EBADNAME"]);

/** Returns a function that resolves to all addresses of a host name, or to none if there is no such host. It
 *  rejects if a name server fails, with the code ETIMEOUT if the server does not answer. Calls for the same
 *  name share the lookup that is in progress. */
export function sharedLookup(): (host: string) => Promise<readonly string[]> {
  const pending = new Map<string, Promise<readonly string[]>>();
  return (host) => pending.getOrInsertComputed(host, () => resolve(host).finally(() => pending.delete(host)));
}

async function resolve(host: string): Promise<readonly string[]> {
  // On other systems, these files are not authoritative, and Go uses the system's resolver there too.
  if (process.platform !== "linux")
    return (await Bun.dns.lookup(host, { backend: "system" })).map(({ address }) => address);
  const listed = addressesInHostsFile(host);
  return listed.length > 0 ? listed : askNameServers(host);
}

/** Returns the addresses that /etc/hosts lists for a name. */
export function addressesInHostsFile(host: string): string[] {
  const unrooted = (name: string): string => name.toLowerCase().replace(/\.$/, "");
  const wanted = unrooted(host);
  return linesOf("/etc/hosts")
    .filter(([address, ...names]) => isIP(address!) !== 0 && names.some((name) => unrooted(name) === wanted))
    .map(([address]) => address!);
}

/** Tries each name of the search list until one has an address. A failed query does not end the search. */
async function askNameServers(host: string): Promise<string[]> {
  const { domains, ndots, timeoutSeconds, attempts } = readResolvConf();
  // A new resolver has an empty cache, and reads the addresses of the name servers again.
  const resolver = new Resolver({ timeout: timeoutSeconds * 1_000, tries: attempts });
  let failure: string | null = null;
  const failed = ({ code }: { code: string }): string[] => {
    if (!NO_ADDRESS.has(code)) failure ??= code;
    return [];
  };
  for (const name of searchList(host, domains, ndots)) {
    const queries = [resolver.resolve4(name), resolver.resolve6(name)];
    const addresses = (await Promise.all(queries.map((query) => query.catch(failed)))).flat();
    if (addresses.length > 0) return addresses;
  }
  if (failure === null) return [];
  if (failure === "ETIMEOUT")
    throw Object.assign(new Error("i/o timeout of the name server"), { code: failure });
  // The code is left out, because a name server's ECONNREFUSED says nothing about the host.
  throw new Error(`the name server has failed (${failure})`);
}

/** Returns the fully qualified names that `host` may stand for, in the order of resolv.conf(5). */
function searchList(host: string, domains: readonly string[], ndots: number): string[] {
  if (host.endsWith(".")) return [host];
  const searched = domains.map((domain) => `${host}.${domain.replace(/\.?$/, ".")}`);
  const dots = host.split(".").length - 1;
  return dots >= ndots ? [`${host}.`, ...searched] : [...searched, `${host}.`];
}

/** Reads /etc/resolv.conf, with the defaults of resolv.conf(5). If a setting is repeated, the last value
 *  wins. */
function readResolvConf() {
  const lines = linesOf("/etc/resolv.conf");
  const options = lines.filter(([keyword]) => keyword === "options").flat();
  const option = (name: string, fallback: number, min: number, max: number): number => {
    const value = Number.parseInt(
      options.findLast((each) => each.startsWith(`${name}:`))?.split(":")[1] ?? "",
      10,
    );
    return Number.isNaN(value) ? fallback : Math.min(Math.max(value, min), max);
  };
  const search = lines.findLast(([keyword]) => keyword === "search" || keyword === "domain")?.slice(1);
  const ownDomain = hostname().split(".").slice(1).join(".");
  return {
    domains: (search ?? [ownDomain]).filter((domain) => domain !== "" && domain !== "."),
    ndots: option("ndots", 1, 0, 15),
    timeoutSeconds: option("timeout", 5, 1, 30),
    attempts: option("attempts", 2, 1, 5),
  };
}

/** Returns the words of each line, without comments. A file that cannot be read counts as empty. */
function linesOf(path: string): string[][] {
  try {
    const lines = readFileSync(path, "latin1").split("\n");
    return lines.map((line) => line.replace(/#.*/, "").trim().split(/\s+/));
  } catch {
    return [];
  }
}
