// Writes a plan into the fast path's memory, and reads its counters back. layout.as describes the layout.

import { Kind } from "../../../connection/session/kind.ts";
import type { Session } from "../../../connection/session/session.ts";
import { SP } from "../../../lib/ascii.ts";
import { Subscription } from "../../client/subscriptions.ts";
import { addVolume, countOmitted } from "../receivers/targets.ts";
import type { FastPathMemory, Layout } from "./memory.ts";
import type { OutputBuffers } from "./output-buffers.ts";
import { allTargets, type FastPathPlan, type FastPathTarget } from "./plan.ts";

/** The length of the marker that announces queue groups in a line: `| `, or `+ ` before a reply. */
const MARK_BYTES = 2;
/** The length of `0 `, the header size of a message without headers. */
const ZERO_BYTES = 2;
/** These shifts turn a byte address into an index of `words` or `floats`. */
const WORD_SHIFT = 2;
const FLOAT_SHIFT = 3;
/** The bit positions of the fields that share a word. */
const SECOND_BYTE_BIT = 8;
const UPPER_HALF_BIT = 16;

/** Returns the size of a plan in bytes. */
export function planBytes(
  { PLAN_BYTES, TARGET_SIZE, GROUP_BYTES }: Layout,
  { targets, groups }: FastPathPlan,
): number {
  const bytesOf = (list: readonly FastPathTarget[]): number =>
    list.reduce((sum, target) => sum + TARGET_SIZE + target.prefix.length + namesBytes(target), 0);
  return groups.reduce((sum, group) => sum + GROUP_BYTES + bytesOf(group), PLAN_BYTES + bytesOf(targets));
}

/** Writes a plan at `address`, where the memory must be zeroed. `isNamed` says whether its messages name
 *  queue groups. */
export function writePlan(
  { words, bytes, layout }: FastPathMemory,
  outputs: OutputBuffers,
  address: number,
  plan: FastPathPlan,
  isNamed: boolean,
): void {
  const { targets, groups } = plan;
  const rooms = targets.length === 1 && groups.length === 0 ? null : roomsOf(plan);
  const put = (at: number, word: number): void => {
    words[at >> WORD_SHIFT] = word;
  };
  let at = address + layout.PLAN_BYTES;
  let textAt = at + allTargets(plan).length * layout.TARGET_SIZE + groups.length * layout.GROUP_BYTES;
  const write = (target: FastPathTarget): void => {
    const { session, prefix, names, first, sizesHeaders, sizeMax, subscription } = target;
    const { lines, headsBytes } = rooms?.get(session) ?? { lines: 1, headsBytes: headOf(target) };
    put(at + layout.TARGET_OUTPUT, outputs.addressOf(session));
    put(at + layout.TARGET_PREFIX, textAt);
    put(at + layout.TARGET_PREFIX_BYTES, prefix.length | (namesBytes(target) << UPPER_HALF_BIT));
    put(
      at + layout.TARGET_FIRST,
      first | (Number(sizesHeaders) << SECOND_BYTE_BIT) | (lines << UPPER_HALF_BIT),
    );
    put(at + layout.TARGET_PREFIXES_BYTES, headsBytes);
    put(at + layout.TARGET_SIZE_MAX, Math.min(sizeMax, 0x7fff_ffff));
    bytes.set(prefix, textAt);
    if (subscription === null) bytes.set(names, textAt + prefix.length);
    else bytes[subscription.copySid(bytes, textAt + prefix.length)] = SP;
    textAt += prefix.length + namesBytes(target);
    at += layout.TARGET_SIZE;
  };
  for (const target of targets) write(target);
  for (const group of groups) {
    put(at + layout.GROUP_TARGETS, group.length);
    at += layout.GROUP_BYTES;
    for (const target of group) write(target);
  }
  put(address + layout.PLAN_TARGETS, targets.length | (groups.length << UPPER_HALF_BIT));
  put(address + layout.PLAN_FLAGS, flagsOf(layout, plan) | (isNamed ? layout.HAS_GROUPS : 0));
}

/** Returns the plan's flags. Most flags mark a kind of message that must take the slow path even though its
 *  subject has a plan. */
function flagsOf(layout: Layout, plan: FastPathPlan): number {
  const all = allTargets(plan);
  // Requests need the slow path if it must send "no responders", or add a tag to the reply.
  let flags = all.length === 0 || plan.tagsReplies ? layout.REFUSES_REPLY : 0;
  if (!plan.takesServerReplies) flags |= layout.REFUSES_SERVER_REPLY;
  if (plan.mapped !== null) flags |= layout.HAS_SUBJECT | layout.HAS_GROUPS;
  if (plan.groups.length > 0) flags |= layout.HAS_GROUPS;
  const { withheld = [], refused = [] } = plan.omitted ?? {};
  if (plan.isOfRegion || plan.regions.length > 0 || withheld.length > 0) flags |= layout.IS_METERED;
  if (refused.length > 0) flags |= layout.IS_NEVER_SAMPLED;
  for (const { session, state, names, sizesHeaders } of all) {
    // With allow_responses, the slow path must grant the receiver permission to respond.
    if (session.kind === Kind.Client && session.answers !== null) flags |= layout.REFUSES_REPLY;
    if (session.kind === Kind.Leaf && session.rights.answers !== null) flags |= layout.REFUSES_REPLY;
    // On the way to a region, a reply that matches a recent subscription needs a routing prefix.
    if (state !== null) flags |= layout.CHECKS_REPLY;
    if (!(session.kind === Kind.Client ? session : session.peer).headers) flags |= layout.REFUSES_HEADERS;
    if (names.length > 0 || sizesHeaders) flags |= layout.HAS_GROUPS;
  }
  return flags;
}

/** The length of a client's sid with its space, or of the queue group names in a server's line. */
function namesBytes({ subscription, names }: FastPathTarget): number {
  return subscription === null ? names.length : subscription.sidLength + 1;
}

/** Returns the most bytes that the *head* of a target's line needs. The head is everything that is not copied
 *  from the message: the prefix, the sid or queue groups, their marker, and a header size of 0. */
function headOf(target: FastPathTarget): number {
  return target.prefix.length + namesBytes(target) + MARK_BYTES + ZERO_BYTES;
}

/** Returns, for each session, the most lines that one message can produce, and the most bytes that these
 *  lines need besides what is copied from the message (see `headOf`). A queue group produces at most one
 *  line. */
function roomsOf(plan: FastPathPlan): Map<Session, { lines: number; headsBytes: number }> {
  const rooms = new Map<Session, { lines: number; headsBytes: number }>();
  const add = (session: Session, headBytes: number): void => {
    const { lines, headsBytes } = rooms.get(session) ?? { lines: 0, headsBytes: 0 };
    rooms.set(session, { lines: lines + 1, headsBytes: headsBytes + headBytes });
  };
  for (const target of plan.targets) add(target.session, headOf(target));
  for (const group of plan.groups) {
    const heads = new Map<Session, number>();
    for (const member of group)
      heads.set(member.session, Math.max(heads.get(member.session) ?? 0, headOf(member)));
    for (const [session, headBytes] of heads) add(session, headBytes);
  }
  return rooms;
}

/** Returns the plan's only receiver if that is a client's subscription, which is the common case. Returns
 *  null for other plans, and if the messages must also be counted as not sent to some region. */
export function onlySubscriptionOf({ targets, groups, omitted }: FastPathPlan): Subscription | null {
  return targets.length === 1 && groups.length === 0 && omitted === null ? targets[0]!.subscription : null;
}

/** Adds the counts of the plan at `address` to its accounts and subscriptions, and resets them. */
export function flushPlan(memory: FastPathMemory, address: number, plan: FastPathPlan | Subscription): void {
  const { floats, layout } = memory;
  const hits = floats[(address + layout.PLAN_MESSAGES) >> FLOAT_SHIFT]!;
  if (hits === 0) return;
  const payload = floats[(address + layout.PLAN_PAYLOAD_BYTES) >> FLOAT_SHIFT]!;
  const lines = floats[(address + layout.PLAN_LINE_BYTES) >> FLOAT_SHIFT]!;
  floats.fill(
    0,
    (address + layout.PLAN_MESSAGES) >> FLOAT_SHIFT,
    (address + layout.PLAN_BYTES) >> FLOAT_SHIFT,
  );
  if (plan instanceof Subscription) {
    plan.delivered += hits;
    return;
  }
  if (plan.omitted !== null) countOmitted(plan.omitted, hits);
  for (const { subscription, state, sent, prefix, names } of plan.targets) {
    if (subscription !== null) subscription.delivered += hits;
    if (sent !== null) addVolume(sent, hits, payload);
    if (state === null) continue;
    state.messages += hits;
    state.bytes += payload;
    state.wireBytes += hits * (prefix.length + (names.length > 0 ? names.length + MARK_BYTES : 0)) + lines;
  }
  flushGroups(memory, address, plan, payload / hits);
}

/** Adds the delivery counts of each queue group member. Bytes are not counted per member, so they are
 *  estimated from `meanBytes`, the mean payload size. */
function flushGroups(
  { floats, layout }: FastPathMemory,
  address: number,
  { targets, groups }: FastPathPlan,
  meanBytes: number,
): void {
  const { PLAN_BYTES, GROUP_BYTES, TARGET_SIZE, TARGET_MESSAGES } = layout;
  let at = address + PLAN_BYTES + targets.length * TARGET_SIZE;
  for (const group of groups) {
    at += GROUP_BYTES;
    for (const { subscription, sent } of group) {
      const chosen = (at + TARGET_MESSAGES) >> FLOAT_SHIFT;
      const hits = floats[chosen]!;
      if (subscription !== null) subscription.delivered += hits;
      if (sent !== null) addVolume(sent, hits, Math.round(hits * meanBytes));
      floats[chosen] = 0;
      at += TARGET_SIZE;
    }
  }
}
