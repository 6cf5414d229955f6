// The TypeScript side of the fast path, in which WebAssembly (fast-path.as) forwards batches of messages
// whose receivers are cached. This file decides which messages the fast path may take, and adds its counts to
// sessions and accounts.

import { Kind, Source } from "../../../connection/session/kind.ts";
import type { Session } from "../../../connection/session/session.ts";
import type { Generations } from "../../../interest/generation.ts";
import { SP } from "../../../lib/ascii.ts";
import { bytesOf, copyBytes } from "../../../lib/bytes.ts";
import type { Millis } from "../../../lib/clock.ts";
import { Count } from "../../../lib/counters.ts";
import { hashBytes, hashStart } from "../../../lib/hash.ts";
import { UNTRUSTED_HEADER_BYTES_MAX } from "../../../lib/limits.ts";
import type { Frame } from "../../../protocol/frame.ts";
import type { LineReader } from "../../../protocol/line-reader.ts";
import { hasRoutingPrefix, isJetStreamApi, mayBeReserved } from "../../../protocol/subject/reserved.ts";
import type { ClientSession } from "../../client/session.ts";
import type { Subscription } from "../../client/subscriptions.ts";
import type { GatewayInbound } from "../../gateway/inbound.ts";
import type { LeafSession } from "../../leaf/session.ts";
import type { RouteSession } from "../../route/session.ts";
import type { RoutingCore } from "../receivers/core.ts";
import type { Resolver } from "../receivers/resolve.ts";
import type { Sender } from "../receivers/sender.ts";
import { isUnreachable, type TargetSet } from "../receivers/targets.ts";
import { BAR, CacheTable } from "./cache-table.ts";
import type { FastPathMemory } from "./memory.ts";
import { Metering } from "./metering.ts";
import { OutputBuffers } from "./output-buffers.ts";
import { LINE_BYTES_MAX } from "./plan.ts";

/** A *scope* is the number in a cache key that stands for the sender. Senders whose messages are routed alike
 *  share one scope. This record holds the scope of a sender that needs its own. It is valid while the
 *  sender's account and its `filter` (permissions or rules) stay the same. */
interface SourceScope {
  readonly filter: object;
  readonly account: number;
  readonly scope: number;
}

/** The lowest number of a scope that belongs to one sender. Lower numbers are scopes that an account's
 *  senders share. */
const SENDER_SCOPE_MIN = 0x4000_0000;
const SOURCE_BITS = 2;
/** Special values of `#prefixOf`, which says whose lines the fast path is set up to parse. Any other value is
 *  an account id, for the lines of a gateway or route. */
const LEAFS = 0;
const NOBODY = -1;
const DEDICATED_ROUTES = -2;
/** If an account has more leaf nodes than this, messages that a route forwards from a leaf node take the slow
 *  path. */
const LEAFS_MAX = 64;
/** The values of run()'s `headers` parameter; see fast-path.as. */
const NO_HEADERS = 0;
const SOME_HEADERS = 1;
const ALL_SIZES = 2;
/** When a run forces a flush, only peers with at least this many pending bytes are flushed. */
const FLUSH_BYTES = 8 * 1024;
/** The clock is read after this many units of estimated matching work, which take under half a millisecond.
 *  Reading it for every match would make matching 20% slower. */
const UNTIMED_COST_MAX = 1_024;
/** The room left after the line prefix, because it is compared in whole 16-byte blocks. */
const PREFIX_SLACK_BYTES = 16;
const LMSG = bytesOf("LMSG");
const RMSG = bytesOf("RMSG");

export class FastPath {
  readonly #outputs: OutputBuffers;
  readonly #table: CacheTable;
  readonly #metering: Metering;
  readonly #senderScopes = new WeakMap<object, SourceScope>();
  #nextScope = SENDER_SCOPE_MIN;
  /** The account whose lines begin with the text that is now at PREFIX, or LEAFS, NOBODY or
   *  DEDICATED_ROUTES. */
  #prefixOf = NOBODY;
  /** The leaf node cluster that the prefix names, or "" if it names none. */
  #prefixOrigin = "";
  #prefixBytes = 0;
  /** The sender, account, scope and time of the current run. */
  #from: Sender | null = null;
  #account = 0;
  #scope = 0;
  #now: Millis = 0;
  /** The estimated matching work since the last time check. At UNTIMED_COST_MAX we check again. */
  #untimedCost = 0;
  /** The number of messages that the fast path has forwarded. */
  messages = 0;

  constructor(
    private readonly memory: FastPathMemory,
    private readonly core: RoutingCore,
    private readonly generations: Generations,
    private readonly resolver: Resolver,
  ) {
    memory.share = (subject, length, key, keyBytes, slot) =>
      this.#share(subject, length, key, keyBytes, slot);
    memory.keepsReply = (from, to) => this.#keepsReply(from - memory.layout.ARENA, to - memory.layout.ARENA);
    memory.words[memory.layout.SEED >> 2] = core.seed;
    this.#outputs = new OutputBuffers(memory);
    this.#table = new CacheTable(memory, this.#outputs, generations, () => core.now());
    this.#metering = new Metering(memory, this.#table);
  }

  /** @hot Forwards messages from the front of a client's input, and returns how many it forwarded. */
  fromClient(from: ClientSession, window: LineReader, now: Millis): number {
    const self = from.echo ? 0 : this.#outputs.addressOf(from);
    return this.#run(from, from.account, window, now, 0, self, from.headers ? SOME_HEADERS : NO_HEADERS);
  }

  /** @hot Like fromClient(), but for a gateway. It stops at the first message for another account. */
  fromGateway(from: GatewayInbound, account: number, window: LineReader, now: Millis): number {
    if (!this.core.hasAccount(account)) return 0;
    const state = from.accounts.state(account);
    this.#writePrefix(account);
    const start = window.from;
    // Under an allow list, larger messages take the slow path, which checks the size of their headers.
    const payloadMax = state.in.hasAllowList ? UNTRUSTED_HEADER_BYTES_MAX : window.payloadMax;
    const taken = this.#run(from, account, window, now, this.#prefixBytes, 0, SOME_HEADERS, payloadMax);
    state.messages += taken;
    state.bytes += this.#table.runPayloadBytes;
    state.wireBytes += window.from - start;
    return taken;
  }

  /** @hot Like fromClient(), but for a route. It stops at the first message with another account or
   *  origin. */
  fromRoute(from: RouteSession, account: number, window: LineReader, now: Millis): number {
    if (!this.core.hasAccount(account)) return 0;
    const { originKey, share } = from;
    // Allocates only for messages that a leaf node sent to another server.
    if (originKey !== "" && this.#maySkipLeaf(account, originKey)) return 0;
    this.#writePrefix(typeof share.slot === "string" ? DEDICATED_ROUTES : account, originKey);
    const headers = originKey === "" ? SOME_HEADERS : ALL_SIZES;
    return this.#run(from, account, window, now, this.#prefixBytes, 0, headers);
  }

  /** True if one of our leaf nodes may have to be skipped for messages of this origin. The fast path cannot
   *  skip it, because the origin is not part of the cache key. */
  #maySkipLeaf(account: number, originKey: string): boolean {
    const leafs = this.core.leafsOf(account);
    return (
      leafs.size > LEAFS_MAX ||
      leafs.values().some((leaf) => leaf.peer.isolated || leaf.originKey === originKey)
    );
  }

  /** @hot Like fromClient(), but for a leaf node. */
  fromLeaf(from: LeafSession, window: LineReader, now: Millis): number {
    this.#writePrefix(LEAFS);
    return this.#run(from, from.account, window, now, this.#prefixBytes);
  }

  /** Offers a slow-path message and its receivers to the fast path's cache, which notes a subject at its
   *  first message and stores it at the second. Returns true in both cases. Returns false if the fast path
   *  cannot serve this message, so the slow path should cache the subject itself. `received` is the message
   *  as it arrived, and `frame` is the same message after any subject mapping. */
  offer(from: Sender, received: Frame, frame: Frame, set: TargetSet): boolean {
    const { account, hash, buf, subjectFrom, subjectTo } = frame;
    const table = this.#table;
    const { KEY, UNSEEN, CACHED } = this.memory.layout;
    const keyBytes = table.writeKey(received);
    if (keyBytes === 0) return false;
    table.clearIfDue();
    const scope = this.#scopeFor(from, account);
    const slot = this.memory.code.sight(scope, KEY, keyBytes);
    if (slot === UNSEEN) return true;
    if (slot === CACHED || !table.admits(slot)) return false;
    // The fast path sees only messages in the arena, which is the part of its memory that holds the buffers.
    const isUsual = received.tailCanonical || received.originTo > received.originFrom;
    if (!isUsual || received.buf !== this.core.arena.bytes) return false;
    if (!maySend(from, account, buf, subjectFrom, subjectTo)) return false;
    if (!maySend(from, account, received.buf, received.subjectFrom, received.subjectTo)) return false;
    if (!mayTake(set, from, hash, buf, subjectFrom, subjectTo, this.core.now())) return false;
    // Allocates only for a mapped subject.
    const mapped = frame === received ? null : buf.subarray(subjectFrom, subjectTo);
    // Allocates only for a subject without an entry.
    const plan = table.planFor(scope, set, { from, account, list: received, mapped });
    const counter = this.generations.counterOf(account, hash, buf, subjectFrom, subjectTo);
    return plan !== 0 && table.insert(slot, scope, account, counter, KEY, keyBytes, plan);
  }

  /** The number of cached plans. */
  get size(): number {
    return this.#table.size;
  }

  /** Adds the fast path's counts to accounts and other servers. */
  flushCounters(): void {
    this.#table.flushCounters();
  }

  /** Like flushCounters(), but also updates subscriptions. It yields regularly to let other work run. */
  flushDeliveries(): Generator<void, void> {
    return this.#table.flushDeliveries();
  }

  /** Call it before a subscription gets a message limit. It updates the subscription's delivery count, and
   *  moves the subscription to the slow path, which enforces the limit. */
  onMaxMessages(subscription: Subscription): void {
    if (!subscription.onFastPath) return;
    const { account } = subscription.session;
    this.generations.bump(account);
    this.#table.releaseOutdated(account);
    subscription.onFastPath = false;
  }

  /** Stops all writes to a session that has closed. */
  sessionEnded(session: Session): void {
    this.#outputs.close(session);
    if (this.#outputs.hasManyRetired) this.#table.clear();
  }

  /** Drops references to closed sessions. It yields regularly to let other work run. */
  releaseClosed(): Generator<void, void> {
    this.#from = null;
    return this.#table.releaseClosed();
  }

  #run(
    from: Sender,
    account: number,
    window: LineReader,
    now: Millis,
    prefix: number,
    self = 0,
    headers = SOME_HEADERS,
    payloadMax = window.payloadMax,
  ): number {
    const { code, layout } = this.memory;
    const at = window.from + layout.ARENA;
    const end = window.to + layout.ARENA;
    const lineMax = Math.min(window.lineMax, LINE_BYTES_MAX);
    this.#from = from;
    this.#account = account;
    this.#scope = this.#scopeFor(from, account);
    this.#now = now;
    this.#metering.begin(this.core.meter, from, account);
    const to = code.run(at, end, prefix, this.#scope, self, headers, payloadMax, lineMax);
    this.#metering.end();
    this.#outputs.release(from.source, now);
    const messages = this.#table.runMessages;
    if (messages > 0) {
      window.passed(to - layout.ARENA);
      from.counters[Count.InMessages]! += messages;
      from.counters[Count.InBytes]! += this.#table.runPayloadBytes;
      this.messages += messages;
    }
    // Flush last, because a flush may close slow consumers, and the sender may be one of them.
    if (this.#table.needsFlush || this.#outputs.outOfBlocks) this.#flushLarge();
    return messages;
  }

  /** @hot Returns the plan that a subject can share with others that have the same receivers, and caches it
   *  if the subject has a slot. Returns 0 if the message must take the slow path. */
  #share(subject: number, length: number, key: number, keyBytes: number, slot: number): number {
    const table = this.#table;
    if (table.clearIfDue() || !this.#hasTimeToMatch(length)) return 0;
    const { arena, traffic, seed } = this.core;
    const buf = arena.bytes;
    const start = subject - this.memory.layout.ARENA;
    const end = start + length;
    const from = this.#from!;
    const account = this.#account;
    const source = sourceOf(from);
    if (mayBeReserved(buf, start, end) || !maySend(from, account, buf, start, end)) return 0;
    if (source === Source.Local && traffic.mappingOf(account, buf, start, end) !== undefined) return 0;
    // Outside interest-only mode, the slow path may have to answer a new subject with "no interest".
    if (from.kind === Kind.GatewayInbound && from.accounts.state(account).mode !== "InterestOnly") return 0;
    const set = this.resolver.shared(account, source, buf, start, end);
    const hash = hashBytes(hashStart(seed, account), buf, start, end);
    if (set === undefined || !mayTake(set, from, hash, buf, start, end, this.#now)) return 0;
    const queuesTo = key + keyBytes;
    const queuesFrom = Math.min(queuesTo, key + length + BAR.length);
    // Allocates only for a subject without an entry.
    const use = { from, account, list: { buf: this.memory.bytes, queuesFrom, queuesTo }, mapped: null };
    const plan = table.planFor(this.#scope, set, use);
    if (plan !== 0 && slot !== 0 && table.admits(slot)) {
      const counter = this.generations.counterOf(account, hash, buf, start, end);
      table.insert(slot, this.#scope, account, counter, key, keyBytes, plan);
    }
    return plan;
  }

  /** @hot Reports whether the sender has time left for another match. The fast path must check this itself,
   *  because a match may take milliseconds, and the session checks the clock only after a slow-path
   *  message. The subject's length counts too, because each wildcard permission may read all of it. */
  #hasTimeToMatch(length: number): boolean {
    this.#untimedCost += 1 + (length >> 2) + this.core.interest.matchBudget.of(this.#account);
    if (this.#untimedCost < UNTIMED_COST_MAX) return true;
    this.#untimedCost = 0;
    return !this.#from!.allowance.isOutOfTime;
  }

  /** @hot Reports whether the slow path would forward this reply of the current sender unchanged. Conditions
   *  that depend on the receivers are covered by the plan's flags instead. */
  #keepsReply(from: number, to: number): boolean {
    const { arena, clashes, replyWindow } = this.core;
    const buf = arena.bytes;
    if (hasRoutingPrefix(buf, from, to) || isJetStreamApi(buf, from, to)) return false;
    if (clashes.ofReply(this.#account, buf, from, to) !== undefined) return false;
    return (
      this.#from!.kind === Kind.GatewayInbound || !replyWindow.covers(this.#account, buf, from, to, this.#now)
    );
  }

  #flushLarge(): void {
    this.#outputs.outOfBlocks = false;
    this.core.environment.flushLarge?.(FLUSH_BYTES);
  }

  /** @hot Returns the sender's scope, the number that stands for it in cache keys. A sender gets a scope of
   *  its own if its messages need special handling: permissions, rules, routing prefixes to restore, or "no
   *  interest" answers. Every leaf node also has its own. Other senders share one scope per account and
   *  kind. */
  #scopeFor(from: Sender, account: number): number {
    if (from.kind === Kind.Route) return sharedScope(account, Source.Route);
    if (from.kind === Kind.GatewayInbound) {
      const state = from.accounts.state(account);
      const isUsual = state.in.isOpen && state.mode === "InterestOnly";
      return isUsual ? sharedScope(account, Source.Gateway) : this.#scopeOf(state, state.in, account);
    }
    if (from.kind === Kind.Leaf) return this.#scopeOf(from, from.rights.in, account);
    const isUsual = from.in.isOpen && from.prefixed.count === 0;
    return isUsual ? sharedScope(account, Source.Local) : this.#scopeOf(from, from.in, account);
  }

  #scopeOf(owner: object, filter: object, account: number): number {
    const known = this.#senderScopes.get(owner);
    if (known !== undefined && known.filter === filter && known.account === account) return known.scope;
    const scope = this.#nextScope++;
    // Allocates only for a sender's first message.
    this.#senderScopes.set(owner, { filter, account, scope });
    return scope;
  }

  /** Writes the prefix with which each line must begin. `origin` is the sending leaf node's cluster, or "". A
   *  sidecar alternates between two prefixes with nearly every read, so only an origin allocates. */
  #writePrefix(whose: number, origin = ""): void {
    if (this.#prefixOf === whose && this.#prefixOrigin === origin) return;
    const { bytes, layout } = this.memory;
    this.#prefixOf = whose;
    this.#prefixOrigin = origin;
    this.#prefixBytes = 0;
    bytes.fill(0, layout.PREFIX, layout.PREFIX + layout.PREFIX_BYTES);
    this.#appendToPrefix(whose === LEAFS || origin !== "" ? LMSG : RMSG);
    // Allocates only when the origin changes.
    if (origin !== "") this.#appendToPrefix(bytesOf(origin));
    if (whose !== LEAFS && whose !== DEDICATED_ROUTES) this.#appendToPrefix(this.core.accounts.bytes(whose));
  }

  /** @hot Appends a word and a space. If the prefix becomes too long, it is replaced by zero bytes, which
   *  match no line, so the messages take the slow path. */
  #appendToPrefix(word: Uint8Array): void {
    const { bytes, layout } = this.memory;
    const at = layout.PREFIX + this.#prefixBytes;
    this.#prefixBytes += word.length + 1;
    if (this.#prefixBytes > layout.PREFIX_BYTES - PREFIX_SLACK_BYTES)
      bytes.fill(0, layout.PREFIX, layout.PREFIX + layout.PREFIX_BYTES);
    else bytes[copyBytes(word, 0, word.length, bytes, at)] = SP;
  }
}

function sourceOf({ kind }: Sender): Source {
  if (kind === Kind.Route) return Source.Route;
  return kind === Kind.GatewayInbound ? Source.Gateway : Source.Local;
}

function sharedScope(account: number, source: Source): number {
  return (account << SOURCE_BITS) | source;
}

/** @hot Reports whether the sender may send any number of messages to this subject, and the subject stays
 *  unchanged. It is false for responses that only allow_responses permits, because each must be counted, and
 *  for subjects with a tag to remove. */
function maySend(sender: Sender, account: number, buf: Uint8Array, from: number, to: number): boolean {
  if (sender.kind === Kind.Leaf) return sender.rights.in.allows(buf, from, to);
  if (sender.kind !== Kind.GatewayInbound) return sender.in.allows(buf, from, to);
  const rules = sender.accounts.state(account).in;
  return rules.passes(buf, from, to) && !rules.hasTag(buf, from, to);
}

/** @hot Returns false if the subject needs the slow path, for one of these reasons:
 *
 *    - Imports apply to it.
 *    - A receiving server is unreachable, so a request may need "no responders".
 *    - It is the reply of a request whose routing prefix we removed. The response must get that prefix back,
 *      or may be one that the receiving hub has already delivered. */
function mayTake(
  { imports, gateways, leafs }: TargetSet,
  sender: Sender,
  hash: number,
  buf: Uint8Array,
  from: number,
  to: number,
  now: Millis,
): boolean {
  if (imports !== null || gateways.some(isUnreachable) || leafs.some(isUnreachable)) return false;
  for (let i = 0; i < leafs.length; i++)
    if (leafs[i]!.session.prefixed.find(hash, buf, from, to, now) !== null) return false;
  return sender.kind === Kind.GatewayInbound || sender.prefixed.find(hash, buf, from, to, now) === null;
}
