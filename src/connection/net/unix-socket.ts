// Where the admin socket usually is, and whether a process listens on a Unix socket.

/** The socket of a service or container, whose unit or image provides the folder. */
export const SERVICE_SOCKET = "/run/isthmus/admin.sock";

/** The paths that `admin: auto` tries, the preferred one first. None is in /tmp, where another user could
 *  create the socket before us. */
export function usualSockets(): string[] {
  const home = process.env["HOME"];
  return home ? [SERVICE_SOCKET, `${home}/.isthmus.sock`] : [SERVICE_SOCKET];
}

/** Has a folder for each instance of isthmus-tunnel@.service. */
export const TUNNELS_FOLDER = "/run/isthmus-tunnel";

/** The socket of the tunnel of the nats-server whose systemd unit has this name. */
export function tunnelSocket(name: string, folder = TUNNELS_FOLDER): string {
  return `${folder}/${name}/admin.sock`;
}

/** The file in which `isthmus tunnel run` says why it is in bypass, instead of listening on `socket`. */
export function bypassNoteOf(socket: string): string {
  return `${socket}.bypass`;
}

/** Whether a process listens on the socket; the file alone may be left over from a killed process. Also false
 *  if this user may not open it. */
export async function isListening(socket: string): Promise<boolean> {
  try {
    const connection = await Bun.connect({ unix: socket, socket: { data: () => {} } });
    connection.terminate();
    return true;
  } catch {
    return false;
  }
}
