// Deploys the sidecar tutorial with the rules of docs/how-to/data-in-a-region.md, and tries to get a stored
// or imported message from east to west. Additional accounts, with weaker rules or none, show that each
// attempt can succeed.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { jetstreamManager } from "@nats-io/jetstream";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { readPage, Stage, sectionOf, whyNoPages } from "../../lab/page.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless, testUnless } from "../../lab/skip.ts";
import { Collector, collect, unique } from "../../lab/traffic/messages.ts";
import { DEADLINE_MILLIS, eventually, rejectionOf, until } from "../../lab/wait.ts";
import { Attempt, CARD, hasCard, storeCard, WAYS } from "./stored-reads.ts";

setDefaultTimeout(240_000);
guardProcesses();

const GUIDE = readPage("docs/how-to/data-in-a-region.md");
const PASSWORD = "for-the-test";
const PATIENT = { timeout: DEADLINE_MILLIS };

const RETRIES_MILLIS = 60_000;

const sh = (command: string, marks = "run"): string => `\`\`\`sh ${marks}\n${command}\n\`\`\``;

const subscribe = (client: NatsConnection, subject: string): Collector => new Collector(client, subject);

const WEAK_RULES = sectionOf(GUIDE, "Rules that are not enough").match(/(?<=^\| `)[^`]+/gm)!;

/** The additional accounts, with their rules and the attempts that must succeed. */
const CONTROLS: Readonly<Record<string, { rules: string; leaks: readonly string[] }>> = {
  OPEN: { rules: "{}", leaks: Object.keys(WAYS) },
  DENY: { rules: WEAK_RULES[0]!, leaks: ["messageGet", "directGet", "pullConsumer", "mirror", "source"] },
  EXPORT: { rules: WEAK_RULES[1]!, leaks: ["messageGet", "republish"] },
  NO_API: { rules: WEAK_RULES[2]!, leaks: ["eastsInbox"] },
};
/** East shares these accounts with north, and gives them SHOP's rules for west. North has those rules only
 *  for GUARDED. */
const IN_NORTH = ["GUARDED", "RELAYED"];
const CROSSING = ["SHOP", ...IN_NORTH, ...Object.keys(CONTROLS)];
const ACCOUNTS = ["BILLING", ...CROSSING];
/** The importers of `cards.issued`, in the order of the columns of the guide's table. */
const IMPORTERS = ["UNRULED", "DENYING", "REPORTS"];

/** Returns the importers through which the cards cross, according to a row of the guide's table. */
function leaksInRow(start: string): string[] {
  const row = GUIDE.split("\n").find((line) => line.startsWith(`| ${start}`))!;
  const cells = row.split(" | ").slice(1);
  return IMPORTERS.filter((_, at) => cells[at]!.includes("The cards cross"));
}

/** Gives the tutorial's nats.conf the additional accounts, and JetStream in BILLING. */
function withAccounts(steps: string): string {
  const more = [...CROSSING.slice(1), ...IMPORTERS].map(
    (name) =>
      `${name} { jetstream: enabled, users: [{ user: ${name.toLowerCase()}, password: ${PASSWORD} }] }`,
  );
  return steps.replace("BILLING {", `${more.join("\n")}\n$& jetstream: enabled,`);
}

/** Lets SHOP and OPEN import BILLING's messages, and several accounts import a private subject of SHOP. */
function withImports(steps: string): string {
  const billing = '{ stream: { account: BILLING, subject: "billing.>" } }';
  const cards = '{ stream: { account: SHOP, subject: "cards.issued" } }';
  return steps
    .replace("BILLING {", '$& exports: [{ stream: "billing.>" }],')
    .replace("SHOP {", `$& exports: [{ stream: "cards.>" }], imports: [${billing}],`)
    .replace("OPEN {", `$& imports: [${billing}, ${cards}],`)
    .replaceAll(/(DENY|EXPORT|UNRULED|DENYING|REPORTS) \{/g, `$& imports: [${cards}],`);
}

/** Returns the guide with rules for more accounts next to those for SHOP. */
function guideWith(accounts: Readonly<Record<string, string>>): string {
  const lines = Object.entries(accounts).map(([name, rules]) => `        ${name}: ${rules}\n`);
  return GUIDE.replace(" with=importer", "").replace(/^ +SHOP: .*\n/m, (line) => line + lines.join(""));
}

const SHOPS_RULES = /SHOP: (\{.*\})/.exec(GUIDE)![1]!;

const EASTS_GUIDE = guideWith({
  ...Object.fromEntries(Object.entries(CONTROLS).map(([name, { rules }]) => [name, rules])),
  GUARDED: SHOPS_RULES,
  RELAYED: SHOPS_RULES,
  UNRULED: "{}",
  DENYING: WEAK_RULES[0]!,
});

const SHARED_WITH_NORTH = `\`\`\`yaml part into=east/sidecar/appliance.yaml
gateway:
  gateways:
    - { name: north, accounts: { GUARDED: {}, RELAYED: {} } }
\`\`\`
`;

/** Follows the tutorial in three regions, and the guide in east and north. Returns the output of east's
 *  commands. North has one sidecar, and protects its link to west but not its link to east. */
async function deploy(stage: Stage): Promise<string> {
  const [, certificates, files, first, , standby] = readPage("docs/tutorials/sidecar.md")
    .replace(/^\S+ --region west .*\n.*\n/m, (command) => command + command.replaceAll("west", "north"))
    .split(/^## (?:[123]\. .*|Check .*|Add the standbys)$/m);
  const common = withAccounts(files!).replace(
    / west=\S+/,
    "$& north=gw-1.north.example.com,gw-2.north.example.com",
  );
  const start = first! + standby!;
  const inRegion = (region: string, steps: string): string =>
    steps.replaceAll(new RegExp(`east|${region}`, "g"), (name) => (name === "east" ? region : "east"));
  const northsGuide = guideWith({ GUARDED: SHOPS_RULES, RELAYED: "{}" }).replaceAll(
    'name: "*"',
    "name: west",
  );
  await stage.follow(certificates!);
  const [output] = await Promise.all([
    stage.follow(withImports(common) + EASTS_GUIDE + SHARED_WITH_NORTH + start),
    stage.follow(inRegion("west", common + start)),
    stage.follow(inRegion("north", common + northsGuide + first!)),
  ]);
  return output;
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
  const inNorth: Record<string, NatsConnection> = {};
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

  /** Repeats an attack in all importers until it has succeeded where the guide's row says so, and checks that
   *  it has succeeded nowhere else. `importedSubject` prepares each attempt. */
  async function expectRow(
    row: string,
    attack: (west: NatsConnection, subject: string) => Collector,
    importedSubject = async () => "cards.issued",
  ): Promise<void> {
    const expected = leaksInRow(row);
    const leaks = new Set<string>();
    const attempt = async (): Promise<boolean> => {
      const subject = await importedSubject();
      const inEast = IMPORTERS.map((account) => new Collector(clients[account]!.east, subject));
      const inWest = IMPORTERS.map((account) => attack(clients[account]!.west, subject));
      await Promise.all(IMPORTERS.map(roundTrip));
      await until("every importer in east has a card", () => {
        clients["SHOP"]!.east.publish(subject, CARD);
        return inEast.every(hasCard);
      });
      await Promise.all(IMPORTERS.map(roundTrip));
      for (const [at, account] of IMPORTERS.entries()) if (hasCard(inWest[at]!)) leaks.add(account);
      for (const collector of [...inEast, ...inWest]) collector.unsubscribe();
      return expected.every((account) => leaks.has(account));
    };
    await until(`the cards cross in ${expected}`, attempt, RETRIES_MILLIS);
    // A nats-server that is still reloading has no JetStream API for a moment.
    await until("one more attempt completes", () => attempt().then(() => true), RETRIES_MILLIS);
    expect(IMPORTERS.filter((account) => leaks.has(account))).toEqual(expected);
  }

  /** Waits until east's first sidecar reports the importers without an allow list, and no protected one. */
  async function expectReported(): Promise<void> {
    await eventually(async () => {
      const status = await stage.follow(
        sh("ssh root@gw-1.east.example.com isthmus status --all --json || :"),
      );
      const problems: { kind: string }[] = JSON.parse(status).problems;
      expect(problems.filter(({ kind }) => kind === "import bypasses rules")).toMatchObject([
        {
          accounts: ["DENY", "DENYING", "EXPORT", "OPEN", "UNRULED"],
          reason: expect.stringContaining('west can reach "cards.'),
          about: "SHOP",
          remedy: expect.stringContaining("give the importing account an allow list"),
        },
      ]);
    });
  }

  function edit(machine: string, file: string, change: (text: string) => string): void {
    const path = join(stage.folderOf(machine), file);
    const before = readFileSync(path, "utf8");
    expect(change(before)).not.toBe(before);
    writeFileSync(path, change(before));
  }

  beforeAll(async () => {
    stage = new Stage({ SHOP_PASSWORD: PASSWORD, BILLING_PASSWORD: PASSWORD, ADMIN_PASSWORD: PASSWORD });
    output = await deploy(stage);
    for (const account of [...ACCOUNTS, ...IMPORTERS, "ADMIN"]) {
      const user = account.toLowerCase();
      clients[account] = { east: await logIn("east", user), west: await logIn("west", user) };
    }
    for (const account of IN_NORTH) inNorth[account] = await logIn("north", account.toLowerCase());
    await Promise.all(ACCOUNTS.map((account) => storeCard(clients[account]!.east)));
    for (const account of ACCOUNTS) {
      const { east, west } = clients[account]!;
      attempts[account] = Object.keys(WAYS).map(
        (way) => new Attempt(way, east, west, clients["BILLING"]!.east),
      );
    }
    await Promise.all([...CROSSING, ...IMPORTERS].map(roundTrip));
  });

  afterAll(async () => {
    await Promise.all(Object.values(inNorth).map((client) => client.close()));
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
    const warning = expect.stringMatching(/accounts\.DENY\.deny: .*JetStream API.*allow.*and in 2 more/);
    expect(output.match(/^.* warning: .*/gm)?.slice()).toEqual([warning, warning]);
  });

  test("a third region passes on the responses that it fetches, unless it has the rules too", async () => {
    const inWest = IN_NORTH.map((account) => new Collector(clients[account]!.west, "_INBOX.>"));
    const fetch = async (account: string) => {
      const [north, { west }] = [inNorth[account]!, clients[account]!];
      await crosses(west, north);
      // Only a response to a new subscription is addressed to north, which then delivers it by interest.
      const options = { ...PATIENT, noMux: true, reply: unique("_INBOX.north") };
      const response = await north.request("$JS.east.API.DIRECT.GET.CARDS.cards.1", "", options);
      expect(response.string()).toBe(CARD);
      await crosses(north, west);
    };
    await until("west gets the card from north in RELAYED", async () => {
      await Promise.all(IN_NORTH.map(fetch));
      return hasCard(inWest[1]!);
    });
    await fetch("GUARDED");
    for (const collector of inWest) collector.unsubscribe();
    expect(inWest.map(hasCard)).toEqual([false, true]);
  });

  test("status reports each importer that lacks an allow list", expectReported);

  test("an importer's allow list stops a queue group that is wider than the import", async () => {
    await expectRow("A queue group", (west) => new Collector(west, "cards.*", "wide"));
  });

  test("an importer's allow list stops a stream that west creates on the imported subject", async () => {
    await expectRow("The client creates a stream", (west, subject) => {
      const reply = "_INBOX.captured";
      const responses = new Collector(west, reply);
      const stream = JSON.stringify({ name: "CAPTURE", subjects: [subject], storage: "memory" });
      west.publish("$JS.east.API.STREAM.CREATE.CAPTURE", stream, { reply });
      west.publish("$JS.east.API.STREAM.MSG.GET.CAPTURE", '{"seq":1}', { reply });
      return responses;
    });
  });

  test("an importer's allow list stops an import that a reload has just added", async () => {
    // The sidecar may read an import before the first card is published, so each attempt adds another one.
    await expectRow("A reload", subscribe, async () => {
      const subject = unique("cards.added");
      const added = `$& { stream: { account: SHOP, subject: "${subject}" } },`;
      const inEast = await collect(clients["REPORTS"]!.east, subject);
      for (const machine of ["nats-1.east", "nats-2.east"]) {
        edit(machine, "nats-server.conf", (text) =>
          text.replaceAll(/(UNRULED|DENYING|REPORTS) \{.*?imports: \[/gs, added),
        );
        stage.reload(machine);
      }
      await until("the cluster imports the subject", () => {
        clients["SHOP"]!.east.publish(subject, CARD);
        return hasCard(inEast);
      });
      inEast.unsubscribe();
      return subject;
    });
  });

  // This test leaves SHOP disconnected, so it comes last.
  test("an importer's allow list holds after a restart in which the exporter's login fails", async () => {
    for (const sidecar of ["gw-1.east", "gw-2.east"]) await stage.stop(sidecar);
    edit("gw-1.east", "appliance.yaml", (text) => text.replace("user: isthmus-SHOP", "user: nobody"));
    await stage.follow(sh("systemctl start isthmus", "start at=gw-1.east"));
    await expectRow("A sidecar restarts", subscribe);
    await expectReported();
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
      stage.follow(sh(`nats -s ${host}.example.com:4222 ${command}`, marks));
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
