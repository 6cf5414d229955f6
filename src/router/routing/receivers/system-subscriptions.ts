// The interface to this server's internal subscriptions, which are mainly in the system account. An interest
// row's tag identifies the handler for its messages.

import type { ServiceImport } from "../imports/imports.ts";
import type { Sender } from "./sender.ts";

/** A message to an internal subscription. The handler may keep its bytes. */
export interface InternalMessage {
  readonly subject: string;
  /** The reply subject with its routing prefix. It is empty if there is none. */
  readonly reply: Uint8Array;
  /** The unchanged header block. It is empty if there is none. */
  readonly headers: Uint8Array;
  readonly payload: Uint8Array;
  /** Whether another account has sent it through a service import, at this or another server. */
  readonly isImported: boolean;
  /** The connection that the message came from, or null for a response from another region. */
  readonly from: Sender | null;
}

export type Handler = (message: InternalMessage) => void;

/** The system account's services, as the forwarder uses them. */
export interface SystemSubscriptions {
  handler(tag: number): Handler | undefined;
  /** Returns the handlers of subjects that only clients of this server may use. Their interest is not sent to
   *  other servers. */
  localOnly(account: number, buf: Uint8Array, from: number, to: number): readonly Handler[];
  /** Returns the system account's service that an account may use without importing it. */
  service(account: number, buf: Uint8Array, from: number, to: number): ServiceImport | undefined;
}
