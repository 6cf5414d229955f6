// What a region learns through imports: the header that describes a caller, and the messages of a gateway
// box's own imports.

import { expect, test } from "bun:test";
import { rulesOf } from "../../../src/config/blocks/gateway-rules.ts";
import { complete, start, TestServer } from "../../support/test-server.ts";
import { service, traffic } from "../../support/traffic.ts";

const PUBLIC = { allow: ["public.>"] };
/** Enough messages for the fast path to take the last ones. */
const REPEATS = 5;

/** A server whose account ACC2 imports from ACC. West has these rules, and north has none. Both want
 *  everything. */
function border(accounts: object) {
  const remotes = new Map([["west", rulesOf({ accounts } as Parameters<typeof rulesOf>[0], "west")!]]);
  const imports = traffic("ACC2", {
    streams: [{ account: "ACC", subject: "cards.issued", to: "cards.issued" }],
    services: ["public.svc", "cards.get"].map((each) => service("ACC", each, each, { share: true })),
  });
  const server = new TestServer({
    gateway: { rules: { others: null, remotes } },
    leaf: { remotes: [{ account: "ACC" }] },
    traffic: [imports],
    fastPath: true,
  });
  const [west, north] = ["west", "north"].map((name) => {
    const peer = server.outbound(name);
    for (const account of ["ACC", "ACC2"])
      peer.send(start(name, account), `RS+ ${account} >`, complete(name, account));
    return peer;
  });
  return { server, west: west!, north: north! };
}

function infosIn(peer: { received(): string[] }): Record<string, unknown>[] {
  const lead = "Nats-Request-Info: ";
  return peer
    .received()
    .flatMap((line) => (line.startsWith(lead) ? [JSON.parse(line.slice(lead.length))] : []));
}

test.each(["_INBOX.1 ", ""])("a shared caller's details name no other region (reply: %j)", (reply) => {
  const { server, west, north } = border({ ACC: PUBLIC });
  server.client({ user: "b", pass: "b" }).send(`PUB public.svc ${reply}2`, "hi");
  const [{ alts, ...rest } = {}] = infosIn(north);
  expect(alts).toContain("north");
  expect(rest).toMatchObject({ acc: "ACC2", cluster: "A", server: "isthmus-1", user: "b" });
  expect(infosIn(west)).toEqual([rest]);
});

test("the gateways that a nats-server has listed in the header are removed too, also on the fast path", () => {
  const { server, west, north } = border({ ACC: PUBLIC });
  const hub = server.hub("east");
  const header = 'NATS/1.0\r\nNats-Request-Info: {"acc":"ACC2","alts":["south"]}\r\n\r\n';
  const message = `HMSG public.svc ${header.length} ${header.length + 2}\r\n${header}hi`;
  for (let i = 0; i < REPEATS; i++) hub.send(message);
  expect(infosIn(north)).toEqual(Array(REPEATS).fill({ acc: "ACC2", alts: ["south"] }));
  expect(infosIn(west)).toEqual(Array(REPEATS).fill({ acc: "ACC2" }));
});

test.each([
  [{}, true],
  [PUBLIC, false],
])(
  "a box sends no imported copy, but an imported service's response crosses under the rules %j: %p",
  (rules, isSent) => {
    const { server, west } = border({ ACC: PUBLIC, ACC2: rules });
    const [exporter, importer] = ["a", "b"].map((user) => server.client({ user, pass: user }));
    exporter!.send("SUB cards.get 1");
    importer!.send("SUB _INBOX.1 1", "SUB cards.issued 2", "PUB cards.get _INBOX.1 0", "");
    const reply = exporter!.received()[0]!.split(" ")[3];
    exporter!.send(`PUB ${reply} 8`, "response", "PUB cards.issued 4", "copy");
    const isPayload = (line: string): boolean => line === "response" || line === "copy";
    expect(importer!.received().filter(isPayload)).toEqual(["response", "copy"]);
    expect(west.received().filter(isPayload)).toEqual(isSent ? ["response"] : []);
  },
);

test("a client's header is changed too, also in the run in which the fast path first plans its delivery", () => {
  const { server, west } = border({ ACC: PUBLIC });
  const client = server.client({ user: "a", pass: "a", headers: true });
  const header = 'NATS/1.0\r\nNats-Request-Info: {"acc":"ACC2","alts":["south"]}\r\n\r\n';
  // A new subject gets its plan from within the run, because it has the same receivers as the first.
  const sizes = `${header.length} ${header.length + 2}`;
  client.send(...Array.from({ length: REPEATS }, (_, at) => `HPUB public.${at} ${sizes}\r\n${header}hi`));
  expect(infosIn(west)).toEqual(Array(REPEATS).fill({ acc: "ACC2" }));
});
