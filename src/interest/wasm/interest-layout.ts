// The layout of the interest memory. The WebAssembly code maintains that memory, and the TypeScript code in
// src/interest reads it. The AssemblyScript compiler reads this file too, so it may contain only plain
// constants.
//
// An *address* counts 32-bit words, and a *position* counts bytes. No record has the address 0. A node embeds
// its first group, and a group its first row, because nearly every pattern has one group with one row. Such
// an entry takes one slot, so a lookup reads only one place in memory.

/** The addresses of the store's totals. All words before them are always 0, so that address 0 reads as an
 *  empty record. */
export const NODES = 16;
export const ROWS = 17;
export const USED_WORDS = 18;
export const USED_PAGES = 19;
export const CURSORS = 20;
/** This word is 1 if the last row added was the first in its group. */
export const IS_FIRST = 21;
/** The kind of line that command() recognized last: 1 for an interest line of another account, 2 for the
 *  gateway command that starts the switch to interest-only mode, and 3 for the command that completes it. */
export const COMMAND = 22;
/** NAME_LENGTH holds the length in bytes of the account name at NAME. IS_OTHER is 1 if the last command
 *  changed that name. */
export const NAME_LENGTH = 23;
export const IS_OTHER = 24;
/** The memory cost of the rows that the last batch added, minus that of the rows that it removed. */
export const BATCH_COST = 25;

/** The memory cost of a subscription, which is the number of bytes that nats-server 2.15.4 needs for it: a
 *  fixed amount, an amount per token, and an amount per byte of the subject. The amount per token assumes
 *  that no other subject shares the token. Source: decision 50. */
export const COST_OF_ROW = 320;
export const COST_OF_TOKEN = 420;
export const COST_OF_BYTE = 3;
/** A subject that exceeds either limit counts as long, and is charged to a smaller part of its region's
 *  budget. The NATS documentation recommends staying within these limits. */
export const USUAL_TOKENS_MAX = 16;
export const USUAL_BYTES_MAX = 256;

/** The position of the hash function's random keys, which have 64 bits each. */
export const KEYS = 128;
export const KEY_COUNT = 9;

/** The size of one of the allocator's pages; see interest-pages.as. */
export const PAGE_BYTES = 131072;

/** The address of the list of groups that a match has found. */
export const FOUND = 256;

/** The position at which TypeScript writes a subject before it calls the WebAssembly code. TEXT_BYTES is the
 *  longest pattern that fits in the largest slot. */
export const TEXT = 16384;
export const TEXT_BYTES = 131032;
/** The position of the account name for outgoing interest lines, followed by a space. Together they have at
 *  most TEXT_BYTES. */
export const HEAD = TEXT + TEXT_BYTES + 64;
/** The position of the interest lines that the WebAssembly code writes, and the maximum number of bytes that
 *  one call may request. */
export const LINES = HEAD + TEXT_BYTES + 64;
export const LINES_BYTES = 65536;
/** The position of the lines received from a gateway. The gap before it lets the output at LINES exceed
 *  LINES_BYTES by one line. */
export const BATCH_TEXT = LINES + LINES_BYTES + 2 * TEXT_BYTES + 64;
export const BATCH_TEXT_BYTES = 8192;
/** The position of the received lines' account name, followed by a space. */
export const NAME = BATCH_TEXT + BATCH_TEXT_BYTES + 64;
export const NAME_BYTES = 1024;
/** The position of two templates, for the gateway commands that start and complete the switch to
 *  interest-only mode. A template holds the command's text before and after the account name: first two words
 *  with the lengths of these texts, and then the texts. */
export const TEMPLATES = NAME + NAME_BYTES + 64;
export const TEMPLATE_BYTES = 1024;

/** Word offsets in an account's record. The record exists while the account has nodes or cursors. */
export const ACCOUNT_NODES = 0;
export const ACCOUNT_ROWS = 1;
/** The number of groups that hold queue subscriptions. */
export const ACCOUNT_QUEUE_GROUPS = 2;

/** The word offset of a cursor's field that holds the next node to return. */
export const CURSOR_AT = 0;

/** The first word of a node, which is one pattern of one account. It holds the account id, with the next
 *  higher bit set if the pattern has wildcards. The node's own words are followed by its embedded group, and
 *  then by the pattern's bytes at the word offset NODE_BYTES. */
export const NODE_ACCOUNT = 0;
/** The length of the pattern in bytes. */
export const NODE_LENGTH = 1;
/** The link to the account's next node. */
export const NODE_NEXT = 2;
export const NODE_BYTES = 10;

export const ACCOUNT_MAX = 16777215;

export const GROUP_NEXT = 0;
/** The queue group's id and the owners' class in one word: `queue << CLASS_BITS | class`. */
export const GROUP_KEY = 1;

/** The work of matching a wildcard pattern or a queue group's name is estimated as one unit, plus one for
 *  every full MATCH_UNIT_BYTES of its length. */
export const MATCH_UNIT_BYTES = 64;

export const CLASS_BITS = 4;
export const CLASS_MASK = 15;
export const QUEUE_MAX = 134217727;

/** Word offsets in a row. A row's address points to its owner, so the link to the next row is at -1. */
export const ROW_NEXT = -1;
export const ROW_OWNER = 0;
export const ROW_TAG = 1;
export const ROW_WEIGHT = 2;
