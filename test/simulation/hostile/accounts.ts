// The accounts of the search, with the imports, mappings, permissions and rules that a seed may turn on.
// Whatever a reload changes, only `public.>` ever passes between ONE and the hostile tenant's account, and
// TWO shares nothing.

import type { Layout } from "./trial.ts";

/** The honest account that shares `public.>`. */
export const OPEN_ACCOUNT = "ONE";
export const CLOSED_ACCOUNT = "TWO";
/** The account of a hostile client, edge server or hub, and the only one that a tunnel shares with the
 *  hostile region. */
export const TENANT_ACCOUNT = "THREE";
export const ACCOUNTS = [OPEN_ACCOUNT, CLOSED_ACCOUNT, TENANT_ACCOUNT] as const;
export const SYSTEM_ACCOUNT = "$SYS";

export interface Share {
  readonly type: "stream" | "service";
  readonly exporter: string;
  readonly importer: string;
  readonly subject: string;
  /** The subject in the importing account. */
  readonly to?: string;
}

const TO_TENANT = { exporter: OPEN_ACCOUNT, importer: TENANT_ACCOUNT };
const FROM_TENANT = { exporter: TENANT_ACCOUNT, importer: OPEN_ACCOUNT };

const SHARES: readonly Share[] = [
  { ...TO_TENANT, type: "stream", subject: "public.news" },
  { ...TO_TENANT, type: "stream", subject: "public.events.>" },
  { ...TO_TENANT, type: "stream", subject: "public.orders.*.*", to: "orders.$2.$1" },
  { ...TO_TENANT, type: "service", subject: "public.east" },
  { ...TO_TENANT, type: "service", subject: "public.calls.>", to: "calls.>" },
  { ...FROM_TENANT, type: "stream", subject: "public.feed.>" },
  { ...FROM_TENANT, type: "stream", subject: "prices.*", to: "public.prices.$1" },
  { ...FROM_TENANT, type: "service", subject: "public.us" },
];

/** Whether the tenant may call this subject of ONE as a service. */
export function isServiceForTenant(subject: string): boolean {
  return SHARES.filter(({ type, importer }) => type === "service" && importer === TENANT_ACCOUNT).some(
    (share) =>
      share.subject.endsWith(">")
        ? subject.startsWith(share.subject.slice(0, -1))
        : subject === share.subject,
  );
}

const MAPPINGS = [
  ["public.swap.*.*", "public.events.{{wildcard(2)}}.{{wildcard(1)}}.{{wildcard(2)}}"],
  ["public.split.*", "public.feed.{{split(1,a)}}"],
  ["public.slice.*", "public.calls.{{slicefromleft(1,1)}}"],
  ["public.part.*.*", "public.orders.{{partition(10,1,2)}}.{{wildcard(1)}}"],
  ["public.old.>", "public.feed.with.a.longer.prefix.>"],
] as const;

const ALLOWED = ["public.>", "orders.>", "calls.>", "prices.*", "_INBOX.>", "_R_.>", "$SYS.>", "$JS.>"];
const NARROW_ALLOWED = Array.from({ length: 10 }, (_, i) => `public.${i}.>`);
const DENIED = ["public.*.denied", "public.denied.>"];

/** What the files of one revision say. Revision 0 has all of it, and each reload leaves out other parts. */
export function policyOf(
  { hasImports, hasMappings, hasPermissions, allowsResponses }: Layout,
  revision: number,
) {
  const some = <T>(list: readonly T[]): T[] => list.filter((_, i) => ((revision >> (i % 3)) & 1) === 0);
  const permission = { allow: ALLOWED, deny: ["secret.>", ...some(DENIED)] };
  return {
    shares: hasImports ? some(SHARES) : [],
    /** They apply in ONE and in the tenant's account. */
    mappings: hasMappings ? some(MAPPINGS) : [],
    /** What the hostile tenant may publish and subscribe to; null if it may do everything. */
    permission: hasPermissions ? permission : null,
    allowsResponses,
    /** The rules of the hostile region, in ONE. */
    regionRules: { allow: ["public.>"], ...(revision % 2 === 1 && { deny: DENIED }) },
    /** The rules between honest regions, in the tenant's account. */
    tenantRules: { allow: some([...ALLOWED.slice(1), ...NARROW_ALLOWED, "public.news"]).concat("public.us") },
  };
}

export type Policy = ReturnType<typeof policyOf>;

/** The subjects that the policy names, as they are written in this account. */
export function subjectsOf({ shares, mappings }: Policy, account: string) {
  const imports = shares.filter(({ importer }) => importer === account);
  return {
    imported: imports.map(({ subject, to = subject }) => to.replace(/\$\d/g, "*")),
    exported: shares.filter(({ exporter }) => exporter === account).map(({ subject }) => subject),
    mapped: mappings.map(([source]) => source),
    filtered: [...ALLOWED, ...DENIED, NARROW_ALLOWED[0]!],
  };
}

/** The `accounts` block of a file. The name of each honest user is that of its account. */
export function accountsBlock({ shares, mappings, permission, allowsResponses }: Policy): object {
  const permissions = permission && {
    publish: permission,
    subscribe: permission,
    ...(allowsResponses && { allow_responses: true }),
  };
  const hostile = { user: "hostile", password: "hostile", ...(permissions && { permissions }) };
  const block = (name: string) => ({
    users: [{ user: name, password: name }, ...(name === TENANT_ACCOUNT ? [hostile] : [])],
    exports: shares
      .filter(({ exporter }) => exporter === name)
      .map(({ type, subject }) => ({ [type]: subject })),
    imports: shares
      .filter(({ importer }) => importer === name)
      .map(({ type, exporter, subject, to }) => ({
        [type]: { account: exporter, subject },
        to,
        ...(type === "service" && { share: true }),
      })),
    mappings: Object.fromEntries(name === CLOSED_ACCOUNT ? [] : mappings),
  });
  const system = { users: [{ user: "system", password: "system" }] };
  return { ...Object.fromEntries(ACCOUNTS.map((name) => [name, block(name)])), [SYSTEM_ACCOUNT]: system };
}
