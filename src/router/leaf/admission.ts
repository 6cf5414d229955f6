// Checks whether a leaf node connection must be refused during its handshake, for reasons other than its
// credentials. Source: leafnode.md §2.2, §7.

import type { Login } from "../../access/accounts/login.ts";
import type { CloseReason } from "../../connection/session/close.ts";
import type { ProtocolSession } from "../../connection/session/protocol-session.ts";
import type { CertificateNames } from "../../connection/session/transport.ts";
import { isAtLeast } from "../../lib/version.ts";
import type { FaultName } from "../../protocol/fault.ts";
import type { LeafConnect } from "../../protocol/leaf-documents.ts";

/** A close reason, and the text of the -ERR that the peer gets. */
type LeafRefusal = readonly [reason: CloseReason, why: string];

/** Returns why a leaf node's CONNECT is refused, or null if it is acceptable. `own` is our cluster's name. */
export function connectRefusal(
  { cluster, gateway, lang, version }: LeafConnect,
  own: string,
  minVersion: string | null,
): LeafRefusal | null {
  if (lang !== "") return ["Incorrect Port", "attempted to connect to leaf node port"];
  const refusal = clusterNameRefusal(cluster);
  if (refusal !== null) return refusal;
  if (cluster !== "" && cluster === own)
    return ["Cluster Names Identical", "remote leafnode has same cluster name"];
  if (gateway !== "")
    return ["Wrong Gateway", `Rejecting connection from gateway "${gateway}" on the leafnode port`];
  if (minVersion === null || isAtLeast(version, minVersion)) return null;
  return [
    "Minimum Version Required",
    `connection rejected since minimum version required is "${minVersion}"`,
  ];
}

export function clusterNameRefusal(cluster: string): LeafRefusal | null {
  if (/\p{White_Space}/u.test(cluster)) return ["Protocol Violation", "cluster name cannot contain spaces"];
  return cluster === "_" ? ["Protocol Violation", "cluster name is reserved"] : null;
}

/** Closes the connection for a protocol error before the login. The -ERR names the error only if the peer
 *  exceeded a size limit; otherwise it says "Authorization Violation". */
export function closeForEarlyFault(session: ProtocolSession, fault: FaultName): void {
  if (fault === "line-too-long" || fault === "payload-too-large") return session.closeForFault(fault);
  // A session keeps its first close reason, so after this close, closeForFault() only logs the location.
  if (fault === "verb-unknown") session.close("Authentication Failure", "Authorization Violation");
  session.closeForFault(fault, "Authorization Violation");
}

/** Returns a key that is the same for all connections that one leaf node opens with the same login. Only a
 *  connection with the same key may continue a resumable link. */
export function ownerOf(
  { name, remoteAccount }: LeafConnect,
  { account, user }: Login,
  certificate: CertificateNames | null,
): string {
  return JSON.stringify([account, user, name, remoteAccount, certificate?.all ?? []]);
}
