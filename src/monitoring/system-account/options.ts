// What the system account's services need from the server.

import type { Sliced } from "../query/slices.ts";
import type { MonitorListener, RouterSource } from "../query/source.ts";

export interface SystemOptions {
  readonly source: RouterSource;
  /** The monitoring listener's fields in /varz. */
  listener(): MonitorListener;
  /** Runs the work in slices when the message load allows; false if too much is already queued. `tenant` is
   *  absent for the work of this server and of the system account's users. */
  defer(work: () => Sliced<void>, tenant?: string): boolean;
}
