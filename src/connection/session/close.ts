// The reasons for closing a connection, as monitoring and logs show them. Where nats-server has a name for a
// reason, the same name is used. A reason is also derived from the text of an -ERR, so that both ends report
// the same failure under the same name.

export type CloseReason =
  | "Client Closed"
  | "Authentication Timeout"
  | "Authentication Failure"
  | "Authentication Expired"
  | "Credentials Revoked"
  | "Slow Consumer (Pending Bytes)"
  | "Slow Consumer (Write Deadline)"
  | "Write Error"
  | "Read Error"
  | "Parse Error"
  | "Stale Connection"
  | "Protocol Violation"
  | "Maximum Message Payload Exceeded"
  | "Maximum Connections Exceeded"
  | "Maximum Account Connections Exceeded"
  | "Maximum Subscriptions Exceeded"
  | "Duplicate Server Name"
  | "Duplicate Remote Gateway"
  | "Wrong Gateway"
  | "Account Mismatch"
  | "Missing Account"
  | "Incorrect Port"
  | "TLS Handshake Failure"
  | "Loop Detected"
  | "Standby"
  | "Configuration Changed"
  | "Kicked"
  | "Cluster Names Identical"
  | "Cluster Name Conflict"
  | "Duplicate Route"
  | "Duplicate Remote LeafNode Connection"
  | "Minimum Version Required"
  | "Not Resumed"
  | "Released"
  | "Over Budget"
  | "Destination Down"
  | "Internal Error"
  | "Server Shutdown";

/** Why a connection is down, as monitoring and logs show it. */
export type DownReason = CloseReason | "Dial Failed" | "Disabled" | "Not Connected Yet";

/** Why an attempt to connect has failed. */
export interface DialFailure {
  readonly reason: DownReason;
  /** How the attempt failed:
   *  - refused: every address rejected the SYN. That is usually a reset from the remote host, but the kernel
   *  reports a firewall's ICMP "port unreachable" with the same code. So a refusal alone does not prove that
   *  the network works.
   *  - timeout: the lookup, the dial, the TLS handshake or the wait for the first INFO timed out.
   *  - other: anything else, including an unreachable host or network. */
  readonly kind: "refused" | "timeout" | "other";
  /** A human-readable description. No decision may depend on it. */
  readonly why: string;
}

/** Why a link has closed, or why an attempt to open it has failed. */
export type LinkFault = Pick<DialFailure, "reason" | "why">;

/** Returns the failure of a connection that was opened, but closed before its handshake was complete. */
export function closedEarly(reason: CloseReason, why: string): DialFailure {
  return { reason, kind: reason === "Stale Connection" ? "timeout" : "other", why };
}

/** Returns a hint to append to the error of a gateway or route without TLS that ended before the peer's
 *  INFO, or "" if the peer was not silent. Such a peer sends nothing before the handshake if it requires
 *  TLS. */
export function missingTlsHint(reason: DownReason, lastError: string): string {
  const isClosed = lastError === "" && (reason === "Client Closed" || reason === "Read Error");
  return isClosed || reason === "Stale Connection" ? " (the peer sent nothing; it may require TLS)" : "";
}

/** The start of the -ERR text that Isthmus sends when it refuses another server's certificate. */
export const REFUSED_CERTIFICATE = "Your certificate is refused";

/** Errors that close the connection, in the wording of nats-server and of this server. */
const ERROR_REASONS: readonly (readonly [RegExp, CloseReason])[] = [
  [new RegExp(REFUSED_CERTIFICATE), "TLS Handshake Failure"],
  [/authorization violation/i, "Authentication Failure"],
  [/authentication timeout/i, "Authentication Timeout"],
  [/authentication expired/i, "Authentication Expired"],
  [/authentication revoked/i, "Credentials Revoked"],
  [/stale connection/i, "Stale Connection"],
  [/duplicate name/i, "Duplicate Server Name"],
  [/to gateway ".*" (rejected|using wrong port)/i, "Wrong Gateway"],
  [/rejected, wanted to connect to/i, "Wrong Gateway"],
  [/on the route port/i, "Wrong Gateway"],
  [/attempted to connect to (gateway|leaf node|route) port/i, "Incorrect Port"],
  [/same cluster name/i, "Cluster Names Identical"],
  [/cluster name .* (is reserved|does not match)/i, "Cluster Name Conflict"],
  [/^'?standby: /i, "Standby"],
  [/tunnel ".*" cannot reach /, "Destination Down"],
  [/it is this tunnel itself/, "Wrong Gateway"],
  [/loop detected/i, "Loop Detected"],
  [/minimum version required/i, "Minimum Version Required"],
  [/maximum payload violation/i, "Maximum Message Payload Exceeded"],
  [/maximum account active connections/i, "Maximum Account Connections Exceeded"],
];

/** Returns the close reason that matches the text of an -ERR, or null if that error does not by itself close
 *  the connection. */
export function reasonOfError(text: string): CloseReason | null {
  return ERROR_REASONS.find(([words]) => words.test(text))?.[1] ?? null;
}
