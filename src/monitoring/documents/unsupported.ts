// Answers for features that do not exist here: JetStream, Raft, Go's queues and stacks. They have the
// shape that a nats-server without these features returns, so that tools can parse them.

import type { Query } from "../query.ts";
import type { MonitorSource } from "../source.ts";
import { type Document, head } from "./document.ts";

/** The answer of a nats-server without JetStream. */
export function jsz(source: MonitorSource): Document {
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
export function checkJszQuery(query: Query): void {
  const before = ["accounts", "streams", "consumers", "direct-consumers", "config"];
  for (const name of before) query.flag(name);
  for (const name of ["offset", "limit"]) query.int(name);
  for (const name of ["leader-only", "raft", "stream-leader-only"]) query.flag(name);
}

/** nats-server's text, sent with status 404. */
export const NO_RAFT = "No Raft nodes registered";

/** Queues between goroutines: nats-server omits empty ones, and there are none here. */
export function ipqueuesz(query: Query): Document {
  query.flag("all");
  return {};
}

/** The only thread is always answering this request, so there is no other stack to show. */
export const STACKS = "thread 1 [running]: answers this request\n";

/** Go's expvar variables, as far as they exist here. Omits the arguments, since they may contain secrets. */
export function debugVars(source: MonitorSource): Document {
  return {
    cmdline: [source.running().configuration.labels.metadata.product],
    memstats: { Sys: source.process().memBytes },
  };
}
