// Default settings: Isthmus and a nats-server get the same few keys and must show the same values in
// /varz. Deliberate differences are listed with their reasons. same-logins.test.ts compares which connections
// are accepted.

import { beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { type JsonObject, type Kind, whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { useWorld } from "../../lab/topology/sides.ts";

setDefaultTimeout(60_000);
guardProcesses();

const why = whyAbsent("2.15") ?? whyNoCertificates();

/** Fields that are not settings: identity, start time and counters. */
const FIGURES =
  /^(server_id|server_name|version|git_commit|go|start|now|uptime|mem|cores|gomaxprocs|gomemlimit|cpu|config_.*|metadata.*|http_req_stats.*|tls_cert_not_after|host|port|http_port|.*\.(host|port|tls_cert_not_after)|connect_urls.*|connections|total_connections|.*(msgs|bytes)|subscriptions|slow_.*|stale_.*|routes|remotes|leafnodes|feature_flags.*|disk_io_wait_stats.*)$/;

const DIFFERENCES: readonly (readonly [path: RegExp, reason: string])[] = [
  [/^cluster\.name$/, "Isthmus without a cluster is one of its own, under the name of the server"],
  [/^(max_connect_line|key_algorithms\.0)$/, "Isthmus has neither setting"],
  [/\.write_deadline$/, "shown where it is that of clients, too"],
  [/^websocket\.(handshake_timeout|auth_timeout)$/, "shown where it is not written, too"],
];

/** nats-server requires a configured system account if it has gateways and leaf nodes. */
const SYSTEM = {
  system_account: "$SYS",
  accounts: { $SYS: { users: [{ user: "s", password: "s" }] } },
};

/** Blocks with the minimum of keys. */
const BLOCKS: Readonly<Record<string, (tls: JsonObject) => JsonObject>> = {
  "nothing at all": () => ({}),
  "nothing but listeners": () => ({
    ...SYSTEM,
    gateway: { name: "G", listen: "127.0.0.1:-1" },
    leafnodes: { listen: "127.0.0.1:-1" },
    websocket: { listen: "127.0.0.1:-1", no_tls: true },
  }),
  "TLS without times": (tls) => ({
    ...SYSTEM,
    tls,
    gateway: { name: "G", listen: "127.0.0.1:-1", tls },
    leafnodes: { listen: "127.0.0.1:-1", tls },
    websocket: { listen: "127.0.0.1:-1", tls },
  }),
  "TLS with times, and limits of clients": (tls) => ({
    ...SYSTEM,
    tls: { ...tls, timeout: 5 },
    ping_interval: "3s",
    write_deadline: "4s",
    max_pending: 2_000_000,
    gateway: { name: "G", listen: "127.0.0.1:-1", tls: { ...tls, timeout: 6 } },
    leafnodes: { listen: "127.0.0.1:-1", tls: { ...tls, timeout: 7 } },
    websocket: { listen: "127.0.0.1:-1", tls: { ...tls, timeout: 8 } },
  }),
};

describeUnless(whyNoIsthmus() ?? why, "defaults are the same as in nats-server", () => {
  const world = useWorld("each");
  let tls: JsonObject;
  beforeAll(() => {
    tls = new Authority(world.dir, "ours").tls("server");
  });

  for (const [name, blocks] of Object.entries(BLOCKS)) {
    test(name, async () => {
      const settingsOf = async (kind: Kind): Promise<Map<string, unknown>> => {
        const server = await world.run(kind, kind, { server_name: undefined, ...blocks(tls) });
        return settings(await monitor(server, "varz"), "");
      };
      const [ours, theirs] = await Promise.all([settingsOf("isthmus"), settingsOf("2.15")]);
      const different = [...new Set([...ours.keys(), ...theirs.keys()])]
        .filter((path) => !DIFFERENCES.some(([allowed]) => allowed.test(path)))
        .filter((path) => ours.get(path) !== theirs.get(path))
        .map((path) => `${path}: ${ours.get(path)} here, ${theirs.get(path)} in nats-server`);
      expect(different).toEqual([]);
    });
  }
});

function settings(value: unknown, path: string): Map<string, unknown> {
  if (typeof value !== "object" || value === null) return new Map(FIGURES.test(path) ? [] : [[path, value]]);
  const entries = Object.entries(value);
  return new Map(
    entries.flatMap(([key, inner]) => [...settings(inner, path === "" ? key : `${path}.${key}`)]),
  );
}
