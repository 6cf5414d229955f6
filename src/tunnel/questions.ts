// The sockets on which other tunnels ask this one about its state. src/estate makes the answers.
// Specification: docs/develop/protocol/estate.md.

import { isSameSecret } from "../lib/digest.ts";
import type { Fields } from "../protocol/documents.ts";
import type { AcceptedSession } from "./accepted-session.ts";
import type { Tunnel } from "./tunnel.ts";

export const QUESTION_FIELD = "isthmus_question";

/** Each tunnel of the estate needs one socket. Beyond this number, the oldest is closed. */
const SOCKETS_MAX = 512;
/** A socket is closed if it asks while more bytes than this wait on all these sockets, and some on its
 *  own. */
const UNREAD_BYTES_MAX = 16 * 1024 * 1024;
/** So is one with more unanswered questions than this. */
const OPEN_QUESTIONS_MAX = 32;

/** Answers a question of a tunnel that has logged in for `region`. It must not reject. */
export type Answerer = (question: unknown, region: string) => Promise<Uint8Array>;

export class Questions {
  /** null: no question is answered. */
  answerer: Answerer | null = null;
  /** Must send what was written to the sockets. */
  flush = (): void => {};
  /** The open sockets, each with the number of its unanswered questions. */
  readonly #sockets = new Map<AcceptedSession, number>();

  constructor(private readonly tunnel: Tunnel) {}

  /** Call it once the login of a socket with the purpose "ask" is accepted. */
  opened(session: AcceptedSession): void {
    if (!this.#isProven(session)) {
      const why = "a question needs the login that this cluster has last accepted, or gateway.authorization";
      return session.refuse("Authentication Failure", why, "Authorization Violation");
    }
    this.#sockets.set(session, 0);
    if (this.#sockets.size > SOCKETS_MAX) this.#sockets.keys().next().value!.close("Client Closed");
  }

  /** A tunnel on a host of its own may leave the check of logins to its nats-servers, which see no
   *  question. */
  #isProven({ login }: AcceptedSession): boolean {
    const { options, home, cluster } = this.tunnel;
    const isChecked =
      options.hop !== null || options.user !== null || options.logins.has(login!.asked.gateway);
    if (isChecked || home.server?.asksForLogin === false) return true;
    return cluster.provenLogin !== null && isSameSecret(cluster.provenLogin.pass, login!.asked.pass);
  }

  closed(session: AcceptedSession): void {
    this.#sockets.delete(session);
  }

  /** The tunnels must log in again, because a reload may have withdrawn their logins. */
  closeAll(): void {
    for (const session of this.#sockets.keys()) session.close("Configuration Changed");
  }

  /** Handles an INFO on such a socket. */
  heard(session: AcceptedSession, info: Fields): void {
    const open = this.#sockets.get(session)!;
    const unread = this.#sockets.keys().reduce((sum, { egress }) => sum + egress.pendingBytes, 0);
    if (open >= OPEN_QUESTIONS_MAX || (unread > UNREAD_BYTES_MAX && session.egress.pendingBytes > 0))
      return session.close("Slow Consumer (Pending Bytes)", null, true);
    const question = info.get(QUESTION_FIELD);
    const { id } = Object(question);
    if (!Number.isSafeInteger(id) || this.answerer === null) return session.closeForFault("verb-unknown");
    this.#sockets.set(session, open + 1);
    void this.answerer(question, session.login!.asked.gateway).then((answer) => {
      if (session.closing !== null) return;
      this.#sockets.set(session, this.#sockets.get(session)! - 1);
      session.egress.text(`RMSG $SYS ${id} ${answer.length}\r\n`);
      session.egress.bytes(answer);
      session.egress.text("\r\n");
      this.flush();
    });
  }
}
