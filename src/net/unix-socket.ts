// Where the admin socket usually is, and whether a process listens on a Unix socket.

/** The socket of a service or container, whose unit or image provides the folder. */
export const SERVICE_SOCKET = "/run/isthmus/admin.sock";

/** The paths of `admin: auto`, the preferred one first. Not in /tmp, where another user could take it. */
export function usualSockets(): string[] {
  const home = process.env["HOME"];
  return home ? [SERVICE_SOCKET, `${home}/.isthmus.sock`] : [SERVICE_SOCKET];
}

/** The file may be left over from a process that was killed. Also false if this user may not open it. */
export async function isListening(socket: string): Promise<boolean> {
  try {
    const connection = await Bun.connect({ unix: socket, socket: { data: () => {} } });
    connection.terminate();
    return true;
  } catch {
    return false;
  }
}
