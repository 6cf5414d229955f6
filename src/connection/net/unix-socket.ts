// The usual paths of the admin socket, and a check of whether a process listens on a Unix socket.

/** The socket of a service or container, whose unit or image provides the folder. */
export const SERVICE_SOCKET = "/run/isthmus/admin.sock";

/** The paths that `admin: auto` tries, the preferred one first. None is in /tmp, where another user could
 *  create the socket before us. */
export function usualSockets(): string[] {
  const home = process.env["HOME"];
  return home ? [SERVICE_SOCKET, `${home}/.isthmus.sock`] : [SERVICE_SOCKET];
}

/** This folder has a subfolder for each instance of isthmus-tunnel@.service. */
export const TUNNELS_FOLDER = "/run/isthmus-tunnel";

/** Returns the path of a tunnel's admin socket. `name` is the systemd unit of the tunnel's nats-server. */
export function tunnelSocket(name: string, folder = TUNNELS_FOLDER): string {
  return `${folder}/${name}/admin.sock`;
}

/** Returns the path of the file in which `isthmus tunnel run` records why the nats-server is bypassing the
 *  tunnel. In that case it writes this file instead of listening on `socket`. */
export function bypassNoteOf(socket: string): string {
  return `${socket}.bypass`;
}

/** Whether a process listens on the socket. The file's existence is not enough, because a killed process
 *  leaves it behind. The result is also false if this user may not open the socket. */
export async function isListening(socket: string): Promise<boolean> {
  try {
    const connection = await Bun.connect({ unix: socket, socket: { data: () => {} } });
    connection.terminate();
    return true;
  } catch {
    return false;
  }
}
