// Deploys the sidecar tutorial with the rules of docs/how-to/data-in-a-region.md, and tries to get a stored
// message out of east. Additional accounts, with weaker rules or none, show that each attempt can succeed.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { jetstreamManager } from "@nats-io/jetstream";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { readPage, Stage, sectionOf, whyNoPages } from "../../lab/page.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless, testUnless } from "../../lab/skip.ts";
import { collect, unique } from "../../lab/traffic/messages.ts";
import { DEADLINE_MILLIS, rejectionOf, until } from "../../lab/wait.ts";
import { Attempt, CARD, hasCard, storeCard, WAYS } from "./stored-reads.ts";

setDefaultTimeout(240_000);
guardProcesses();

const GUIDE = readPage("docs/how-to/data-in-a-region.md");
const PASSWORD = "for-the-test";
const PATIENT = { timeout: DEADLINE_MILLIS };

const WEAK_RULES = sectionOf(GUIDE, "Rules that are not enough").match(/(?<=^\| `)[^`]+/gm)!;

/** The additional accounts, with their rules and the attempts that must succeed. */
const CONTROLS: Readonly<Record<string, { rules: string; leaks: readonly string[] }>> = {
  OPEN: { rules: "{}", leaks: Object.keys(WAYS) },
  DENY: { rules: WEAK_RULES[0]!, leaks: ["messageGet", "directGet", "pullConsumer", "mirror", "source"] },
  EXPORT: { rules: WEAK_RULES[1]!, leaks: ["messageGet", "republish"] },
  NO_API: { rules: WEAK_RULES[2]!, leaks: ["eastsInbox"] },
};
const CROSSING = ["SHOP", ...Object.keys(CONTROLS)];
const ACCOUNTS = ["BILLING", ...CROSSING];

/** Gives the tutorial's nats.conf the additional accounts, and JetStream in BILLING. */
function withAccounts(steps: string): string {
  const more = Object.keys(CONTROLS).map(
    (name) =>
      `${name} { jetstream: enabled, users: [{ user: ${name.toLowerCase()}, password: ${PASSWORD} }] }`,
  );
  return steps.replace("BILLING {", `${more.join("\n")}\n$& jetstream: enabled,`);
}

/** Lets SHOP and OPEN import BILLING's messages, and three accounts import a private subject of SHOP. */
function withImports(steps: string): string {
  const billing = '{ stream: { account: BILLING, subject: "billing.>" } }';
  const cards = '{ stream: { account: SHOP, subject: "cards.issued" } }';
  return steps
    .replace("BILLING {", '$& exports: [{ stream: "billing.>" }],')
    .replace("SHOP {", `$& exports: [{ stream: "cards.issued" }], imports: [${billing}],`)
    .replace("OPEN {", `$& imports: [${billing}, ${cards}],`)
    .replaceAll(/(DENY|EXPORT) \{/g, `$& imports: [${cards}],`);
}

/** Follows the tutorial in both regions, and the guide in east. Returns the output of east's commands. */
async function deploy(stage: Stage): Promise<string> {
  const [, certificates, files, first, , standby] = readPage("docs/tutorials/sidecar.md").split(
    /^## (?:[123]\. .*|Check .*|Add the standbys)$/m,
  );
  const start = first! + standby!;
  const controls = Object.entries(CONTROLS).map(([name, { rules }]) => `        ${name}: ${rules}\n`);
  const guide = GUIDE.replace(/^ +SHOP: .*\n/m, (line) => line + controls.join(""));
  const east = withImports(withAccounts(files!)) + guide + start;
  const west = (withAccounts(files!) + start).replaceAll(/east|west/g, (name) =>
    name === "east" ? "west" : "east",
  );
  await stage.follow(certificates!);
  return (await Promise.all([stage.follow(east), stage.follow(west)]))[0];
}

/** Waits until a message on an allowed subject has crossed, behind the sender's earlier messages. */
async function crosses(from: NatsConnection, to: NatsConnection): Promise<void> {
  const subject = unique("catalog.probe");
  const received = await collect(to, subject);
  await until("an allowed message crosses", () => {
    from.publish(subject);
    return received.count > 0;
  });
  received.unsubscribe();
}

describeUnless(whyNoPages(), "with the guide's rules in east", () => {
  let stage: Stage;
  let output: string;
  const clients: Record<string, { east: NatsConnection; west: NatsConnection }> = {};
  const attempts: Record<string, Attempt[]> = {};

  const leaksOf = (account: string): string[] =>
    attempts[account]!.filter(({ hasSucceeded }) => hasSucceeded).map(({ way }) => way);

  /** Follows the path of a request from west, through both regions' JetStream and back. */
  async function roundTrip(account: string): Promise<void> {
    const { east, west } = clients[account]!;
    await west.request("$JS.API.STREAM.NAMES", "", PATIENT);
    await crosses(west, east);
    await east.request("$JS.API.STREAM.INFO.CARDS", "", PATIENT);
    await crosses(east, west);
  }

  async function tryAll(): Promise<void> {
    for (const attempt of ACCOUNTS.flatMap((account) => attempts[account]!))
      if (!attempt.hasSucceeded) WAYS[attempt.way]!(attempt);
    await Promise.all(CROSSING.map(roundTrip));
  }

  async function logIn(region: string, user: string): Promise<NatsConnection> {
    const servers = stage.address(`nats-1.${region}.example.com:4222`);
    const client = await connect({ servers, user, pass: PASSWORD });
    const hasLeader = async () =>
      !(await client.request("$JS.API.STREAM.NAMES", "", { timeout: 500 })).string().includes('"error"');
    if (user !== "admin") await until(`JetStream in ${region} has a leader`, hasLeader);
    return client;
  }

  beforeAll(async () => {
    stage = new Stage({ SHOP_PASSWORD: PASSWORD, BILLING_PASSWORD: PASSWORD, ADMIN_PASSWORD: PASSWORD });
    output = await deploy(stage);
    for (const account of [...ACCOUNTS, "ADMIN"]) {
      const user = account.toLowerCase();
      clients[account] = { east: await logIn("east", user), west: await logIn("west", user) };
    }
    await Promise.all(ACCOUNTS.map((account) => storeCard(clients[account]!.east)));
    for (const account of ACCOUNTS) {
      const { east, west } = clients[account]!;
      attempts[account] = Object.keys(WAYS).map(
        (way) => new Attempt(way, east, west, clients["BILLING"]!.east),
      );
    }
    await Promise.all(CROSSING.map(roundTrip));
  });

  afterAll(async () => {
    await Promise.all(Object.values(clients).flatMap(({ east, west }) => [east.close(), west.close()]));
    await stage?.close();
  });

  test("no attempt gets a stored message out of SHOP or BILLING, although each succeeds without rules", async () => {
    await until("the attempts succeed in the unprotected accounts", async () => {
      await tryAll();
      for (const [account, { leaks }] of Object.entries(CONTROLS))
        expect([account, ...leaks.filter((way) => !leaksOf(account).includes(way))]).toEqual([account]);
      return true;
    });
    await tryAll();
    expect(["SHOP", "BILLING"].map(leaksOf)).toEqual([[], []]);
    expect(leaksOf("NO_API").filter((way) => !way.startsWith("easts"))).toEqual([]);
  });

  test("a queue group that is wider than an import gets no copy if both accounts' rules block it", async () => {
    const importers = ["OPEN", "DENY", "EXPORT"];
    const inEast = importers.map((account) => clients[account]!.east.subscribe("cards.issued"));
    const inWest = importers.map((account) =>
      clients[account]!.west.subscribe("*.issued", { queue: account }),
    );
    await Promise.all(importers.map(roundTrip));
    await until("the copy crosses in OPEN, where only SHOP's rules block it", () => {
      clients["SHOP"]!.east.publish("cards.issued", CARD);
      return [...inEast, inWest[0]!].every((subscription) => subscription.getReceived() > 0);
    });
    await Promise.all(importers.map(roundTrip));
    expect(importers.filter((_, at) => inWest[at]!.getReceived() > 0)).toEqual(["OPEN"]);
  });

  // The same request moves the stream in a super-cluster, as ../tunnel/rule-limits.test.ts shows.
  test("a stream cannot be moved to west, even in an account without rules", async () => {
    const move = async (account: string) => {
      const { streams } = await jetstreamManager(clients[account]!.west, { domain: "east", ...PATIENT });
      await streams.update("CARDS", { placement: { cluster: "west", tags: [] } });
    };
    expect(await rejectionOf(move("OPEN"))).toMatch(/no suitable peers/);
    for (const account of ["SHOP", "BILLING"])
      expect(await rejectionOf(move(account))).toMatch(/not enabled/);
  });

  test("a system user overhears JetStream's responses in east, but not from west", async () => {
    const { east, west } = clients["ADMIN"]!;
    const [inEast, inWest] = await Promise.all([collect(east, ">"), collect(west, ">")]);
    await roundTrip("SHOP");
    await until("east's system user has the card", async () => {
      await clients["SHOP"]!.east.request("$JS.API.STREAM.MSG.GET.CARDS", '{"seq":1}', PATIENT);
      return hasCard(inEast);
    });
    await roundTrip("SHOP");
    await west.flush();
    expect(hasCard(inWest)).toBe(false);
  });

  test("check warns about the two rules that leave the JetStream API open, and not about the guide's", () => {
    const warning = expect.stringMatching(/accounts\.DENY\.deny: .*JetStream API.*allow.*and in 1 more/);
    expect(output.match(/^.* warning: .*/gm)?.slice()).toEqual([warning, warning]);
  });
});

testUnless(
  whyNoPages(),
  "a box that shares the system account reads a stream despite its allow list",
  async () => {
    const [steps] = readPage("docs/tutorials/gateway-box.md").split(/^## 3\./m);
    const rules = '      accounts: { SHOP: { allow: ["catalog.>"] }, "$SYS": {} }\n';
    const stage = new Stage({ NATS_USER: "shop", NATS_PASSWORD: "shop-secret" });
    const run = (host: string, command: string, marks = "run") =>
      stage.follow(`\`\`\`sh ${marks}\nnats -s ${host}.example.com:4222 ${command}\n\`\`\``);
    try {
      await stage.follow(steps!.replace("    - name: west\n", (line) => line + rules));
      await run("nats-1.west", "stream add CARDS --subjects 'cards.>' --defaults --timeout 1s");
      await run("nats-1.west", `request cards.1 '${CARD}'`);
      expect(await run("gw-1.east", "--tlsca certificates/ca.crt stream get CARDS 1")).toContain(CARD);
      await run("gw-1.east", "--tlsca certificates/ca.crt request cards.2 ''", "run refused");
    } finally {
      await stage.close();
    }
  },
);
