// Error messages for failures to listen, dial or read a file, with both the place and the cause. The
// runtime's own messages lack one or the other.

import { isAbsolute, resolve } from "node:path";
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

/** Returns an error such as "cannot listen on 127.0.0.1:4222: address already in use". It keeps the original
 *  `code`, for callers that handle specific errors. `place` is an address or the path of a socket. */
export function listenError(place: string, error: unknown): Error & { readonly code: unknown } {
  const { code } = error as { code?: unknown };
  return Object.assign(new Error(`cannot listen on ${place}: ${causeOf(error as SystemError)}`), { code });
}

/** Returns a text in nats-server's format, such as "dial 127.0.0.1:7222: i/o timeout". `cause` is an error or
 *  its description. */
export function dialFault(place: string, cause: SystemError | string): string {
  if (typeof cause === "string") return `dial ${place}: ${cause}`;
  return `dial ${place}: ${causeOf(cause)}`;
}

/** Returns the system's description of the error code, or the error's own message if there is none. */
export function causeOf({ name, code, message }: SystemError): string {
  if (name === "TimeoutError") return "timeout";
  if (code === "ENOTFOUND" || code === "DNS_ENOTFOUND") return "no such host";
  if (code === "Malformed_HTTP_Response") return "the answer is not HTTP";
  return [...getSystemErrorMap().values()].find(([name]) => name === code)?.[1] ?? message;
}

/** Appends the absolute path to an error message about a file whose name is relative, because the reader may
 *  not know the working directory. An absolute name leaves the message unchanged. */
export function withResolvedPath(message: string, file: string): string {
  return isAbsolute(file) ? message : `${message} (resolved to ${resolve(file)})`;
}
