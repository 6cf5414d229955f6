// Generates docs/reference/reload.md from the schema and from the effect of changing each key. `bun run
// generate` writes it; a test checks that the file is up to date.

import { writeFileSync } from "node:fs";
import { type Effect, planOf } from "../src/config/plan.ts";
import { readConfiguration } from "../src/config/read/read.ts";
import { changes, type KeyChange } from "../test/config/reload-changes.ts";

export const RELOAD_PAGE = `${import.meta.dir}/../docs/reference/reload.md`;

/** The effects, strongest first. "none" means that changing only this key has no effect. */
const EFFECTS = ["restart", "now", "later", "none"] as const satisfies readonly (Effect | "none")[];
type Seen = (typeof EFFECTS)[number];

/** The strongest effect of changing the key. Throws if one of the two configurations is invalid. */
export function strongestEffectOf({ key, before, after }: KeyChange): Seen {
  const read = (of: unknown) =>
    readConfiguration(JSON.stringify(of), { file: `${key}.yaml`, environment: {} });
  const effects: Seen[] = planOf(read(before), read(after)).map(({ effect }) => effect);
  return EFFECTS.find((effect) => effects.includes(effect)) ?? "none";
}

const HEAD = `# Reload

<!-- Written by \`bun run generate\` from the schema and plans; tests compare it. -->

\`isthmus reload\` (or SIGHUP) applies all changes or none: if one change needs a restart, it is rejected.
[\`isthmus plan\`](commands.md#plan) shows the result in advance.

Changes apply at once, except for the keys below. Connections stay open unless the new configuration does not
allow them. These changes reconnect a link, which loses messages for up to about a second:

- A larger [budget](../how-to/sidecars.md#the-budget-of-a-region) reconnects a region whose interest
  was refused.
- An entry of \`leafnodes.remotes\` reconnects to its hub.
- \`permissions\`, \`compression\`, \`pool_size\` and \`accounts\` in \`cluster\` reconnect all routes.

In a [pair](../how-to/sidecars.md#high-availability-and-upgrades), the active server yields before it
reconnects, which keeps [the gap](../how-to/sidecars.md#planned-failovers) short.
This disconnects its own clients. If no standby with the new rules is ready
within 3 seconds, the reload proceeds with a warning, and succeeds. **Reload the standby first**, as
[changing the configuration](../how-to/regions.md) shows.

## Rules

[Rules](../how-to/regions.md#rules) change on open connections. When \`isthmus reload\` returns, a tightened
rule holds, also for messages that wait for a slow region: they count as denied. Only these can still arrive:

- What the link had already taken: the bytes in the socket and on the wire, and at most 64 KiB and one
  message more. A resumable link that is down sends them when it resumes, within \`resume.max_time\`.
- What had already entered from the region, and waits for a receiver on this side.

When an account gets its first \`allow\` list or loses its last one, requests that are under way get no
response. A tunnel withdraws only the queue groups that a new rule denies, so other denied requests may time
out. A region reconnects for its rules only in
[three rare cases](../develop/decisions/0057-rules-change-on-open-connections.md#what-still-reconnects).
`;

/** Renders the page. `all` pairs each key with its result from `strongestEffectOf`, in schema order. */
export function reloadPage(all: readonly (readonly [string, Seen])[]): string {
  const keysWith = (effect: Seen): string =>
    all.flatMap(([key, here]) => (here === effect ? [`\`${key}\``] : [])).join(", ");
  return `${HEAD}
## Changes that need a restart

Adding or removing \`gateway\` or \`gateway.tunnel\`, and a change of ${keysWith("restart")}.

## Changes that apply only to new connections

The address of a listener, and ${keysWith("later")}.
`;
}

if (import.meta.main) {
  writeFileSync(
    RELOAD_PAGE,
    reloadPage((await changes()).map((change) => [change.key, strongestEffectOf(change)])),
  );
}
