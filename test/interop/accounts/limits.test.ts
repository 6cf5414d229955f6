// Limits of configured accounts, and permissions that change while a client is connected. Isthmus must
// do the same as a nats-server with the same configuration.

import { afterEach, describe, expect, setDefaultTimeout, test } from "bun:test";
import type { JsonObject, Kind } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { leafs } from "../../lab/monitoring/leafz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { documentOf } from "../../lab/raw/gateway-frames.ts";
import { connectRaw, dialRaw } from "../../lab/raw/raw-client.ts";
import { dialAsSpoke } from "../../lab/raw/raw-leaf.ts";
import type { RawLink } from "../../lab/raw/raw-link.ts";
import { World } from "../../lab/topology/world.ts";
import { collect, reaches, unique } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

let world: World | undefined;
afterEach(async () => {
  await world?.close();
  world = undefined;
});

interface Closed {
  readonly connections: readonly { readonly reason: string }[];
}

const accountsOf = (limits: JsonObject, permissions?: JsonObject): JsonObject => ({
  accounts: {
    A: {
      users: [{ user: "a", password: "a", ...(permissions === undefined ? {} : { permissions }) }],
      limits,
    },
    B: { users: [{ user: "b", password: "b" }] },
  },
});

describe.each<Kind>(["isthmus", "2.15"])("%s with limits of an account", (kind) => {
  const start = async (top: JsonObject): Promise<void> => {
    world = await World.start({ clusters: [{ name: "HUB", kind, top }], links: [] });
  };
  const port = (): number => world!.member("HUB").ports.client;
  const comes = async (user: string): Promise<RawLink> =>
    (await connectRaw(port(), { user, pass: user })).link;
  /** The error that a client gets when it is refused, or accepted and then disconnected. */
  const refused = async (user: string): Promise<string> => {
    const { link } = await dialRaw(port());
    link.send(`CONNECT ${JSON.stringify({ user, pass: user, verbose: false })}\r\nPING\r\n`);
    await link.gone();
    return link.text.slice(link.text.indexOf("-ERR"));
  };
  const reasons = async (): Promise<string[]> => {
    return (await monitor<Closed>(world!.member("HUB"), "connz?state=closed")).connections.map(
      ({ reason }) => reason,
    );
  };

  test("max_connections: a connection over the limit is closed, and other accounts are not affected", async () => {
    await start(accountsOf({ max_connections: 2 }));
    const [first] = [
      await comes("a"),
      await comes("a"),
      await comes("b"),
      await comes("b"),
      await comes("b"),
    ];
    expect(await refused("a")).toBe("-ERR 'maximum account active connections exceeded'\r\n");
    await eventually(async () => expect(await reasons()).toEqual(["Maximum Account Connections Exceeded"]));
    first.close();
    await until("there is room again", async () => (await comes("a").catch(() => null)) !== null);
  });

  test("max_subs: a subscription over the limit is rejected, and the connection stays open", async () => {
    await start(accountsOf({ max_subs: 2 }));
    const link = await comes("a");
    link.send("SUB x 1\r\nSUB y 2\r\nSUB z 3\r\n");
    await link.barrier();
    expect(link.frames.map(({ line }) => line).filter((line) => line.startsWith("-ERR"))).toEqual([
      "-ERR 'maximum subscriptions exceeded'",
    ]);
    link.send("PUB y 1\r\n1\r\nPUB z 1\r\n2\r\n");
    await link.barrier();
    expect(link.frames.filter(({ verb }) => verb === "MSG").map(({ line }) => line)).toEqual(["MSG y 2 1"]);
  });

  test("max_payload: a larger message closes the connection", async () => {
    await start(accountsOf({ max_payload: 10 }));
    const link = await comes("a");
    link.send("PUB x 10\r\n0123456789\r\n");
    await link.barrier();
    const told = link.frames.filter(({ verb }) => verb === "INFO").map(documentOf);
    expect(told.at(-1)).toMatchObject({ connect_info: true, max_payload: 10 });
    link.send("PUB x 11\r\n01234567890\r\n");
    await link.gone();
    expect(link.text).toEndWith("-ERR 'Maximum Payload Violation'\r\n");
    await eventually(async () => expect(await reasons()).toEqual(["Maximum Message Payload Exceeded"]));
  });

  test("changed permissions apply to existing subscriptions: only those that are still allowed stay", async () => {
    await start(accountsOf({}, { subscribe: { allow: [">"] } }));
    const link = await comes("a");
    link.send("SUB x 1\r\nSUB y q 2\r\nSUB y r 3\r\nSUB w.* 4\r\n");
    await link.barrier();
    const permissions = { subscribe: { allow: ["y", "y r", "w.*"], deny: ["w.secret"] } };
    await world!.member("HUB").reload((config) => ({ ...config, ...accountsOf({}, permissions) }));
    await link.barrier();
    const told = link.frames.map(({ line }) => line).filter((line) => line.startsWith("-ERR"));
    expect(told.sort()).toEqual([
      `-ERR 'Permissions Violation for Subscription to "x" (sid "1")'`,
      `-ERR 'Permissions Violation for Subscription to "y" using queue "q" (sid "2")'`,
    ]);
    link.send("PUB x 1\r\n1\r\nPUB y 1\r\n2\r\nPUB w.secret 1\r\n3\r\nPUB w.open 1\r\n4\r\n");
    await link.barrier();
    const got = link.frames.filter(({ verb }) => verb === "MSG").map(({ line }) => line);
    expect(got).toEqual(["MSG y 3 1", "MSG w.open 4 1"]);
  });

  test("allow_responses: a further request with the same reply counts as a response", async () => {
    const users = [
      { user: "a", password: "a", permissions: { allow_responses: { max: 2 } } },
      { user: "b", password: "b" },
    ];
    await start({ accounts: { A: { users } } });
    const [service, asker] = [await comes("a"), await comes("b")];
    service.send("SUB svc 1\r\n");
    await service.barrier();
    const counts = [1, 2, 3, 4];
    asker.send(
      `SUB in.* 1\r\n${counts.map((count) => `PUB svc in.${count} 0\r\n\r\n`.repeat(count)).join("")}`,
    );
    await asker.barrier();
    service.send(counts.map((count) => `PUB in.${count} 0\r\n\r\n`.repeat(3)).join(""));
    await service.barrier();
    await asker.barrier();
    const responses = (count: number) =>
      asker.frames.filter(({ line }) => line.startsWith(`MSG in.${count} `));
    expect(counts.map((count) => responses(count).length)).toEqual([2, 1, 0, 2]);
  });

  test("a lower max_connections closes the connections over the new limit", async () => {
    await start(accountsOf({}));
    const links = [await comes("a"), await comes("a"), await comes("a"), await comes("b")];
    await world!.member("HUB").reload((config) => ({ ...config, ...accountsOf({ max_conn: 1 }) }));
    await until("two are cut", () => links.filter(({ closed }) => closed).length === 2);
    await eventually(async () =>
      expect((await reasons()).slice(0, 2)).toEqual([
        "Maximum Account Connections Exceeded",
        "Maximum Account Connections Exceeded",
      ]),
    );
    const [oldest, , , other] = links;
    await other!.barrier();
    // nats-server closes connections in no defined order; Isthmus keeps the oldest.
    if (kind === "isthmus") await oldest!.barrier();
  });

  test("a user can only use the allowed connection types", async () => {
    const user = (name: string, ...allowed_connection_types: string[]): JsonObject => ({
      user: name,
      password: name,
      allowed_connection_types,
    });
    const users = [user("s", "STANDARD"), user("l", "leafnode"), user("both", "STANDARD", "LEAFNODE")];
    await start({ accounts: { A: { users } } });
    const leafIn = async (name: string): Promise<boolean> =>
      await dialAsSpoke(world!.member("HUB").ports.leaf!, { user: name, pass: name }).then(
        () => true,
        () => false,
      );
    for (const name of ["s", "both"]) await comes(name);
    expect(await refused("l")).toBe("-ERR 'Authorization Violation'\r\n");
    expect([await leafIn("l"), await leafIn("s"), await leafIn("both")]).toEqual([true, false, true]);
  });

  const spoke = (name: string) => ({ from: name, to: "HUB", login: "a:a" });

  test("max_leafs: limits leaf nodes and not clients", async () => {
    world = await World.start({
      clusters: [
        { name: "HUB", kind, top: accountsOf({ max_leafnodes: 1 }) },
        { name: "ONE", kind: "2.15" },
        { name: "TWO", kind: "2.15" },
      ],
      links: [spoke("ONE"), spoke("TWO")],
    });
    const hub = world.member("HUB");
    await eventually(() => expect(hub.log).toMatch(/maximum account active connections/i));
    await eventually(async () => expect(await leafs(hub)).not.toBeEmpty());
    expect((await leafs(hub)).length).toBe(1);
    await comes("a");
  });

  test("max_subs and max_payload also apply to leaf nodes", async () => {
    world = await World.up({
      clusters: [
        { name: "HUB", kind, top: accountsOf({ max_payload: 10, max_subs: 8 }) },
        { name: "ONE", kind: "2.15" },
      ],
      links: [{ ...spoke("ONE"), remote: { compression: "off" } }],
    });
    const [here, there] = [
      await world.client("HUB", { more: { user: "a", pass: "a", reconnect: false } }),
      await world.client("ONE"),
    ];
    const stem = unique("sub");
    for (let i = 0; i < 12; i++) there.subscribe(`${stem}.${i}`);
    await there.flush();
    const hub = world.member("HUB");
    await eventually(() => expect(world!.member("ONE").log).toContain("maximum subscriptions exceeded"));
    expect((await leafs(hub))[0]!.subscriptions).toBeLessThanOrEqual(8);
    const got = await collect(here, `${stem}.x`);
    await reaches(there, here);
    there.publish(`${stem}.x`, "0123456789");
    await got.has(1);
    there.publish(`${stem}.x`, "01234567890");
    await eventually(() => expect(hub.log).toMatch(/maximum (message )?payload/i));
    expect(got.count).toBe(1);
  });
});
