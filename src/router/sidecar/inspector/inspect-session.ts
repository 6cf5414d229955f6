// The connection of a remote with `inspect: true`: a leaf node in the cluster's system account that requests
// the details of accounts. It never becomes ready, so it belongs to no local account and forwards nothing.

import { aliveAt } from "../../../connection/session/keepalive.ts";
import { bytesOf, textOf } from "../../../lib/bytes.ts";
import type { Millis } from "../../../lib/clock.ts";
import { jsonOf } from "../../../lib/json.ts";
import { base62 } from "../../../lib/random.ts";
import { ClusterGateways, GATEWAYS_REQUEST } from "../../leaf/cluster-gateways.ts";
import { LeafSolicited } from "../../leaf/solicited.ts";
import { type AccountDetails, RESPONSE_BYTES_MAX, readAccountDetails } from "./account-details.ts";

/** The prefix of our reply subjects. It is not `_INBOX`, because a user that may subscribe there would also
 *  see the responses to administrators' requests. */
const INBOX = "_ISTHMUS";
const INBOX_CHARACTERS = 22;
/** If the hub sends nothing for this long, the connection is closed and another server of the cluster is
 *  tried. */
const SILENT_MILLIS: Millis = 5_000;

/** A request for the details of one account. */
export interface Inspection {
  /** The id of the nats-server to ask. Other servers of the cluster may not have loaded the account. */
  readonly server: string;
  /** The cluster's name for the account. */
  readonly account: string;
  /** Called at most once, with the details or an error text, and with the size of the response in bytes. */
  done(result: AccountDetails | string, bytes?: number): void;
}

/** The last token of the reply subject of a request for gateways. It cannot collide with the keys of other
 *  requests, which are numbers. */
const GATEWAYS_KEY = "gateways";

export class InspectSession extends LeafSolicited {
  readonly #inbox = `${INBOX}.${base62(this.core.random, INBOX_CHARACTERS)}.`;
  /** The pending requests, by the caller's key, which is also the last token of their reply subject. */
  readonly #pending = new Map<string, Inspection>();
  #checkedAt: Millis = 0;
  /** The original size of the message that is being read, if it was truncated; else 0. */
  #truncatedBytes = 0;
  readonly clusterGateways = new ClusterGateways();

  override joined(now: Millis): void {
    this.host.remotes.ready(this, now);
    this.snapshotAt = now;
    this.reader.messageFault = null;
    // An account's users can make a response arbitrarily large, but everything that we need is at its start.
    // The extra byte shows that a response is over the limit.
    this.reader.payloadMax = RESPONSE_BYTES_MAX + 1;
    this.reader.onTruncated = (size) => {
      this.#truncatedBytes = size;
    };
    this.startPings(now, this.limits.pingMillis);
    const inbox = bytesOf(`${this.#inbox}*`);
    this.interestSender.write(inbox, 0, inbox.length, 0, 1);
    this.host.inspector.connected(now);
  }

  /** Sends the request, replacing any pending request with the same key. `key` must be a valid subject
   *  token. */
  inspect(key: string, inspection: Inspection): void {
    const subject = `$SYS.REQ.SERVER.${inspection.server}.ACCOUNTZ`;
    const reply = this.#inbox + key;
    if (!/^\w+$/.test(inspection.server)) return inspection.done("the hub has an invalid server id");
    // The hub would close the connection for a request that its permissions deny.
    if (!allows(this.rights.out, subject)) return inspection.done(`the user may not publish to ${subject}`);
    if (!allows(this.rights.in, reply)) return inspection.done(`the user may not subscribe to ${INBOX}.>`);
    this.#pending.set(key, inspection);
    this.#request(subject, reply, { account: inspection.account });
  }

  /** Asks each server of the cluster for its gateways, if that is due and the user's permissions allow it. */
  askForGateways(now: Millis): void {
    const reply = this.#inbox + GATEWAYS_KEY;
    if (!this.clusterGateways.beginsRound(now) || !allows(this.rights.out, GATEWAYS_REQUEST)) return;
    if (allows(this.rights.in, reply)) this.#request(GATEWAYS_REQUEST, reply, { cluster: this.peer.cluster });
  }

  #request(subject: string, reply: string, options: object): void {
    const body = jsonOf(options);
    this.egress.text(`LMSG ${subject} ${reply} ${bytesOf(body).length}\r\n${body}\r\n`);
  }

  forget(key: string): void {
    this.#pending.delete(key);
  }

  /** Closes the connection if the hub is silent. Call it with each round of requests: the keepalive alone
   *  would take minutes to notice a frozen hub. */
  checkLiveness(now: Millis): void {
    if (!this.isChecking) {
      this.#checkedAt = now;
      this.check();
    } else if (now - Math.max(this.#checkedAt, aliveAt(this, now)) >= SILENT_MILLIS)
      this.close("Stale Connection", null, true);
  }

  protected override onMessage(): void {
    const { buf, subjectFrom, subjectTo, payloadFrom, headerBytes, size } = this.core.frame;
    const bytes = this.#truncatedBytes || size;
    this.#truncatedBytes = 0;
    const subject = textOf(buf, subjectFrom, subjectTo);
    const key = subject.startsWith(this.#inbox) ? subject.slice(this.#inbox.length) : "";
    const from = payloadFrom + Math.max(0, headerBytes);
    if (key === GATEWAYS_KEY)
      return this.clusterGateways.read(buf, from, payloadFrom + size, this.peer.cluster);
    const inspection = this.#pending.get(key);
    if (inspection === undefined) return;
    this.#pending.delete(key);
    const names = { account: inspection.account, system: this.peer.remoteAccount };
    inspection.done(readAccountDetails(buf, from, payloadFrom + size, names), bytes);
  }

  override takesInterest(): boolean {
    return true;
  }
}

function allows(filter: LeafSolicited["rights"]["in"], subject: string): boolean {
  const bytes = bytesOf(subject);
  return filter.allows(bytes, 0, bytes.length);
}
