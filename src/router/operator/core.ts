// The interfaces through which operator mode uses the core and its environment.

import type { CloseReason } from "../../connection/session/close.ts";
import type { Clock } from "../../lib/clock.ts";
import type { Log } from "../../lib/log.ts";
import type { Random } from "../../lib/random.ts";
import type { ConfiguredUsers } from "../auth/configured-users.ts";
import type { Logins } from "../auth/logins.ts";
import type { AccountsOptions } from "../auth/options.ts";
import type { ClientOptions } from "../client/options.ts";
import type { Forwarder } from "../routing/forward.ts";
import type { RoutingCore } from "../routing/receivers/core.ts";
import type { System } from "../system.ts";
import type { AccountDisk } from "./resolver.ts";

export interface OperatorCore
  extends Pick<RoutingCore, "accounts" | "generations" | "traffic" | "stale" | "leafsOf"> {
  readonly environment: OperatorEnvironment;
  readonly options: {
    readonly accounts: AccountsOptions;
    readonly client: Pick<
      ClientOptions,
      "serverId" | "serverName" | "version" | "host" | "cluster" | "domain"
    >;
  };
  readonly users: Pick<ConfiguredUsers, "own">;
  readonly logins: Pick<Logins, "members">;
  readonly forwarder: Pick<Forwarder, "importRouter">;
  readonly system: System;
  readonly leafs: { accountEnded(account: string, reason: CloseReason, answer: string): void } | null;
  readonly gateways: { accountAdded(account: number): void } | null;
}

export interface OperatorEnvironment {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** Fetches an account's JWT from the resolver's URL, and passes it to `Operator.fetched`. It is absent if
   *  the resolver has no URL. */
  fetchAccount?(key: string): void;
  /** The directory of account JWTs, if the resolver has one. */
  readonly accountDisk?: AccountDisk;
}
