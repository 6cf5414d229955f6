// The field of INFO and CONNECT by which two Isthmus servers agree on a stream. nats-server ignores
// fields that it does not know. Specification: docs/develop/protocol/resumable-link.md.

const FIELD = "isthmus_stream";

/** The highest version of streams that we know. Both ends use the lower one of their two. */
const VERSION = 2;

export const streamField = (isThere: boolean): object => (isThere ? { [FIELD]: VERSION } : {});

/** Returns the version that both ends know; 0 if the peer has no streams. */
export function streamVersion(fields: ReadonlyMap<string, unknown>): number {
  const version = fields.get(FIELD);
  return typeof version === "number" && version >= 1 ? Math.min(Math.floor(version), VERSION) : 0;
}
