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

- Raising a remote region's [interest budget](../how-to/regions.md#the-budget-of-a-region) reconnects that
  region if Isthmus had refused some of its subscriptions under the old budget. A region sends each
  subscription only once per connection, so Isthmus needs a new connection to get the refused ones again.
- Changing an entry of \`leafnodes.remotes\` reconnects to that hub.
- Changing \`reconnect\` or \`dial_timeout\` in \`leafnodes\` reconnects to all hubs.
- Changing \`other_operator\` in an entry of \`gateway.gateways\` reconnects that region.
- Changing \`permissions\`, \`compression\`, \`pool_size\` or \`accounts\` in \`cluster\` reconnects all
  routes. While \`accounts\` differs between two boxes, an account that only one of them lists has no route.

In a [pair of sidecars](../how-to/sidecars.md#high-availability-and-upgrades), one sidecar is active and the
other is a standby. Before the active sidecar applies one of these changes, it hands the traffic over to the
standby. The handover keeps [the interruption](../how-to/sidecars.md#planned-failovers) short, but disconnects
any clients that are connected directly to the active sidecar.

**Reload the standby first.** The active sidecar hands over only to a standby that already has the
[rules](#rules) of the new configuration. Suppose that you change both a rule and an entry of
\`leafnodes.remotes\`. If you reload the active sidecar first, the standby still has the old rule, so there is
no handover.

If the standby cannot take over within 3 seconds, the active sidecar applies the change without a handover.
The reload succeeds, but warns you that it interrupts traffic.

## Rules

[Rules](../how-to/regions.md#rules) filter the traffic between regions by account and subject. A reload
applies new rules without closing the gateway connections, except in
[a few rare cases](../develop/decisions/0057-rules-change-on-open-connections.md#what-still-reconnects).

If you make a rule stricter, it is in force by the time \`isthmus reload\` returns. Isthmus also checks the
messages that are already queued for a congested link. It discards those that the new rule forbids, and counts
them as denied. Only two kinds of forbidden messages can still be delivered:

- Outgoing messages that Isthmus has already begun to send. These include everything in the socket or on the
  wire, and up to 64 KiB plus one message inside Isthmus. If you reload during a network outage, Isthmus still
  sends these messages when the link resumes, so they can arrive well after the reload.
  \`gateway.link.resume.max_time\` sets the longest outage after which a link resumes.
- Incoming messages that Isthmus has already accepted from the remote region, but has not yet delivered
  locally.

When you give an account its first \`allow\` list, that account's requests that are in flight between the
regions get no response. Under an \`allow\` list, Isthmus adds a tag to the reply subject of each request, and
uses the tag to let the response through. A request that crossed before the reload has no tag, so its response
is lost.

Responses are also lost when you remove the last \`allow\` list that applies to an account. The requests in
flight then have tags that Isthmus no longer recognizes.

With tunnels, a request on a newly denied subject may time out instead of failing immediately with
"no responders". Your nats-servers still know of the remote service's subscription, so they keep sending
requests, which the tunnels discard. This does not happen if the service subscribes in a queue group.
`;

/** Renders the page. `all` pairs each key with its result from `strongestEffectOf`, in schema order. */
export function reloadPage(all: readonly (readonly [string, Seen])[]): string {
  const keysWith = (effect: Seen): string =>
    all.flatMap(([key, here]) => (here === effect ? [`- \`${key}\``] : [])).join("\n");
  return `${HEAD}
## Changes that need a restart

Adding or removing \`gateway\` or \`gateway.tunnel\` requires a restart, as does changing these keys:

${keysWith("restart")}

A server with routes (\`cluster.port\`) also needs a restart to move, add or remove a listener for clients,
leaf nodes or WebSocket, because the other servers of its cluster advertise these addresses.

## Changes that apply only to new connections

Existing connections are not affected when you move a listener for clients, leaf nodes or WebSocket, or
when you change any of these keys:

${keysWith("later")}

If a link was opened with both \`link.compression\` and \`link.resume\` turned off, turning either of them on
takes effect when the link next connects.
`;
}

if (import.meta.main) {
  writeFileSync(
    RELOAD_PAGE,
    reloadPage((await changes()).map((change) => [change.key, strongestEffectOf(change)])),
  );
}
