// A configuration that names an account or user without defining it is refused, as by a nats-server.

import { expect, test } from "bun:test";
import { diagnostics } from "../../config/support.ts";
import { commandFor, type JsonObject } from "../../lab/member.ts";
import { describeWith, useWorld } from "../../lab/topology/sides.ts";

const url = "nats://127.0.0.1:9";
const listen = "127.0.0.1:7422";
const GATEWAY = { name: "east", listen: "127.0.0.1:7222" };

const CASES: readonly (readonly [key: string, config: (name: string) => JsonObject])[] = [
  ["leafnodes.remotes[0].account", (account) => ({ leafnodes: { remotes: [{ url, account }] } })],
  [
    "leafnodes.remotes[0].account",
    (account) => ({ gateway: GATEWAY, leafnodes: { remotes: [{ url, account, hub: true }] } }),
  ],
  ["leafnodes.authorization.account", (account) => ({ leafnodes: { listen, authorization: { account } } })],
  [
    "leafnodes.authorization.users[0].account",
    (account) => ({
      leafnodes: { listen, authorization: { users: [{ user: "u", password: "p", account }] } },
    }),
  ],
  ["no_auth_user", (user) => ({ no_auth_user: user })],
  ["websocket.no_auth_user", (user) => ({ websocket: { listen, no_tls: true, no_auth_user: user } })],
];

describeWith("an account name that is not defined", ["2.15"], () => {
  const world = useWorld("each");

  async function natsServerAccepts(config: JsonObject): Promise<boolean> {
    const server = world.add("server", "2.15", config);
    await server.write();
    return Bun.spawnSync([...commandFor("2.15"), "-t", "-c", server.file]).success;
  }

  const errorsOf = (config: JsonObject) =>
    diagnostics(JSON.stringify(config)).filter((line) => !line.includes("warning:"));

  test.each([...CASES])("is an error in %s", async (key, configOf) => {
    const config = configOf("APP");
    const defined = { ...config, accounts: { APP: { users: [{ user: "APP", password: "p" }] } } };
    expect([await natsServerAccepts(config), await natsServerAccepts(defined)]).toEqual([false, true]);
    expect(errorsOf(config)).toEqual([expect.stringContaining(` ${key}: `)]);
    expect(errorsOf(defined)).toEqual([]);
  });
});

test("a sidecar has the accounts of its remotes, and warns if its own clients cannot reach them", () => {
  const sidecar = { gateway: GATEWAY, leafnodes: { remotes: [{ url, account: "APP" }] } };
  expect(diagnostics(JSON.stringify(sidecar))).toEqual([]);
  expect(diagnostics(JSON.stringify({ ...sidecar, listen: "127.0.0.1:4222" }))).toEqual([
    expect.stringContaining("warning: this server's clients join $G, which no remote connects"),
  ]);
});

test("a dedicated route for an account that is not defined causes a warning", () => {
  expect(diagnostics('cluster: {name: a, listen: "127.0.0.1:6222", accounts: [APP]}')).toEqual([
    expect.stringContaining("cluster.accounts[0]: warning: there is no account APP"),
  ]);
});
