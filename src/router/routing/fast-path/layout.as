// The layout of the memory that the fast path shares with TypeScript, including the cached subjects and their
// receivers. All addresses and offsets are in bytes. memory.ts reads the constants that are exported here.

/** The text with which each of the current sender's message lines begins. */
export const PREFIX: u32 = 64;
export const PREFIX_BYTES: u32 = 448;
/** A buffer for one cache key, which is a subject followed by the queue groups that the message names. */
export const KEY: u32 = PREFIX + PREFIX_BYTES;
export const KEY_BYTES_MAX: u32 = 255;
/** The state of the random generator that chooses members of queue groups. */
export const RANDOM_STATE: u32 = 1016;
/** The records of the output buffers, one for each session that is a cached receiver. */
export const OUTPUTS: u32 = 1024;
export const OUTPUT_COUNT: u32 = 16384;
export const OUTPUT_BYTES: u32 = 16;
export const TABLE: u32 = OUTPUTS + OUTPUT_COUNT * OUTPUT_BYTES;
/** A slot contains the tag of a subject (32 bits of its hash) and the address of its entry, which is 0 if the
 *  subject is not cached yet. A subject can be in any of the eight slots of its bucket, which fill one CPU
 *  cache line. */
export const TABLE_SLOTS: u32 = 524288;
export const SLOT_ENTRY: u32 = 4;
export const SLOT_BYTES: u32 = 8;
export const WAYS: u32 = 8;
/** The accounts' generation counters; see src/interest/generation.ts. The first counter is the topology's. */
export const GENERATIONS: u32 = TABLE + TABLE_SLOTS * SLOT_BYTES;
export const GENERATION_COUNT: u32 = 1048576;
/** The subjects' generation counters. Several subjects share each counter. */
export const SUBJECT_GENERATIONS: u32 = GENERATIONS + GENERATION_COUNT * 4;
export const SUBJECT_GENERATION_COUNT: u32 = 32768;
/** Records of the lines that have been parsed but not yet delivered. */
export const LINES: u32 = SUBJECT_GENERATIONS + SUBJECT_GENERATION_COUNT * 4;
export const LINE_COUNT: u32 = 32;
export const LINE_BYTES: u32 = 48;
/** The heap for entries and plans. Each of them is aligned to a CPU cache line. */
export const HEAP: u32 = LINES + LINE_COUNT * LINE_BYTES;
export const HEAP_BYTES: u32 = 41943040;
export const ARENA: u32 = HEAP + HEAP_BYTES;

/** The results of run(): the number of messages, their payload bytes, and whether the output buffers need a
 *  flush. */
export const RUN_MESSAGES: u32 = 0;
export const RUN_PAYLOAD_BYTES: u32 = 8;
export const RUN_NEEDS_FLUSH: u32 = 16;

/** The number of bytes of the heap that are in use. */
export const HEAP_USED: u32 = 24;
/** look-ahead.as prefetches memory by loading it, and stores the loaded values here so that no compiler
 *  optimizes the loads away. */
export const TOUCHED: u32 = 28;
/** The random seed for hashing cache keys. It prevents a peer from choosing subjects that evict the entries
 *  of other senders. */
export const SEED: u32 = 32;

/** The rate at which the next run takes samples for the traffic meter, as a 64-bit float. */
export const SAMPLES_PER_BYTE: u32 = 40;

/** The results of sight() for a key that is new, and for a key whose entry is up to date. Any other result is
 *  the address of a slot. */
export const UNSEEN: u32 = 0;
export const CACHED: u32 = 1;

/** Offsets in a parsed line's record, which begins with the 64-bit hash of the line's key. */
export const LINE_HASH: u32 = 0;
export const LINE_SUBJECT: u32 = 8;
export const LINE_SUBJECT_BYTES: u32 = 12;
/** The length of the line's queue group names including the trailing space, or 0 if it has none. The names
 *  end where the sizes begin. */
export const LINE_NAMES_BYTES: u32 = 16;
/** The addresses of a line's size fields, of the first of these fields that is forwarded, and of the next
 *  message. The first two differ if the line has a header size of 0, which is not forwarded. */
export const LINE_SIZES: u32 = 20;
export const LINE_TAIL: u32 = 24;
export const LINE_END: u32 = 28;
/** The size of the message, and of its headers if it has any. */
export const LINE_SIZE: u32 = 32;
export const LINE_HEADER_BYTES: u32 = 36;
/** Flags that say what the line's message has. They reuse the bits of a plan's flags, so that one AND shows
 *  whether the plan refuses the message. For example, a line has REFUSES_REPLY set if its message has a
 *  reply, and REFUSES_HEADERS if it has headers. HAS_GROUPS means that the line cannot be copied in one
 *  piece. */
export const LINE_FLAGS: u32 = 40;
/** The address of the key's entry. Only the look-ahead uses it. */
export const LINE_ENTRY: u32 = 44;

/** Offsets in a subject's entry. An entry fits into one CPU cache line if its key has at most 40 bytes. */
export const ENTRY_SCOPE: u32 = 0;
export const ENTRY_PLAN: u32 = 4;
/** The addresses of the account's and the subject's generation counters. The version is the sum of these two
 *  and the topology's counter at the time the entry was written. */
export const ENTRY_ACCOUNT_COUNTER: u32 = 8;
export const ENTRY_SUBJECT_COUNTER: u32 = 12;
export const ENTRY_VERSION: u32 = 16;
/** The length of the key, and its bytes. */
export const ENTRY_LENGTH: u32 = 20;
export const ENTRY_KEY: u32 = 24;

/** Offsets in a plan, which lists the receivers of one or more subjects. A plan begins with its number of
 *  targets and its number of groups, 16 bits each. The targets are stored after the plan's fields, and the
 *  groups after the targets. */
export const PLAN_TARGETS: u32 = 0;
export const PLAN_GROUPS: u32 = 2;
export const PLAN_FLAGS: u32 = 4;
/** The plan's counters: messages, payload bytes, and line bytes excluding each target's prefix and names. */
export const PLAN_MESSAGES: u32 = 8;
export const PLAN_PAYLOAD_BYTES: u32 = 16;
export const PLAN_LINE_BYTES: u32 = 24;
export const PLAN_BYTES: u32 = 32;

/** Offsets in a target, which begins with the address of its output buffer's record. */
export const TARGET_OUTPUT: u32 = 0;
/** The address of the text before the subject in the target's lines. It is followed by the target's *names*,
 *  which are a client's sid or a server's queue groups. Both lengths are 16-bit fields. */
export const TARGET_PREFIX: u32 = 4;
export const TARGET_PREFIX_BYTES: u32 = 8;
export const TARGET_NAMES_BYTES: u32 = 10;
/** The first byte of a line without headers, which replaces the prefix's `H`. It is 0 for a client, whose
 *  line just omits the `H`. */
export const TARGET_FIRST: u32 = 12;
/** 1 if the target's lines always include the header size, even for messages without headers. */
export const TARGET_SIZES_HEADERS: u32 = 13;
/** The most lines that one message can add to this target's output buffer, and the most bytes that these
 *  lines need besides what is copied from the message (see `headOf` in plan-record.ts). */
export const TARGET_LINES: u32 = 14;
export const TARGET_PREFIXES_BYTES: u32 = 16;
export const TARGET_SIZE_MAX: u32 = 20;
/** For a member of a queue group, the number of messages for which it was chosen. */
export const TARGET_MESSAGES: u32 = 24;
export const TARGET_SIZE: u32 = 32;

/** Offsets in a queue group: the number of targets that follow it, and the address of the target chosen last.
 *  Each message goes to one of these targets. */
export const GROUP_TARGETS: u32 = 0;
export const GROUP_CHOSEN: u32 = 4;
export const GROUP_BYTES: u32 = 8;

/** Plan flags for messages that must take the slow path: messages with any reply, with a server-generated
 *  reply such as `$JS.ACK.…` or `_R_.…`, and with headers. */
export const REFUSES_REPLY: u32 = 1;
export const REFUSES_SERVER_REPLY: u32 = 2;
export const REFUSES_HEADERS: u32 = 4;
/** Plan flag: lines must be assembled from parts, and cannot be copied in one piece. It is set if the
 *  received or written lines name queue groups, a group chooses among targets, a target always needs the
 *  header size, or the subject is mapped. */
export const HAS_GROUPS: u32 = 8;
/** Plan flag: `keepsReply` must check every reply, not only server-generated ones. */
export const CHECKS_REPLY: u32 = 16;
/** Plan flag: the targets' prefixes end with a mapped subject, which replaces the message's subject. */
export const HAS_SUBJECT: u32 = 32;
/** Plan flag: the traffic meter counts the messages, because they come from a region, go to a region, or are
 *  withheld from one. */
export const IS_METERED: u32 = 128;
/** Plan flag: a rule denies the messages, so the meter must get every one of them, not a sample. */
export const IS_NEVER_SAMPLED: u32 = 256;

/** Offsets in an output buffer's record, which begins with the address of the next byte to write. */
export const OUTPUT_LIMIT: u32 = 4;
export const OUTPUT_MESSAGES: u32 = 8;
export const OUTPUT_PAYLOAD_BYTES: u32 = 12;
