// The commands that the server accepts in the system account: kick, lame duck mode and reload. Each throws
// RequestError on failure. Source: nats-server 2.15, events.go, server.go.

import type { Session } from "../../connection/session/session.ts";
import { clientInfoLine } from "../../router/client/info.ts";
import { ClientSession } from "../../router/client/session.ts";
import { LeafSession } from "../../router/leaf/session.ts";
import type { ServerCommands } from "../../server/options.ts";
import type { Core } from "../../server/router-core.ts";
import { type BodyShape, RequestError, readValues } from "../query/request-body.ts";

const KICK: BodyShape = { outer: "KickClientReq", inner: "KickClientReq", members: { cid: "uint64" } };

/** Closes a client or leaf node connection. */
export function kick(core: Core, payload: Uint8Array): void {
  const session = namedSession(core, payload);
  if (!(session instanceof ClientSession || session instanceof LeafSession)) {
    throw new RequestError(500, "no such client or leafnode id");
  }
  session.close("Kicked");
}

/**
 * Asks the client named in the body to reconnect to another server. Without a body, the whole server enters
 * lame duck mode; nats-server does nothing in that case.
 */
export function lameDuck(core: Core, payload: Uint8Array): void {
  if (payload.length === 0) {
    controlOf(core).lameDuck();
    return;
  }
  const session = namedSession(core, payload);
  if (!(session instanceof ClientSession) || session.account === 0) {
    throw new RequestError(500, "no such client id");
  }
  session.egress.text(clientInfoLine(core.clients.options(session.webSocket), session, { ldm: true }));
}

export function reload(core: Core): Promise<void> {
  const reloaded = controlOf(core).reload();
  return reloaded.then((why) => {
    if (why !== null) throw new RequestError(500, why);
  });
}

function controlOf({ environment: { control } }: Core): ServerCommands {
  if (control === undefined) throw new RequestError(500, "not available here");
  return control;
}

function namedSession({ sessions }: Core, payload: Uint8Array): Session | undefined {
  const session = sessions.get((readValues(payload, KICK).get("cid") as number | undefined) ?? 0);
  return session?.closing === null ? session : undefined;
}
