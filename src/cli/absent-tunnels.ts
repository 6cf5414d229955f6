// Explains why a tunnel on this host does not respond on its admin socket.

import { accessSync, closeSync, constants, existsSync, openSync, readdirSync, readSync } from "node:fs";
import { bypassNoteOf, isListening, TUNNELS_FOLDER, tunnelSocket } from "../connection/net/unix-socket.ts";
import { printableLines } from "../lib/printable.ts";
import { causeOf } from "../lib/system-error.ts";

/** A longer note is truncated. */
const NOTE_BYTES_MAX = 4_096;

interface AbsentTunnel {
  /** "bypass" means that `tunnel run` is running the nats-server without its tunnel. Under systemd the kind
   *  is always "tunnel not running", and only the reason says whether the nats-server runs. */
  readonly kind: "bypass" | "tunnel not running";
  readonly socket: string;
  /** Printable sentences, on several lines. */
  readonly reason: string;
}

export class AbsentTunnelError extends Error {
  /** `running` lists the sockets of the other tunnels, which do respond. */
  constructor(
    readonly problems: readonly AbsentTunnel[],
    running: readonly string[],
  ) {
    const hasSeveral = problems.length + running.length > 1;
    const reasons = problems.map(({ socket, reason }) => (hasSeveral ? `${socket}:\n${reason}` : reason));
    const others = running.map((socket) => `Another tunnel is running; to query it, use --admin ${socket}`);
    super([...reasons, ...others].join("\n\n"));
  }
}

/** Returns the admin sockets of the tunnels that systemd runs on this host, or has tried to start. */
export function tunnelSockets(folder = TUNNELS_FOLDER): string[] {
  const names = [folder, startsFolderOf(folder)].flatMap((each) => (isDenied(each) ? [] : namesIn(each)));
  return [...new Set(names)].sort().map((name) => tunnelSocket(name, folder));
}

/** Throws AbsentTunnelError if one of these sockets belongs to a tunnel that is in bypass or not running. */
export async function requireNoAbsentTunnel(
  sockets: readonly string[],
  folder = TUNNELS_FOLDER,
): Promise<void> {
  const problems: AbsentTunnel[] = [];
  const running: string[] = [];
  for (const socket of sockets) {
    const absence = absenceAt(socket, folder);
    if (absence === null) continue;
    if (await isListening(socket)) running.push(socket);
    else problems.push({ ...absence, socket });
  }
  if (problems.length > 0) throw new AbsentTunnelError(problems, running);
}

/** Returns the explanation that applies if nothing listens on the socket; null if there is none. */
function absenceAt(socket: string, folder: string): Omit<AbsentTunnel, "socket"> | null {
  const ownNote = bypassNoteOf(socket);
  if (existsSync(ownNote)) return { kind: "bypass", reason: readNote(ownNote) };
  const name = socket.split("/").at(-2) ?? "";
  if (socket !== tunnelSocket(name, folder)) return null;
  const kind = "tunnel not running";
  const note = `${startsFolderOf(folder)}/${name}/bypass`;
  if (existsSync(note)) return { kind, reason: readNote(note) };
  // A user who may not open the socket cannot tell whether the tunnel runs.
  if (isDenied(socket, constants.W_OK)) return null;
  if (isDenied(note)) return { kind, reason: readNote(note) };
  if (!existsSync(`${folder}/${name}`)) return null;
  return { kind, reason: `The tunnel of ${name} is not running; see journalctl -u isthmus-tunnel@${name}` };
}

/** Returns the folder in which each tunnel's start unit leaves a note if it could not start the tunnel. */
function startsFolderOf(folder: string): string {
  return `${folder}-start`;
}

function namesIn(folder: string): string[] {
  return existsSync(folder) ? readdirSync(folder) : [];
}

function isDenied(path: string, mode = constants.R_OK): boolean {
  try {
    accessSync(path, mode);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EACCES";
  }
}

/** Reads a note without following symbolic links or blocking on a pipe, because root may be reading a file
 *  that the tunnel's user controls. */
function readNote(path: string): string {
  let handle: number | undefined;
  try {
    handle = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    const bytes = Buffer.alloc(NOTE_BYTES_MAX);
    const text = bytes.toString("utf8", 0, readSync(handle, bytes)).trim();
    return printableLines(text) || `No tunnel responds, and ${path} does not say why.`;
  } catch (error) {
    const remedy = isDenied(path) ? " Run this command as root." : "";
    return `No tunnel responds, and ${path} cannot be read: ${causeOf(error as Error)}.${remedy}`;
  } finally {
    if (handle !== undefined) closeSync(handle);
  }
}
