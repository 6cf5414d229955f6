// The admin socket. This file manages the socket's file, connects its operations to the server, and logs who
// has requested them.

import { accessSync, constants, existsSync, lstatSync, readFileSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import { type UnixPeer, UnixPeers } from "../connection/linux/unix-peers.ts";
import { isListening, SERVICE_SOCKET, usualSockets } from "../connection/net/unix-socket.ts";
import type { Log } from "../lib/log.ts";
import { requestUrl } from "../lib/request-url.ts";
import type { AdminActions } from "../monitoring/admin-routes.ts";
import { AdminServer, json } from "../monitoring/admin-server.ts";
import type { TimeBudget } from "../monitoring/query/time-budget.ts";
import type { MonitorServer } from "../monitoring/server.ts";
import type { IsthmusServer } from "./appliance.ts";
import { stateOf } from "./state.ts";
import { Taps } from "./taps.ts";

/** The umask while the socket is created, so that only our user can open it. */
const SOCKET_UMASK = 0o177;

/** Delay before a requested stop, so that the response is sent first. */
const STOP_DELAY_MILLIS = 20;

/** Prefix of admin operations; other paths are monitoring endpoints. */
const ADMIN_PREFIX = "/-/";

/** The login uid of a process that belongs to no login. */
const NO_LOGIN = 4_294_967_295;

export function adminServer(appliance: IsthmusServer, monitor: MonitorServer): AdminServer {
  const others = (request: Request, share: TimeBudget): Response | Promise<Response> => {
    const { pathname } = requestUrl(request);
    if (pathname.startsWith(ADMIN_PREFIX)) return json(404, { error: `${pathname} not found` });
    return monitor.answer(request, "", share);
  };
  return new AdminServer(adminActions(appliance), others);
}

/** The only GET request that is logged, because a tap reveals messages. */
const LOGGED_GET = "/-/tap";

/** The Unix socket on which an admin server listens. Each command is logged with its sender. */
export class AdminSocket {
  readonly #peers = UnixPeers.open();
  readonly #path: string;

  constructor(
    socket: string,
    private readonly server: AdminServer,
  ) {
    this.#path = socketPathOf(socket);
  }

  /** Listens on the admin socket, whose file must not exist yet. Throws an Error that says why it cannot. */
  start(log: Log): void {
    const socket = this.#path;
    const umask = process.umask(SOCKET_UMASK);
    try {
      this.server.start(socket, (request) => this.#logCommand(request, log));
    } catch (error) {
      const { message, code } = error as NodeJS.ErrnoException;
      const remedy = code === "ENOENT" ? "; create its directory, or set admin: auto" : "";
      throw new Error(`Error opening the admin socket: ${message}${remedy}`);
    } finally {
      process.umask(umask);
    }
    log.info(`Listening for admin requests on ${socket}`);
  }

  /**
   * Logs an admin request and its sender. The body is left out, because it may be a configuration with
   * passwords.
   */
  #logCommand(request: Request, log: Log): void {
    const { pathname, search } = requestUrl(request);
    if (!pathname.startsWith(ADMIN_PREFIX) || (request.method === "GET" && pathname !== LOGGED_GET)) return;
    const sender = describeSender(this.#peers?.at(this.#path) ?? []);
    log.info(`Admin request ${request.method} ${pathname}${search} from ${sender}`);
  }

  async stop(): Promise<void> {
    await this.server.stop();
    rmSync(this.#path, { force: true });
  }
}

/**
 * Returns the socket's path. For `auto`, it is the first default path whose folder this user may write to;
 * throws if there is none.
 */
export function socketPathOf(socket: string): string {
  if (socket !== "auto") return socket;
  const found = autoSocketPath();
  if (found !== undefined) return found;
  const folders = `neither ${dirname(SERVICE_SOCKET)} nor the home directory is writable`;
  throw new Error(`admin: auto cannot create a socket, because ${folders}; set admin to a path instead`);
}

/** The path of `admin: auto`; undefined if this user may write to none of the default folders. */
export function autoSocketPath(): string | undefined {
  return usualSockets().find((path) => isWritable(dirname(path)));
}

function isWritable(folder: string): boolean {
  try {
    accessSync(folder, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/** Removes a socket file on which no process listens. Throws if a process listens, and for any other kind of
 *  file. */
export async function removeStaleSocket(socket: string): Promise<void> {
  if (!existsSync(socket)) return;
  if (!lstatSync(socket).isSocket()) throw new Error(`${socket} exists and is not a socket`);
  if (await isListening(socket)) throw new Error(`another process is listening on ${socket}`);
  rmSync(socket, { force: true });
}

function adminActions(appliance: IsthmusServer): AdminActions {
  const { log, control } = appliance;
  const taps = new Taps();
  return {
    reload: () => control.reload(),
    plan: (text) => control.plan(text),
    reopen: () => control.reopenLog(),
    drain: (isForced) => appliance.drain(isForced),
    stop: () => void setTimeout(() => void appliance.stop(), STOP_DELAY_MILLIS),
    logLevel: () => log.level,
    setLogLevel(level) {
      log.info(`Log level changed from ${log.level} to ${level}`);
      log.setLevel(level);
    },
    config: () => appliance.effective(),
    log: () => appliance.recentLog(),
    state: () => stateOf(appliance),
    tap: (options) => taps.open(appliance.core, options),
    kick: (id) => appliance.kick(id),
    yieldRole: (isForced) => appliance.yieldRole("yield", { isForced }),
    activeServer: () => appliance.core?.pair?.status.active ?? "",
    dismissServer(server) {
      const { core } = appliance;
      if (core === null || core.isTunnel) return null;
      const region = core.knownServers.dismiss(server);
      const absent = core.knownServers.cluster.states(core.now()).filter(({ state }) => state !== "up");
      return region === null ? null : { region, server, unreached: absent.map(({ name }) => name) };
    },
    superCluster: () => control.superCluster,
  };
}

/** Describes the user and process behind a request, as far as the operating system reveals them. `peers`
 *  lists all connected processes, one of which sent the request. */
function describeSender(peers: readonly UnixPeer[]): string {
  if (peers.length === 0) return "an unknown process";
  return [...new Set(peers.map(describePeer))].join(" or ");
}

function describePeer({ pid, uid }: UnixPeer): string {
  const login = Number(readOrEmpty(`/proc/${pid}/loginuid`) || NO_LOGIN);
  // Also name the login user if the person has switched users, for example with sudo.
  const before = login === NO_LOGIN || login === uid ? "" : `, logged in as ${userOf(login)}`;
  return `${userOf(uid)}${before} (process ${pid})`;
}

function userOf(uid: number): string {
  const line = readOrEmpty("/etc/passwd")
    .split("\n")
    .find((entry) => entry.split(":")[2] === String(uid));
  return line === undefined ? `user ${uid}` : `user ${uid} "${line.split(":")[0]}"`;
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
