// What the system says of an address that cannot be listened to or dialled, for people: the address and the
// cause. The messages of the runtime lack one or the other.

import { getSystemErrorMap } from "node:util";

export interface SystemError {
  readonly name?: string;
  readonly message: string;
  readonly code?: string;
}

/** `host:port`, IPv6 in brackets. */
export function authority(host: string, port: number): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}

/** "cannot listen on 127.0.0.1:4222: address already in use". `code` stays, for callers that handle some
 *  errors. `place`: an address or the path of a socket. */
export function listenError(place: string, error: unknown): Error & { readonly code: unknown } {
  const { code } = error as { code?: unknown };
  return Object.assign(new Error(`cannot listen on ${place}: ${causeOf(error as SystemError)}`), { code });
}

/** "dial 127.0.0.1:7222: i/o timeout", as nats-server has it. `cause`: an error, or its words. */
export function dialFault(place: string, cause: SystemError | string): string {
  if (typeof cause === "string") return `dial ${place}: ${cause}`;
  // Bun 1.4 reports EHOSTUNREACH and ENETUNREACH as ECONNREFUSED too.
  if (cause.code === "ECONNREFUSED") return `dial ${place}: connection refused or no route to host`;
  return `dial ${place}: ${causeOf(cause)}`;
}

/** The system's words for the error's code; the error's own message where it has none. */
export function causeOf({ name, code, message }: SystemError): string {
  if (name === "TimeoutError") return "timeout";
  if (code === "ENOTFOUND" || code === "DNS_ENOTFOUND") return "no such host";
  return [...getSystemErrorMap().values()].find(([name]) => name === code)?.[1] ?? message;
}
