// Divides a cluster's accounts among several pairs of sidecars, for `isthmus import --sidecar --pairs`. The
// result is the `pairs` block of the sidecars' configuration.

import { isMap, parseDocument, Scalar, visit } from "yaml";
import { FIRST_PAIR, PAIR_NAMES } from "../../lib/pair-name.ts";
import { namesServer, regionOf } from "../../lib/region-name.ts";
import { type Division, divisionErrors, pairsByAccount, portInPair } from "../blocks/pairs.ts";
import { GLOBAL_ACCOUNT } from "../blocks/users.ts";
import { GATEWAY_PORT } from "../schema/address.ts";
import type { ClusterFile, ConfKey } from "./cluster-file.ts";
import type { SidecarRequest } from "./sidecar.ts";
import { hasOperator } from "./sidecar-logins.ts";

/** The number of pairs, or the division that the operator has chosen. */
export type WantedPairs = number | Division;

/** The keys of the sidecars' configuration that matter here. */
interface SidecarFile {
  readonly pairs?: unknown;
  readonly gateway?: {
    readonly gateways?: readonly { readonly name: string; readonly undivided?: boolean }[];
  };
  readonly leafnodes?: {
    readonly remotes?: readonly { readonly account?: string; readonly inspect?: boolean }[];
  };
}

interface AccountImport {
  readonly key: ConfKey;
  readonly type: "stream" | "service";
  readonly importer: string;
  readonly exporter: string;
}

/** Adds `pairs` to the sidecars' configuration `yaml`, and keeps its other keys and its comments. Returns the
 *  new text and the steps for the user. Throws if the accounts cannot be divided as wanted. */
export function addPairs(
  cluster: ClusterFile,
  yaml: string,
  wanted: WantedPairs,
  { region, regions }: Pick<SidecarRequest, "region" | "regions">,
): { readonly yaml: string; readonly steps: readonly string[] } {
  const document = parseDocument(yaml);
  const file: SidecarFile = document.errors.length === 0 && isMap(document.contents) ? document.toJS() : {};
  const [remotes, entries] = [file.leafnodes?.remotes, file.gateway?.gateways];
  if (!Array.isArray(remotes) || !Array.isArray(entries))
    throw new Error("appliance.yaml lacks leafnodes.remotes or gateway.gateways; run isthmus check on it");
  if (file.pairs !== undefined && typeof wanted === "number")
    throw new Error(
      "appliance.yaml already has pairs, and a new division could move any account; name the accounts of " +
        "each pair instead, as in --pairs b=ACCOUNT,ACCOUNT",
    );
  const accounts = remotes.filter(({ inspect }) => !inspect).map(({ account = GLOBAL_ACCOUNT }) => account);
  const division = divisionOf(cluster.root, new Set(accounts), wanted);
  cluster.requireNoError();
  const block = document.createNode(division);
  visit(block, {
    Seq(_, node) {
      node.flow = true;
    },
    Scalar(_, node) {
      if (String(node.value).startsWith("$")) node.type = Scalar.QUOTE_DOUBLE;
    },
  });
  document.set("pairs", block);
  const undivided = entries.filter(({ name }) => name !== "*" && !regions.has(String(name).split("/")[0]!));
  const ofCluster = cluster.root.get("gateway").get("gateways").items;
  for (const entry of undivided) {
    const name = String(entry.name);
    // A name with a slash belongs to a sidecar, even in the cluster's own list.
    const isNatsServers = !namesServer(name) && ofCluster.some((each) => each.get("name").text === name);
    if (!entry.undivided && !isNatsServers)
      throw new Error(
        `cannot tell whether ${name} has pairs too; if so, add ${regionOf(name)}=HOST,HOST to the command, ` +
          "and otherwise set undivided: true in its entry in appliance.yaml",
      );
    document.setIn(["gateway", "gateways", entries.indexOf(entry), "undivided"], true);
  }
  const port = regions.get(region)![0]!.port ?? GATEWAY_PORT;
  return {
    yaml: document.toString({ lineWidth: 0, flowCollectionPadding: false }),
    steps: stepsOf(
      division,
      port,
      undivided.map(({ name }) => name),
    ),
  };
}

function divisionOf(root: ConfKey, accounts: ReadonlySet<string>, wanted: WantedPairs): Division {
  const imports = importsAmong(root, accounts);
  if (typeof wanted === "number") {
    if (!hasOperator(root)) return divideEvenly(groupsOf(accounts, imports), wanted);
    throw new Error(
      "in operator mode, nats.conf does not list the accounts; name those of each further pair, as in " +
        "--pairs b=ACCOUNT,ACCOUNT",
    );
  }
  for (const [, message] of divisionErrors(wanted)) throw new Error(`--pairs: ${message}`);
  if (hasOperator(root)) return wanted;
  const listed = pairsByAccount(wanted);
  const pairOf = (account: string): string => listed.get(account) ?? FIRST_PAIR;
  for (const account of listed.keys().filter((each) => !accounts.has(each)))
    root.get("accounts").warn(`--pairs names ${account}, which the sidecars of this region do not forward`);
  const used = new Set([...accounts].map(pairOf));
  for (const pair of [FIRST_PAIR, ...Object.keys(wanted)].filter((each) => !used.has(each)))
    root.get("accounts").refuse(`pair ${pair} would have no account in this region; change --pairs`);
  for (const { key, type, importer, exporter } of imports) {
    if (pairOf(importer) === pairOf(exporter)) continue;
    const fact = `account ${importer} in pair ${pairOf(importer)} imports a ${type} from ${exporter} in pair ${pairOf(exporter)}`;
    if (type === "service") key.warn(`${fact}, so its requests cross in pair ${pairOf(exporter)}`);
    else key.refuse(`${fact}, so it would depend on both pairs; put both accounts in one pair`);
  }
  return wanted;
}

/** An import from an account that stays in its region, such as the system account, ties nothing together. */
function importsAmong(root: ConfKey, accounts: ReadonlySet<string>): AccountImport[] {
  const all = root.get("accounts").keys.flatMap((account) =>
    account.get("imports").items.map((key): AccountImport => {
      const type = key.get("stream").exists ? "stream" : "service";
      return { key, type, importer: account.name, exporter: key.get(type).get("account").text };
    }),
  );
  return all.filter(({ importer, exporter }) => accounts.has(importer) && accounts.has(exporter));
}

/** Groups the accounts that imports connect, directly or through others. The largest group comes first, and
 *  the result does not depend on the order of the file. */
function groupsOf(accounts: ReadonlySet<string>, imports: readonly AccountImport[]): string[][] {
  const groups = new Map([...accounts].sort().map((account) => [account, [account]]));
  for (const { importer, exporter } of imports) {
    const [from, into] = [groups.get(importer)!, groups.get(exporter)!];
    if (from === into) continue;
    into.push(...from);
    for (const account of from) groups.set(account, into);
  }
  return [...new Set(groups.values())].sort((a, b) => b.length - a.length);
}

/** Gives each group to the pair that has the fewest accounts so far. */
function divideEvenly(groups: readonly string[][], count: number): Division {
  if (groups.length < count) {
    const listed = groups.map((group) => `[${group.toSorted().join(", ")}]`).join(", ");
    throw new Error(
      `cannot fill ${count} pairs with ${listed}, because an account cannot be divided and accounts that ` +
        "import from each other stay together; use fewer pairs",
    );
  }
  const pairs = Array.from({ length: count }, (): string[] => []);
  for (const group of groups) pairs.reduce((a, b) => (b.length < a.length ? b : a)).push(...group);
  return Object.fromEntries(
    pairs.map((accounts, at) => [PAIR_NAMES[at]!, accounts.sort()] as const).slice(1),
  );
}

function stepsOf(division: Division, port: number, undivided: readonly string[]): string[] {
  const pairs = Object.keys(division);
  const flags = pairs.map((pair) => `--pairs ${shellWord(`${pair}=${division[pair]!.join()}`)}`);
  const guide = "docs/how-to/several-pairs.md";
  return [
    `All regions need the same division, so import the other regions with \`${flags.join(" ")}\`. ` +
      "Pair a forwards all other accounts.",
    ...undivided.map(
      (name) =>
        `You did not list ${name} with sidecars, so its entry has undivided: true. Add every pair to its ` +
        `gateways; see ${guide}#regions-without-pairs.`,
    ),
    `On each sidecar host, open port ${pairs.map((pair) => portInPair(port, pair)).join(", ")} to the other ` +
      `sidecars, and start ${pairs.map((pair) => `isthmus@${pair}`).join(", ")} in addition to isthmus; see ${guide}.`,
  ];
}

/** Quotes a text for the shell, unless it needs no quotes. */
export function shellWord(text: string): string {
  return /^[\w=,.-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
