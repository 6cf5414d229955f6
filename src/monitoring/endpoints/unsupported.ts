// The responses for features that Isthmus does not have: JetStream, Raft, and Go's queues and stacks. They
// have the shape that a nats-server without these features returns, so that tools can parse them.

import { declared, flag, int, text } from "../query/options.ts";
import { head, type JsonObject } from "../query/response.ts";
import type { MonitorSource } from "../query/source.ts";

/** Returns the response of a nats-server without JetStream. */
export function jsz(source: MonitorSource): JsonObject {
  return {
    memory: 0,
    storage: 0,
    reserved_memory: 0,
    reserved_storage: 0,
    accounts: 0,
    ha_assets: 0,
    api: { level: 0, total: 0, errors: 0 },
    ...head(source),
    disabled: true,
    config: { max_memory: 0, max_storage: 0 },
    streams: 0,
    consumers: 0,
    messages: 0,
    bytes: 0,
    total: 0,
  };
}

/** Parameters of /jsz have no effect. They are validated in nats-server's order, so that the same invalid
 *  parameter is reported first. */
export const JSZ_OPTIONS = {
  ...declared(
    {
      account: text("acc", "account"),
      accounts: flag("accounts"),
      streams: flag("streams"),
      consumers: flag("consumers"),
      directConsumers: flag("direct-consumers"),
      config: flag("config"),
      offset: int("offset"),
      limit: int("limit"),
      leaderOnly: flag("leader-only"),
      raft: flag("raft"),
      streamLeaderOnly: flag("stream-leader-only"),
    },
    "Jsz",
  ),
  inner: "JSzOptions",
};

/** nats-server's text, sent with status 404. */
export const NO_RAFT = "No Raft nodes registered";

/** Options of /ipqueuesz, which lists nats-server's queues between goroutines. Isthmus has no such queues, so
 *  it answers `{}`, as nats-server does when all are empty. */
export const IPQUEUESZ_OPTIONS = declared({ all: flag("all") });

export const PROFILEZ_OPTIONS = declared(
  { name: text("name", "name"), debug: int("debug", "debug"), duration: int("duration", "duration") },
  "Profilez",
);

/**
 * Always returns nats-server's error for an unknown profile, because only the Go runtime has these profiles.
 */
export function profilez(name: string): JsonObject {
  const error = name === "" ? "Profile name not specified" : `Profile ${JSON.stringify(name)} not found`;
  return { profile: null, error };
}

/** The response of /stacksz. The only thread is busy with this request, so there is no other stack to
 *  show. */
export const STACKS = "thread 1 [running]: answers this request\n";

/** Returns the Go expvar variables that have an equivalent here. The command line's arguments are omitted,
 *  because they may contain secrets. */
export function debugVars(source: MonitorSource): JsonObject {
  return {
    cmdline: [source.running().configuration.labels.metadata.product],
    memstats: { Sys: source.process().memBytes },
  };
}
