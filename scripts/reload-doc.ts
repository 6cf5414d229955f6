// Generates docs/operate/reload.md from the schema and from the effect of changing each key. `bun run
// docs` writes it; a test checks that the file is up to date.

import { writeFileSync } from "node:fs";
import { type Effect, planOf } from "../src/config/plan.ts";
import { readConfiguration } from "../src/config/read/read.ts";
import { changes, type KeyChange } from "../test/config/reload-changes.ts";

export const RELOAD_PAGE = `${import.meta.dir}/../docs/operate/reload.md`;

/** Strongest first; "none" for a key that alone changes nothing. */
const EFFECTS = ["restart", "now", "later", "none"] as const satisfies readonly (Effect | "none")[];
type Seen = (typeof EFFECTS)[number];

const HERE: Record<Seen, string> = {
  restart: "restart",
  now: "immediately",
  later: "new connections",
  none: "none",
};

/** Keys that nats-server 2.15.4 doesn't reload; a test with a real server checks this. */
const REFUSED = [
  /^(server_name|host|port|listen|allow_non_tls|max_pending|max_subscriptions|max_sub_tokens)$/,
  /^(no_auth_user|system_account|operator|http|http_port|https|https_port|http_base_path)$/,
  /^(trusted_keys|log_size_limit|log_max_num|lame_duck_duration|lame_duck_grace_period)$/,
  /^resolver\.(type|dir|ttl|allow_delete|hard_delete|interval|limit|timeout)$/,
  /^cluster\.(host|port|listen)$/,
  /^tls\.(verify_and_map|connection_rate_limit)$/,
  /^gateway\.(?!(gateways\.\*\.)?tls\.)/,
  /^gateway\.(gateways\.\*\.)?tls\.(timeout|verify_and_map|verify_cert_and_check_known_urls)$/,
  /^leafnodes\.(?!tls|compression|remotes)/,
  /^leafnodes\.tls\.(timeout|verify_and_map|pinned_certs)$/,
  /^leafnodes\.remotes\.\*\.(?!url|account|credentials|nkey|disabled|tls|compression|proxy\.tls)/,
  /^leafnodes\.remotes\.\*\.tls\.timeout$/,
  /^websocket\.(?!tls\.)/,
  /^websocket\.tls\.(verify_and_map|pinned_certs)$/,
];

/** Keys that nats-server doesn't have. */
const OURS = [
  /^(log_format|admin\.(socket|mode))$/,
  /(^|\.)connection_rate$/,
  /^cluster\.bridge$/,
  /\.other_(password|token)$/,
  /^(gateway|leafnodes)\.(gateways\.\*\.)?link\./,
  /^(gateway|leafnodes)\.max_pending$/,
  /^gateway\.interest_only_threshold$/,
  /^gateway\.gateways\.\*\.(allow|deny|export|import|accounts|authorization)\b/,
  /^leafnodes\.remotes\.\*\.(user|password|token|inspect)$/,
  /^fast_path$/,
];

export type There = "taken" | "refused" | "unknown";

export function thereOf(key: string): There {
  if (OURS.some((pattern) => pattern.test(key))) return "unknown";
  return REFUSED.some((pattern) => pattern.test(key)) ? "refused" : "taken";
}

const THERE: Record<There, string> = { taken: "yes", refused: "no", unknown: "–" };

/** The strongest effect of changing the key. Throws if one of the two configurations is invalid. */
export function hereOf({ key, before, after }: KeyChange): Seen {
  const read = (of: unknown) =>
    readConfiguration(JSON.stringify(of), { file: `${key}.yaml`, environment: {} });
  const effects: Seen[] = planOf(read(before), read(after)).map(({ effect }) => effect);
  return EFFECTS.find((effect) => effects.includes(effect)) ?? "none";
}

const HEAD = `# Reload

<!-- Written by \`bun run generate\` from the schema and plans; tests compare it. -->

A reload (SIGHUP) applies all changes or none: if one changed key requires a restart, the reload is rejected.
\`isthmus plan\` shows the result in advance. The table has the effect of each key:

- **immediately**: the change takes effect at once. Connections stay open unless the new configuration does
  not allow them. Changes of a listener's address apply to connections opened afterwards.
- **new connections**: existing connections keep the old setting.
- **restart**: a restart is required.
- **none**: the key has no effect on its own.

Some changes reconnect a link, which loses messages for up to about a second:

- A region's rules (\`allow\`, \`deny\`, \`export\`, \`import\`, \`accounts\`) reconnect the direction that
  they apply to; with an \`allow\` list, both directions.
- An entry of \`leafnodes.remotes\` reconnects to its hub.
- \`permissions\`, \`compression\`, \`pool_size\` and \`accounts\` in \`cluster\` reconnect all routes.

In a [pair](../guide/high-availability.md), the active server switches over before it applies changed rules or
a changed hub, so no message is lost. This disconnects its own clients. If no standby is ready within 3
seconds, the reload proceeds with a warning. **Reload the standby first**, as
[\`isthmus rollout\`](tools.md#rollout) does, or it becomes active with its old rules.

Adding or removing a block counts as a change of its keys. Adding or removing \`gateway\` or
\`operator\` requires a restart. In the last column, *yes* means that nats-server 2.15.4 reloads the
key, *no* that it rejects a change, and – that it does not have the key.

| block | keys | Isthmus | nats-server |
| --- | --- | --- | --- |
`;

/** Needs the effects from `hereOf`, in the order of the schema. */
export function reloadPage(all: readonly (readonly [string, Seen])[]): string {
  const rows = new Map<string, string[]>();
  for (const [key, here] of all) {
    const at = key.lastIndexOf(".");
    const block = at < 0 ? "" : `\`${key.slice(0, at)}\``;
    const row = JSON.stringify([block, HERE[here], THERE[thereOf(key)]]);
    rows.set(row, [...(rows.get(row) ?? []), `\`${key.slice(at + 1)}\``]);
  }
  const lines = [...rows].map(([row, keys]) => {
    const [block, here, there] = JSON.parse(row) as [string, string, string];
    return `| ${block} | ${keys.join(" ")} | ${here} | ${there} |`;
  });
  return `${HEAD}${lines.join("\n")}\n`;
}

if (import.meta.main) {
  writeFileSync(RELOAD_PAGE, reloadPage((await changes()).map((change) => [change.key, hereOf(change)])));
}
