// How `bun run sim rules` leaves out rules 1 to 11 of docs/develop/decisions/0016-one-active-server.md.

import type { Mutation } from "./mutations.ts";

export const RULE_MUTATIONS: readonly (Mutation & { readonly rule: number })[] = [
  {
    rule: 1,
    what: "no fence",
    file: "src/router/sidecar/failover/fence.ts",
    from: "if (targets.length > 0) this.#fence(hub, targets, now);",
    to: "",
  },
  {
    rule: 1,
    what: "and none later",
    file: "src/router/sidecar/failover/fence.ts",
    from: "if (credible.length > 0) this.#fence(hub, credible, now);",
    to: "if (credible.length > 0) return;",
  },
  {
    rule: 2,
    what: "no probes at the cluster",
    file: "src/router/sidecar/failover/cluster.ts",
    from: "check.hub.probe(now);",
    to: "",
  },
  {
    rule: 3,
    what: "a heartbeat is as new as its arrival",
    file: "src/router/sidecar/failover/peer.ts",
    from: "Math.min(heartbeat.echo, now)",
    to: "now",
  },
  {
    rule: 4,
    what: "a stall counts as silence",
    file: "src/router/sidecar/failover/election.ts",
    from: "Math.min(readUntil - this.#readUntil, STEP_MILLIS_MAX)",
    to: "readUntil - this.#readUntil",
  },
  {
    rule: 4,
    what: "and so does the silence before it",
    file: "src/router/sidecar/failover/election.ts",
    from: "if (now - this.#steppedAt >= REPLACEABLE_MILLIS) this.#silentMillis",
    to: "if (false) this.#silentMillis",
  },
  {
    rule: 5,
    what: "silence counts without the cluster",
    file: "src/router/sidecar/failover/election.ts",
    from: "this.#unansweredProbes >= PROBES_MIN && isUpToDate",
    to: "now - this.since >= SUSPECT_MILLIS",
  },
  {
    rule: 6,
    what: "a new connection forwards at once",
    file: "src/router/sidecar/failover/election.ts",
    from: "return isBack && ",
    to: "return false && ",
  },
  {
    rule: 7,
    what: "half the failover timeout",
    file: "src/router/sidecar/failover/times.ts",
    from: "FAILOVER_TIMEOUT_MILLIS: Millis = 2_000",
    to: "FAILOVER_TIMEOUT_MILLIS: Millis = 1_000",
  },
  {
    rule: 7,
    what: "fewer probes, to fit into it",
    file: "src/router/sidecar/failover/times.ts",
    from: " PROBES_MIN = 5",
    to: " PROBES_MIN = 1",
  },
  {
    rule: 8,
    what: "presence subscriptions need no MAC",
    file: "src/router/sidecar/failover/hub.ts",
    from: "key !== null && hasValidMac(subject, key)",
    to: "true",
  },
  {
    rule: 9,
    what: "regions count that only one has configured",
    file: "src/router/sidecar/failover/reach.ts",
    from: "one.missing.includes(region)",
    to: "!one.reaches.includes(region)",
  },
  {
    rule: 10,
    what: "interest crosses between peers",
    file: "src/access/border/rules.ts",
    from: "new RemoteRules(OWN_REGION,",
    to: "new RemoteRules(null,",
  },
  {
    rule: 11,
    what: "regions get the cluster's loop subjects",
    file: "src/router/leaf/hub-session.ts",
    from: "if (this.#isForeignLoopSubject(line)) return true;",
    to: "",
  },
];
