// Layout of the memory that the fast path shares with TypeScript: cached subjects and their receivers.
// src/routing/fast-path/memory.ts also reads everything exported here.

/** The text with which each message line of a source begins. */
export const PREFIX: u32 = 64;
export const PREFIX_BYTES: u32 = 448;
/** The key of a cache entry: a subject, followed by the groups that the message names. */
export const KEY: u32 = PREFIX + PREFIX_BYTES;
export const KEY_BYTES_MAX: u32 = 255;
/** State of the random generator that chooses members of queue groups. */
export const RANDOM_STATE: u32 = 1016;
export const OUTPUTS: u32 = 1024;
export const OUTPUT_COUNT: u32 = 16384;
export const OUTPUT_BYTES: u32 = 16;
export const TABLE: u32 = OUTPUTS + OUTPUT_COUNT * OUTPUT_BYTES;
/** A slot contains the tag of a subject and the position of its entry; 0 if the subject was only seen. Each
 *  subject can be in one of eight slots, which fill one cache line of the processor. */
export const TABLE_SLOTS: u32 = 524288;
export const SLOT_ENTRY: u32 = 4;
export const SLOT_BYTES: u32 = 8;
export const WAYS: u32 = 8;
/** Generation counters of accounts. The first one belongs to the topology. */
export const GENERATIONS: u32 = TABLE + TABLE_SLOTS * SLOT_BYTES;
export const GENERATION_COUNT: u32 = 1048576;
/** Generation counters of subjects. Several subjects share one. */
export const SUBJECT_GENERATIONS: u32 = GENERATIONS + GENERATION_COUNT * 4;
export const SUBJECT_GENERATION_COUNT: u32 = 32768;
/** Records of the lines that are read, and not yet delivered. */
export const LINES: u32 = SUBJECT_GENERATIONS + SUBJECT_GENERATION_COUNT * 4;
export const LINE_COUNT: u32 = 32;
export const LINE_BYTES: u32 = 48;
/** Entries and plans. Each begins a cache line. */
export const HEAP: u32 = LINES + LINE_COUNT * LINE_BYTES;
export const HEAP_BYTES: u32 = 41943040;
export const ARENA: u32 = HEAP + HEAP_BYTES;

/** Results of run(): messages, bytes of their payloads, and whether it stopped because the output buffers
 *  need a flush. */
export const RUN_MESSAGES: u32 = 0;
export const RUN_PAYLOAD_BYTES: u32 = 8;
export const RUN_NEEDS_FLUSH: u32 = 16;

/** The number of bytes of the heap that are in use. */
export const HEAP_USED: u32 = 24;
/** Receives what the look-ahead has loaded, so that no compiler removes the loads. */
export const TOUCHED: u32 = 28;
/** Of the hash, so that a peer cannot choose subjects for the buckets of other scopes. */
export const SEED: u32 = 32;

/** Results of sight(), besides the position of a slot. */
export const UNSEEN: u32 = 0;
export const CACHED: u32 = 1;

/** Offsets in the record of a line. It begins with the hash of its key, which has 64 bits. */
export const LINE_HASH: u32 = 0;
export const LINE_SUBJECT: u32 = 8;
export const LINE_SUBJECT_BYTES: u32 = 12;
/** The length of the groups that it names, with the space after them; 0 for none. They end at the sizes. */
export const LINE_NAMES_BYTES: u32 = 16;
/** Positions of the sizes, of the first one that is sent on, and of the next message. */
export const LINE_SIZES: u32 = 20;
export const LINE_TAIL: u32 = 24;
export const LINE_END: u32 = 28;
/** The size of the message, and of its headers if it has some. */
export const LINE_SIZE: u32 = 32;
export const LINE_HEADER_BYTES: u32 = 36;
/** Has the bits of a plan's flags: REFUSES_ and CHECKS_ say that the message is of that kind, and
 *  HAS_GROUPS that its line cannot be sent on whole. */
export const LINE_FLAGS: u32 = 40;
/** Only for the look-ahead. */
export const LINE_ENTRY: u32 = 44;

/** Offsets in the entry of a subject. With a key of up to 40 bytes it is one cache line. */
export const ENTRY_SCOPE: u32 = 0;
export const ENTRY_PLAN: u32 = 4;
/** Positions of the generation counters of the account and of the subject, and the sum of all counters when
 *  the entry was made. */
export const ENTRY_ACCOUNT_COUNTER: u32 = 8;
export const ENTRY_SUBJECT_COUNTER: u32 = 12;
export const ENTRY_VERSION: u32 = 16;
/** The length of the key, and its bytes. */
export const ENTRY_LENGTH: u32 = 20;
export const ENTRY_KEY: u32 = 24;

/** Offsets in a plan: the receivers of any number of subjects. It begins with the number of targets, which
 *  follow the plan, and of groups, which follow the targets; 16 bits each. */
export const PLAN_TARGETS: u32 = 0;
export const PLAN_GROUPS: u32 = 2;
export const PLAN_FLAGS: u32 = 4;
/** Number of messages, bytes of their payloads, and bytes of their lines without prefix and names. */
export const PLAN_MESSAGES: u32 = 8;
export const PLAN_PAYLOAD_BYTES: u32 = 16;
export const PLAN_LINE_BYTES: u32 = 24;
export const PLAN_BYTES: u32 = 32;

export const TARGET_OUTPUT: u32 = 0;
/** The text before the subject in the target's lines. Its names follow it: the sid of a client, or the queue
 *  groups for a server. The lengths of both have 16 bits. */
export const TARGET_PREFIX: u32 = 4;
export const TARGET_PREFIX_BYTES: u32 = 8;
export const TARGET_NAMES_BYTES: u32 = 10;
/** First byte of a line without headers. 0 for a client: it begins with the second byte of the prefix. */
export const TARGET_FIRST: u32 = 12;
/** 1: lines have the size of the headers, also if there are none. */
export const TARGET_SIZES_HEADERS: u32 = 13;
/** Maximum number of lines that the plan writes to this output buffer for one message, and the total length
 *  of their prefixes and names. */
export const TARGET_LINES: u32 = 14;
export const TARGET_PREFIXES_BYTES: u32 = 16;
export const TARGET_SIZE_MAX: u32 = 20;
/** Number of times that the group chose this target. */
export const TARGET_MESSAGES: u32 = 24;
export const TARGET_SIZE: u32 = 32;

/**
 * A group: the number of targets that follow it, of which each message goes to one, and the last one chosen.
 */
export const GROUP_TARGETS: u32 = 0;
export const GROUP_CHOSEN: u32 = 4;
export const GROUP_BYTES: u32 = 8;

/** Messages that a plan cannot handle: with any reply, with a reply of servers such as `$JS.ACK.…` or `_R_.…`,
 *  with headers. */
export const REFUSES_REPLY: u32 = 1;
export const REFUSES_SERVER_REPLY: u32 = 2;
export const REFUSES_HEADERS: u32 = 4;
/** The messages or the lines of the plan name queue groups, a group chooses one of its targets, or some lines
 *  have the size of the headers: lines have something between the reply and the sizes. */
export const HAS_GROUPS: u32 = 8;
/** Each reply is checked by `keepsReply`, not only those of servers. */
export const CHECKS_REPLY: u32 = 16;
/** The prefixes of the targets end with a mapped subject, which replaces that of the message. */
export const HAS_SUBJECT: u32 = 32;
/** The reply of the line begins with neither `_` nor `$`. */
export const HAS_CUSTOM_REPLY: u32 = 64;

export const OUTPUT_LIMIT: u32 = 4;
export const OUTPUT_MESSAGES: u32 = 8;
export const OUTPUT_PAYLOAD_BYTES: u32 = 12;
