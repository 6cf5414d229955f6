// Limits on the cost of processing JWTs that are not trusted yet.

/** Maximum length of a JWT in characters. Source: client-and-auth.md §4. */
export const JWT_CHARACTERS_MAX = 1024 * 1024;

/** Maximum length of a JWT header in base64url characters; a regular one has 48. */
export const JWT_HEADER_CHARACTERS_MAX = 1024;

/** Maximum nesting depth of claims; regular ones reach seven, in the template of a signing key. */
export const JWT_DEPTH_MAX = 16;

/** Maximum number of tokens in a subject; longer subjects do not fit a control line. */
export const SUBJECT_TOKENS_MAX = 2_048;

/** Maximum number of subjects that a list in a scoped template may expand to. Source: nats-server 2.15. */
export const TEMPLATE_SUBJECTS_MAX = 4_096;

/** Maximum total length in characters of an expanded template list, because a long tag is repeated in every
 *  subject. */
export const TEMPLATE_CHARACTERS_MAX = 1024 * 1024;

/** Maximum number of errors reported for one JWT; the first one is enough to reject it. */
export const FAULTS_SHOWN_MAX = 32;

/** Maximum length of a quoted name that a peer has chosen, in characters. */
export const QUOTED_CHARACTERS_MAX = 64;

/**
 * Maximum number of accounts in a resolver, and of bytes of their JWTs. New accounts beyond either are
 * rejected.
 */
export const STORED_ACCOUNTS_MAX = 100_000;
export const STORED_BYTES_MAX = 512 * 1024 * 1024;
