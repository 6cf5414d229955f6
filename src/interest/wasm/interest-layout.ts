// Layout of the interest memory, shared by src/interest/store.ts, which reads it, and the WebAssembly code,
// which maintains it. The AssemblyScript compiler reads this file too, so it may only contain plain
// constants.
//
// Addresses count 32-bit words, and 0 is never the address of an item. A node contains its first group, and a
// group its first row, because nearly every pattern has one group with one row. Such an entry takes one slot,
// and a lookup reads one place in memory.

/** Word addresses of the store's totals. All words before them are always 0, so that address 0 reads as an
 *  empty item. */
export const NODES = 16;
export const ROWS = 17;
export const USED_WORDS = 18;
export const USED_PAGES = 19;
export const CURSORS = 20;
/** 1 when the last row added is the first one of its group. */
export const IS_FIRST = 21;
/** The last command recognized: 1 for interest lines of another account, 2 for start, 3 for complete. */
export const COMMAND = 22;
/** NAME_LENGTH: the length in bytes of the account name at NAME. IS_OTHER: 1 if that name differs from the
 *  name in the previous command. */
export const NAME_LENGTH = 23;
export const IS_OTHER = 24;
/** The cost of the rows that the last batch has added, minus the cost of the rows that it has removed. */
export const BATCH_COST = 25;

/** The cost of a subscription, in bytes of memory that nats-server 2.15.4 needs for it: a fixed amount, an
 *  amount for each token, and an amount for each byte of the subject. The amount for a token assumes that no
 *  other subject shares the token. Source: decision 50. */
export const COST_OF_ROW = 320;
export const COST_OF_TOKEN = 420;
export const COST_OF_BYTE = 3;
/** A subject over one of these limits counts as long. The documentation of NATS advises to stay within
 *  them. */
export const USUAL_TOKENS_MAX = 16;
export const USUAL_BYTES_MAX = 256;

/** Byte position of the random keys of the hash, which are 64-bit words. */
export const KEYS = 128;
export const KEY_COUNT = 9;

/** Bytes in a page of the pool. */
export const PAGE_BYTES = 131072;

/** Word address of the list of groups that a match has found. */
export const FOUND = 256;

/** Byte position at which TypeScript writes the subject before it calls the WebAssembly code. TEXT_BYTES is
 *  the subject's maximum length: the most that the largest slot can hold. */
export const TEXT = 16384;
export const TEXT_BYTES = 131032;
/** Byte position of the account name to use in the interest lines that are written. Its maximum length is
 *  TEXT_BYTES too. */
export const HEAD = TEXT + TEXT_BYTES + 64;
/** Byte position of the interest lines that the WebAssembly code writes, and the maximum number of bytes that
 *  one call may request. */
export const LINES = HEAD + TEXT_BYTES + 64;
export const LINES_BYTES = 65536;
/** Position of the lines received from a gateway. The gap before it lets the output at LINES exceed
 *  LINES_BYTES by one line. */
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
/** The queue group's id and the owners' class in one word: `queue << CLASS_BITS | class`. */
export const GROUP_KEY = 1;

/** The match cost of a wildcard pattern or a queue group is 1 + floor(length in bytes / MATCH_UNIT_BYTES). */
export const MATCH_UNIT_BYTES = 64;

export const CLASS_BITS = 4;
export const CLASS_MASK = 15;
export const QUEUE_MAX = 134217727;

/** The address of a row points to its owner; this word comes before it. */
export const ROW_NEXT = -1;
export const ROW_OWNER = 0;
export const ROW_TAG = 1;
export const ROW_WEIGHT = 2;
