// `isthmus import nats.conf`: converts a nats-server configuration to YAML and reports what it could not
// convert. With --sidecar, it writes the files that put sidecars beside that server's cluster.

import { existsSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { parse, parseDocument } from "yaml";
import { importConfiguration, loadClusterFile, readText, writeNewFile } from "../config/load.ts";
import type { ClusterFile } from "../config/nats-conf/cluster-file.ts";
import type { Imported } from "../config/nats-conf/import.ts";
import { type RegionPlan, serversOf } from "../config/nats-conf/region-plan.ts";
import { planSidecar, type SidecarRequest } from "../config/nats-conf/sidecar.ts";
import type { MakePassword } from "../config/nats-conf/sidecar-logins.ts";
import { addPairs, type WantedPairs } from "../config/nats-conf/sidecar-pairs.ts";
import { addMonitoring, healthUrlOf } from "../config/nats-conf/sidecar-restart.ts";
import { GATEWAY_PORT, parseAdvertise } from "../config/schema/address.ts";
import { PAIR_NAMES } from "../lib/pair-name.ts";
import { base62, SystemRandom } from "../lib/random.ts";
import { counted, DEFAULT_FILE, diagnosticLines, isError } from "./check.ts";
import type { Invocation } from "./command.ts";
import { HostFolders } from "./host-folders.ts";
import type { Out } from "./output.ts";

/** 26 characters hold more than 128 random bits. */
const PASSWORD_CHARACTERS = 26;

/**
 * bcrypt's lowest cost. It is enough for a random password, and keeps a sidecar's many logins (one per
 * account) cheap.
 */
const HASH_COST = 4;

const REGIONS = "east=HOST,HOST west=HOST,HOST";

/** Exits with 0 if a server could start with the result, even if there are notes. Exits with 1 if the
 *  original cannot be read, or if the result needs changes, in which case it is still written. Existing files
 *  are never overwritten. */
export function importFile(invocation: Invocation, out: Out): number {
  const { words, flags, environment } = invocation;
  const file = words[0]!;
  if (flags["sidecar"] === "true") return importRegion(invocation, out);
  if (words.length > 1 || "region" in flags || "servers" in flags)
    throw new Error("--region, --servers and region arguments require --sidecar; see --help");
  for (const flag of ["pairs", "certificates"])
    if (flag in flags) throw new Error(`--${flag} requires --sidecar; see --help`);
  const imported = importConfiguration(file, environment);
  if (flags["output"] === undefined) out.write("stdout", imported.yaml);
  else create(flags["output"], imported.yaml);
  const lines = diagnosticLines([...imported.notes, ...imported.diagnostics]);
  out.write("stderr", `${lines}isthmus: ${summary(imported, file)}\n`);
  return imported.isUsable ? 0 : 1;
}

/** Writes the sidecars' shared files and each host's folder into the output folder, and each changed file of
 *  the cluster as `<file>.new`. */
function importRegion(invocation: Invocation, out: Out): number {
  const { words, flags, environment } = invocation;
  const paths = words.filter((word, at) => at === 0 || /^[^=]*\//.test(word));
  const clusters = paths.map((path) => loadClusterFile(path, environment));
  const [request, pairs] = [requestOf(invocation, paths), pairsOf(flags["pairs"])];
  const hosts = new HostFolders(flags["output"] ?? ".", flags["certificates"] ?? "certificates");
  const file = join(hosts.shared, DEFAULT_FILE);
  const existing = existsSync(file) ? readText(file) : null;
  const plan =
    existing === null
      ? planNewRegion(clusters, request, pairs, hosts)
      : planExistingRegion(clusters[0]!, request, pairs, file, existing);
  const yaml = existing ?? plan.files.get(DEFAULT_FILE)!;
  for (const { host } of request.regions.get(request.region)!) {
    if (!yaml.includes(host))
      throw new Error(`${resolve(file)} exists and does not list ${host}; add its URL to gateway.gateways`);
    hosts.addSidecar(host, yaml);
  }
  const files = new Map([
    ...[...plan.files].map(([name, text]) => [join(hosts.shared, name), text] as const),
    ...[...plan.changed].map(([path, text]) => [`${path}.new`, text] as const),
  ]);
  createAll(new Map([...files, ...hosts.files]));
  hosts.createLinks();
  out.write("stderr", diagnosticLines(plan.warnings));
  for (const [folder, path] of hosts.missing)
    out.write("stderr", `${path}: warning: no such file; run certificates.sh before you copy ${folder}\n`);
  if (existing !== null) out.line(`Kept ${file}. To change its accounts, servers or regions, edit it.`);
  for (const path of [...files.keys(), ...hosts.folders]) out.line(`Wrote ${path}`);
  const guide = existing !== null ? "how-to/several-pairs.md" : "tutorials/sidecar.md";
  if (plan.steps.length > 0) out.line(`\nNext steps (see docs/${guide}):\n`);
  for (const [at, step] of plan.steps.entries()) out.line(`${at + 1}. ${step}`);
  return 0;
}

/** `clusters` has either one file for each of the request's servers, or one file that all of them use. */
function planNewRegion(
  clusters: readonly ClusterFile[],
  request: SidecarRequest,
  pairs: WantedPairs,
  hosts: HostFolders,
): RegionPlan {
  const plans = clusters.map((cluster) => planSidecar(cluster, request));
  const [first, plan] = [clusters[0]!, plans[0]!];
  const [files, steps] = [new Map(plan.files), [...plan.steps]];
  const servers = serversOf(first.root, request);
  const name = first.root.get("server_name");
  if (
    clusters.length < servers.length &&
    name.value?.variable === null &&
    plan.changed.has(name.location.file)
  )
    name.refuse("would be the same on all nats-servers; import each server's own file, as HOST/nats.conf");
  const remotes = plans.map(remotesOf);
  for (const [at, cluster] of clusters.entries()) {
    if (remotes[at] !== remotes[0])
      throw new Error(
        `${cluster.source.file} and ${first.source.file} differ in their accounts or leaf node listeners, ` +
          "but a sidecar logs in to all servers in the same way; make them agree",
      );
    if (plans[at]!.changed.size === 0) continue;
    const healthUrl = healthUrlOf(cluster.root) ?? addMonitoring(cluster.root);
    for (const host of clusters.length > 1 ? [servers[at]!] : servers)
      hosts.addServer(host, cluster, healthUrl, servers.length);
  }
  if (pairs !== 1) {
    const divided = addPairs(first, files.get(DEFAULT_FILE)!, pairs, request);
    files.set(DEFAULT_FILE, divided.yaml);
    steps.push(...divided.steps);
  }
  const changed = new Map(clusters.flatMap((cluster) => [...cluster.changed()]));
  return { files, changed, steps, warnings: clusters.flatMap(({ diagnostics }) => diagnostics) };
}

/** Returns the sidecars' leaf node remotes as a text that does not depend on their order. */
function remotesOf({ files }: RegionPlan): string {
  const remotes: object[] = parse(files.get(DEFAULT_FILE)!).leafnodes.remotes;
  return `${remotes.map((remote) => JSON.stringify(remote)).sort()}`;
}

/** Keeps the logins and rules in `file`, so the cluster needs no change. Pairs are added to a copy of it. */
function planExistingRegion(
  cluster: ClusterFile,
  request: SidecarRequest,
  pairs: WantedPairs,
  file: string,
  existing: string,
): RegionPlan {
  const owner = ownerOf(existing);
  if (owner !== undefined && owner !== request.region)
    throw new Error(`${resolve(file)} belongs to the region ${owner}; name another folder in -o`);
  if (pairs === 1) return { files: new Map(), changed: new Map(), warnings: [], steps: [] };
  const { yaml, steps } = addPairs(cluster, existing, pairs, request);
  const replace = `Replace ${file} with the new file, and copy it to the sidecar hosts.`;
  const reload = "When the new pairs run in all regions, reload the existing ones, each standby first.";
  const changed = new Map([[file, yaml]]);
  return { files: new Map(), changed, warnings: cluster.diagnostics, steps: [replace, ...steps, reload] };
}

/** Returns the region of the sidecars that use this configuration. Without TLS, their name is a variable, so
 *  only the comment that the import wrote names the region. */
function ownerOf(yaml: string): string | undefined {
  const name = `${parseDocument(yaml).getIn(["gateway", "name"])}`;
  return (/^([\w-]+)\//.exec(name) ?? /^#.* sidecars of the region ([\w-]+)/m.exec(yaml))?.[1];
}

/** Writes nothing if any of the files exists. Each run chooses its own passwords, so files from two runs
 *  would not work together. */
function createAll(files: ReadonlyMap<string, string>): void {
  const taken = [...files.keys()].filter((path) => existsSync(path));
  if (taken.length > 0)
    throw new Error(
      `${taken.join(", ")}: already exists; move it away or, for existing sidecars, name their region's folder in -o`,
    );
  for (const [path, text] of files) create(path, text);
}

/** Parses the values of --pairs, which are separated by spaces. */
function pairsOf(written = "1"): WantedPairs {
  const count = Number(written);
  if (count >= 1 && count <= PAIR_NAMES.length) return count;
  const division = new Map<string, string[]>();
  for (const word of written.split(" ")) {
    const [, pair, accounts] = /^(\w+)=(.+)$/.exec(word) ?? [];
    if (pair === undefined)
      throw new Error(
        `--pairs takes either one number from 1 to ${PAIR_NAMES.length}, or lists such as b=SHOP,BILLING`,
      );
    division.set(pair, [...(division.get(pair) ?? []), ...accounts!.split(",")]);
  }
  return Object.fromEntries(division);
}

function requestOf({ words, flags }: Invocation, paths: readonly string[]): SidecarRequest {
  const listed = words.filter((word) => !paths.includes(word));
  const regions = new Map(listed.map(regionOf));
  if (regions.size < listed.length) throw new Error("a region is listed twice");
  const region = flags["region"] ?? "";
  if (!regions.has(region))
    throw new Error(
      `set this cluster's region, and list every region with its sidecars: --region east ${REGIONS}`,
    );
  if (new Set(regions.get(region)!.map(({ port }) => port ?? GATEWAY_PORT)).size > 1)
    throw new Error(`the sidecars of ${region} share one file, so they need the same port`);
  if (paths.length > 1 && "servers" in flags)
    throw new Error("with several files, their folders name the nats-servers; remove --servers");
  const servers = paths.length > 1 ? paths.map(hostOf) : (flags["servers"]?.split(",") ?? []);
  if (new Set(servers).size < servers.length)
    throw new Error("a nats-server is listed twice; name each one once, in --servers or as HOST/nats.conf");
  return { region, regions, servers, makePassword: passwordMaker() };
}

function hostOf(path: string): string {
  const host = basename(dirname(resolve(path)));
  if (!/^[\w.-]+$/.test(host)) throw new Error(`${resolve(path)}: name its folder after the server's host`);
  return host;
}

/** An account gets the same password in the files of all nats-servers. */
function passwordMaker(): MakePassword {
  const random = new SystemRandom();
  const logins = new Map<string, ReturnType<MakePassword>>();
  return (account) =>
    logins.getOrInsertComputed(account, () => {
      const password = base62(random, PASSWORD_CHARACTERS);
      return { password, hash: Bun.password.hashSync(password, { algorithm: "bcrypt", cost: HASH_COST }) };
    });
}

function regionOf(word: string) {
  const [, name, hosts] = /^([\w-]+)=(.+)$/.exec(word) ?? [];
  if (name === undefined)
    throw new Error(`${JSON.stringify(word)} is not a region with hosts; use ${REGIONS}`);
  const addresses = hosts!.split(",").map((host) => {
    const parsed = parseAdvertise(host);
    if ("problem" in parsed) throw new Error(`region ${name}: ${parsed.problem}`);
    return parsed.value;
  });
  return [name, addresses] as const;
}

function create(path: string, text: string): void {
  const problem = writeNewFile(path, text);
  if (problem !== null) throw new Error(`${path}: ${problem}`);
}

function summary({ notes, diagnostics, isUsable }: Imported, file: string): string {
  if (!isUsable) {
    const count = diagnostics.filter(isError).length;
    const what = count === 0 ? "the problems above" : counted(count, "error");
    return `the server cannot start with the result: fix ${what} first`;
  }
  const count = notes.filter(isError).length;
  if (count === 0) return `${file} was converted completely`;
  return `${file} was converted except for ${counted(count, "line")}`;
}
