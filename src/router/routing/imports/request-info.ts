// The `Nats-Request-Info` header, which identifies a requester to the exporting account. A header that the
// requester set itself is removed, because it could claim any identity. Source: client-and-auth.md §2;
// nats-server 2.15, processServiceImport.

import { Kind } from "../../../connection/session/kind.ts";
import type { Frame } from "../../../protocol/frame.ts";
import { headerValue, withHeader } from "../../../protocol/headers.ts";
import type { ClientSession } from "../../client/session.ts";
import type { LeafSession } from "../../leaf/session.ts";

const REQUEST_INFO = "Nats-Request-Info";
const NANOS = 1_000_000;

/** The session that sent a request. */
export type Requester = ClientSession | LeafSession;

/** This server's cluster and the alternatives to it. JetStream places a new stream in the first of these
 *  clusters that has suitable servers. */
export interface ServerLocation {
  readonly cluster: string;
  /** Other clusters, nearest first. */
  readonly alternates: readonly string[];
}

/** Returns the header block for an imported request. It reports the requester's account and round-trip time.
 *  Unless `share` is null, it also reports details about the requester and its location. */
export function withRequestInfo(
  frame: Frame,
  account: string,
  requester: Requester,
  share: ServerLocation | null,
): Uint8Array {
  // nats-server parses whole nanoseconds only, and rejects the whole request otherwise.
  const rtt = Math.round(requester.keepalive.rttMillis * NANOS);
  const info = { ...(share === null ? {} : detailsOf(requester, share)), acc: account, rtt };
  const { buf, payloadFrom, headerBytes } = frame;
  const end = payloadFrom + Math.max(0, headerBytes);
  return withHeader(buf, payloadFrom, end, REQUEST_INFO, JSON.stringify(info));
}

/** Returns the header's value, or undefined if it is absent. */
export function requestInfo(headers: Uint8Array): string | undefined {
  return headerValue(headers, REQUEST_INFO);
}

function detailsOf(requester: Requester, { cluster, alternates: alts }: ServerLocation): object {
  const { id, remote } = requester;
  const place = { cluster, ...(alts.length === 0 ? {} : { alts }) };
  if (requester.kind === Kind.Leaf) return { host: remote.ip, id, name: requester.remoteName, ...place };
  const { user, clientName, lang, version } = requester;
  return {
    host: remote.ip,
    id,
    ...(user === "" ? {} : { user }),
    ...(clientName === "" ? {} : { name: clientName }),
    ...(lang === "" ? {} : { lang }),
    ...(version === "" ? {} : { ver: version }),
    ...place,
  };
}
