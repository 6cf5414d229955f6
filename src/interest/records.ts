// The records of the interest store: reads nodes, groups and rows by their ids, and follows their links.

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

/** A *node* is a pattern of an account. It has *groups*, one for each queue and class of owners, and a group
 *  has *rows*, one for each owner with interest. All ids are integers above 0; 0 means none. An id is valid
 *  until its object is removed. Classes are 0 … 15 and defined by the caller. Patterns are valid subjects of
 *  at most TEXT_BYTES. Accounts are integers below 2^24, queues below 2^27 with 0 for no queue, owners above
 *  0. */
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

  /** The next row of the same group; 0 if there is none. */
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

  /** The group of a node for this queue and class; 0 if there is none. */
  groupOf(node: number, queue: number, cls: number): number {
    return this.memory.code.findGroup(node, (queue << CLASS_BITS) | cls);
  }

  nodeFirstGroup(node: number): number {
    return this.memory.code.firstGroup(node);
  }

  /** The next group of the same node; 0 if there is none. */
  nextGroup(group: number): number {
    return this.memory.words[group + GROUP_NEXT]!;
  }

  /** Length of the node's pattern in bytes. */
  subjectLength(node: number): number {
    return this.memory.words[node + NODE_LENGTH]!;
  }

  /** @hot Copies the node's pattern to target[at, …). Returns the new end. */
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
