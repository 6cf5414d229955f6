// The handshake of a leaf node that connected to us: our INFO, optional compression, its CONNECT, our second
// INFO. TLS is done before the first line is read. Source: leafnode.md §2, §9.2.

import type { Login, LoginResult } from "../../access/accounts/login.ts";
import {
  type ActionOf,
  BEFORE_LOGIN,
  Handshake,
  type HandshakeTable,
  LEFT_TO_SESSION,
} from "../../connection/session/handshake.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { readConnect } from "../../protocol/connect.ts";
import { type LeafConnect, leafConnect, leafInfo } from "../../protocol/leaf-documents.ts";
import { leafInfoLine } from "../../protocol/leaf-writer.ts";
import { carriedBy } from "../../wan/compression/line-owners.ts";
import { leafLimits } from "../../wan/frame.ts";
import type { LeafAccepted } from "./accepted.ts";
import { closeForEarlyFault, connectRefusal, ownerOf } from "./admission.ts";
import type { LeafHost } from "./session.ts";

type AcceptedStep =
  "AwaitingConnect" | "AwaitingCompressedConnect" | "CheckingLogin" | "AwaitingResumable" | "Done";

/** ResumableBegins is not raised if the connection resumes an earlier session's link. */
type AcceptedResult = "Compressed" | "Admitted" | "AdmittedAsResumable" | "ResumableBegins";

const STEPS: HandshakeTable<AcceptedStep, AcceptedResult, ActionOf<AcceptedHandshake>> = {
  AwaitingConnect: {
    ...BEFORE_LOGIN,
    INFO: ["AwaitingConnect", "negotiate"],
    Compressed: ["AwaitingCompressedConnect", "greet"],
    CONNECT: ["CheckingLogin", "checkLogin"],
  },
  AwaitingCompressedConnect: { ...BEFORE_LOGIN, CONNECT: ["CheckingLogin", "checkLogin"] },
  CheckingLogin: {
    ...BEFORE_LOGIN,
    CONNECT: null,
    Admitted: ["Done", "begin"],
    AdmittedAsResumable: ["AwaitingResumable", "requestResumable"],
  },
  AwaitingResumable: { ...BEFORE_LOGIN, CONNECT: null, ResumableBegins: ["Done", "begin"] },
  Done: { ...LEFT_TO_SESSION, INFO: ["Done", "none"], CONNECT: ["Done", "none"] },
};

export interface AcceptedLeafHost extends LeafHost {
  /** Whether a leaf node that connects now may use a resumable link. */
  readonly offersResumable: boolean;
  /** Returns true if the login must wait because of a recent failover. The session is then resumed later. */
  delaysLogin(session: LeafAccepted): boolean;
  leafLogin(asked: LeafConnect, from: LeafAccepted): LoginResult;
  /** Closes any older connection from the same leaf node. */
  replaceDuplicate(session: LeafAccepted): void;
}

export class AcceptedHandshake extends Handshake<LeafAccepted, AcceptedStep, AcceptedResult> {
  /** The accepted login, which is held here until the session begins. */
  #admitted: readonly [LeafConnect, Login] | null = null;

  /** Sends our INFO. */
  constructor(session: LeafAccepted) {
    super(session, STEPS, "AwaitingConnect", session.startedAt + session.options.authTimeoutMillis);
    this.greet();
  }

  greet(): void {
    this.session.egress.text(leafInfoLine(this.session.ownInfo()));
  }

  /** An INFO before CONNECT asks for compression. */
  negotiate(now: Millis): void {
    const { session } = this;
    const { mode } = session.options.compression;
    if (mode === "off" || mode === "not supported" || session.webSocket) return this.refuseLine();
    const fields = session.readDocument();
    if (fields === null) return;
    const { compression, maxPayload } = leafInfo(fields);
    // Only this INFO carries the leaf node's max_payload, and a leaf node without compression never sends it.
    session.payload.announce(maxPayload);
    const agreed = session.agreeOn(mode, compression ?? "");
    if (agreed === null || agreed === "off") return;
    session.compress(session.options.compression, agreed, now);
    this.on("Compressed", now);
  }

  checkLogin(now: Millis): void {
    const { session } = this;
    const fields = session.readDocument(readConnect);
    if (fields === null) return;
    const asked = leafConnect(fields);
    if (!session.host.delaysLogin(session)) return this.#authorize(asked, now);
    // This server causes the delay, so it does not count towards the leaf node's login timeout.
    this.deadline = NEVER;
    session.postpone((later) => {
      this.deadline = later + session.options.authTimeoutMillis;
      this.#authorize(asked, later);
    });
  }

  #authorize(asked: LeafConnect, now: Millis): void {
    const { session } = this;
    const login = asked.account === "" ? session.host.leafLogin(asked, session) : null;
    if (login === "waits") {
      return session.postpone((later) => this.#authorize(asked, later));
    }
    if (login === null) {
      const user = asked.user === "" ? "" : ` - User "${asked.user}"`;
      return session.refuse(
        "Authentication Failure",
        `authentication error${user}`,
        "Authorization Violation",
      );
    }
    const refusal = connectRefusal(asked, session.own.cluster, session.options.minVersion);
    // Send the second INFO before refusing an old version. Without that INFO, a recent nats-server would not
    // recognize the port as a leaf node port, and would reconnect too early. Source: nats-server 2.15
    // server/leafnode.go, processLeafNodeConnect.
    if (refusal?.[0] === "Minimum Version Required" && asked.resumableVersion === 0) session.welcome(login);
    if (refusal !== null) return session.refuse(...refusal);
    session.loggedIn(login);
    this.#admitted = [asked, login];
    this.on(asked.resumableVersion > 0 && session.offersResumable ? "AdmittedAsResumable" : "Admitted", now);
  }

  requestResumable(): void {
    const { session } = this;
    const [asked, login] = this.#admitted!;
    session.requestResumable({
      side: "acceptor",
      owner: ownerOf(asked, login, session.certificate),
      login: `${login.account} ${login.user}`,
      options: () => session.host.resumableOptions,
      carries: carriedBy(session.core, login.account),
      reserve: () => leafLimits(session.own.maxPayload),
    });
  }

  begin(now: Millis): void {
    this.session.begin(...this.#admitted!, now);
    this.#admitted = null;
  }

  override refuseFault(): void {
    closeForEarlyFault(this.session, this.session.reader.fault);
  }
}
