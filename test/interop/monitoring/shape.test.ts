// Every monitoring endpoint with every parameter, compared with a nats-server with the same configuration and
// the same peers. The fields, their types and the errors must be the same.

import { beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { headers } from "@nats-io/transport-node";
import { type JsonObject, type Kind, type Member, whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { freePorts, type Ports } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { useWorld } from "../../lab/topology/sides.ts";
import { eventually, until } from "../../lab/wait.ts";
import { differences } from "./differences.ts";

setDefaultTimeout(60_000);
guardProcesses();

const why = whyAbsent("2.15");

const ACCOUNTS = {
  A: { users: [{ user: "a", password: "a" }] },
  SYS: { users: [{ user: "s", password: "s" }] },
};

function configOf(name: string, at: Ports, other: Ports & { name: string }, hubAt: Ports): JsonObject {
  return {
    client_advertise: `127.0.0.1:${at.client}`,
    accounts: ACCOUNTS,
    system_account: "SYS",
    gateway: {
      name,
      listen: `127.0.0.1:${at.gateway}`,
      gateways: [{ name: other.name, urls: [`nats://127.0.0.1:${other.gateway}`] }],
    },
    leafnodes: {
      listen: `127.0.0.1:${at.leaf}`,
      remotes: [{ url: `nats://a:a@127.0.0.1:${hubAt.leaf}`, account: "A" }],
    },
    websocket: { listen: "127.0.0.1:-1", no_tls: true },
  };
}

describeUnless(whyNoIsthmus() ?? why, "Isthmus shows what nats-server shows", () => {
  const world = useWorld("all");
  let isthmus: Member;
  let real: Member;

  beforeAll(async () => {
    const [ours, theirs] = [freePorts(), freePorts()];
    isthmus = peopled("ISTHMUS", "isthmus", ours, { name: "REAL", ...theirs });
    real = peopled("REAL", "2.15", theirs, { name: "ISTHMUS", ...ours });
    await world.startAll();
    await Promise.all([isthmus, real].map(people));
  });

  /** A server with a gateway to the other one, a hub and a spoke. */
  function peopled(name: string, kind: Kind, at: Ports, other: Ports & { name: string }): Member {
    const hubAt = freePorts();
    world.add(
      `${name}-HUB`,
      "2.15",
      { accounts: ACCOUNTS, leafnodes: { listen: `127.0.0.1:${hubAt.leaf}` } },
      hubAt,
    );
    world.add(`${name}-SPOKE`, "2.15", {
      leafnodes: { remotes: [{ url: `nats://a:a@127.0.0.1:${at.leaf}` }] },
    });
    const config = configOf(name, at, other, hubAt);
    const leafnodes = { ...(config["leafnodes"] as JsonObject), cluster_has_no_imports: true };
    return world.add(name, kind, kind === "isthmus" ? { ...config, leafnodes } : config, at);
  }

  /** Creates one of everything: links, a client that stays and one that leaves, subscriptions, messages. */
  async function people(member: Member): Promise<void> {
    const login = { user: "a", pass: "a", reconnect: false, name: "somebody" };
    const [stays, leaves] = await Promise.all([1, 2].map(() => world.client(member.name, { more: login })));
    stays!.subscribe("x.>");
    stays!.subscribe("x.y", { queue: "q" });
    const marked = headers();
    marked.set("K", "v");
    for (const client of [stays!, leaves!]) client.publish("x.y", "hello", { headers: marked });
    await stays!.flush();
    await leaves!.drain();
    await until("all links are there", async () => {
      const gatewayz = (await (await ask(member, "/gatewayz?accs=1")).json()) as JsonObject;
      const leafz = (await (await ask(member, "/leafz")).json()) as JsonObject;
      const connz = (await (await ask(member, "/connz?state=closed")).json()) as JsonObject;
      const inbound = Object.keys(gatewayz["inbound_gateways"] as JsonObject).length;
      const outbound = JSON.stringify(gatewayz["outbound_gateways"]).includes('"name":"A"');
      return inbound === 1 && outbound && leafz["leafnodes"] === 2 && connz["num_connections"] !== 0;
    });
  }

  const ask = (member: Member, path: string): Promise<Response> => fetch(`${member.monitorUrl}${path}`);

  /** Endpoints with their parameters. */
  const ASKED = [
    ...["/varz", "/routez", "/routez?subs=1", "/routez?subs=detail"],
    ...["/connz", "/connz?auth=1&subs=1", "/connz?subs=detail", "/connz?state=closed", "/connz?state=any"],
    ...[
      "/connz?sort=bytes_to",
      "/connz?acc=A&filter_subject=x.y",
      "/connz?offset=9",
      "/connz?user=a&auth=true",
    ],
    ...["/gatewayz", "/gatewayz?accs=1", "/gatewayz?accs=1&subs=1", "/gatewayz?accs=1&subs=detail"],
    ...["/gatewayz?acc_name=A", "/gatewayz?gw_name=nope", "/gatewayz?acc_name=nope"],
    ...["/leafz", "/leafz?subs=1", "/leafz?acc=A", "/leafz?acc=nope"],
    ...["/subsz", "/subsz?subs=1", "/subsz?subs=1&acc=A", "/subsz?subs=1&test=x.y", "/subscriptionsz"],
    ...["/accountz", "/accountz?acc=A", "/accstatz", "/accstatz?unused=1"],
    ...["/healthz", "/healthz?details=true", "/healthz?js-enabled-only=true", "/healthz?js-server-only=true"],
    ...["/jsz", "/jsz?accounts=1&streams=1&consumers=1&config=1", "/jsz?acc=A", "/ipqueuesz", "/debug/vars"],
  ];

  test.each(ASKED)("%s", async (path) => {
    const [ours, theirs] = await Promise.all([isthmus, real].map((member) => ask(member, path)));
    expect(ours!.status).toBe(theirs!.status);
    expect(ours!.headers.get("content-type")?.split(";")[0]).toBe(
      theirs!.headers.get("content-type")!.split(";")[0]!,
    );
    const found = differences(path.split("?")[0]!, await ours!.json(), await theirs!.json());
    expect(found).toEqual([]);
  });

  /** Invalid parameters, and paths that don't exist. */
  const REFUSED = [
    ...[
      "/connz?sort=x",
      "/connz?offset=x",
      "/connz?limit=x",
      "/connz?cid=-1",
      "/connz?state=x",
      "/connz?auth=x",
    ],
    ...["/connz?subs=x", "/connz?sort=stop", "/gatewayz?accs=x", "/gatewayz?subs=x"],
    ...[
      "/leafz?subs=x",
      "/subsz?subs=x",
      "/subsz?offset=x",
      "/subsz?limit=x",
      "/subsz?test=a.*",
      "/accstatz?unused=x",
    ],
    ...[
      "/routez?subs=x",
      "/jsz?accounts=x",
      "/jsz?streams=x",
      "/jsz?consumers=x",
      "/jsz?config=x",
      "/jsz?limit=x",
    ],
    ...[
      "/jsz?offset=x",
      "/jsz?leader-only=x",
      "/jsz?raft=x",
      "/jsz?stream-leader-only=x",
      "/jsz?direct-consumers=x",
    ],
    ...["/ipqueuesz?all=x", "/healthz?details=x", "/healthz?js-enabled-only=x", "/healthz?js-server-only=x"],
    ...["/raftz", "/raftz?acc=A", "/nope", "/accountz?acc=nope"],
  ];

  test.each(REFUSED)("%s has the same response", async (path) => {
    const [ours, theirs] = await Promise.all([isthmus, real].map((member) => ask(member, path)));
    const [said, wanted] = await Promise.all([ours!.text(), theirs!.text()]);
    expect([ours!.status, said.trim()]).toEqual([theirs!.status, wanted.trim()]);
  });

  test("a callback parameter is ignored", async () => {
    for (const member of [isthmus, real]) {
      const answer = await ask(member, "/varz?callback=show");
      expect(answer.headers.get("content-type")).toBe("application/json");
      expect(await answer.json()).toHaveProperty("server_id");
    }
  });

  test("connections of the same kinds are listed, open and closed", async () => {
    const kinds = async (member: Member, path: string): Promise<unknown> => {
      const { connections, total } = (await (await ask(member, path)).json()) as {
        connections: { kind: string; type?: string }[] | null;
        total: number;
      };
      return [total, (connections ?? []).map(({ kind, type }) => `${kind} ${type}`).sort()];
    };
    for (const path of [
      "/connz",
      "/connz?state=closed",
      "/connz?acc=A",
      "/connz?user=a",
      "/connz?acc=nope",
    ]) {
      await eventually(async () =>
        expect([path, await kinds(isthmus, path)]).toEqual([path, await kinds(real, path)]),
      );
    }
  });

  test("stacks are text with nats-server's content type", async () => {
    for (const member of [isthmus, real]) {
      const answer = await ask(member, "/stacksz");
      expect(answer.headers.get("content-type")).toBe("application/json");
      expect(await answer.text()).toContain("[running]");
    }
  });
});
