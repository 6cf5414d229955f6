// What listeners, dialers and their sockets need from the driver, which documents each member.

import type { Clock } from "../../lib/clock.ts";
import type { OutputBudget } from "../../wan/queueing/output-budget.ts";
import type { Link } from "../link/link.ts";
import type { Sockets } from "../link/sockets.ts";
import type { CloseReason } from "../session/close.ts";
import type { Session } from "../session/session.ts";
import type { ListenerKind, TlsPolicy } from "../tls/settings.ts";
import type { Descriptors } from "./descriptors.ts";
import type { ConnectionRates } from "./rate-limit.ts";
import type { RouterCore, ServerCore } from "./server-core.ts";
import type { Ticker } from "./ticker.ts";

export interface SocketHost {
  readonly clock: Clock;
  readonly sockets: Sockets;
  readonly core: ServerCore;
  readonly router: RouterCore;
  readonly ticker: Ticker;
  readonly outputBudget: OutputBudget;
  readonly connectionRates: ConnectionRates;
  readonly descriptors: Descriptors;
  readonly listeners: { tlsOf(kind: ListenerKind): TlsPolicy };
  readonly resumableLinks: { begin(link: Link): void };
  readonly routeTls: TlsPolicy;
  gatewayTls(remote: string): TlsPolicy;
  hubTls(index: number): TlsPolicy;
  bind(link: Link, session: Session): void;
  unbind(session: Session): void;
  received(link: Link): void;
  linkClosed(link: Link, reason: CloseReason): void;
  wake(): void;
  planTurn(): void;
  turn(): boolean;
  flushLarge(leastBytes?: number): void;
}
