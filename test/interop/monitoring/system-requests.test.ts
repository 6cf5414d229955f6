// Requests in the system account. Isthmus and a nats-server 2.15 send the same envelope, documents and
// errors, wherever the request comes from; and no account sees data of another.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { headers, type NatsConnection } from "@nats-io/transport-node";
import {
  asked,
  askedAll,
  idOf,
  type ServerReply,
  SYSTEM_ACCOUNTS,
  shape,
  shown,
} from "../../lab/monitoring/system.ts";
import { guardProcesses } from "../../lab/process.ts";
import { connectRaw } from "../../lab/raw/raw-client.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const VIEWS = [
  "VARZ",
  "CONNZ",
  "SUBSZ",
  "ROUTEZ",
  "GATEWAYZ",
  "LEAFZ",
  "ACCOUNTZ",
  "JSZ",
  "HEALTHZ",
  "EXPVARZ",
  "IPQUEUESZ",
  "RAFTZ",
  "PROFILEZ",
];

/** The error without the Go structs on the path to a field: Go 1.27 leaves out the embedded ones. */
function plain(error: ServerReply["error"]): ServerReply["error"] {
  if (error === undefined) return undefined;
  return { ...error, description: error.description.replace(/Go struct field \S+\.(\w+)/, "field $1") };
}

const labelled = (name: string) => ({
  ...SYSTEM_ACCOUNTS.top,
  server_tags: [" AZ:1 ", "az:1", "", name],
  server_metadata: { Team: "Platform" },
});

describeWith("requests in the system account of Isthmus and a nats-server 2.15", ["isthmus", "2.15"], () => {
  let world: World;
  const ids = new Map<string, string>();
  beforeAll(async () => {
    world = await meshRegions(
      { name: "ISTHMUS", kind: "isthmus", top: labelled("ISTHMUS"), accounts: ["APP", "OTHER", "SYS"] },
      { name: "EAST", kind: "2.15", top: labelled("EAST"), accounts: ["APP", "OTHER", "SYS"] },
    );
    for (const name of ["ISTHMUS", "EAST"]) ids.set(name, await idOf(world, name));
  });
  afterEach(() => world?.closeClients());
  afterAll(() => world?.close());

  const operator = (at: string): Promise<NatsConnection> => world.client(at, { account: "SYS" });
  const of = (name: string, what: string): string => `$SYS.REQ.SERVER.${ids.get(name)}.${what}`;

  test.each(["ISTHMUS", "EAST"])("%s shows its tags and metadata in /varz and in answers", async (name) => {
    const labels = { tags: ["az:1", name.toLowerCase()], metadata: { Team: "Platform" } };
    expect(await shown(world, name, "varz")).toMatchObject(labels);
    expect((await asked(await operator(name), of(name, "STATSZ"))).server).toMatchObject(labels);
  });

  describe.each(["ISTHMUS", "EAST"])("requested at %s", (at) => {
    test.each(VIEWS)("%s is answered by both, by id and all at once", async (what) => {
      const client = await operator(at);
      for (const name of ["ISTHMUS", "EAST"]) {
        const { server, data, error } = await asked(client, of(name, what));
        expect([server.name, server.id, error]).toEqual([`${name}1`, ids.get(name)!, undefined]);
        expect(data).toBeTypeOf("object");
      }
      const all = await askedAll(client, `$SYS.REQ.SERVER.PING.${what}`, 2);
      expect([...all.keys()].sort()).toEqual(["EAST1", "ISTHMUS1"]);
    });

    test("STATSZ and IDZ are answered with nats-server's members", async () => {
      const client = await operator(at);
      const [isthmus, east] = [
        await asked(client, of("ISTHMUS", "STATSZ")),
        await asked(client, of("EAST", "STATSZ")),
      ];
      const named = (reply: ServerReply) => Object.keys(reply["statsz"] as object).sort();
      expect(named(isthmus)).toEqual(named(east));
      const varz = await shown(world, "ISTHMUS", "varz");
      expect(isthmus["statsz"]).toMatchObject({
        start: varz["start"],
        connections: varz["connections"],
        cores: varz["cores"],
      });
      const id = await asked(client, of("ISTHMUS", "IDZ"));
      expect(id as unknown).toEqual({ name: "ISTHMUS1", host: "127.0.0.1", id: ids.get("ISTHMUS")! });
      expect([...(await askedAll(client, "$SYS.REQ.SERVER.PING", 2)).keys()].sort()).toEqual([
        "EAST1",
        "ISTHMUS1",
      ]);
    });

    test("the sequence numbers of a server's events increase", async () => {
      const client = await operator(at);
      const first = (await asked(client, of("ISTHMUS", "VARZ"))).server.seq;
      expect((await asked(client, of("ISTHMUS", "VARZ"))).server.seq).toBeGreaterThan(first);
    });

    test.each([
      ["server_name by part", { server_name: "ISTH" }, ["ISTHMUS1"]],
      ["server_name exactly", { server_name: "ISTHMUS1", exact_match: true }, ["ISTHMUS1"]],
      ["cluster", { cluster: "EAST" }, ["EAST1"]],
      ["a tag in another case", { tags: ["Az:1 "] }, ["EAST1", "ISTHMUS1"]],
      ["all tags", { tags: ["az:1", "east"] }, ["EAST1"]],
      ["host", { host: "127.0.0" }, ["EAST1", "ISTHMUS1"]],
    ])("only the selected servers answer: %s", async (_title, filter, wanted) => {
      const client = await operator(at);
      for (const what of ["PING", "PING.VARZ"]) {
        const answers = await askedAll(client, `$SYS.REQ.SERVER.${what}`, wanted.length, filter);
        expect([...answers.keys()].sort()).toEqual(wanted);
      }
      await client.request(of("ISTHMUS", "VARZ"), '{"domain":"hub"}', { timeout: 300 }).then(
        () => expect.unreachable("a domain that nobody has was answered"),
        ({ name }) => expect(name).toBe("TimeoutError"),
      );
    });

    test.each([
      ["garbage", "CONNZ"],
      ['{"limit":', "CONNZ"],
      ["[1]", "CONNZ"],
      ['{"limit":"x"}', "CONNZ"],
      ['{"cid":-1}', "CONNZ"],
      ['{"cid":"1"}', "KICK"],
      ['{"sort":"zz"}', "CONNZ"],
      ['{"account":"NOPE"}', "ACCOUNTZ"],
      ['{"tags":"x"}', "VARZ"],
      ['{"subscriptions":1}', "LEAFZ"],
      ['{"cid":999999}', "KICK"],
      ['{"cid":999999}', "LDM"],
    ])("%s to %s is rejected with the same error", async (body, what) => {
      const client = await operator(at);
      if (what === "KICK" && body.includes('"1"')) {
        // nats-server doesn't respond here; Isthmus returns an error.
        expect((await asked(client, of("ISTHMUS", what), body)).error!.code).toBe(400);
        return;
      }
      const [isthmus, east] = [
        await asked(client, of("ISTHMUS", what), body),
        await asked(client, of("EAST", what), body),
      ];
      expect(plain(isthmus.error)).toEqual(plain(east.error));
      expect(Object.keys(isthmus)).toEqual(Object.keys(east));
    });
  });

  test.each(["CONNZ", "LEAFZ", "SUBSZ", "INFO", "STATZ", "JSZ"])(
    "%s of an account is answered by every server that has it",
    async (what) => {
      const [near, far] = [
        await world.client("ISTHMUS", { account: "APP" }),
        await world.client("EAST", { account: "APP" }),
      ];
      near.subscribe("a.b");
      far.subscribe("a.b");
      await reaches(near, far);
      const client = await operator("EAST");
      const answers = await askedAll(client, `$SYS.REQ.ACCOUNT.APP.${what}`, 2);
      const [isthmus, east] = [answers.get("ISTHMUS1")!, answers.get("EAST1")!];
      expect(isthmus.error).toEqual(east.error);
      if (what === "CONNZ") {
        const cids = (isthmus.data!["connections"] as { cid: number }[]).map(({ cid }) => cid);
        expect(cids).toEqual([near.info!.client_id]);
      }
      if (what === "STATZ") {
        const { account_statz } = isthmus.data as { account_statz: { acc: string; conns: number }[] };
        expect(account_statz.map(({ acc, conns }) => [acc, conns])).toEqual([["APP", 1]]);
        expect(shape(isthmus.data).sort()).toEqual(shape(east.data).sort());
      }
      if (what === "INFO") expect(isthmus.data).toMatchObject({ account_name: "APP", client_connections: 1 });
    },
  );

  test("a request about an unknown account is rejected or not answered", async () => {
    const client = await operator("ISTHMUS");
    const answers = await askedAll(client, "$SYS.REQ.ACCOUNT.NOPE.INFO", 2);
    expect(answers.get("ISTHMUS1")!.error).toEqual(answers.get("EAST1")!.error!);
    const silent = await client.requestMany("$SYS.REQ.ACCOUNT.NOPE.STATZ", "", {
      strategy: "timer",
      maxWait: 300,
    });
    for await (const message of silent) expect.unreachable(message.string());
  });

  test("CONNS and NSUBS count what is connected here", async () => {
    const app = await world.client("ISTHMUS", { account: "APP" });
    app.subscribe("n.x");
    app.subscribe("n.*", { queue: "q" });
    await reaches(app, app);
    const client = await operator("ISTHMUS");
    const conns = (await asked(client, "$SYS.REQ.ACCOUNT.APP.CONNS")) as ServerReply & { type: string };
    expect([conns["type"], conns["acc"], conns["conns"]]).toEqual([
      "io.nats.server.advisory.v1.account_connections",
      "APP",
      1,
    ]);
    const count = async (subject: string, more = {}) =>
      (
        await client.request("$SYS.REQ.ACCOUNT.NSUBS", JSON.stringify({ acc: "APP", subject, ...more }))
      ).json<number>();
    expect(await count("n.x")).toBe(2);
    expect(await count("n.y")).toBe(1);
    expect(await count("n.>")).toBe(2);
    expect(await count("n.x", { queue: Buffer.from("q").toString("base64") })).toBe(1);
  });

  test("a client receives its user information from its own server only", async () => {
    for (const at of ["ISTHMUS", "EAST"]) {
      for (const account of ["APP", "SYS"]) {
        const client = await world.client(at, { account });
        const info = await asked(client, "$SYS.REQ.USER.INFO");
        expect(info.server.name).toBe(`${at}1`);
        expect(info.data).toEqual({ user: `${account}-user`, account, account_name: account });
      }
    }
  });

  test("a client cannot impersonate another one with its own Nats-Request-Info header", async () => {
    const [app, other] = [
      await world.client("ISTHMUS", { account: "APP" }),
      await world.client("ISTHMUS", { account: "OTHER" }),
    ];
    const lie = headers();
    lie.set("Nats-Request-Info", JSON.stringify({ acc: "OTHER", id: other.info!.client_id }));
    const info = (
      await app.request("$SYS.REQ.USER.INFO", "", { headers: lie, timeout: 30_000 })
    ).json<ServerReply>();
    expect(info.data).toMatchObject({ user: "APP-user", account: "APP" });
    // A carriage return alone doesn't end a line.
    const login = { user: "APP-user", pass: "APP-pass" };
    const { link } = await connectRaw(world.member("ISTHMUS").ports.client, login);
    const header = `NATS/1.0\r\nA: b\rNats-Request-Info: {"id":${other.info!.client_id}}\r\n\r\n`;
    link.send(`SUB in 1\r\nHPUB $SYS.REQ.USER.INFO in ${header.length} ${header.length}\r\n${header}\r\n`);
    await until("it is answered", () => link.text.includes('"data"'));
    expect(link.text).toContain('"account":"APP"');
    link.close();
  });

  test.each(["ACCOUNT", "SERVER"])(
    "an account sees its own connections on all servers by %s.PING.CONNZ, and no others",
    async (kind) => {
      const clients = await Promise.all(
        ["ISTHMUS", "EAST"].flatMap((at) => ["APP", "OTHER"].map((account) => world.client(at, { account }))),
      );
      for (const client of [clients[0]!, clients[2]!]) {
        const answers = await askedAll(client, `$SYS.REQ.${kind}.PING.CONNZ`, 2, {
          acc: "OTHER",
          auth: true,
        });
        const seen = [...answers].map(([name, { data }]) => [
          name,
          (data!["connections"] as { account: string; cid: number }[]).map(
            ({ account, cid }) => `${account} ${cid}`,
          ),
        ]);
        expect(Object.fromEntries(seen)).toEqual({
          ISTHMUS1: [`APP ${clients[0]!.info!.client_id}`],
          EAST1: [`APP ${clients[2]!.info!.client_id}`],
        });
      }
    },
  );

  test("an account sees its own figures on all servers by ACCOUNT.PING.STATZ", async () => {
    const [near] = [
      await world.client("ISTHMUS", { account: "APP" }),
      await world.client("EAST", { account: "APP" }),
    ];
    const answers = await askedAll(near!, "$SYS.REQ.ACCOUNT.PING.STATZ", 2);
    const seen = [...answers.values()].flatMap(({ data }) => data!["account_statz"] as { acc: string }[]);
    expect(seen.map(({ acc }) => acc)).toEqual(["APP", "APP"]);
  });

  test("other accounts cannot send any other requests, and receive no messages of the system account", async () => {
    const app = await world.client("ISTHMUS", { account: "APP" });
    const overheard: string[] = [];
    app.subscribe("$SYS.>", { callback: (_, { subject }) => void overheard.push(subject) });
    await reaches(app, app);
    for (const subject of [
      of("ISTHMUS", "VARZ"),
      of("ISTHMUS", "KICK"),
      of("ISTHMUS", "RELOAD"),
      "$SYS.REQ.ACCOUNT.OTHER.CONNZ",
    ])
      app.publish(subject, '{"cid":1}', { reply: "nobody" });
    const sys = await operator("ISTHMUS");
    await asked(sys, of("ISTHMUS", "VARZ"));
    await world.client("EAST", { account: "APP" });
    await reaches(app, app);
    // It also receives its own requests.
    expect(overheard.filter((subject) => !subject.includes(".REQ."))).toEqual([]);
    expect(overheard).toHaveLength(4);
  });

  test("an unknown request has no responders", async () => {
    const client = await operator("ISTHMUS");
    const refused = await client
      .request(of("ISTHMUS", "NOTHING"), "", { timeout: 30_000 })
      .catch(({ message }) => message);
    expect(refused).toContain("no responders");
  });

  test("LDM asks one client to reconnect", async () => {
    const app = await world.client("ISTHMUS", { account: "APP", more: { reconnect: false } });
    let told = false;
    void (async () => {
      for await (const { type } of app.status()) if (type === "ldm") told = true;
    })();
    const answer = await asked(await operator("EAST"), of("ISTHMUS", "LDM"), { cid: app.info!.client_id });
    expect(answer.error).toBeUndefined();
    await until("the client was told", () => told);
  });

  test("RELOAD applies a file, or responds with the reason why not", async () => {
    const client = await operator("EAST");
    const member = world.member("ISTHMUS");
    const file = `${world.dir}/ISTHMUS1.yaml`;
    const before = await Bun.file(file).text();
    await Bun.write(file, "listen: [");
    const refused = await asked(client, of("ISTHMUS", "RELOAD"));
    expect(refused.error!.code).toBe(500);
    expect(refused.error!.description).toContain("ISTHMUS1.yaml");
    await Bun.write(file, JSON.stringify({ ...JSON.parse(before), max_payload: 65_536 }));
    const taken = await asked(client, of("ISTHMUS", "RELOAD"));
    expect(Object.keys(taken)).toEqual(["server"]);
    expect((await asked(client, of("ISTHMUS", "VARZ"))).data!["max_payload"]).toBe(65_536);
    await eventually(() => expect(member.log).toMatch(/Reloaded configuration: 1 change/));
    await eventually(() => expect(member.log).toMatch(/System account request RELOAD from region "EAST"/));
    await asked(await operator("ISTHMUS"), of("ISTHMUS", "RELOAD"));
    await eventually(() => expect(member.log).toMatch(/System account request RELOAD from user "SYS-user"/));
  });
});
