// What the tests of a tunnel's behaviour share: its gateway connections as the nats-servers list them, and
// changes of a configuration.

import { whyNoCertificates } from "../../lab/certificates.ts";
import { type JsonObject, type Member, whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { gatewayz } from "../../lab/monitoring/gatewayz.ts";

export function whyNoTunnels(): string | undefined {
  return whyAbsent("2.15") ?? whyNoIsthmus() ?? whyNoCertificates();
}

/** The ids of the outbound gateway connections of these nats-servers. A connection that was closed has
 *  another id afterwards. */
export async function connectionIds(servers: readonly Member[]): Promise<string[]> {
  const ids = servers.map(async (server) =>
    Object.entries((await gatewayz(server)).outbound_gateways ?? {}).map(
      ([region, { connection }]) => `${server.name} ${region} ${connection?.cid}`,
    ),
  );
  return (await Promise.all(ids)).flat();
}

export function gatewayOf({
  config,
}: Pick<Member, "config">): JsonObject & { readonly gateways: JsonObject[] } {
  return config["gateway"] as JsonObject & { gateways: JsonObject[] };
}

/** Returns a change of a configuration that sets these keys of its gateway block. */
export function withGateway(keys: JsonObject): (config: JsonObject) => JsonObject {
  return (config) => ({ ...config, gateway: { ...gatewayOf({ config }), ...keys } });
}

/** The same for the entry of one region. */
export function withEntry(region: string, keys: JsonObject): (config: JsonObject) => JsonObject {
  return (config) => {
    const { gateways } = gatewayOf({ config });
    const changed = gateways.map((entry) => (entry["name"] === region ? { ...entry, ...keys } : entry));
    return withGateway({ gateways: changed })(config);
  };
}

/** Runs `act` while the server has a changed configuration. */
export async function reloaded(
  server: Member,
  change: (config: JsonObject) => JsonObject,
  act: () => Promise<unknown>,
): Promise<void> {
  const { config } = server;
  try {
    const log = await server.reload(change);
    if (!log.includes("Reloaded")) throw new Error(log);
    await act();
  } finally {
    await server.reload(() => config);
  }
}
