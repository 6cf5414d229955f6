// A leaf node connection that this server has dialed. It applies the hub's permissions and the import rule,
// and handles the hub's errors. Source: leafnode.md §5.2, §8.

import { isDeepStrictEqual } from "node:util";
import { type Permission, SubjectFilter } from "../../access/permissions/permission.ts";
import { closedEarly, reasonOfError } from "../../connection/session/close.ts";
import type { Connection } from "../../connection/session/session.ts";
import type { CertificateNames } from "../../connection/session/transport.ts";
import type { Millis } from "../../lib/clock.ts";
import { SERVER_LINE_BYTES } from "../../lib/limits.ts";
import type { LeafInfo } from "../../protocol/leaf-documents.ts";
import { jetStreamNameOf } from "../../protocol/subject/jetstream-name.ts";
import { isServersOwn } from "../../protocol/subject/reserved.ts";
import { COLUMNS } from "../inter-server/receivers.ts";
import type { Fence } from "./fence.ts";
import { HubSession, type LeafDialRequest } from "./hub-session.ts";
import type { ImportRule } from "./import-rule.ts";
import { RefusedInterest } from "./refused-interest.ts";
import type { LeafSetup } from "./session.ts";
import { SolicitedHandshake, type SolicitedLeafHost } from "./solicited-handshake.ts";

const EVERYTHING: Permission = { allow: null, deny: [] };

export class LeafSolicited extends HubSession {
  declare readonly host: SolicitedLeafHost;
  /** The fence whose login attempt this connection is, or null for a normal connection. */
  readonly fence: Fence | null;
  override readonly refusedInterest: RefusedInterest = new RefusedInterest(this);
  protected readonly handshake: SolicitedHandshake;
  override readonly imports = SubjectFilter.ALL.alsoDenying({ deny: this.options.denyImports });

  constructor(
    connection: Connection,
    setup: LeafSetup<SolicitedLeafHost>,
    readonly request: LeafDialRequest,
  ) {
    super(connection, setup, request);
    const { options, limits } = this;
    this.fence = request.fence ?? null;
    this.handshake = new SolicitedHandshake(this);
    this.useServerLimits(Math.max(SERVER_LINE_BYTES, limits.maxControlLine));
    this.bind(setup.core.accounts.idOf(options.account));
  }

  /** After the handshake, the session may still wait for the hub's snapshot of interest. */
  protected override get handshakeDeadline(): Millis {
    return this.handshake.isDone ? super.handshakeDeadline : this.handshake.deadline;
  }

  protected onHandshakeDue(now: Millis): void {
    if (!this.handshake.isDone) this.handshake.on("Late", now);
    else if (this.isStandby) {
      this.prefixed.expire(now);
      this.checkHeartbeat(now);
    } else {
      this.timeLogin(now);
      this.fail("Stale Connection", "no PONG from the hub after its subscriptions");
    }
  }

  protected override onTls(_certificate: CertificateNames | null, now: Millis): void {
    this.handshake.on("TransportReady", now);
  }

  protected onError(text: string): void {
    const isRepeated = text === this.lastError;
    this.lastError = text;
    if (/maximum subscriptions exceeded/i.test(text)) {
      this.refusedInterest.refused();
      // The hub sends this error for every refused line and every retry, so do not log repeats. Monitoring
      // lists it as a problem for as long as it lasts.
      if (isRepeated) return;
    }
    const reason = reasonOfError(text);
    const fields = reason === null ? this.fields : { ...this.fields, reason };
    this.log.error(`${this.name} - Leafnode Error ${text}`, fields);
    if (reason === null) return;
    if (reason === "Maximum Message Payload Exceeded") this.host.payloadRefused(this);
    this.close(reason);
  }

  protected override pong(now: Millis): void {
    super.pong(now);
    this.refusedInterest.answered(now);
  }

  override flushed(now: Millis): void {
    super.flushed(now);
    this.refusedInterest.flushed();
  }

  override get deadline(): Millis {
    return Math.min(super.deadline, this.refusedInterest.deadline);
  }

  override tick(now: Millis): void {
    this.refusedInterest.tick(now);
    super.tick(now);
  }

  override joined(now: Millis): void {
    this.host.remotes.logins?.succeeded(this.request, now);
    super.joined(now);
  }

  protected override onClosing(): void {
    super.onClosing();
    this.refusedInterest.clear();
    this.fence?.attemptEnded(this.handshake.isDone, closedEarly(this.closing!, this.lastError));
  }

  /** Combines our own denied subjects with the hub's permissions. Source: leafnode.md §8. */
  permit(info: LeafInfo): void {
    const { denyImports, denyExports } = this.options;
    const hasPermissions = info.import !== null || info.export !== null;
    // A later INFO without permissions only updates the URLs.
    if (this.handshake.isDone && !hasPermissions) return;
    const permitted = {
      in: new SubjectFilter(info.import ?? EVERYTHING).alsoDenying({ deny: denyImports }),
      out: new SubjectFilter(info.export ?? EVERYTHING).alsoDenying({ deny: denyExports }),
    };
    const importsBefore = this.rights.permitted.in.toPermission();
    const hasSameImports = isDeepStrictEqual(permitted.in.toPermission(), importsBefore);
    // The first permissions can only deny subjects. After a later change during a snapshot, we could
    // not tell which interest lines the hub has.
    const mayAllowMore = this.rights.hasPermissions && !hasSameImports;
    if (mayAllowMore && !this.interestSender.isIdle)
      return this.fail("Configuration Changed", "its permissions changed while we were sending our interest");
    this.grant({ hasPermissions });
    const before = this.#setFilters(permitted);
    if (!this.ready || hasSameImports) return;
    if (mayAllowMore) this.interestSender.again((...subject) => this.maySendInterest(...subject, before));
    else this.interestSender.removeDenied();
  }

  follow(rule: ImportRule): void {
    const { interestSender, rule: old } = this;
    const allowsMore = old.streams.some((subject) => !rule.streams.includes(subject));
    // Postpone a rule that allows more subjects while a snapshot is in progress. We could not tell which
    // interest lines the hub already has, and the hub would count a repeated line twice.
    if (allowsMore && !interestSender.isIdle) return;
    this.rule = rule;
    const before = this.#setFilters(this.rights.permitted);
    if (!this.ready) return;
    if (allowsMore) interestSender.again((...subject) => this.maySendInterest(...subject, before));
    else if (rule.streams.join() !== old.streams.join()) interestSender.removeDenied();
    if (rule.services.join() !== old.services.join()) this.reviewInterest();
  }

  /** Recomputes `in` and `out` from the permissions and the import rule. Returns the previous `in`. */
  #setFilters(permitted: HubSession["rights"]["permitted"]): SubjectFilter {
    const before = this.rights.in;
    const out = permitted.out.alsoDenying({ deny: this.rule.services });
    this.grant({ permitted, in: permitted.in.alsoDenying({ deny: this.rule.streams }), out });
    if (this.ready) this.core.stale(this.account);
    return before;
  }

  override maySend(buf: Uint8Array, from: number, to: number): boolean {
    const name = this.rule.consumerList.has(buf, from, to) ? jetStreamNameOf(buf, from, to) : null;
    if (name === null) return super.maySend(buf, from, to);
    const pattern = Buffer.from(name.pattern, "latin1");
    const isOwn = this.core.store.count(this.account, pattern, 0, pattern.length, 0, COLUMNS.hub) > 0;
    return isOwn && super.maySend(buf, from, to);
  }

  /** Drops the hub's copy of an imported message. Nothing is lost, because the original crosses in the
   *  exporting account. A message for a queue group is accepted, though: for a group, the hub sends either
   *  the copy or the original, never both. */
  protected override mayReceive(buf: Uint8Array, from: number, to: number): boolean {
    if (!this.rule.streamList.has(buf, from, to) || isServersOwn(buf, from, to, false))
      return super.mayReceive(buf, from, to);
    const { queuesFrom, queuesTo } = this.core.frame;
    return queuesTo > queuesFrom && this.rights.permitted.in.allows(buf, from, to);
  }
}
