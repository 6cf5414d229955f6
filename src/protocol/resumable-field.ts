// Writes and reads the INFO and CONNECT field with which two Isthmus servers agree on a resumable link.
// nats-server ignores fields that it does not know. Specification: docs/develop/protocol/resumable-link.md.

const FIELD = "isthmus_link";

/** The highest version of resumable links that we know. Both ends use the lower of their two versions. */
const VERSION = 1;

export const resumableField = (isThere: boolean): object => (isThere ? { [FIELD]: VERSION } : {});

/** Returns the highest version that both ends support, or 0 if the peer has no resumable links. */
export function resumableVersion(fields: ReadonlyMap<string, unknown>): number {
  const version = fields.get(FIELD);
  return typeof version === "number" && version >= 1 ? Math.min(Math.floor(version), VERSION) : 0;
}
