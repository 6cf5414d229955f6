// Sends systemd the start notification, the watchdog's keepalives and a status line. Source: sd_notify(3).

import { openUnixDatagram } from "../connection/linux/unix-datagram.ts";
import { printable } from "../lib/printable.ts";
import { readyz } from "../monitoring/endpoints/healthz.ts";
import type { MonitorSource } from "../monitoring/query/source.ts";

/** Time between two notifications, unless the watchdog needs them sooner. Unit: milliseconds. */
const NOTIFY_MILLIS = 1_000;

/**
 * Maximum length of the status. systemd ignores a datagram above 4,096 bytes, and a character takes up to
 * three bytes.
 */
const STATUS_CHARACTERS_MAX = 1_000;

/**
 * Starts the notifications; call it once the listeners are open. It does nothing without systemd. The timer
 * runs on the thread that forwards messages, so systemd's watchdog fires if that thread hangs.
 */
export function notifySystemd(source: MonitorSource): void {
  const { NOTIFY_SOCKET: path, WATCHDOG_USEC: watchdogMicros } = process.env;
  const send = path === undefined ? null : openUnixDatagram(path);
  if (send === null) return;
  let isAnnounced = false;
  const notify = (): void => {
    // Send READY only once, because systemd would interpret a second one as the end of a reload.
    if (!isAnnounced) isAnnounced = send("READY=1");
    send("WATCHDOG=1");
    send(`STATUS=${printable(statusOf(source)).slice(0, STATUS_CHARACTERS_MAX)}`);
  };
  const halfWatchdogMillis = Number(watchdogMicros) / 2_000 || NOTIFY_MILLIS;
  setInterval(notify, Math.min(NOTIFY_MILLIS, halfWatchdogMillis)).unref();
  notify();
}

/** The status line for `systemctl status`. Unlike READY=1, it shows readiness as /readyz defines it. */
function statusOf(source: MonitorSource): string {
  const { error } = readyz(source).body;
  const readiness = error === undefined ? "ready" : `not ready: ${error}`;
  const role = source.core.pair?.status.role;
  return role === undefined ? readiness : `${role}, ${readiness}`;
}
