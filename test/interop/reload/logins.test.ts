// How a reload ends the connections whose logins have changed. The -ERR matters, because nats.py never
// reconnects after one. Each case also runs with a nats-server, which proves the expected values.

import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { createUser } from "@nats-io/nkeys";
import type { JsonObject, Kind } from "../../lab/member.ts";
import { freePort, loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { dialRaw } from "../../lab/raw/raw-client.ts";
import { dialAsSpoke } from "../../lab/raw/raw-leaf.ts";
import type { RawLink } from "../../lab/raw/raw-link.ts";
import { World } from "../../lab/topology/world.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const [OPEN, SILENT, VIOLATION] = ["open", "closed", "-ERR 'Authorization Violation', closed"];

const KEYS = createUser();
const NKEY = { nkey: KEYS.getPublicKey() };
const user = (name: string, more: JsonObject = {}): JsonObject => ({ user: name, password: "p", ...more });
const as = (name: string): JsonObject => ({ user: name, pass: "p" });
const accounts = (inA: JsonObject[], inB: JsonObject[] = [user("b")]): JsonObject => ({
  accounts: { A: { users: inA }, B: { users: inB } },
});
const SYSTEM = { SYS: { users: [user("sys")] } };

interface Change {
  readonly before: JsonObject;
  readonly after: JsonObject;
  /** Each client's login and its outcome. A third value is the outcome with Isthmus, if it differs. */
  readonly clients: readonly (readonly [JsonObject, string, string?])[];
}

const CHANGES: Readonly<Record<string, Change>> = {
  "users are added, removed, moved and changed": {
    before: accounts([
      ...["same", "removed", "moved", "both", "password", "type"].map((name) => user(name)),
      NKEY,
    ]),
    after: accounts(
      [
        user("same"),
        user("added"),
        user("password", { password: "q" }),
        user("type", { allowed_connection_types: ["WEBSOCKET"] }),
      ],
      [user("moved"), user("both", { password: "q" }), NKEY],
    ),
    clients: [
      [as("same"), OPEN],
      [as("removed"), SILENT],
      [as("moved"), SILENT],
      [as("both"), SILENT],
      [as("password"), VIOLATION],
      [as("type"), VIOLATION],
      [NKEY, SILENT],
      [as("b"), SILENT],
    ],
  },
  "an account is removed": {
    before: accounts([user("a"), NKEY]),
    after: { accounts: { B: { users: [user("b")] } } },
    clients: [
      [as("a"), SILENT],
      [NKEY, SILENT],
      [as("b"), OPEN],
    ],
  },
  "a server without logins gets users": {
    before: {},
    after: { authorization: { users: [user("right"), user("wrong", { password: "q" })] } },
    clients: [
      [{}, VIOLATION],
      [as("right"), OPEN],
      [as("wrong"), VIOLATION],
      [as("unknown"), SILENT],
    ],
  },
  "a server with only a system account gets another account": {
    before: { accounts: SYSTEM, system_account: "SYS" },
    after: { accounts: { ...SYSTEM, A: { users: [user("a")] } }, system_account: "SYS" },
    clients: [
      [{}, SILENT],
      [as("sys"), OPEN],
    ],
  },
  "all logins are removed": {
    before: { authorization: { users: [user("g")] }, ...accounts([user("a")]) },
    after: {},
    clients: [
      [as("a"), SILENT],
      [as("g"), SILENT, OPEN],
    ],
  },
  "the token changes": {
    before: { authorization: { token: "one" } },
    after: { authorization: { token: "two" } },
    clients: [[{ auth_token: "one" }, VIOLATION]],
  },
  "the single user gets another password": {
    before: { authorization: user("one") },
    after: { authorization: user("one", { password: "q" }) },
    clients: [[as("one"), SILENT]],
  },
  "the single user stays as it is": {
    before: { authorization: user("one") },
    after: { authorization: user("one"), ping_max: 3 },
    clients: [[as("one"), SILENT, OPEN]],
  },
  "the no_auth_user moves": {
    before: { ...accounts([user("guest")]), no_auth_user: "guest" },
    after: { ...accounts([user("a")], [user("guest")]), no_auth_user: "guest" },
    clients: [[{}, SILENT]],
  },
  "the no_auth_user is removed": {
    before: { ...accounts([user("guest")]), no_auth_user: "guest" },
    after: accounts([user("a")]),
    clients: [[{}, SILENT]],
  },
  "the no_auth_user gets another password": {
    before: { ...accounts([user("guest")]), no_auth_user: "guest" },
    after: { ...accounts([user("guest", { password: "q" })]), no_auth_user: "guest" },
    clients: [
      [{}, VIOLATION, OPEN],
      [as("guest"), VIOLATION],
    ],
  },
};

async function logIn(port: number, login: JsonObject): Promise<RawLink> {
  const { link, info } = await dialRaw(port);
  const sig =
    login === NKEY ? Buffer.from(KEYS.sign(Buffer.from(`${info["nonce"]}`))).toString("base64url") : "";
  link.send(`CONNECT ${JSON.stringify({ verbose: false, ...login, sig })}\r\n`);
  await link.barrier();
  return link;
}

/** Call it after the reload has finished. A connection that then answers a PING has stayed open. */
async function outcomeOf(link: RawLink): Promise<string> {
  const lines = (start: string) =>
    link.frames.map(({ line }) => line).filter((line) => line.startsWith(start));
  const pongs = lines("PONG").length;
  link.send("PING\r\n");
  await until("it answers or closes", () => link.closed || lines("PONG").length > pongs);
  const outcome = [...lines("-ERR"), link.closed ? "closed" : "open"].join(", ");
  link.close();
  return outcome;
}

describe.each<Kind>(["isthmus", "2.15"])("a reload of %s", (kind) => {
  test.each(Object.entries(CHANGES))("%s", async (_, { before, after, clients }) => {
    await using world = new World();
    const server = await world.run("S", kind, before);
    const links = await Promise.all(clients.map(([login]) => logIn(server.ports.client, login)));
    await server.reload((config) => ({
      ...Object.fromEntries(Object.entries(config).filter(([key]) => !(key in before))),
      ...after,
    }));
    const expected = clients.map(([, usual, own = usual]) => (kind === "isthmus" ? own : usual));
    expect(await Promise.all(links.map(outcomeOf))).toEqual(expected);
  });

  test("only Isthmus checks the login of a leaf node again", async () => {
    await using world = new World();
    const [port, names] = [freePort(), ["same", "removed", "password", "moved"]];
    const leafnodes = { listen: loopback(port) };
    const server = await world.run("S", kind, { ...accounts(names.map((name) => user(name))), leafnodes });
    const links = await Promise.all(
      names.map((name) => dialAsSpoke(port, { ...as(name), name, server_id: name, cluster: name })),
    );
    const after = accounts([user("same"), user("password", { password: "q" })], [user("moved")]);
    await server.reload((config) => ({ ...config, ...after }));
    const expected = kind === "isthmus" ? [OPEN, VIOLATION, VIOLATION, SILENT] : [OPEN, OPEN, OPEN, OPEN];
    expect(await Promise.all(links.map(outcomeOf))).toEqual(expected);
  });
});
