// Remembers that `verify_cert_and_check_known_urls` refuses one of a region's servers. Each server sends over
// its own connection, so that server's messages are lost even though the region is connected.

import { REFUSAL_MILLIS } from "../../access/budgets/refusals.ts";
import type { Millis } from "../../lib/clock.ts";
import type { ServerUrl } from "../dialing/server-url.ts";
import { covers, type GatewayLogin } from "./admission.ts";

export class RefusedServer {
  #last: { readonly peer: string; readonly ip: string; readonly at: Millis } | null = null;

  /** Records a refusal of the peer at `ip`. Anyone can claim a region's name, so the peer counts only if it
   *  has a verified certificate, and if that certificate or its address matches one of the region's
   *  `urls`. */
  refused(login: GatewayLogin, ip: string, urls: readonly ServerUrl[], now: Millis): void {
    const { certificate } = login;
    if (certificate === null) return;
    if (!urls.some(({ host }) => host === ip || certificate.hosts.some((name) => covers(name, host)))) return;
    this.#last = { peer: peerOf(login, ip), ip, at: now };
  }

  /** Forgets the refusal if it concerned this peer. */
  admitted(login: GatewayLogin, ip: string): void {
    if (this.#last?.peer === peerOf(login, ip)) this.#last = null;
  }

  /** Describes the latest refusal, or returns null if there was none within REFUSAL_MILLIS. Other regions may
   *  read the text, so only the log names the certificate and the configured hosts. */
  reasonAt(now: Millis): string | null {
    if (this.#last === null || now - this.#last.at >= REFUSAL_MILLIS) return null;
    return `refusing the server at ${this.#last.ip}, whose certificate matches no configured URL, so its messages do not arrive`;
  }
}

/** Identifies a server across restarts, which change its ID. */
function peerOf({ certificate }: GatewayLogin, ip: string): string {
  return `${ip} ${certificate?.subject ?? ""}`;
}
