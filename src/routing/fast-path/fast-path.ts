// The fast path: forwards many messages at a time in WebAssembly, when their receivers are cached. This
// file decides which messages it may take, and adds its counts to sessions and accounts. The WebAssembly code
// is in src/routing/fast-path.

import type { Generations } from "../../interest/generation.ts";
import { bytesOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { hashBytes, hashStart } from "../../lib/hash.ts";
import type { Frame } from "../../protocol/frame.ts";
import type { LineReader } from "../../protocol/line-reader.ts";
import { mayBeServers } from "../../protocol/subject/reserved.ts";
import type { ClientSession } from "../../sessions/client/session.ts";
import type { Subscription } from "../../sessions/client/subscriptions.ts";
import { Kind, Source } from "../../sessions/common/kind.ts";
import type { Session } from "../../sessions/common/session.ts";
import type { GatewayInbound } from "../../sessions/gateway/inbound.ts";
import type { InboundAccount } from "../../sessions/gateway/inbound-account.ts";
import type { LeafSession } from "../../sessions/leaf/session.ts";
import type { RouteSession } from "../../sessions/route/session.ts";
import type { RoutingHost } from "../receivers/host.ts";
import type { QueueList } from "../receivers/queue-list.ts";
import type { Resolver } from "../receivers/resolve.ts";
import { isUnreachable, type Sender, type TargetSet } from "../receivers/targets.ts";
import { CacheTable } from "./cache-table.ts";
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
/** The line prefix is read eight bytes at a time. */
const PREFIX_SLACK_BYTES = 16;
const NO_QUEUES: QueueList = { buf: new Uint8Array(0), queuesFrom: 0, queuesTo: 0 };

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
  /** The source of the current messages, their account and scope. */
  #from: Sender | null = null;
  #account = 0;
  #scope = 0;
  /** Until then, the slow path checks whether messages from regions are responses that come back. */
  #echoesUntil: Millis = 0;
  /** Number of messages that the fast path forwarded. */
  messages = 0;

  constructor(
    private readonly memory: FastPathMemory,
    private readonly host: RoutingHost,
    private readonly generations: Generations,
    private readonly resolver: Resolver,
  ) {
    memory.share = (subject, length, slot) => this.#share(subject, length, slot);
    memory.words[memory.layout.SEED >> 2] = host.seed;
    this.#outputs = new OutputBuffers(memory);
    this.#table = new CacheTable(memory, this.#outputs, generations, () => host.now());
  }

  /** @hot Forwards messages from the front of a client's input. Returns how many. */
  fromClient(from: ClientSession, window: LineReader, now: Millis): number {
    const { account } = from;
    if (from.prefixed.hasAny(now)) return 0;
    const scope = from.in.isOpen ? sharedScope(account, Source.Local) : this.#scopeOf(from, from.in, account);
    const self = from.echo ? 0 : this.#outputs.addressOf(from);
    this.#account = account;
    const headers = from.headers ? SOME_HEADERS : NO_HEADERS;
    return this.#run(from, window, 0, scope, self, this.#isReplyWindowEmpty(account, now), headers);
  }

  /** @hot The same for a remote cluster, while its messages belong to this account. */
  fromGateway(from: GatewayInbound, account: number, window: LineReader, now: Millis): number {
    if (!this.host.hasAccount(account)) return 0;
    const state = from.accounts.state(account);
    const scope = this.#scopeIn(state, account);
    this.#writeServer(account);
    this.#account = account;
    const start = window.from;
    const taken = this.#run(from, window, this.#prefixBytes, scope, 0, now > this.#echoesUntil);
    state.messages += taken;
    state.bytes += this.#table.runPayloadBytes;
    state.wireBytes += window.from - start;
    return taken;
  }

  /** @hot The same for another server of this cluster, while it sends messages of clients or of leaf nodes of
   *  one cluster. */
  fromRoute(from: RouteSession, account: number, window: LineReader, now: Millis): number {
    if (!this.host.hasAccount(account) || from.prefixed.hasAny(now)) return 0;
    const { originKey, share } = from;
    if (originKey !== "" && this.#maySkipLeaf(account, originKey)) return 0;
    this.#writeServer(typeof share.slot === "string" ? DEDICATED_ROUTES : account, originKey);
    this.#account = account;
    const scope = sharedScope(account, Source.Route);
    const isQuiet = now > this.#echoesUntil && this.#isReplyWindowEmpty(account, now);
    const headers = originKey === "" ? SOME_HEADERS : ALL_SIZES;
    return this.#run(from, window, this.#prefixBytes, scope, 0, isQuiet, headers);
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
    const { account } = from;
    if (from.prefixed.hasAny(now)) return 0;
    if (this.#prefixOf !== LEAFS) this.#writePrefix(LEAFS, "", "LMSG ");
    this.#account = account;
    const scope = this.#scopeOf(from, from.in, account);
    return this.#run(from, window, this.#prefixBytes, scope, 0, this.#isReplyWindowEmpty(account, now));
  }

  /** Reports a message of the slow path with its receivers. From the second one on, a subject is cached, so
   *  that the fast path can take the next. Returns false if the subject should be cached for the slow path:
   *  it is not new, and its messages cannot take the fast path. */
  offer(from: Session, source: Source, frame: Frame, set: TargetSet): boolean {
    const scope = this.#scopeFor(from, source, frame);
    if (scope === 0) return false;
    const table = this.#table;
    const { KEY, UNSEEN, CACHED } = this.memory.layout;
    const keyBytes = table.writeKey(frame);
    if (keyBytes === 0) return false;
    table.clearIfDue();
    const slot = this.memory.code.sight(scope, KEY, keyBytes);
    if (slot === UNSEEN) return true;
    if (slot === CACHED || !table.admits(slot)) return false;
    // Messages outside the arena never take the fast path.
    const isUsual = frame.tailCanonical || frame.originTo > frame.originFrom;
    if (!mayInsert(set) || !isUsual || frame.buf !== this.host.arena.bytes) return false;
    const { account, hash, buf, subjectFrom, subjectTo } = frame;
    if (this.#isMapped(source, account, buf, subjectFrom, subjectTo)) return false;
    const plan = table.planFor(scope, account, source, frame, set, from);
    return plan !== 0 && table.insert(slot, scope, account, hash, KEY, keyBytes, plan);
  }

  /** A response was sent to a region, and may come back until then. */
  expectEcho(until: Millis): void {
    this.#echoesUntil = Math.max(this.#echoesUntil, until);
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

  #run(
    from: Sender,
    window: LineReader,
    prefix: number,
    scope: number,
    self: number,
    quiet: boolean,
    headers = SOME_HEADERS,
  ): number {
    const { code, layout } = this.memory;
    const at = window.from + layout.ARENA;
    const end = window.to + layout.ARENA;
    const { payloadMax } = window;
    const lineMax = Math.min(window.lineMax, LINE_BYTES_MAX);
    this.#from = from;
    this.#scope = scope;
    const to = code.run(at, end, prefix, scope, self, quiet ? 1 : 0, headers, payloadMax, lineMax);
    this.#outputs.release();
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
  #share(subject: number, length: number, slot: number): number {
    const table = this.#table;
    if (table.clearIfDue()) return 0;
    const from = subject - this.memory.layout.ARENA;
    const { bytes } = this.host.arena;
    const source = this.#from;
    if (source === null || mayBeServers(bytes, from)) return 0;
    // The source's permissions must not depend on the subject.
    if (this.#scope >= SENDER_SCOPE_MIN && !(source.kind === Kind.Leaf && source.in.isOpen)) return 0;
    const as = sourceOf(source);
    const account = this.#account;
    if (this.#isMapped(as, account, bytes, from, from + length)) return 0;
    const set = this.resolver.shared(account, as, bytes, from, from + length);
    if (set === undefined || !mayInsert(set)) return 0;
    const plan = table.planFor(this.#scope, account, as, NO_QUEUES, set, source);
    if (plan !== 0 && slot !== 0 && table.admits(slot)) {
      const hash = hashBytes(hashStart(this.host.seed, account), bytes, from, from + length);
      table.insert(slot, this.#scope, account, hash, subject, length, plan);
    }
    return plan;
  }

  /** A mapping may choose another subject for each message. */
  #isMapped(source: Source, account: number, buf: Uint8Array, from: number, to: number): boolean {
    return source === Source.Local && this.host.traffic.mappingOf(account, buf, from, to) !== undefined;
  }

  #flushLarge(): void {
    this.#outputs.outOfBlocks = false;
    this.host.world.flushLarge?.(FLUSH_BYTES);
  }

  #isReplyWindowEmpty(account: number, now: Millis): boolean {
    return this.host.replyWindow(account)?.isEmpty(now) ?? true;
  }

  #scopeFor(from: Session, source: Source, { account, buf, subjectFrom, subjectTo }: Frame): number {
    if (source === Source.Route) return sharedScope(account, source);
    if (source === Source.Gateway) {
      return this.#scopeIn((from as GatewayInbound).accounts.state(account), account);
    }
    const { in: filter, kind } = from as ClientSession | LeafSession;
    // Permissions to respond (allow_responses) are counted for each message.
    if (!filter.isOpen && !filter.allows(buf, subjectFrom, subjectTo)) return 0;
    if (kind === Kind.Client && filter.isOpen) return sharedScope(account, source);
    return this.#scopeOf(from, filter, account);
  }

  #scopeOf(owner: object, filter: object, account: number): number {
    const known = this.#sharedScopes.get(owner);
    if (known !== undefined && known.filter === filter && known.account === account) return known.scope;
    const scope = this.#nextScope++;
    this.#sharedScopes.set(owner, { filter, account, scope });
    return scope;
  }

  /** A region without our whole interest gets its own scope: its messages may need a "no interest". */
  #scopeIn(state: InboundAccount, account: number): number {
    const isUsual = state.in.isOpen && state.mode === "InterestOnly";
    return isUsual ? sharedScope(account, Source.Gateway) : this.#scopeOf(state, state.in, account);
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

/** Only the slow path answers "no responders" for a server that cannot be reached. */
function mayInsert({ imports, gateways, leafs }: TargetSet): boolean {
  return imports === null && !gateways.some(isUnreachable) && !leafs.some(isUnreachable);
}
