// Mutations that main.ts applies to the source, one at a time, to show that the tests find them.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { REPO_ROOT } from "../lab/tools/nats-server.ts";

export interface Edit {
  readonly file: string;
  /** Text that stands in the file once, and what takes its place. */
  readonly from: string;
  readonly to: string;
}

export interface Mutation extends Edit {
  readonly what: string;
  /** A second edit, for a bug that has two parts, or against which the source has two defenses. */
  readonly also?: Edit;
  /** The tests that must find it; absent: a search of the simulation must. */
  readonly tests?: readonly [file: string, namePattern: string];
  /** The simulation searches only this scenario; absent: all. With "hostile", new seeds of the search for
   *  hostile input must find it. */
  readonly scenario?: string;
  /** For a bug that few hostile seeds reach: the deployment, roles and features of the seeds to search. */
  readonly needs?: readonly string[];
  /** A file of `bun run check` that must find it too, where that command lacks the tests or the search. */
  readonly checkedBy?: string;
}

const COMPARE = "test/interop/scenarios/compare.test.ts";
const MEANING = "test/interop/scenarios/meaning.test.ts";
const DELIVERY = "test/interop/delivery/delivery.test.ts";
const FAILOVER = "test/simulation/tunnel/failover/failover.test.ts";
const FAST_PATH = "test/router/routing/fast-path.test.ts";
const SCENARIOS = "test/simulation/scenarios.test.ts";
const SAME_BYTES = "test/interop/tunnel/same-bytes.test.ts";
const SAME_OUTCOMES = "test/interop/tunnel/same-outcomes.test.ts";

/** The simulation of tunnels must find it, and so must these tests of the comparison with plain gateways. */
function onCongestedLink(mutation: Omit<Mutation, "tests">, namePattern: string): Mutation[] {
  return [
    { ...mutation, tests: ["test/simulation/tunnel/tunnel.test.ts", "in seed [1-7]$|^overloaded"] },
    { ...mutation, tests: [SAME_OUTCOMES, namePattern] },
  ];
}

export const MUTATIONS: readonly Mutation[] = [
  {
    what: "a wrong counter: the line to a gateway is longer where it names groups",
    file: "src/router/routing/fast-path/plan-record.ts",
    from: "names.length + MARK_BYTES : 0",
    to: "names.length : 0",
    checkedBy: FAST_PATH,
  },
  {
    what: "a wrong counter: deliveries by the fast path are not counted for the subscription",
    file: "src/router/routing/fast-path/plan-record.ts",
    from: "subscription.delivered += hits;\n    if (sent",
    to: "subscription.delivered += 0;\n    if (sent",
    checkedBy: FAST_PATH,
  },
  {
    what: "a stale cached answer: the first change of interest is overlooked",
    file: "src/router/routing/fast-path/cache-table.as",
    from: "return version == load<u32>(entry, ENTRY_VERSION);",
    to: "return version - load<u32>(entry, ENTRY_VERSION) < 2;",
    scenario: "steady",
    checkedBy: FAST_PATH,
  },
  {
    what: "lines at the end of a full output block are lost",
    file: "src/router/routing/fast-path/output-buffers.ts",
    from: "if (isHeld) egress.to = words[at]! - layout.ARENA;",
    to: "",
    checkedBy: FAST_PATH,
  },
  {
    what: "a lost flush at the end of a block: output in more than one block is not flushed",
    file: "src/router/routing/fast-path/output-buffers.ts",
    from: "egress.mark();",
    to: "if (egress.head() === egress) egress.mark();",
    checkedBy: "test/router/routing/fast-path-lines.test.ts",
  },
  {
    what: "a member of a queue group is chosen after it left",
    file: "src/router/routing/fast-path/cache-table.as",
    from: "if (!isCurrent(entry)) return false;",
    to: "if (load<u16>(load<u32>(entry, ENTRY_PLAN), 2) == 0 && !isCurrent(entry)) return false;",
    scenario: "steady",
    checkedBy: FAST_PATH,
  },
  {
    what: "a partial write is counted twice",
    file: "src/connection/link/link.ts",
    from: "if (taken < wanted) return progress || taken > 0;",
    to: "if (taken < wanted) { egress.wireBytes += taken; return progress || taken > 0; }",
    checkedBy: SCENARIOS,
  },
  {
    what: "a message of 1 MiB is cut short",
    file: "src/lib/arena.ts",
    from: "new Uint8Array(Math.max(size, bytes))",
    to: "new Uint8Array(Math.min(1 << 20, Math.max(size, bytes)))",
    tests: [DELIVERY, "^gateway:.*× 3.*1 MiB"],
  },
  {
    what: "a queue group gets a message that crossed for another group",
    file: "src/router/routing/delivery/delivery.ts",
    from: "if (listed && !isListed(frame, queue.name, 0, queue.name.length, long)) continue;",
    to: "",
    tests: [DELIVERY, "^gateway:.*× 3.*served already"],
  },
  {
    what: "replies keep their routing prefix for ever",
    file: "src/router/routing/receivers/reply-window.ts",
    from: "now + RECENT_SUBSCRIPTION_MILLIS",
    to: "Infinity",
    tests: [DELIVERY, "^gateway:.*× 3.*old inbox"],
  },
  {
    what: "a message goes back to the leaf node that sent it",
    file: "src/router/routing/delivery/delivery.ts",
    from: "isSkipped(target, from) || ",
    to: "",
    tests: [DELIVERY, "^leaf node:.*as hub.*come back"],
  },
  {
    what: "headers without a body get the wrong verb on a leaf node connection",
    file: "src/router/routing/delivery/encode.ts",
    from: "hasHeader ? HMSG : LMSG",
    to: "hasHeader && frame.size > frame.headerBytes ? HMSG : LMSG",
    tests: [DELIVERY, "^leaf node:.*as hub.*empty body"],
  },
  {
    what: "a sidecar passes a routing prefix on to its hub",
    file: "src/router/routing/delivery/delivery.ts",
    from: "(!target.session.peer.isSpoke || replyPath.isGuarded === true || mustShowAck(frame, replyPath))",
    to: "false",
    tests: [DELIVERY, "as sidecars.*directly after"],
    checkedBy: "test/router/routing/leaf-replies.test.ts",
  },
  {
    what: "a message goes to only one of two regions",
    file: "src/router/routing/delivery/delivery.ts",
    from: "i < gateways.length; i++",
    to: "i < Math.min(1, gateways.length); i++",
    tests: [DELIVERY, "^three regions:.*publish at once"],
    checkedBy: SCENARIOS,
  },
  {
    what: "default_permissions do not apply",
    file: "src/config/blocks/users.ts",
    from: "permissions ?? block.default_permissions",
    to: "permissions",
    tests: ["test/config/permissions.test.ts", "default"],
  },
  {
    what: "deny_exports does not apply",
    file: "src/config/blocks/leaf-remotes.ts",
    from: "listOf(remote.deny_exports)",
    to: "[]",
    tests: ["test/interop/leaf/permissions.test.ts", "spoke of nats-server.*leaf node denies"],
    checkedBy: "test/config/leaf.test.ts",
  },
  {
    what: "a region before 2.9 gets no messages until it lists its interest, which it never does",
    file: "src/protocol/documents.ts",
    from: 'flag(fields, "gateway_iom")',
    to: "true",
    tests: ["test/interop/delivery/old-releases.test.ts", "2.8"],
    checkedBy: "test/router/gateway/optimistic.test.ts",
  },
  {
    what: "a tunnel passes the addresses in a later INFO, so nats-servers learn a way around it",
    file: "src/tunnel/relay/relay.ts",
    from: "if (!hasAddresses(fields))",
    to: "if (true)",
    tests: ["test/interop/tunnel/restarts.test.ts", "knows only the tunnels"],
    checkedBy: "test/tunnel/relay.test.ts",
  },
  {
    what: "a stream that catches up waits in one flow with the servers' other messages",
    file: "src/wan/queueing/publisher.ts",
    from: "if (isStreamReply(buf, from, to))",
    to: "if (false)",
    tests: ["test/wan/queueing/flows.test.ts", "does not wait for another"],
  },
  {
    what: "a configured traffic class drops messages of the system account",
    file: "src/wan/queueing/sorted-messages.ts",
    from: "const trafficClasses = isExempt",
    to: "const trafficClasses = false",
    tests: ["test/tunnel/congested-link.test.ts", "system account loses nothing"],
  },
  {
    what: "a tunnel passes the interest in denied subjects",
    file: "src/tunnel/relay/advertised-interest.ts",
    from: "const isCorrectable = isGroup || !isAllowed;",
    to: "const isCorrectable = isGroup;",
    tests: ["test/tunnel/relay.test.ts", "is withheld"],
  },
  {
    what: "each connection of a tunnel gets the whole max_rate",
    file: "src/wan/queueing/rate-shares.ts",
    from: "const equal = regionRateMax / (outputs.length + others.length);",
    to: "const equal = regionRateMax;",
    tests: ["test/interop/tunnel/restarts.test.ts", "max_rate"],
    checkedBy: "test/wan/queueing/rate-shares.test.ts",
  },
  {
    what: "the timeout of a silent peer counts as a refusal by the tunnel's destination",
    file: "src/tunnel/connection.ts",
    from: "else this.#closeBeforeLogin(first, reason);",
    to: "else { if (first === dialed) this.destination.refused(dialed, reason, now); this.#closeBeforeLogin(first, reason); }",
    tests: ["test/tunnel/bad-input.test.ts", "say nothing about the destination"],
  },
  {
    what: "a tunnel changes one byte of each large message",
    file: "src/tunnel/lines/copy.ts",
    from: "egress.to = to;",
    to: "egress.to = to; if (frame.size > 500_000) egress.buf[to - 9]!++;",
    tests: [SAME_BYTES, "large messages"],
  },
  {
    what: "a tunnel loses the end of a plain subscription",
    file: "src/tunnel/relay/advertised-interest.ts",
    from: "this.#remove(row);\n    return isAdvertised;",
    to: "this.#remove(row);\n    return isAdvertised && frame.queuesTo > frame.queuesFrom;",
    tests: [SAME_BYTES, "odd subjects"],
  },
  {
    what: "a tunnel removes the protocol level from INFO",
    file: "src/tunnel/lines/known-fields.ts",
    from: 'int32: "proto port',
    to: 'int32: "port',
    tests: [SAME_BYTES, "handshake"],
  },
  {
    what: "returned messages are not sent again",
    file: "src/tunnel/failover/sent-messages.ts",
    from: "this.queue.keepReturned(message);",
    to: "",
    tests: [FAILOVER, "in seed [1-7]$"],
  },
  {
    what: "after a move, interest that the new server does not have stays",
    file: "src/tunnel/relay/advertised-interest.ts",
    from: "this.#haveSnapshotsStarted = true;",
    to: "",
    tests: ["test/tunnel/failover.test.ts", "only the difference passes"],
  },
  {
    what: "the PINGs that were under way at a move get no PONG",
    file: "src/tunnel/relay/pings.ts",
    from: "i < this.#expected;",
    to: "i < 0;",
    tests: [FAILOVER, "in seed [1-7]$"],
  },
  ...onCongestedLink(
    {
      what: "a call waits in the account on the wire instead of the caller's, and passes its client's messages",
      file: "src/wan/queueing/publisher.ts",
      from: "if (caller === this.account && !(this.isSystem && isFollowed)) return;",
      to: "return;",
    },
    "acknowledges its jobs",
  ),
  ...onCongestedLink(
    {
      what: "a consumer's heartbeats and statuses pass its deliveries",
      file: "src/wan/queueing/backlog.ts",
      from: "const waits = last !== undefined &&",
      to: "const waits = false &&",
    },
    "ordered consumer|fetches",
  ),
  ...onCongestedLink(
    {
      what: "the old backlog is still sent after a nats-server has dialed anew",
      file: "src/tunnel/tunnel.ts",
      from: "endEarlierConnections(this, connection);",
      to: "",
    },
    "with 1 tunnels",
  ),
  ...onCongestedLink(
    {
      what: "the old backlog is still sent after a nats-server has dialed another tunnel",
      file: "src/tunnel/redial.ts",
      from: "new Dial(cluster, url, events, line);",
      to: "",
    },
    "with 2 tunnels",
  ),
  {
    what: "a login that waited for its account is read inside the read that brings the account",
    file: "src/connection/link/link-input.ts",
    from: "this.#continuation = continuation;",
    to: "return this.session!.read(continuation(this.clock.now()), this.clock.now());",
    scenario: "hostile",
  },
  {
    what: "the input behind a handshake is read while the driver flushes",
    file: "src/connection/link/link-input.ts",
    from: "if (this.isGateClosed) {",
    to: "if (false) {",
    scenario: "hostile",
    checkedBy: "test/connection/session/read-gate.test.ts",
  },
  {
    what: "a subscription that is not UTF-8 grows in an import, and fails an assertion",
    file: "src/router/routing/imports/imports.ts",
    from: "intersection(textOf(buf, from, to),",
    to: "intersection(new TextDecoder().decode(buf.subarray(from, to)),",
    also: { file: "src/router/routing/propagate.ts", from: "to - from > PATTERN_BYTES_MAX", to: "false" },
    scenario: "hostile",
    checkedBy: "test/router/routing/imports-streams.test.ts",
  },
  {
    what: "each unread PONG has a record that no limit counts",
    file: "src/wan/queueing/flow-queue.ts",
    from: "#addLine(size: number): WaitingLines {",
    to: "#records = new WaitingMessages(); #addLine(size: number) { this.#records.note(size, 0, 0);",
    scenario: "hostile",
    needs: ["region", "hasFloods"],
    checkedBy: "test/access/budgets/region-budget.test.ts",
  },
  {
    what: "a snapshot writes all queue groups of a subject in one step, and keeps a record of each part",
    file: "src/router/inter-server/interest-sender.ts",
    from: "if (queue !== undefined) this.writeGroup(snapshot, node, queue);",
    to: "for (let q = queue; q !== undefined; q = this.#dueQueues.pop()) this.writeGroup(snapshot, node, q);",
    also: { file: "src/access/border/advertised-parts.ts", from: "MASKS_MAX = 64", to: "MASKS_MAX = 0" },
    scenario: "hostile",
    needs: ["client", "hasFloods", "hasRules"],
    checkedBy: "test/router/inter-server/interest-sender.test.ts",
  },
  {
    what: "a trace repeats a client's name for each of its subscriptions, without a limit",
    file: "src/router/routing/trace/trace.ts",
    from: "#roomBytes = TRACED_RECEIVERS_BYTES_MAX;",
    to: "#roomBytes = Infinity;",
    scenario: "hostile",
    needs: ["client", "hasFloods"],
    checkedBy: "test/router/routing/trace.test.ts",
  },
  {
    what: "the account in a request's body overrides the account that asks",
    file: "src/monitoring/requests.ts",
    from: "{ ...read, account: context.account }",
    to: "{ ...read, account: read.account || context.account }",
    scenario: "hostile",
    checkedBy: "test/monitoring/system.test.ts",
  },
  {
    what: "a revoked activation token still opens a private export",
    file: "src/access/jwt/activation.ts",
    from: "!isRevoked(revocations, importer, issuedAt)",
    to: "true",
    scenario: "hostile",
    needs: ["writesJwt"],
    checkedBy: "test/access/jwt/activation.test.ts",
  },
  {
    what: "a route needs only the right user name",
    file: "src/router/peers/routes.ts",
    from: "return isRight === true ? user === wanted : isRight;",
    to: "return user === wanted;",
    scenario: "hostile",
    needs: ["route"],
    checkedBy: "test/router/route/session.test.ts",
  },
  {
    what: "the slow path delivers one small message in fifty twice",
    file: "src/router/routing/delivery/delivery.ts",
    from: "this.#toClient(frame, views, subscription);\n      reached++;",
    to: `this.#toClient(frame, views, subscription);
      if (frame.size < 100 && below(this.random, 50) === 0) this.#toClient(frame, views, subscription);
      reached++;`,
    tests: [MEANING, "gives the same results"],
  },
  {
    what: "the slow path also delivers one message in fifty to the previous message's receiver",
    file: "src/router/routing/delivery/delivery.ts",
    from: "this.#writer.toClient(frame, forClients, subscription);",
    to: `this.#writer.toClient(frame, forClients, subscription);
    const { previous = subscription } = this;
    if (previous !== subscription && below(this.random, 50) === 0)
      this.#writer.toClient(frame, forClients, previous);
    this.previous = subscription;`,
    tests: [MEANING, "gives the same results"],
  },
  {
    what: "the slow path delivers a message for one queue group to all groups",
    file: "src/router/routing/delivery/delivery.ts",
    from: "if (listed && !isListed(frame, queue.name, 0, queue.name.length, long)) continue;",
    to: "",
    tests: [MEANING, "gives the same results"],
  },
  {
    what: "the slow path loses one in twenty deliveries to a queue group's member",
    file: "src/router/routing/delivery/delivery.ts",
    from: "if (other === null) this.#toClient(frame, views, member);",
    to: `if (below(this.random, 20) === 0) return true;
      if (other === null) this.#toClient(frame, views, member);`,
    tests: [MEANING, "gives the same results"],
  },
  {
    what: "one byte of the first fragment after a resumption is damaged",
    file: "src/wan/resumption/chunk-reader.ts",
    from: "message.set(plain, progress.at);",
    to: `message.set(plain, progress.at);
    if (this.hasResumed && plain.length > 1_000) [message[progress.at + 500]++, (this.hasResumed = false)];`,
    also: {
      file: "src/connection/net/resumable-transport.ts",
      from: "this.events.resumed();",
      to: "this.events.resumed(); this.#reader.hasResumed = true;",
    },
    tests: [COMPARE, "fragmented"],
  },
];

/** How often the mutation's text stands in its file: it can be applied if that is once. */
export function placesOf({ file, from, also }: Edit & Pick<Mutation, "also">): number {
  if (also !== undefined && placesOf(also) !== 1) return 0;
  return readFileSync(join(REPO_ROOT, file), "utf8").split(from).length - 1;
}
