// Describes the user and process behind an admin request for the log, as far as the operating system reveals
// them.

import { readFileSync } from "node:fs";
import type { UnixPeer } from "../connection/linux/unix-peers.ts";

/** The login uid of a process that belongs to no login. */
const NO_LOGIN = 4_294_967_295;

/** `peers`: the processes that are connected; one of them sent the request. */
export function askerOf(peers: readonly UnixPeer[]): string {
  if (peers.length === 0) return "an unknown process";
  return [...new Set(peers.map(described))].join(" or ");
}

function described({ pid, uid }: UnixPeer): string {
  const login = Number(textOf(`/proc/${pid}/loginuid`) || NO_LOGIN);
  // Also name the login user if the person has switched users, for example with sudo.
  const before = login === NO_LOGIN || login === uid ? "" : `, logged in as ${userOf(login)}`;
  return `${userOf(uid)}${before} (process ${pid})`;
}

function userOf(uid: number): string {
  const line = textOf("/etc/passwd")
    .split("\n")
    .find((entry) => entry.split(":")[2] === String(uid));
  return line === undefined ? `user ${uid}` : `user ${uid} "${line.split(":")[0]}"`;
}

/** "" if the file cannot be read. */
function textOf(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
