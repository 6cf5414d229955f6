// Limits on the cost of processing JWTs that are not trusted yet.

/** The maximum length of a JWT in characters. Source: client-and-auth.md §4. */
export const JWT_CHARACTERS_MAX = 1024 * 1024;

/** The maximum length of a JWT header in base64url characters. A normal header has 48. */
export const JWT_HEADER_CHARACTERS_MAX = 1024;

/** The maximum nesting depth of claims. Normal claims reach seven, in a signing key's template. */
export const JWT_DEPTH_MAX = 16;

/** The maximum number of tokens in a subject. Longer subjects do not fit in a control line. */
export const SUBJECT_TOKENS_MAX = 2_048;

/** The maximum number of subjects that a list in a scoped template may expand to. Source: nats-server
 *  2.15. */
export const TEMPLATE_SUBJECTS_MAX = 4_096;

/** The maximum total length in characters of an expanded template list. It is needed because a long tag is
 *  repeated in every subject. Each tag that is searched counts as one character. */
export const TEMPLATE_CHARACTERS_MAX = 1024 * 1024;

/** The maximum number of errors reported for one JWT. */
export const FAULTS_SHOWN_MAX = 32;

/** The length in characters at which a name chosen by a peer is truncated in messages. */
export const QUOTED_CHARACTERS_MAX = 64;

/** The maximum number of accounts in a resolver, and the maximum total size of their JWTs. New accounts
 *  beyond either limit are rejected. The same limits apply separately to the tombstones of deleted
 *  accounts. */
export const STORED_ACCOUNTS_MAX = 100_000;
export const STORED_BYTES_MAX = 512 * 1024 * 1024;
