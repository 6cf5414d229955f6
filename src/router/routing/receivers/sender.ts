// The kinds of connection from which a router receives messages.

import type { ClientSession } from "../../client/session.ts";
import type { GatewayInbound } from "../../gateway/inbound.ts";
import type { LeafSession } from "../../leaf/session.ts";
import type { RouteSession } from "../../route/session.ts";

/** A connection from which messages come. */
export type Sender = ClientSession | GatewayInbound | LeafSession | RouteSession;
