// A sidecar with an `inspect` remote, in virtual time. The test plays a cluster that is slow, refuses, or
// responds with nonsense. test/interop/sidecar/imports.test.ts has real ones.

import { describe, expect, test } from "bun:test";
import { rulesOf } from "../../../src/config/blocks/gateway-rules.ts";
import { EXPLAINZ_OPTIONS, explainz } from "../../../src/monitoring/endpoints/explainz.ts";
import { inUrl } from "../../../src/monitoring/query/options.ts";
import { runAtOnce } from "../../../src/monitoring/query/slices.ts";
import type { MonitorSource } from "../../../src/monitoring/query/source.ts";
import { problemsOf, problemsOfAccount } from "../../../src/monitoring/status/problems/problems.ts";
import type { GatewayInbound } from "../../../src/router/gateway/inbound.ts";
import type { GatewayOutbound } from "../../../src/router/gateway/outbound.ts";
import type { LeafCredentials, LeafRemoteOptions } from "../../../src/router/leaf/options.ts";
import type { LeafSession } from "../../../src/router/leaf/session.ts";
import { REFUSED_DIAL } from "../../support/dial-failure.ts";
import type { Peer } from "../../support/peer.ts";
import { complete, leafInfoOf, start, TestServer, url } from "../../support/test-server.ts";
import { interestIn } from "./failover/scene.ts";

const HUB = { scheme: "nats", host: "east", port: 7422, path: "", user: "u", password: "p" } as const;
const SERVICE = { type: "service", account: "OTHER", local_subject: "svc.>" };
const STREAM = { type: "stream", account: "APP", local_subject: "ev.>" };

function responseOf(...imports: readonly object[]): string {
  return JSON.stringify({ data: { account_detail: { account_name: "APP", imports } } });
}

interface More {
  readonly rules?: object;
  readonly waiting?: readonly Partial<LeafRemoteOptions>[];
}

class Cluster {
  readonly server: TestServer;
  readonly fromRegion: Peer<GatewayInbound>;
  readonly toRegion: Peer<GatewayOutbound>;
  readonly inspector: Peer<LeafSession> | null = null;
  readonly hub: Peer<LeafSession>;

  /** `permissions`: those of the inspecting user; null if its dial fails. `hub`: the nats-server
   *  of the account's connection. `rules` apply to all regions, and the `waiting` remotes never log in. */
  constructor(permissions: object | null = {}, hub = "east", { rules, waiting = [] }: More = {}) {
    const others = rulesOf(rules ?? {}, "*");
    const server = new TestServer({
      gateway: { remotes: [{ name: "B", urls: [url("b")] }], rules: { others, remotes: new Map() } },
      leaf: {
        remotes: [
          { index: 0, account: "", inspect: true, urls: [HUB] },
          { index: 1, account: "$G", urls: [HUB] },
          ...waiting,
        ],
      },
    });
    this.server = server;
    this.fromRegion = server.inbound("B");
    this.toRegion = server.outbound("B");
    this.toRegion.send(start("B", "$G"), "RS+ $G ev.x", "RS+ $G >", complete("B", "$G"));
    if (permissions === null) server.core.leafDialFailed(server.leafDials.shift()!, REFUSED_DIAL, server.now);
    else this.inspector = server.hub("east", {}, { remote_account: "SYS", ...permissions });
    this.hub = server.rawHub();
    const welcome = leafInfoOf(hub, { connect_info: true, remote_account: "APP" });
    this.hub.send(leafInfoOf(hub), welcome, "LS+ svc.>", "LS+ *.x");
  }

  /** Waits for the next request, and responds to it. */
  respond(body: string): void {
    let request: string | undefined;
    for (let waited = 0; request === undefined && waited < 35_000; waited += 100) {
      request = this.inspector!.received().findLast((line) => line.includes(".ACCOUNTZ "));
      if (request === undefined) this.server.wait(100);
    }
    expect(request).toStartWith(`LMSG $SYS.REQ.SERVER.${this.hub.session.peer.serverId}.ACCOUNTZ _ISTHMUS.`);
    this.inspector!.send(`LMSG ${request!.split(" ")[2]} ${body.length}`, body);
    this.server.wait(100);
  }

  /** The subjects on which a region's messages reach the hub. */
  get entering(): string[] {
    this.hub.received();
    this.fromRegion.send("RMSG $G svc.x 0", "", "RMSG $G own.x 0", "");
    return subjectsIn(this.hub.received(), 1);
  }

  get problems(): string[] {
    return problemsOf(this.server.core).map(({ kind, reason }) => `${kind}: ${reason}`);
  }
}

function subjectsIn(lines: readonly string[], at: number): string[] {
  return lines.filter((line) => /^[LR]MSG /.test(line)).map((line) => line.split(" ")[at]!);
}

test("no interest is advertised before the first inspection, and none in imported subjects afterwards", () => {
  const cluster = new Cluster();
  cluster.server.wait(1_000);
  expect([interestIn(cluster.hub.received()), interestIn(cluster.fromRegion.received())]).toEqual([[], []]);
  cluster.respond(responseOf(SERVICE, STREAM));
  expect(interestIn(cluster.hub.received())).toEqual(["LS+ >"]);
  expect(interestIn(cluster.fromRegion.received())).toEqual(["RS+ $G *.x"]);
  expect([cluster.entering, cluster.problems]).toEqual([["own.x"], []]);
});

test("interest is removed and restored once when imports come and go", () => {
  const cluster = new Cluster();
  const changes = () => interestIn([...cluster.hub.received(), ...cluster.fromRegion.received()]);
  cluster.respond(responseOf());
  changes();
  cluster.respond(responseOf(SERVICE, STREAM));
  expect(changes()).toEqual(["LS- ev.x", "RS- $G svc.>"]);
  cluster.respond(responseOf(STREAM, SERVICE));
  expect(changes()).toEqual([]);
  cluster.respond(responseOf());
  expect(changes()).toEqual(["LS+ ev.x", "RS+ $G svc.>"]);
});

test("a header may name a subject that is imported", () => {
  const cluster = new Cluster();
  cluster.respond(responseOf(SERVICE, STREAM));
  const naming = (lead: string, target: string): string[] => {
    const header = `NATS/1.0\r\nNats-Schedule-Target: ${target}\r\n\r\n`;
    return [`${lead} own.x ${header.length} ${header.length}`, header];
  };
  cluster.fromRegion.send(...naming("HMSG $G", "svc.x"));
  cluster.hub.send(...naming("HMSG", "ev.x"));
  expect(cluster.hub.receivedRaw()).toContain("Target: svc.x");
  expect(cluster.toRegion.receivedRaw()).toContain("Target: ev.x");
});

test("if acknowledgements are imported, only those for the account's own consumers are accepted", () => {
  const cluster = new Cluster();
  cluster.hub.send("LS+ $JS.ACK.>", "LS+ $JS.ACK.OWN.worker.*.*.*.*.*");
  cluster.respond(responseOf({ ...SERVICE, local_subject: "$JS.ACK.>" }));
  cluster.hub.received();
  for (const stream of ["OWN", "OTHER"])
    cluster.fromRegion.send(`RMSG $G $JS.ACK.${stream}.worker.1.2.3.4.5 0`, "");
  cluster.fromRegion.send("RMSG $G $JS.ACK.west.HASH.OTHER.worker.1.2.3.4.5 0", "");
  expect(subjectsIn(cluster.hub.received(), 1)).toEqual(["$JS.ACK.OWN.worker.1.2.3.4.5"]);
});

test("explain does not send an imported subject to a region", () => {
  const cluster = new Cluster();
  cluster.respond(responseOf(STREAM));
  const source = { core: cluster.server.core } as MonitorSource;
  const regionsOf = (query: string) =>
    runAtOnce(explainz(source, EXPLAINZ_OPTIONS.read(inUrl(query)))).gateways;
  for (const from of ["client", "leaf"]) {
    expect(regionsOf(`subject=ev.x&from=${from}`)).toMatchObject([{ sends: false, reason: "imported" }]);
    expect(regionsOf(`subject=own.y&from=${from}`)).toMatchObject([{ sends: true }]);
  }
});

test.each([
  ["another nats-server", "east2", "check the routes"],
  ["the same nats-server", "east", "system account user"],
])("when %s no longer responds, the remedy follows the cause", (_, hub, remedy) => {
  const cluster = new Cluster({}, hub);
  cluster.respond(responseOf());
  for (let i = 0; i < 8; i++) {
    cluster.server.wait(1_000);
    cluster.inspector!.send("PING");
  }
  expect(problemsOf(cluster.server.core)).toMatchObject([{ remedy: expect.stringContaining(remedy) }]);
});

test("imports that are invalid or from the system account change nothing", () => {
  const cluster = new Cluster();
  const odd = [7, null, { ...SERVICE, local_subject: "a..b" }, { ...SERVICE, type: "other" }];
  cluster.respond(
    responseOf({ ...SERVICE, invalid: true }, { ...SERVICE, account: "SYS" }, ...(odd as object[])),
  );
  expect([cluster.entering, cluster.problems]).toEqual([["svc.x", "own.x"], []]);
});

test.each([
  ["no JSON", "nonsense", "the response does not describe the account"],
  ["another account", responseOf().replace("APP", "X"), "the response does not describe the account"],
  ["deep nesting", "[".repeat(100_000), "the response does not describe the account"],
  ["an error", '{"error":{"description":"no such\\naccount"}}', '"no such\\naccount"'],
  ["megabytes", responseOf() + " ".repeat(3_000_000), "the response has more than 2097152 bytes"],
])("after a response with %s, the last result stays in effect and a problem is listed", (_, body, why) => {
  const cluster = new Cluster();
  cluster.respond(responseOf(SERVICE));
  cluster.respond(body);
  expect(cluster.entering).toEqual(["own.x"]);
  expect(cluster.problems).toEqual([`imports unknown: its imports cannot be read: ${why}`]);
  cluster.respond(responseOf(SERVICE));
  expect(cluster.problems).toEqual([]);
});

test("messages flow even if the inspection is never answered, and a problem is listed", () => {
  const cluster = new Cluster();
  for (let i = 0; i < 151; i++) cluster.server.wait(100);
  expect(cluster.entering).toEqual(["svc.x", "own.x"]);
  expect(cluster.problems).toEqual([
    "imports unknown: its imports cannot be read: the cluster does not respond",
  ]);
});

test("an account waits for its first inspection result if that is late", () => {
  const cluster = new Cluster();
  for (let i = 0; i < 100; i++) cluster.server.wait(100);
  expect(cluster.entering).toEqual([]);
  cluster.respond(responseOf(SERVICE));
  expect([cluster.entering, cluster.problems]).toEqual([["own.x"], []]);
});

test("the inspector disconnects from a frozen hub within seconds, and the last result stays in effect", () => {
  const cluster = new Cluster();
  cluster.respond(responseOf(SERVICE));
  cluster.inspector!.answersPings = false;
  cluster.server.wait(7_000);
  expect([cluster.inspector!.ended, cluster.entering]).toEqual(["Stale Connection", ["own.x"]]);
  expect(cluster.problems).toEqual(["imports unknown: not connected to east:7422: Stale Connection"]);
});

test("the inspector stays connected to a hub whose PONG is queued behind other input", () => {
  const { inspector, server } = new Cluster();
  inspector!.answersPings = false;
  for (let i = 0; i < 10; i++) {
    inspector!.send(`LS+ busy.${i}`);
    server.wait(1_000);
  }
  expect(inspector!.ended).toBeNull();
});

test("a remote that has failed is dialed again for a new account, which waits for it", () => {
  const cluster = new Cluster(null);
  cluster.server.wait(100);
  expect([cluster.server.leafDials.length, cluster.entering]).toEqual([1, []]);
  cluster.server.wait(3_000);
  expect(cluster.entering).toEqual(["svc.x", "own.x"]);
  expect(cluster.problems).toEqual(["imports unknown: not connected to east:7422: connection refused"]);
});

test("megabytes of open requests in a response are skipped, and postpone the next inspection", () => {
  const cluster = new Cluster();
  cluster.respond(responseOf(SERVICE).replace(/}}}$/, `,"responses":{"a":"${"x".repeat(3_000_000)}"}}}}`));
  expect([cluster.entering, cluster.problems]).toEqual([["own.x"], []]);
  cluster.server.wait(25_000);
  expect(cluster.inspector!.receivedRaw()).not.toContain("ACCOUNTZ");
  cluster.server.wait(3_000);
  cluster.respond(responseOf());
});

test("a response over the message size limit is read in part, and postpones the next inspection", () => {
  const cluster = new Cluster();
  const { inspector, server } = cluster;
  const reply = inspector!
    .received()
    .findLast((line) => line.includes(".ACCOUNTZ "))!
    .split(" ")[2];
  const head = responseOf(SERVICE).replace(/}}}$/, ',"responses":{"a":');
  const line = "x".repeat(1_000_000 - 2);
  inspector!.send(`LMSG ${reply} ${head.length + 70_000_000}`, head);
  for (let i = 0; i < 70; i++) {
    inspector!.send(line);
    expect(inspector!.session.reader.heldBytes).toBeLessThan(3_000_000);
  }
  inspector!.send("PING");
  expect(inspector!.received()).toEqual(["PONG"]);
  for (let i = 0; i < 60; i++) server.wait(1_000);
  expect(inspector!.receivedRaw()).not.toContain("ACCOUNTZ");
  expect([cluster.entering, cluster.problems]).toEqual([["own.x"], []]);
});

test.each([
  [[STREAM, { ...STREAM, account: "STAYS", local_subject: "ev.x" }], "imports overlap"],
  [[{ ...STREAM, local_subject: "*.>" }], "import too wide"],
])("imports that a sidecar cannot support are reported as a problem: %j", (imports, kind) => {
  const cluster = new Cluster();
  cluster.respond(responseOf(STREAM, { ...STREAM, account: "STAYS", local_subject: "other.>" }));
  expect(cluster.problems).toEqual([]);
  cluster.respond(responseOf(...imports));
  expect(cluster.problems).toEqual([expect.stringContaining(kind)]);
});

describe("an import that bypasses the exporter's rules", () => {
  const rules = { accounts: { $G: {}, ACC: { allow: ["catalog.>"] } } };
  const importOf = (account: string, subject: string) => ({
    ...STREAM,
    account,
    subject,
    local_subject: "in",
  });
  const reasonsOf = ({ problems }: Cluster) => problems.filter((each) => each.startsWith("import bypasses"));

  test.each([
    ["its own name", "ACC", {}],
    ["remote_account", "SHOP", { remoteAccount: "SHOP" }],
    ["its credentials", "AKEY", { credentials: { clusterAccount: "AKEY" } as LeafCredentials }],
  ])("is reported even if the exporter has never logged in, and is identified by %s", (_, name, remote) => {
    const cluster = new Cluster({}, "east", { rules, waiting: [{ account: "ACC", ...remote }] });
    cluster.respond(responseOf(importOf(name, "catalog.new"), importOf(name, "cards.issued")));
    expect(reasonsOf(cluster)).toEqual([
      'import bypasses rules: B can reach "cards.issued" of account ACC through the stream import "in" in $G, ' +
        "although the rules for ACC block all or part of it",
    ]);
    cluster.respond(responseOf(importOf(name, "catalog.new"), importOf("SYS", "events")));
    expect(reasonsOf(cluster)).toEqual([]);
  });

  test("is reported once for each account, in a text of limited length", () => {
    const cluster = new Cluster({}, "east", { rules });
    const long = "x".repeat(10_000);
    cluster.respond(responseOf(importOf(long, long), { ...importOf("ACC", long), local_subject: long }));
    expect(reasonsOf(cluster).map(({ length }) => length < 1_000)).toEqual([true]);
  });
});

test.each([
  [{ export: { allow: ["x"] } }, "the user may not publish to $SYS.REQ.SERVER.Neast.ACCOUNTZ"],
  [{ import: { allow: ["x"] } }, "the user may not subscribe to _ISTHMUS.>"],
])("with a remote that cannot inspect (%j), messages flow at once", (permissions, why) => {
  const cluster = new Cluster(permissions);
  cluster.server.wait(100);
  expect([cluster.entering, cluster.problems]).toEqual([["svc.x", "own.x"], [expect.stringContaining(why)]]);
});

test("an account's problems include those of the inspecting remote", () => {
  const { server, hub } = new Cluster(null);
  hub.disconnect();
  const kindsOf = (account: string) => problemsOfAccount(server.core, account).map(({ kind }) => kind);
  expect([kindsOf("$G"), kindsOf("OTHER")]).toEqual([
    ["account down", "imports unknown"],
    ["imports unknown"],
  ]);
});

test("a sidecar that does not inspect has a problem, unless its cluster has no imports", () => {
  const gateway = { remotes: [{ name: "B", urls: [url("b")] }] };
  const isListed = (remote: object, clusterHasNoImports = false, more: object = { gateway }): boolean => {
    const leaf = { remotes: [{ account: "$G", urls: [HUB], ...remote }], clusterHasNoImports };
    const { core } = new TestServer({ ...more, leaf });
    return problemsOfAccount(core, "$G").some(({ kind }) => kind === "imports not read");
  };
  expect(isListed({})).toBe(true);
  const others = [
    isListed({}, true),
    isListed({ hub: true }),
    isListed({ disabled: true }),
    isListed({}, false, { gateway: null }),
  ];
  expect(others).toEqual([false, false, false, false]);
});

test("the inspecting connection forwards no message and no interest", () => {
  const cluster = new Cluster();
  cluster.respond(responseOf());
  cluster.fromRegion.received();
  cluster.inspector!.send("LS+ secret", "LMSG ev.x 0", "");
  cluster.fromRegion.send("RMSG $G secret 0", "");
  const received = [cluster.fromRegion, cluster.toRegion, cluster.inspector!].flatMap((peer) =>
    peer.received(),
  );
  expect(received.filter((line) => /secret|ev\.x/.test(line))).toEqual([]);
});
