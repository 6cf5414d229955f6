// Connected servers do not learn a new address from a reload, so Isthmus refuses the same changes as a
// nats-server.

import { expect, setDefaultTimeout, test } from "bun:test";
import type { Json, JsonObject, Kind, Member } from "../../lab/member.ts";
import { loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeWith, useWorld } from "../../lab/topology/sides.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

const ADDRESSES = [
  ...["listen", "client_advertise", "gateway.listen", "gateway.advertise", "cluster.listen"],
  ...[
    "cluster.advertise",
    "leafnodes.listen",
    "leafnodes.advertise",
    "websocket.listen",
    "websocket.advertise",
  ],
];

const FLAGS = ["cluster.no_advertise", "leafnodes.no_advertise", "leafnodes.isolate_leafnode_interest"];

function withKey(config: JsonObject, key: string, value: Json): JsonObject {
  const [outer, inner] = key.split(".") as [string, string?];
  return {
    ...config,
    [outer]: inner === undefined ? value : { ...(config[outer] as JsonObject), [inner]: value },
  };
}

/** Reloads the server with this configuration, and returns whether it was accepted. */
async function accepts(server: Member, config: JsonObject): Promise<boolean> {
  await server.edit(() => config);
  const from = server.log.length;
  server.process.signal("SIGHUP");
  await eventually(() =>
    expect(server.log.slice(from)).toMatch(/Reloaded (server )?configuration|Reload failed|Failed to reload/),
  );
  return /Reloaded (server )?configuration/.test(server.log.slice(from));
}

describeWith("a reload of a server with routes and gateways", ["isthmus", "2.15"], () => {
  const world = useWorld("each");

  async function acceptedKeys(kind: Kind): Promise<string[]> {
    const server = await world.run(`server-${kind}`, kind, {
      accounts: { SYS: {} },
      system_account: "SYS",
      cluster: { name: "east", listen: loopback() },
      gateway: { name: "east", listen: loopback() },
      leafnodes: { listen: loopback() },
      websocket: { listen: loopback(), no_tls: true },
    });
    const accepted: string[] = [];
    let { config } = server;
    for (const key of [...ADDRESSES, ...FLAGS]) {
      const changed = withKey(config, key, FLAGS.includes(key) ? true : loopback());
      if (!(await accepts(server, changed))) continue;
      accepted.push(key);
      config = changed;
    }
    return accepted;
  }

  test("accepts the same changes of announced addresses as a nats-server", async () => {
    const expected = await acceptedKeys("2.15");
    expect(expected).toEqual(["client_advertise", "cluster.advertise", "cluster.no_advertise"]);
    expect(await acceptedKeys("isthmus")).toEqual(expected);
  });
});
