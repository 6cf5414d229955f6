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

This page tells operators when a configuration change takes effect in a running tunnel, sidecar or gateway
box, and which changes interrupt traffic. For the procedure, see
[how to change the configuration](../how-to/regions.md).

\`isthmus reload\` and SIGHUP apply either all changes or none. If any change requires a restart, the whole
reload is rejected. [\`isthmus plan\`](commands.md#plan) shows in advance what a reload would do.

Unless this page says otherwise, a change applies immediately, and connections stay open as long as the new
configuration allows them.

## Changes that reconnect a link

These changes close a connection and open it again. **Messages are lost until the connection is back.**

- Raising a region's [budget](../how-to/sidecars.md#the-budget-of-a-region) reconnects that region if the old
  budget had refused some of its subscriptions. The region sends them again only on a new connection.
- Changing an entry of \`leafnodes.remotes\` reconnects to that hub.
- Changing \`reconnect\` or \`dial_timeout\` in \`leafnodes\` reconnects to all hubs.
- Changing a region's \`other_operator\` reconnects that region.
- Changing \`permissions\`, \`compression\`, \`pool_size\` or \`accounts\` in \`cluster\` reconnects all
  routes.

In a [pair of sidecars](../how-to/sidecars.md#high-availability-and-upgrades), the active server hands its
role to the standby before it applies such a change. This keeps
[the interruption](../how-to/sidecars.md#planned-failovers) short, but disconnects any clients that are
connected directly to the active server.

**Reload the standby first.** If the reload also changes the rules for what may cross between regions, the
active server hands over only to a standby that already has the new rules. If no standby is ready within 3
seconds, the active server applies the change without a handover. The reload then succeeds, but warns that it
interrupts traffic.

## Rules

Changes to [rules](../how-to/regions.md#rules) apply to open connections, except in
[a few rare cases](../develop/decisions/0057-rules-change-on-open-connections.md#what-still-reconnects) in
which the region reconnects.

A stricter rule is in force when \`isthmus reload\` returns. It also applies to messages that are queued for a
congested link, which are then counted as denied. Only the following messages can still arrive:

- Messages that have already left the queue. These are in the socket or on the wire, or belong to the block
  that Isthmus has begun to send (at most 64 KiB plus one message). If the link is down, they arrive when it
  resumes, which can be up to \`resume.max_time\` after the outage began.
- Messages that have already arrived from the remote region, and are waiting for a local receiver.

When an account gets its first \`allow\` list or loses its last one, requests that are in flight get no
response. This is because Isthmus rewrites reply subjects only while an \`allow\` list applies, so the
responses come back on subjects that it no longer expects.

After you add a rule to a tunnel, a request that the rule denies may time out instead of failing immediately
with "no responders". The tunnel withdraws the interest of the denied queue groups, but not of ordinary
subscriptions, so the requester's nats-server still believes that there is a responder.
`;

/** Renders the page. `all` pairs each key with its result from `strongestEffectOf`, in schema order. */
export function reloadPage(all: readonly (readonly [string, Seen])[]): string {
  const keysWith = (effect: Seen): string =>
    all.flatMap(([key, here]) => (here === effect ? [`- \`${key}\``] : [])).join("\n");
  return `${HEAD}
## Changes that need a restart

Adding or removing \`gateway\` or \`gateway.tunnel\` requires a restart, as does changing these keys:

${keysWith("restart")}

## Changes that apply only to new connections

Existing connections are not affected when you change a listener's address or any of these keys:

${keysWith("later")}
`;
}

if (import.meta.main) {
  writeFileSync(
    RELOAD_PAGE,
    reloadPage((await changes()).map((change) => [change.key, strongestEffectOf(change)])),
  );
}
