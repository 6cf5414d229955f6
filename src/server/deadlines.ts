// The core's timers and write deadlines: when it must be called next, and what it does then.

import { type Millis, NEVER } from "../lib/clock.ts";
import { Kind } from "../sessions/common/kind.ts";
import type { Session } from "../sessions/common/session.ts";
import type { Core } from "./core.ts";
import type { CoreOptions } from "./options.ts";

/** Maximum time a write to this connection may block. A resumable link notices itself that its peer takes
 *  nothing, and goes on over another connection. */
function writeDeadlineOf(options: CoreOptions, { kind, resumable }: Session): Millis {
  if (resumable !== null) return NEVER;
  const { client, gateway, leaf, route } = options;
  if (kind === Kind.Client) return client.writeDeadlineMillis;
  const block = kind === Kind.Leaf ? leaf : kind === Kind.Route ? route : gateway;
  // A reload may have removed the block.
  return (block ?? client).writeDeadlineMillis;
}

/** Runs everything that is due. An exception in a session closes that session; an exception elsewhere is
 *  logged and does not stop the other parts. */
export function tickAll(core: Core, now: Millis, dialAll: () => void): void {
  const attempt = (tick: () => void): void => {
    try {
      tick();
    } catch (error) {
      core.world.log.unexpected("tick", error);
    }
  };
  attempt(dialAll);
  for (const session of core.sessions.values()) {
    try {
      if (session.deadline <= now && !session.isLoginQueued) session.tick(now);
      session.observeOutput(now);
      if (now - session.blockedSince >= writeDeadlineOf(core.options, session)) session.closeBlocked();
    } catch (error) {
      session.onException(error);
    }
  }
  attempt(() => core.sidecar.strangers.tick(now));
  attempt(() => core.sidecar.inspector.tick(now));
  attempt(() => core.clashWatch.tick(now));
  attempt(() => core.region?.tick(now));
  attempt(() => core.operator?.tick(now));
  attempt(() => core.system.tick(now));
  attempt(() => core.gateways?.tick());
  attempt(() => core.leafs?.duplicates.tick(now));
  attempt(() => core.routes.tick(now));
  attempt(() => core.lame?.tick(now));
  attempt(() => core.cleanup.step());
}

/** The earliest of all deadlines; 0 while interest of closed connections is still being removed. */
export function deadlineOf(core: Core): Millis {
  let earliest = Math.min(core.remotes?.deadline ?? NEVER, core.leafs?.remotes.deadline ?? NEVER);
  earliest = Math.min(
    earliest,
    core.routes.deadline,
    core.sidecar.strangers.deadline,
    core.sidecar.inspector.deadline,
    core.region?.deadline ?? NEVER,
  );
  earliest = Math.min(earliest, core.operator?.deadline ?? NEVER, core.lame?.deadline ?? NEVER);
  if (!core.cleanup.isIdle) earliest = 0;
  for (const session of core.sessions.values()) {
    earliest = Math.min(
      earliest,
      session.deadline,
      session.blockedSince + writeDeadlineOf(core.options, session),
    );
  }
  return earliest;
}
