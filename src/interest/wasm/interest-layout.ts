// Layout of the interest memory, shared by src/interest/store.ts, which reads it, and the WebAssembly code,
// which maintains it. The AssemblyScript compiler reads this file too, so it may only contain plain
// constants.
//
// Everything stored has an address above 0, in words of 32 bits. A node contains its first group, and a group
// its first row, because nearly every pattern has one group with one row. Such an entry takes one slot, and a
// lookup reads one place in memory.

/** Totals. All words before them are always 0, so that address 0 reads as an empty item. */
export const NODES = 16;
export const ROWS = 17;
export const USED_WORDS = 18;
export const USED_PAGES = 19;
export const CURSORS = 20;
/** 1 when the last row added is the first one of its group. */
export const IS_FIRST = 21;
/** The last command recognized: 2 start, 3 complete. */
export const COMMAND = 22;
/** Length in bytes of the name at NAME, and 1 when the previous command had another name. */
export const NAME_LENGTH = 23;
export const IS_OTHER = 24;
/** The cost of the rows that the last batch has added, less that of the rows that it has removed. */
export const BATCH_COST = 25;

/** The cost of a subscription: bytes of memory in nats-server 2.15.4 for a row, for each token that it shares
 *  with no other subject, and for each byte. Source: decision 50. */
export const COST_OF_ROW = 320;
export const COST_OF_TOKEN = 420;
export const COST_OF_BYTE = 3;
/** Subjects over these limits are long. The documentation of NATS advises to stay within them. */
export const USUAL_TOKENS_MAX = 16;
export const USUAL_BYTES_MAX = 256;

/** The keys of the hash: 64-bit words from this byte on. */
export const KEYS = 128;
export const KEY_COUNT = 9;

/** Bytes in a page of the pool. */
export const PAGE_BYTES = 131072;

/** Groups found by a match, from this word on. */
export const FOUND = 256;

/** Position of the subject for a call, and its maximum length in bytes, which is that of the largest slot. */
export const TEXT = 16384;
export const TEXT_BYTES = 131032;
/** Position of the account name for lines to write. It has the same maximum length. */
export const HEAD = TEXT + TEXT_BYTES + 64;
/** Position of written lines, and the maximum number of bytes requested at a time. */
export const LINES = HEAD + TEXT_BYTES + 64;
export const LINES_BYTES = 65536;
/** Lines received from a gateway. There is room for one more line after LINES. */
export const BATCH_TEXT = LINES + LINES_BYTES + 2 * TEXT_BYTES + 64;
export const BATCH_TEXT_BYTES = 8192;
/** The account name of these lines, followed by a space. */
export const NAME = BATCH_TEXT + BATCH_TEXT_BYTES + 64;
export const NAME_BYTES = 1024;
/** Templates of the start and complete commands: the lengths of the texts before and after the name, as
 *  words, then both texts. */
export const TEMPLATES = NAME + NAME_BYTES + 64;
export const TEMPLATE_BYTES = 1024;

/** An account with nodes or cursors: offsets in words from its address. */
export const ACCOUNT_NODES = 0;
export const ACCOUNT_ROWS = 1;
/** Number of groups with a queue. */
export const ACCOUNT_QUEUE_GROUPS = 2;

/** The node that a cursor returns next. */
export const CURSOR_AT = 0;

/**
 * A node is one pattern of one account. The words of its first group follow, then the bytes of the pattern.
 */
/** The account; above ACCOUNT_MAX when the pattern has wildcards. */
export const NODE_ACCOUNT = 0;
/** Length of the pattern in bytes. */
export const NODE_LENGTH = 1;
/** The next node of the account. */
export const NODE_NEXT = 2;
export const NODE_BYTES = 10;

export const ACCOUNT_MAX = 16777215;

export const GROUP_NEXT = 0;
/** Queue and class. */
export const GROUP_KEY = 1;

/** A wildcard pattern or a queue group has a match cost of 1, and 1 more for each this many bytes of its
 *  text. */
export const MATCH_UNIT_BYTES = 64;

export const CLASS_BITS = 4;
export const CLASS_MASK = 15;
export const QUEUE_MAX = 134217727;

/** The address of a row points to its owner; this word comes before it. */
export const ROW_NEXT = -1;
export const ROW_OWNER = 0;
export const ROW_TAG = 1;
export const ROW_WEIGHT = 2;
