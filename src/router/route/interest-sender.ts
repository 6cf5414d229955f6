// Sends our interest to another server of the cluster: RS+ and RS- for our clients, and LS+ and LS- for each
// cluster of leaf nodes. Source: route.md §3.

import type { SessionCore } from "../../connection/session/core.ts";
import { bytesOf } from "../../lib/bytes.ts";
import type { InterestLine } from "../../protocol/interest-writer.ts";
import { PacedInterestSender } from "../inter-server/paced-interest-sender.ts";
import { RECEIVERS } from "../inter-server/receivers.ts";
import type { RouteSession } from "./session.ts";

interface RouteSnapshot {
  readonly account: number;
}

export class RouteInterestSender extends PacedInterestSender<RouteSnapshot> {
  protected readonly hasWeights = true;

  constructor(
    core: SessionCore,
    private readonly session: RouteSession,
  ) {
    super(core, session.egress, RECEIVERS.route.interest);
  }

  /** Sends all interest of the given accounts, skipping accounts that this connection does not carry. */
  snapshot(accounts: Iterable<number>): void {
    for (const account of accounts) if (this.session.share.has(account)) this.enqueue({ account });
    this.pump();
  }

  protected writeGroup({ account }: RouteSnapshot, node: number, queue: number): void {
    const advertise = (origin: string | null, weight: number): void =>
      this.writeChange(account, this.subject, 0, this.subjectLength, queue, origin, weight);
    this.core.interest.advertiseToRoute(this.session, node, queue, advertise);
  }

  /** Writes one line for subject[from, to). A weight of 0 withdraws the interest. `origin` is the leaf
   *  nodes' cluster, or null for clients. Nothing is written if another connection carries the account, or if
   *  the permissions deny the subject. */
  protected writeChange(
    account: number,
    subject: Uint8Array,
    from: number,
    to: number,
    queue: number,
    origin: string | null,
    weight: number,
  ): void {
    const { share, peer, in: allowed } = this.session;
    if (!share.has(account) || !allowed.allowsInterest(subject, from, to)) return;
    if (queue === 0 && this.isRepeated(`${account} ${origin ?? ""}`, subject, from, to, weight)) return;
    const line: InterestLine = {
      verb: origin === null ? "RS" : "LS",
      origin: origin !== null && (weight > 0 || peer.origins.removes) ? bytesOf(origin) : null,
      account: share.nameOf(account),
      queue: this.queueName(queue),
      weight,
    };
    this.line(line, subject, from, to);
  }
}
