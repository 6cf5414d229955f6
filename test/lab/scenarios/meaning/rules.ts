// The imports, mappings and permissions of a plan. They are drawn together with the subjects that pass
// through them, so that most steps can succeed.

import type { Draw } from "../../draw.ts";
import { ACCOUNTS, type Site, sharesJetStream, superClusterOf } from "./deployments.ts";
import { namesExport } from "./unsupported.ts";

interface Common {
  readonly account: string;
  /** The sites whose configuration has the rule. */
  readonly at: readonly string[];
}

/** An import of `account`, together with the export that it needs. */
export interface ImportRule extends Common {
  readonly kind: "stream" | "service";
  readonly from: string;
  readonly subject: string;
  /** The subject in the importing account, if it differs. */
  readonly to?: string;
  readonly prefix?: string;
  readonly share?: boolean;
  readonly response?: "Stream" | "Chunked";
}

interface MappingRule extends Common {
  readonly kind: "mapping";
  readonly subject: string;
  readonly to: string;
}

type SubjectList = { readonly allow?: string[]; readonly deny?: string[] };

export interface PermissionRule extends Common {
  readonly kind: "permissions";
  readonly user: "limited" | "leaf";
  readonly publish: SubjectList;
  readonly subscribe: SubjectList;
  /** The `max` of `allow_responses`. */
  readonly responses?: number;
}

/** A setting of the account's leaf node remote. */
interface RemoteRule extends Common {
  readonly kind: "deny_imports" | "deny_exports";
  readonly subject: string;
}

export type Rule = ImportRule | MappingRule | PermissionRule | RemoteRule;

/** What one account calls the messages of a channel. */
export interface Name {
  readonly account: string;
  readonly pattern: string;
  /** A subject that matches the pattern. */
  readonly subject: string;
}

/** An exported subject, and everything that imports and mappings make of it. */
export interface Channel {
  readonly kind: "stream" | "service";
  readonly at: readonly string[];
  /** The exporter's name comes first, and those of the importers follow. */
  readonly names: readonly Name[];
  /** A subject that is mapped to the name in the same account. */
  readonly alias: Name;
  /** The destination of a mapping that diverts the exporter's subject. */
  readonly diverted: readonly Name[];
  readonly rules: readonly Rule[];
}

/** The imports with which `account` uses the JetStream of `owner` at the site `home`. */
export interface JetStreamImport {
  readonly account: string;
  readonly owner: string;
  readonly home: Site;
  readonly at: readonly string[];
  readonly apiPrefix: string;
  readonly rules: readonly ImportRule[];
}

/** Draws the channel whose subjects begin with the token `root`. */
export function drawChannel(
  draw: Draw,
  sites: readonly Site[],
  kind: Channel["kind"],
  root: string,
): Channel {
  const at = drawRuleSites(draw, sites);
  // An import on both ends of a leaf node connection is applied twice.
  if (sites.every(({ isSidecar }) => !isSidecar) && draw.chance(25))
    at.push(...drawRuleSites(draw, sites).filter((site) => !at.includes(site)));
  const owner = draw.chance(80) ? 0 : 1;
  const pattern = `${root}.${draw.of([">", "*.*", "*.*", "a.*", "a.b"])}`;
  const names: Name[] = [{ account: ACCOUNTS[owner], pattern, subject: `${root}.a.b` }];
  const response = kind === "service" ? draw.of([undefined, "Stream", "Chunked"] as const) : undefined;
  const rules: Rule[] = [];
  for (const account of ACCOUNTS.slice(owner + 1)) {
    if (names.length > 1 && draw.chance(25)) break;
    // nats-server does not pass an imported stream on to a further importer.
    const source = draw.chance(kind === "service" ? 70 : 20) ? names.at(-1)! : names[0]!;
    const { name, keys } = drawRenaming(draw, kind, source, account);
    const options = { ...(response && { response }), ...(kind === "service" && { share: draw.chance(50) }) };
    rules.push({ kind, account, at, from: source.account, subject: source.pattern, ...keys, ...options });
    names.push(name);
  }
  const mapped = kind === "stream" ? names[0]! : draw.of(names);
  const alias = {
    account: mapped.account,
    pattern: `old-${root}.*`,
    subject: `old-${root}.${mapped.subject.at(-1)}`,
  };
  const to = `${mapped.subject.slice(0, -1)}{{wildcard(1)}}`;
  rules.push({ kind: "mapping", account: alias.account, at, subject: alias.pattern, to });
  const { account, subject } = names[0]!;
  const diverted =
    kind === "service" && draw.chance(15)
      ? [{ account, pattern: `new-${root}.*`, subject: `new-${root}.b` }]
      : [];
  for (const name of diverted) rules.push({ kind: "mapping", account, at, subject, to: name.subject });
  return { kind, at, names, alias, diverted, rules };
}

function drawRuleSites(draw: Draw, sites: readonly Site[]): string[] {
  const candidates = sites.filter(({ isSidecar }) => !isSidecar);
  const tested = candidates.find(({ isTested }) => isTested);
  return superClusterOf(tested !== undefined && draw.chance(80) ? tested : draw.of(candidates));
}

/** The importer keeps the subject, adds a prefix, or swaps the two wildcards. */
function drawRenaming(draw: Draw, kind: Channel["kind"], source: Name, account: string) {
  const prefix = `in${account}`;
  if (draw.chance(30)) return { name: { ...source, account }, keys: {} };
  if (source.pattern.endsWith(".*.*") && draw.chance(60)) {
    const stem = `${prefix}.${source.pattern.slice(0, -".*.*".length)}`;
    const [first, second] = source.subject.split(".").slice(-2);
    const name = { account, pattern: `${stem}.*.*`, subject: `${stem}.${second}.${first}` };
    return { name, keys: { to: `${stem}.$2.$1` } };
  }
  const name = { account, pattern: `${prefix}.${source.pattern}`, subject: `${prefix}.${source.subject}` };
  let wildcards = 0;
  const to = name.pattern.replaceAll("*", () => `$${++wildcards}`);
  return { name, keys: kind === "stream" && draw.chance(50) ? { prefix } : { to } };
}

/** B imports the JetStream of A. C imports that of A or B, or imports B's import. */
export function drawJetStreamImports(draw: Draw, sites: readonly Site[]): JetStreamImport[] {
  const first = drawJetStreamImport(draw, sites, "B", "A");
  if (draw.chance(60)) return [first, drawJetStreamImport(draw, sites, "C", draw.of(["A", "B"]))];
  const rules = first.rules.map(({ to, ...rule }) => {
    if (rule.kind === "stream") return { ...rule, account: "C" };
    return { ...rule, account: "C", from: "B", subject: to ?? rule.subject, share: draw.chance(30) };
  });
  return [first, { ...first, account: "C", rules }];
}

function drawJetStreamImport(draw: Draw, sites: readonly Site[], account: string, owner: string) {
  const at = drawRuleSites(draw, sites);
  const site = sites.find(({ name }) => name === at[0])!;
  const stores = sites.filter(({ store }) => store !== undefined);
  const apis = stores.flatMap((home) => [
    ...(sharesJetStream(site, home) ? [0, 1].map(() => ({ home, api: "$JS.API", keys: "$KV" })) : []),
    ...(home.domain ? [{ home, api: `$JS.${home.domain}.API`, keys: `$JS.${home.domain}.API.$KV` }] : []),
  ]);
  const { home, api, keys } = draw.of(apis);
  const apiPrefix = `${owner}.API`;
  const common = { account, at, from: owner };
  const service = { ...common, kind: "service", share: draw.chance(30) } as const;
  // The imports of an account JWT must not overlap.
  const isWhole = sites.every(({ hasOperator }) => !hasOperator) && draw.chance(60);
  const rules: ImportRule[] = [
    ...(isWhole ? [">"] : ["INFO", "STREAM.>", "CONSUMER.>", "DIRECT.>"]).map((part) => {
      return {
        ...service,
        subject: `${api}.${part}`,
        to: `${apiPrefix}.${part}`,
        response: "Stream" as const,
      };
    }),
    ...(isWhole && keys !== "$KV" ? [] : [{ ...service, subject: `${keys}.>`, to: `${apiPrefix}.$KV.>` }]),
    { ...service, subject: "$JS.ACK.>" },
    { ...service, subject: "$JS.FC.>" },
    { ...service, subject: `$O.FILES_${owner}_${home.name}.>` },
    { ...service, subject: "orders.>", to: `${owner}.orders.>` },
    { ...common, kind: "stream", subject: `deliver.${owner}.>` },
  ];
  return { account, owner, home, at, apiPrefix, rules };
}

/** An `allow` list always has these subjects, because a request that is dropped would wait for a timeout. */
const ALWAYS_ALLOWED = [
  "sync",
  "_INBOX",
  "_R_",
  "$JS",
  "$JSC",
  "$KV",
  "$O",
  "deliver",
  "orders",
  "A",
  "B",
].map((token) => `${token}.>`);

/** Draws permissions and deny lists for the subjects of the channels. */
export function drawRestrictions(draw: Draw, sites: readonly Site[], channels: readonly Channel[]): Rule[] {
  const at = sites.map(({ name }) => name);
  // A sidecar dials its cluster, whereas the cluster dials the control, so their logins do not correspond.
  const spokes = sites.filter(({ hub, isSidecar }) => hub !== undefined && !isSidecar);
  return ACCOUNTS.flatMap((account) => {
    const names = channels.flatMap(({ names, alias }) => [...names, alias]);
    const subject = (): string => draw.of(names)[draw.of(["pattern", "subject"] as const)];
    const list = (one: () => string): SubjectList => ({
      ...(draw.chance(30) && { allow: [...new Set(draw.some(12, one)), ...ALWAYS_ALLOWED] }),
      ...(draw.chance(70) && { deny: [...new Set(draw.some(3, one))] }),
    });
    const common = { kind: "permissions", account, at } as const;
    const limited = { ...common, user: "limited", publish: list(subject) } as const;
    const subscribe = list(() => (draw.chance(20) ? `${subject()} workers` : subject()));
    const rules: Rule[] = [{ ...limited, subscribe }];
    if (draw.chance(40)) {
      const allow = [subject(), ...ALWAYS_ALLOWED.filter((each) => !each.startsWith("_"))];
      rules[0] = { ...limited, subscribe, publish: { allow }, responses: draw.of([1, 2, 10]) };
    }
    if (spokes.length === 0) return rules;
    if (draw.chance(25)) {
      const [publish, drawn] = [list(subject), list(subject)];
      const deny = drawn.deny?.filter((entry) => !namesExport(entry, account, channels));
      rules.push({ ...common, user: "leaf", publish, subscribe: { ...drawn, ...(deny && { deny }) } });
    }
    for (const kind of ["deny_imports", "deny_exports"] as const)
      if (draw.chance(20)) rules.push({ kind, account, at: [draw.of(spokes).name], subject: subject() });
    return rules;
  });
}
