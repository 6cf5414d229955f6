// Lists nats-server's top-level keys that Isthmus refuses or ignores. Source: nats-server 2.15,
// server/opts.go.

import { JETSTREAM, NO_STREAMS, OCSP, OFF, ON_NATS_SERVER, SLOW_WRITES } from "../schema/kinds.ts";
import { ignored, type UnsupportedKeys } from "../schema/schema.ts";

const SYSLOG = { what: "syslog", advice: "log to standard error and let the service manager collect it" };

const REPORTS = ignored("Isthmus limits repeated log lines by itself");
const TRACES = ignored("trace logs neither headers nor payloads", false);
const CACHE = ignored("the cache of receivers is always on", false);
const PROFILER = ignored("Isthmus does not have Go's profiler");

export const OTHER_KEYS: UnsupportedKeys = {
  ocsp: OCSP,
  mqtt: { what: "MQTT", advice: ON_NATS_SERVER },
  jetstream: { ...JETSTREAM, advice: `${ON_NATS_SERVER}. To only name a domain, add enabled: false` },
  no_system_account: { what: "disabling the system account", off: OFF },
  no_system: { what: "disabling the system account", off: OFF },
  no_sys_acc: { what: "disabling the system account", off: OFF },
  no_header_support: { what: "disabling headers", off: OFF },
  syslog: { ...SYSLOG, off: OFF },
  remote_syslog: SYSLOG,
  proxy_protocol: { what: "the PROXY protocol", off: OFF },
  proxies: { what: "trusted proxies" },
  write_timeout: SLOW_WRITES,
  include: { what: "included files" },

  connect_error_reports: REPORTS,
  reconnect_error_reports: REPORTS,
  logtime_utc: ignored("log times are always in UTC", true),
  trace_headers: TRACES,
  max_traced_msg_len: TRACES,
  max_closed_clients: ignored("/connz keeps a fixed number of closed connections"),
  disable_sublist_cache: CACHE,
  no_sublist_cache: CACHE,
  no_fast_producer_stall: ignored(
    "a publisher never waits for a subscriber to read, only for Isthmus " +
      "to compress or write its messages, up to 40 ms of CPU time after each read",
    true,
  ),
  max_connect_line: {
    what: "a separate limit for CONNECT",
    advice: "it may have 16KB, or from a client max_control_line if that is more",
    off: [0],
  },
  allowed_algorithms: {
    what: "a choice of signature algorithms",
    advice: "Isthmus accepts Ed25519 and no others",
    off: ["ed25519"],
  },
  prof_port: PROFILER,
  prof_block_rate: PROFILER,
  ocsp_cache: ignored("Isthmus does not use OCSP", false),
  store_dir: NO_STREAMS,
  storedir: NO_STREAMS,
  feature_flags: NO_STREAMS,
};
