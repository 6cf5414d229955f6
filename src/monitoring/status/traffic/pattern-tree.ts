// Counts messages in a tree of bounded size, with one level for each token of their subjects. The first
// values of a token get a node each. A later value gets a node only if a multistage filter finds that it is a
// heavy hitter; other values are counted under `*`. When the tree is nearly full, only heavy hitters get new
// nodes. A message without a node is counted under its longest known prefix, followed by `>`.

import { latin1TextOf } from "../../../lib/bytes.ts";
import { HASH_PRIME, hashBytes } from "../../../lib/hash.ts";
import { MultistageFilter } from "./multistage-filter.ts";
import { type CountedLink, countsOf, type Row, type RowCounts, valuesMaxAt } from "./row.ts";
import { type Tokens, WILDCARD } from "./tokens.ts";

/** A heavy hitter has at least this share of the total weight of all messages so far. */
const HEAVY_SHARE = 1 / 8_192;
/** The share of the nodes that is reserved for heavy hitters. */
const RESERVED_SHARE = 1 / 2;
/**
 * As the reserved nodes are used up, the weight required of a heavy hitter rises to this multiple. Otherwise
 * thousands of keys just above the threshold could leave no room for a heavier key.
 */
const HEAVY_FACTOR_MAX = 8;
/**
 * Each link may have this many nodes even in a full tree, so that one region cannot keep the subjects of the
 * others from being counted. All links together may exceed the size of the tree by EXTRA_NODES.
 */
const LINK_NODES = 128;
const EXTRA_NODES = 2_048;
/** Keys of 30 bits are small integers, which a Map stores without boxing. */
const KEY_MASK = 0x3fff_ffff;

/**
 * The fields besides the subject by which messages are counted separately. One object is reused for all
 * messages.
 */
export interface TrafficGroup {
  link: CountedLink;
  accountId: number;
  account: string;
  /** buf[streamFrom, streamTo) is the name of the stream that delivered the message. It may be empty. */
  streamFrom: number;
  streamTo: number;
}

class Node implements RowCounts {
  messages = 0;
  bytes = 0;
  droppedMessages = 0;
  droppedBytes = 0;
  /** The number of children that have a literal token. */
  literals = 0;
  /** True if the node has counted a subject other than `subject`. */
  varies = false;
  /** True if the node was created for a heavy hitter. Its `*` child needs no approval by the filter, because
   *  the heavy hitter's next message may differ in any token. */
  isHeavy = false;

  /**
   * `subject` is the subject for which the node was created. The node's token is subject[from, to); that
   * range is empty for `*`.
   */
  constructor(
    readonly parent: Node | null,
    readonly subject: string,
    readonly subjectHash: number,
    readonly patternHash: number,
    readonly from: number,
    readonly to: number,
  ) {}
}

/** The root node for all subjects of one group that have the same number of tokens. */
class Root extends Node {
  constructor(
    readonly link: CountedLink,
    readonly account: string,
    readonly stream: string,
    readonly tokenCount: number,
    readonly isTruncated: boolean,
  ) {
    super(null, "", 0, 0, 0, 0);
  }
}

export class PatternTree {
  /**
   * The nodes, keyed by the hash of their path. A peer can choose subjects whose hashes collide; the later
   * subject then gets no node.
   */
  readonly #nodes = new Map<number, Node>();
  readonly #nodesByLink = new Map<CountedLink | null, number>();
  #filter: MultistageFilter | null = null;
  #totalWeight = 0;
  /** The link, weight and subject of the current message; the subject is null until a new node needs it. */
  #link: CountedLink | null = null;
  #weight = 0;
  #subject: string | null = null;
  /** Whether the multistage filter has found the current message to be a heavy hitter. */
  #isHeavy = false;
  /** Whether the current message gets the remaining nodes of its path without asking the multistage
   *  filter. */
  #completesPath = false;
  /** The key of the last node that was found for the current message. */
  #key = 0;

  constructor(
    private readonly nodesMax: number,
    private readonly tokens: Tokens,
  ) {}

  /** @hot Returns the counters for a message whose subject is in `buf` and has been read into `tokens`.
   *  Returns null if the tree has no room for a root node for `group`. `weight` is used to find the heavy
   *  hitters. */
  find(group: TrafficGroup, buf: Uint8Array, weight: number): RowCounts | null {
    const { tokens } = this;
    this.#totalWeight += weight;
    this.#link = group.link;
    this.#weight = weight;
    this.#subject = null;
    this.#isHeavy = this.#completesPath = false;
    const root = this.#root(group, buf);
    if (root === null) return null;
    const node = this.#knownLeaf() ?? this.#walk(root, buf);
    if (node.subjectHash !== tokens.hash) node.varies = true;
    return node;
  }

  /** @hot Finds the node of a pattern that is in the tree already, with one lookup instead of one for each
   *  token. The key and the pattern's hash must both match, so the tokens' bytes need no comparison. */
  #knownLeaf(): Node | undefined {
    const { count, hashes, patternHash } = this.tokens;
    let key = this.#key;
    for (let i = 0; i < count; i++) key = keyOf(key, hashes[i]!);
    const known = this.#nodes.get(key);
    return known?.patternHash === patternHash ? known : undefined;
  }

  /** @hot Follows the tokens from the root, and adds the nodes that are admitted. Returns the last node. */
  #walk(root: Root, buf: Uint8Array): Node {
    const { count, hashes } = this.tokens;
    let node: Node = root;
    for (let i = 0; i < count; i++) {
      const literal = hashes[i] === WILDCARD ? null : this.#literal(node, buf, i);
      const child: Node | null = literal ?? this.#wildcard(node, buf);
      if (child === null) break;
      node = child;
    }
    return node;
  }

  /** @hot */
  #root({ link, accountId, account, streamFrom, streamTo }: TrafficGroup, buf: Uint8Array): Root | null {
    const { count, isTruncated } = this.tokens;
    const groupHash = keyOf(keyOf(link.hash, accountId), 2 * count + Number(isTruncated));
    const key = keyOf(groupHash, hashBytes(groupHash, buf, streamFrom, streamTo));
    const known = this.#nodes.get(key);
    this.#key = key;
    if (known instanceof Root) {
      const isSameGroup = known.link === link && known.account === account;
      const isSameShape = known.tokenCount === count && known.isTruncated === isTruncated;
      const { stream } = known;
      return isSameGroup && isSameShape && isText(buf, streamFrom, streamTo, stream, 0, stream.length)
        ? known
        : null;
    }
    if (known !== undefined || !this.#admits(key, true)) return null;
    // Allocates only for a new node.
    const root = new Root(link, account, latin1TextOf(buf, streamFrom, streamTo), count, isTruncated);
    this.#keep(key, root);
    return root;
  }

  /** @hot Returns the child for the token with this index. */
  #literal(parent: Node, buf: Uint8Array, index: number): Node | null {
    const { from: start, ends, hashes } = this.tokens;
    const from = index === 0 ? start : ends[index - 1]! + 1;
    const to = ends[index]!;
    const key = keyOf(this.#key, hashes[index]!);
    const known = this.#nodes.get(key);
    if (known === undefined) {
      if (!this.#admits(key, parent.literals < valuesMaxAt(index))) return null;
      parent.literals++;
      return this.#add(key, parent, buf, from - start, to - start);
    }
    if (known.parent !== parent || !isText(buf, from, to, known.subject, known.from, known.to)) return null;
    this.#key = key;
    return known;
  }

  /** @hot */
  #wildcard(parent: Node, buf: Uint8Array): Node | null {
    const key = keyOf(this.#key, WILDCARD);
    const known = this.#nodes.get(key);
    if (known === undefined) {
      this.#completesPath ||= parent.isHeavy;
      return this.#admits(key, true) ? this.#add(key, parent, buf, 0, 0) : null;
    }
    if (known.parent !== parent || known.to > known.from) return null;
    this.#key = key;
    return known;
  }

  /** @hot Decides whether the path with this key gets a node. A heavy hitter gets all nodes of its path. */
  #admits(key: number, parentHasRoom: boolean): boolean {
    const { size } = this.#nodes;
    const hasOwnRoom = (this.#nodesByLink.get(this.#link) ?? 0) < LINK_NODES;
    if (size >= this.nodesMax + (hasOwnRoom ? EXTRA_NODES : 0)) return false;
    const freeShare = hasOwnRoom ? 1 : (this.nodesMax - size) / this.nodesMax;
    const reserveUsed = Math.max(0, 1 - freeShare / RESERVED_SHARE);
    if (this.#completesPath || (parentHasRoom && reserveUsed === 0)) return true;
    const heavyWeight = this.#totalWeight * HEAVY_SHARE * (1 + (HEAVY_FACTOR_MAX - 1) * reserveUsed);
    // Allocates only once.
    this.#filter ??= new MultistageFilter();
    this.#isHeavy = this.#completesPath = this.#filter.add(key, this.#weight) >= heavyWeight;
    return this.#isHeavy;
  }

  /** @cold */
  #add(key: number, parent: Node, buf: Uint8Array, from: number, to: number): Node {
    const { tokens } = this;
    this.#subject ??= latin1TextOf(buf, tokens.from, tokens.to);
    const node = new Node(parent, this.#subject, tokens.hash, tokens.patternHash, from, to);
    node.isHeavy = this.#isHeavy;
    this.#keep(key, node);
    this.#key = key;
    return node;
  }

  #keep(key: number, node: Node): void {
    this.#nodes.set(key, node);
    this.#nodesByLink.set(this.#link, (this.#nodesByLink.get(this.#link) ?? 0) + 1);
  }

  /** One row for each node that has counted a message. Several rows may have the same pattern. */
  *rows(isDenied: boolean): Generator<Row, void> {
    for (const node of this.#nodes.values()) {
      if (node.messages !== 0 || node.droppedMessages > 0) yield rowOf(node, isDenied);
    }
  }
}

function rowOf(node: Node, isDenied: boolean): Row {
  const path: string[] = [];
  let top = node;
  for (; top.parent !== null; top = top.parent) path.unshift(top.subject.slice(top.from, top.to) || "*");
  const { link, account, stream, tokenCount, isTruncated } = top as Root;
  const isWhole = path.length === tokenCount && !isTruncated;
  const pattern = (isWhole ? path : [...path, ">"]).join(".");
  const example = isWhole ? node.subject : "";
  const varies = node.varies || !isWhole;
  return { link, isDenied, account, stream, pattern, example, varies, ...countsOf(node) };
}

/** @hot Returns the key of a path that is one step longer. */
function keyOf(parentKey: number, hash: number): number {
  const mixed = Math.imul(Math.imul(parentKey, HASH_PRIME) ^ hash, 0x9e3779b1);
  return (mixed ^ (mixed >>> 15)) & KEY_MASK;
}

/** @hot Reports whether buf[from, to) equals text[textFrom, textTo), a text in Latin-1. */
function isText(
  buf: Uint8Array,
  from: number,
  to: number,
  text: string,
  textFrom: number,
  textTo: number,
): boolean {
  if (to - from !== textTo - textFrom) return false;
  for (let i = 0; i < to - from; i++) if (buf[from + i] !== text.charCodeAt(textFrom + i)) return false;
  return true;
}
