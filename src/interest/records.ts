// Accessors for the interest store's records. They read nodes, groups and rows by id, and follow the links
// between them.

import { copyBytes, textOf } from "../lib/bytes.ts";
import type { InterestMemory } from "./wasm/interest.ts";
import {
  ACCOUNT_MAX,
  CLASS_BITS,
  CLASS_MASK,
  GROUP_KEY,
  GROUP_NEXT,
  NODE_ACCOUNT,
  NODE_BYTES,
  NODE_LENGTH,
  ROW_NEXT,
  ROW_OWNER,
  ROW_TAG,
  ROW_WEIGHT,
} from "./wasm/interest-layout.ts";

/** The store has three levels of records:
 *
 *    - A *node* is one pattern (a subject that may contain wildcards) in one account.
 *    - A node has one *group* for each combination of queue group and class. A *class* is a number from 0 to
 *      15, which the caller uses for the kind of connection.
 *    - A group has one *row* for each subscription. The row's *owner* identifies the subscriber.
 *
 *  Records and owners have integer ids above 0, and 0 means none. An id is valid until its record is removed.
 *  Patterns must be valid subjects of at most TEXT_BYTES. Account ids are below 2^24. Queue ids are below
 *  2^27, and 0 means a plain subscription. */
export class InterestRecords {
  constructor(protected readonly memory: InterestMemory) {}

  groupQueue(group: number): number {
    return this.memory.words[group + GROUP_KEY]! >> CLASS_BITS;
  }

  groupClass(group: number): number {
    return this.memory.words[group + GROUP_KEY]! & CLASS_MASK;
  }

  groupNode(group: number): number {
    return this.memory.code.nodeOf(group);
  }

  /** The number of rows in a group. */
  groupCount(group: number): number {
    return this.memory.code.rowCount(group);
  }

  groupFirstRow(group: number): number {
    return this.memory.code.firstRow(group);
  }

  /** Returns the next row in the same group, or 0 if there is none. */
  nextRow(row: number): number {
    return this.memory.words[row + ROW_NEXT]!;
  }

  rowOwner(row: number): number {
    return this.memory.words[row + ROW_OWNER]!;
  }

  rowTag(row: number): number {
    return this.memory.words[row + ROW_TAG]!;
  }

  rowWeight(row: number): number {
    return this.memory.words[row + ROW_WEIGHT]!;
  }

  setRowTag(row: number, tag: number): void {
    this.memory.words[row + ROW_TAG] = tag;
  }

  setRowWeight(row: number, weight: number): void {
    this.memory.words[row + ROW_WEIGHT] = weight;
  }

  rowGroup(row: number): number {
    return this.memory.code.groupOf(row);
  }

  nodeAccount(node: number): number {
    return this.memory.words[node + NODE_ACCOUNT]! & ACCOUNT_MAX;
  }

  /** True if the node's pattern has wildcards. */
  nodeWild(node: number): boolean {
    return this.memory.words[node + NODE_ACCOUNT]! > ACCOUNT_MAX;
  }

  /** Returns the node's group for this queue and class, or 0 if there is none. */
  groupOf(node: number, queue: number, cls: number): number {
    return this.memory.code.findGroup(node, (queue << CLASS_BITS) | cls);
  }

  nodeFirstGroup(node: number): number {
    return this.memory.code.firstGroup(node);
  }

  /** Returns the next group of the same node, or 0 if there is none. */
  nextGroup(group: number): number {
    return this.memory.words[group + GROUP_NEXT]!;
  }

  /** The length of the node's pattern in bytes. */
  subjectLength(node: number): number {
    return this.memory.words[node + NODE_LENGTH]!;
  }

  /** @hot Copies the node's pattern into `target` at `at`, and returns the end of the copy. */
  copySubject(node: number, target: Uint8Array, at: number): number {
    const from = (node + NODE_BYTES) * 4;
    return copyBytes(this.memory.bytes, from, from + this.subjectLength(node), target, at);
  }

  /** The node's pattern as text. */
  subjectText(node: number): string {
    const from = (node + NODE_BYTES) * 4;
    return textOf(this.memory.bytes, from, from + this.subjectLength(node));
  }
}
