// Remembers that we refuse the login of one of a region's servers. Each server sends over its own connection,
// so that server's messages are lost even though the region is connected.

import { REFUSAL_MILLIS } from "../../access/budgets/refusals.ts";
import type { Millis } from "../../lib/clock.ts";
import { printable } from "../../lib/printable.ts";
import type { ServerUrl } from "../dialing/server-url.ts";
import { covers, type GatewayLogin, type GatewayRefusal } from "./admission.ts";

/** The reason lists the names in a certificate, of which there can be hundreds. */
const REASON_LENGTH_MAX = 500;

export class RefusedServer {
  #last: { readonly peer: string; readonly reason: string; readonly at: Millis } | null = null;

  /** Records a refusal of the peer at `ip`. Anyone can claim a region's name, so the peer counts only if it
   *  has a verified certificate, and if that certificate or its address matches one of the region's
   *  `urls`. */
  refused(
    login: GatewayLogin,
    ip: string,
    refusal: GatewayRefusal,
    urls: readonly ServerUrl[],
    now: Millis,
  ): void {
    const { certificate, asked } = login;
    if (certificate === null || refusal.reason !== "Authentication Failure") return;
    if (!urls.some(({ host }) => host === ip || certificate.hosts.some((name) => covers(name, host)))) return;
    const reason = `refusing the server of ${asked.gateway} at ${ip}, so its messages do not arrive: ${refusal.why}`;
    this.#last = { peer: peerOf(login, ip), reason: printable(reason.slice(0, REASON_LENGTH_MAX)), at: now };
  }

  /** Forgets the refusal if it concerned this peer. */
  admitted(login: GatewayLogin, ip: string): void {
    if (this.#last?.peer === peerOf(login, ip)) this.#last = null;
  }

  /** Describes the latest refusal. Returns null if there was none within REFUSAL_MILLIS. */
  reasonAt(now: Millis): string | null {
    return this.#last !== null && now - this.#last.at < REFUSAL_MILLIS ? this.#last.reason : null;
  }
}

/** Identifies a server across restarts, which change its ID. */
function peerOf({ certificate }: GatewayLogin, ip: string): string {
  return `${ip} ${certificate?.subject ?? ""}`;
}
