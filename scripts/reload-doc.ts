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

- If Isthmus has refused subscriptions because a remote region exceeded its
  [memory budget](../how-to/sidecars.md#the-budget-of-a-region), raising the budget reconnects that region, so
  that the region sends its subscriptions again.
- Changing an entry of \`leafnodes.remotes\` reconnects to that hub.
- Changing \`reconnect\` or \`dial_timeout\` in \`leafnodes\` reconnects to all hubs.
- Changing \`other_operator\` in an entry of \`gateway.gateways\` reconnects that region.
- Changing \`permissions\`, \`compression\`, \`pool_size\` or \`accounts\` in \`cluster\` reconnects all
  routes.

In a [pair of sidecars](../how-to/sidecars.md#high-availability-and-upgrades), one sidecar is active and the
other is a standby. Before the active sidecar applies one of these changes, it hands the traffic over to the
standby. The handover keeps [the interruption](../how-to/sidecars.md#planned-failovers) short, but disconnects
any clients that are connected directly to the active sidecar.

**Reload the standby first.** If the same reload also changes the [rules](#rules), the active sidecar cannot
hand over until the standby has loaded the new rules.

If the standby cannot take over within 3 seconds, the active sidecar applies the change without a handover.
The reload succeeds, but warns you that it interrupts traffic.

## Rules

[Rules](../how-to/regions.md#rules) decide which accounts and subjects may cross between regions. A reload
applies new rules without closing the gateway connections, except in
[a few rare cases](../develop/decisions/0057-rules-change-on-open-connections.md#what-still-reconnects).

If you make a rule stricter, it is in force by the time \`isthmus reload\` returns. Isthmus also checks the
messages that are already queued for a congested link. It discards those that the new rule forbids, and counts
them as denied. Only two kinds of forbidden messages can still be delivered:

- Outgoing messages that Isthmus has already begun to send. These include everything in the socket or on the
  wire, and up to 64 KiB plus one message inside Isthmus. During a network outage, they are held until the
  link resumes, which can be up to \`gateway.link.resume.max_time\` after the outage began.
- Incoming messages that Isthmus has already accepted from the remote region, but has not yet delivered
  locally.

If you add an \`allow\` list for an account that had none, the account's requests that are in flight between
the regions get no response. The same happens if you remove the last \`allow\` list that applies to the
account.

After you add a rule to a tunnel, a request on a newly denied subject may time out instead of failing
immediately with "no responders", because your nats-server still believes that it can reach the remote
responder. Responders in a queue group do not cause this timeout.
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
