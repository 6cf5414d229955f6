// Converts the routes to the other servers of the cluster into links, including routes that are down.

import { many, millisOf, timeOf } from "./format.ts";
import type { LinkSummary } from "./links.ts";
import type { Routez } from "./shapes/routez.ts";

const NO_COUNTS = { messages: 0, bytes: 0 };

const COMMON = {
  kind: "route",
  cluster: "this cluster",
  account: "",
  suppressed: 0,
  reconnects: 0,
} as const;

export function routeLinks({ routes, remotes = [] }: Routez): LinkSummary[] {
  const up = [...Map.groupBy(routes, ({ remote_name }) => remote_name).values()].map(linkTo);
  const down = remotes
    .filter(({ state }) => state === "waiting" || state === "dialing")
    .map((remote): LinkSummary => {
      const why = [remote.reason, remote.last_error].filter((text) => text !== undefined).join("; ");
      return {
        ...COMMON,
        key: `route:${remote.url}`,
        name: remote.url,
        state: why === "" ? "connecting" : "down",
        why: why || "no response yet",
        since: timeOf(remote.down_since),
        nextAttempt: timeOf(remote.next_attempt),
        rttMillis: null,
        out: NO_COUNTS,
        in: NO_COUNTS,
        pendingBytes: 0,
        facts: [["Learned", remote.configured ? "from the configuration" : "from another server"]],
      };
    });
  return [...up, ...down];
}

/** All connections to one server as one link. */
function linkTo(connections: Routez["routes"]): LinkSummary {
  const first = connections[0]!;
  const sum = (count: (route: typeof first) => number): number =>
    connections.reduce((total, route) => total + count(route), 0);
  const subjects = sum(({ subscriptions }) => subscriptions);
  return {
    ...COMMON,
    key: `route:${first.remote_name}`,
    name: first.remote_name,
    state: "up",
    why: "",
    since: timeOf(first.start),
    nextAttempt: null,
    rttMillis: millisOf(first.rtt),
    out: { messages: sum(({ out_msgs }) => out_msgs), bytes: sum(({ out_bytes }) => out_bytes) },
    in: { messages: sum(({ in_msgs }) => in_msgs), bytes: sum(({ in_bytes }) => in_bytes) },
    pendingBytes: sum(({ pending_size }) => pending_size),
    facts: [
      ["NATS protocol", first.version ?? "unknown"],
      ["Address", `${first.ip}:${first.port}`],
      ["Connections", `${connections.length}`],
      ["TLS", first.tls_version ?? "none"],
      ["Interest", many(subjects, "subject")],
    ],
  };
}
