// After a reload, closes the open connections that the new TLS settings would refuse.

import type { Link } from "./link.ts";

/** Closes connections without the required TLS, or with a certificate that is no longer accepted, and logs
 *  the reason. */
export function closeRefused(links: Iterable<Link>): void {
  for (const link of links) {
    const why = refusalNow(link);
    if (why !== null) link.session!.refuse("TLS Handshake Failure", `Closed after the reload: ${why}`, null);
  }
}

/** Why this connection would be refused now; null if it would be accepted. A handshake in progress is checked
 *  when it ends. */
function refusalNow({ tlsPolicy, tls, session }: Link): string | null {
  if (tlsPolicy === null || session === null || session.closing !== null || session.wantsTls) return null;
  const { context, allowClear = false } = tlsPolicy();
  if (context === null) return null;
  if (tls === null) return allowClear ? null : "TLS is required now";
  return context.refusalOfOpen(tls);
}
