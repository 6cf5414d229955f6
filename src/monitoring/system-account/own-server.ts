// Describes this server in its responses and events in the system account. Source: nats-server 2.15,
// events.go.

import { timeText } from "../../lib/go-time.ts";
import { base62 } from "../../lib/random.ts";
import type { ServerProperties } from "../query/request-body.ts";
import { type JsonObject, omitEmpty } from "../query/response.ts";
import type { RouterSource } from "../query/source.ts";

const EVENT_ID_CHARACTERS = 22;

export class OwnServer {
  readonly id: string;
  #sent = 0;

  constructor(private readonly source: RouterSource) {
    this.id = source.core.options.client.serverId;
  }

  /** The properties that request filters match. */
  get self(): ServerProperties {
    const { serverName: name, host, cluster, domain } = this.source.core.options.client;
    return { name, host, cluster, domain, tags: this.source.running().configuration.labels.tags };
  }

  /** Returns the `server` field of a response or an event. `ver` is the NATS version that we announce to
   *  peers, because tools highlight a server whose version differs from the others. */
  head(): JsonObject {
    const { core } = this.source;
    const { serverName: name, host, cluster, domain, version } = core.options.client;
    const { tags, metadata } = this.source.running().configuration.labels;
    return {
      name,
      host,
      id: this.id,
      ...omitEmpty({ cluster, domain }),
      ver: version,
      ...omitEmpty({ tags }),
      metadata,
      jetstream: false,
      flags: 0,
      seq: ++this.#sent,
      time: timeText(core.environment.clock, core.now()),
    };
  }

  /** The common fields of an event: type, such as `client_connect`, id, time and server. */
  event(type: string, now = this.source.core.now()): JsonObject {
    return {
      type: `io.nats.server.advisory.v1.${type}`,
      id: base62(this.source.core.random, EVENT_ID_CHARACTERS),
      timestamp: timeText(this.source.core.environment.clock, now),
      server: this.head(),
    };
  }
}
