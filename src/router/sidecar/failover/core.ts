// The interface through which the failover code uses the rest of the server.

import type { SessionCore } from "../../../connection/session/core.ts";
import type { Session } from "../../../connection/session/session.ts";
import type { Millis } from "../../../lib/clock.ts";
import type { Log } from "../../../lib/log.ts";
import type { GatewayInbound } from "../../gateway/inbound.ts";
import type { GatewayOutbound } from "../../gateway/outbound.ts";
import type { HubLogin } from "../../leaf/fence.ts";
import type { HubSession } from "../../leaf/hub-session.ts";
import type { LeafRemotes } from "../../leaf/remotes.ts";
import type { ReportedClash } from "./status.ts";

export interface FailoverCore extends Pick<SessionCore, "now" | "random" | "replyKeys"> {
  readonly log: Log;
  /** Requests a tick after this delay. */
  wakeIn(millis: Millis): void;
  /** Returns the time up to which we have read all input. Another server counts as silent only up to this
   *  time, because its later messages may still be in our sockets. */
  readUntil(): Millis;

  // ---- this server ----
  /** The gateway name of this server. */
  readonly name: string;
  /** Whether this server has routes to other servers. Such servers share its gateway name. */
  isClustered(): boolean;
  /** A digest of this server's rules for regions. */
  rulesDigest(): string;
  /** The clients and leaf nodes that have connected to this server. */
  downstream(): Iterable<Session>;
  /** JetStream names that exist in several regions. The active server finds them, and the standby learns them
   *  from heartbeats. */
  readonly clashes: {
    readonly report: readonly ReportedClash[];
    onReport(report: readonly ReportedClash[], now: Millis): void;
  };

  // ---- the cluster ----
  /** The names with which this server logs in at the cluster. */
  login(): HubLogin;
  hubRemotes(): Pick<LeafRemotes, "ofAccounts" | "logins" | "stop"> | null;
  /** The accounts that have no remote, because their file in a folder of credentials is unusable. */
  accountsWithoutRemote(): string[];
  /** Whether a connection must not forward yet, because the imports of its account are still being read. */
  awaitsImports(session: HubSession, now: Millis): boolean;

  // ---- the regions ----
  inbounds(): ReadonlySet<GatewayInbound>;
  outbounds(): readonly GatewayOutbound[];
  /** The names of the gateways in the configuration. */
  configuredGateways(): readonly string[];
  /** The names of all gateways that this server dials, including discovered ones. */
  dialedGateways(): readonly string[];
  /** Whether the remote server has advertised interest outside the system account, which a standby does
   *  not. */
  wantsMessages(outbound: GatewayOutbound): boolean;
  /** Returns the hashes of our region and of the regions that exchange the account's messages with it, for a
   *  presence subscription. The list is empty if the messages can cross to no region. */
  regionHashes(account: number): readonly string[];
}
