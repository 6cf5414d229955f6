// The fast path: forwards many messages at a time in WebAssembly, when their receivers are cached. This
// file decides which messages it may take, and adds its counts to sessions and accounts. The WebAssembly code
// is in src/routing/fast-path.

import type { Generations } from "../../interest/generation.ts";
import { bytesOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { hashBytes, hashStart } from "../../lib/hash.ts";
import { UNTRUSTED_HEADER_BYTES_MAX } from "../../lib/limits.ts";
import type { Frame } from "../../protocol/frame.ts";
import type { LineReader } from "../../protocol/line-reader.ts";
import { isJetStreamApi, isPrefixedSpace, mayBeServers } from "../../protocol/subject/reserved.ts";
import type { ClientSession } from "../../sessions/client/session.ts";
import type { Subscription } from "../../sessions/client/subscriptions.ts";
import { Kind, Source } from "../../sessions/common/kind.ts";
import type { Session } from "../../sessions/common/session.ts";
import type { GatewayInbound } from "../../sessions/gateway/inbound.ts";
import type { LeafSession } from "../../sessions/leaf/session.ts";
import type { RouteSession } from "../../sessions/route/session.ts";
import type { RoutingHost } from "../receivers/host.ts";
import type { Resolver } from "../receivers/resolve.ts";
import { isUnreachable, type Sender, type TargetSet } from "../receivers/targets.ts";
import { BAR, CacheTable } from "./cache-table.ts";
import type { FastPathMemory } from "./memory.ts";
import { OutputBuffers } from "./output-buffers.ts";
import { LINE_BYTES_MAX } from "./plan.ts";

/** What decides, besides subject and account, who receives a message. Sources whose messages are treated
 *  alike share one number, the source scope. */
interface SourceScope {
  readonly filter: object;
  readonly account: number;
  readonly scope: number;
}

/** The first scope of senders with filters of their own. Smaller numbers are scopes of whole accounts. */
const SENDER_SCOPE_MIN = 0x4000_0000;
const SOURCE_BITS = 2;
/** Values of `#prefixOf` besides the accounts that lines of gateways and routes name. */
const LEAFS = 0;
const NOBODY = -1;
const DEDICATED_ROUTES = -2;
/** With more leaf nodes in an account, messages of other servers' leaf nodes take the slow path. */
const LEAFS_MAX = 64;
/** Which lines of a source have headers; see fast-path.as. */
const NO_HEADERS = 0;
const SOME_HEADERS = 1;
const ALL_SIZES = 2;
/** Pending bytes of a peer that are worth a system call when output must be flushed. */
const FLUSH_BYTES = 8 * 1024;
/** Matches of this cost take less than half a millisecond. Reading the clock for each would add a fifth. */
const UNTIMED_COST_MAX = 1_024;
/** The line prefix is read eight bytes at a time. */
const PREFIX_SLACK_BYTES = 16;

export class FastPath {
  readonly #outputs: OutputBuffers;
  readonly #table: CacheTable;
  readonly #sharedScopes = new WeakMap<object, SourceScope>();
  #nextScope = SENDER_SCOPE_MIN;
  /** The line prefix in the memory is for this account of a gateway or route, or for a value above. */
  #prefixOf = NOBODY;
  /** The cluster of leaf nodes that the prefix names; "" if it names none. */
  #prefixOrigin = "";
  #prefixBytes = 0;
  /** The source of the current messages, their account, scope and time. */
  #from: Sender | null = null;
  #account = 0;
  #scope = 0;
  #now: Millis = 0;
  /** The match cost of the new subjects since the last look at the clock. */
  #untimedCost = 0;
  /** Number of messages that the fast path forwarded. */
  messages = 0;

  constructor(
    private readonly memory: FastPathMemory,
    private readonly host: RoutingHost,
    private readonly generations: Generations,
    private readonly resolver: Resolver,
  ) {
    memory.share = (subject, length, key, keyBytes, slot) =>
      this.#share(subject, length, key, keyBytes, slot);
    memory.keepsReply = (from, to) => this.#keepsReply(from - memory.layout.ARENA, to - memory.layout.ARENA);
    memory.sawCustomReply = (from, to) => {
      if (!this.#from!.source.isUntrustedRegion)
        host.inboxes.remember(this.#account, memory.bytes, from, to, this.#now);
    };
    memory.words[memory.layout.SEED >> 2] = host.seed;
    this.#outputs = new OutputBuffers(memory);
    this.#table = new CacheTable(memory, this.#outputs, generations, () => host.now());
  }

  /** @hot Forwards messages from the front of a client's input. Returns how many. */
  fromClient(from: ClientSession, window: LineReader, now: Millis): number {
    const self = from.echo ? 0 : this.#outputs.addressOf(from);
    return this.#run(from, from.account, window, now, 0, self, from.headers ? SOME_HEADERS : NO_HEADERS);
  }

  /** @hot The same for a remote cluster, while its messages belong to this account. */
  fromGateway(from: GatewayInbound, account: number, window: LineReader, now: Millis): number {
    if (!this.host.hasAccount(account)) return 0;
    const state = from.accounts.state(account);
    this.#writeServer(account);
    const start = window.from;
    // The slow path checks the size of headers.
    const payloadMax = state.in.hasAllowList ? UNTRUSTED_HEADER_BYTES_MAX : window.payloadMax;
    const taken = this.#run(from, account, window, now, this.#prefixBytes, 0, SOME_HEADERS, payloadMax);
    state.messages += taken;
    state.bytes += this.#table.runPayloadBytes;
    state.wireBytes += window.from - start;
    return taken;
  }

  /** @hot The same for another server of this cluster, while it sends messages of clients or of leaf nodes of
   *  one cluster. */
  fromRoute(from: RouteSession, account: number, window: LineReader, now: Millis): number {
    if (!this.host.hasAccount(account)) return 0;
    const { originKey, share } = from;
    if (originKey !== "" && this.#maySkipLeaf(account, originKey)) return 0;
    this.#writeServer(typeof share.slot === "string" ? DEDICATED_ROUTES : account, originKey);
    const headers = originKey === "" ? SOME_HEADERS : ALL_SIZES;
    return this.#run(from, account, window, now, this.#prefixBytes, 0, headers);
  }

  /** The cache ignores origins, so it could send a leaf node a message that must skip it. */
  #maySkipLeaf(account: number, originKey: string): boolean {
    const leafs = this.host.leafsOf(account);
    return (
      leafs.size > LEAFS_MAX || leafs.values().some((leaf) => leaf.isolated || leaf.originKey === originKey)
    );
  }

  /** @hot The same for a leaf node. */
  fromLeaf(from: LeafSession, window: LineReader, now: Millis): number {
    if (this.#prefixOf !== LEAFS) this.#writePrefix(LEAFS, "", "LMSG ");
    return this.#run(from, from.account, window, now, this.#prefixBytes);
  }

  /** Reports a message of the slow path with its receivers. From the second one on, a subject is cached, so
   *  that the fast path can take the next. `frame` is `received`, or its copy after a fixed mapping. Returns
   *  false if the subject should be cached for the slow path: it is not new, and its messages cannot take the
   *  fast path. */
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
    // Messages outside the arena never take the fast path.
    const isUsual = received.tailCanonical || received.originTo > received.originFrom;
    if (!isUsual || received.buf !== this.host.arena.bytes) return false;
    if (!maySend(from, account, buf, subjectFrom, subjectTo)) return false;
    if (!maySend(from, account, received.buf, received.subjectFrom, received.subjectTo)) return false;
    if (!mayTake(set, from, hash, buf, subjectFrom, subjectTo, this.host.now())) return false;
    const mapped = frame === received ? null : buf.subarray(subjectFrom, subjectTo);
    const plan = table.planFor(scope, set, { from, account, list: received, mapped });
    const counter = this.generations.counterOf(account, hash, buf, subjectFrom, subjectTo);
    return plan !== 0 && table.insert(slot, scope, account, counter, KEY, keyBytes, plan);
  }

  /** The number of plans that are kept. */
  get size(): number {
    return this.#table.size;
  }

  /** Adds the fast path's counts to accounts and other servers. */
  flushCounters(): void {
    this.#table.flushCounters();
  }

  /** Adds them to subscriptions too. Yields where other work may run. */
  flushDeliveries(): Generator<void, void> {
    return this.#table.flushDeliveries();
  }

  /** Call it before a subscription gets a maximum: its deliveries are brought up to date, and the slow path
   *  counts from then on. */
  onMaxMessages(subscription: Subscription): void {
    if (!subscription.onFastPath) return;
    const { account } = subscription.session;
    this.generations.bump(account);
    this.#table.releaseOutdated(account);
    subscription.onFastPath = false;
  }

  /** The session is closed. */
  sessionEnded(session: Session): void {
    this.#outputs.close(session);
    if (this.#outputs.isWorn) this.#table.clear();
  }

  /** Lets go of closed sessions. Yields where other work may run. */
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
    const to = code.run(at, end, prefix, this.#scope, self, headers, payloadMax, lineMax);
    this.#outputs.release(from.source);
    const messages = this.#table.runMessages;
    if (messages > 0) {
      window.passed(to - layout.ARENA);
      from.counters[Count.InMessages]! += messages;
      from.counters[Count.InBytes]! += this.#table.runPayloadBytes;
      this.messages += messages;
    }
    // Last, because a flush may close slow consumers, and the source may be one of them.
    if (this.#table.needsFlush || this.#outputs.outOfBlocks) this.#flushLarge();
    return messages;
  }

  /** @hot Returns the shared plan for a subject of the current source, and caches a subject that has a slot;
   *  0 if the message must take the slow path. */
  #share(subject: number, length: number, key: number, keyBytes: number, slot: number): number {
    const table = this.#table;
    if (table.clearIfDue() || !this.#hasTimeToMatch()) return 0;
    const { arena, traffic, seed } = this.host;
    const buf = arena.bytes;
    const start = subject - this.memory.layout.ARENA;
    const end = start + length;
    const from = this.#from!;
    const account = this.#account;
    const source = sourceOf(from);
    if (mayBeServers(buf, start, end) || !maySend(from, account, buf, start, end)) return 0;
    if (source === Source.Local && traffic.mappingOf(account, buf, start, end) !== undefined) return 0;
    // Each new subject of such a region may need a "no interest".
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

  /** @hot A match may take milliseconds, and the session looks at the time only after a slow message. */
  #hasTimeToMatch(): boolean {
    this.#untimedCost += 1 + this.host.interest.matchBudget.of(this.#account);
    if (this.#untimedCost < UNTIMED_COST_MAX) return true;
    this.#untimedCost = 0;
    return !this.#from!.isOutOfTime();
  }

  /** @hot Reports whether the slow path would pass on this reply of the current source as it is. The plan
   *  decides what depends on the receivers. */
  #keepsReply(from: number, to: number): boolean {
    const { arena, clashes, replyWindow } = this.host;
    const buf = arena.bytes;
    if (isPrefixedSpace(buf, from, to) || isJetStreamApi(buf, from, to)) return false;
    if (clashes.ofReply(this.#account, buf, from, to) !== undefined) return false;
    return (
      this.#from!.kind === Kind.GatewayInbound || !replyWindow.covers(this.#account, buf, from, to, this.#now)
    );
  }

  #flushLarge(): void {
    this.#outputs.outOfBlocks = false;
    this.host.world.flushLarge?.(FLUSH_BYTES);
  }

  /** @hot A sender has a scope of its own if its messages are treated differently from those of its kind: by
   *  permissions, rules, remembered replies, or because they may need a "no interest". */
  #scopeFor(from: Sender, account: number): number {
    if (from.kind === Kind.Route) return sharedScope(account, Source.Route);
    if (from.kind === Kind.GatewayInbound) {
      const state = from.accounts.state(account);
      const isUsual = state.in.isOpen && state.mode === "InterestOnly";
      return isUsual ? sharedScope(account, Source.Gateway) : this.#scopeOf(state, state.in, account);
    }
    const isUsual = from.kind === Kind.Client && from.in.isOpen && from.prefixed.count === 0;
    return isUsual ? sharedScope(account, Source.Local) : this.#scopeOf(from, from.in, account);
  }

  #scopeOf(owner: object, filter: object, account: number): number {
    const known = this.#sharedScopes.get(owner);
    if (known !== undefined && known.filter === filter && known.account === account) return known.scope;
    const scope = this.#nextScope++;
    this.#sharedScopes.set(owner, { filter, account, scope });
    return scope;
  }

  /** `origin`: the cluster of the leaf nodes that sent the messages; "" for others. */
  #writeServer(whose: number, origin = ""): void {
    if (this.#prefixOf === whose && this.#prefixOrigin === origin) return;
    const account = whose === DEDICATED_ROUTES ? "" : `${this.host.accounts.text(whose)} `;
    this.#writePrefix(whose, origin, origin === "" ? `RMSG ${account}` : `LMSG ${origin} ${account}`);
  }

  /** Writes the prefix with which each line must begin. A name that is too long leaves it empty, which
   *  matches no line. */
  #writePrefix(whose: number, origin: string, text: string): void {
    const { bytes, layout } = this.memory;
    const prefix = bytesOf(text);
    this.#prefixOf = whose;
    this.#prefixOrigin = origin;
    this.#prefixBytes = prefix.length;
    bytes.fill(0, layout.PREFIX, layout.PREFIX + layout.PREFIX_BYTES);
    if (prefix.length <= layout.PREFIX_BYTES - PREFIX_SLACK_BYTES) bytes.set(prefix, layout.PREFIX);
  }
}

function sourceOf({ kind }: Sender): Source {
  if (kind === Kind.Route) return Source.Route;
  return kind === Kind.GatewayInbound ? Source.Gateway : Source.Local;
}

function sharedScope(account: number, source: Source): number {
  return (account << SOURCE_BITS) | source;
}

/** @hot Reports whether the sender may publish each message with this subject as it is. Permissions to
 *  respond (allow_responses) are counted for each message, and a response loses its tag. */
function maySend(sender: Sender, account: number, buf: Uint8Array, from: number, to: number): boolean {
  if (sender.kind !== Kind.GatewayInbound) return sender.in.allows(buf, from, to);
  const rules = sender.accounts.state(account).in;
  return rules.passes(buf, from, to) && !rules.hasTag(buf, from, to);
}

/** @hot Only the slow path answers "no responders" for a server that cannot be reached, and handles a reply
 *  that the sender or a leaf node remembers: its response gets the prefix back, or is an echo. */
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
  return sender.prefixed.find(hash, buf, from, to, now) === null;
}
