// Follows the pages for operators with real servers, as ../lab/page.ts describes.

import { afterEach, beforeEach, expect, setDefaultTimeout, test } from "bun:test";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@nats-io/transport-node";
import { SUBJECT_FLAGS } from "../lab/feature-flags.ts";
import { HEALTHY } from "../lab/monitoring/commands.ts";
import { readPage, Stage, sectionOf, whyNoPages } from "../lab/page.ts";
import { guardProcesses } from "../lab/process.ts";
import { describeUnless, testUnless, whyNo } from "../lab/skip.ts";
import { findTool } from "../lab/tools/find.ts";
import { Flow } from "../lab/traffic/flow.ts";
import { eventually } from "../lab/wait.ts";

setDefaultTimeout(180_000);
guardProcesses();

/** What the pages take from the environment. */
const ENVIRONMENT = {
  ADMIN_PASSWORD: "admin-for-the-test",
  BILLING_PASSWORD: "billing-for-the-test",
  GATEWAY_PASSWORD: "gateway-for-the-test",
  SHOP_PASSWORD: "shop-for-the-test",
  NATS_USER: "shop",
  NATS_PASSWORD: "shop-for-the-test",
};

/** The server of pages that only ask one. */
const SERVER = `listen: 127.0.0.1:4222
http: 127.0.0.1:8222
admin: /run/isthmus/admin.sock
accounts: [APP]`;

const SIDECARS = "gw-1.east,gw-2.east,gw-1.west,gw-2.west";

/** A page with one block. */
const block = (marks: string, text: string): string => `\`\`\`${marks}\n${text}\n\`\`\`\n`;

/** Fails unless `isthmus status` has neither problems nor notices, and shows its output. */
const STATUS = `isthmus status >said; code=$?; cat said; test $code = 0 && grep -qP '${HEALTHY.source}' said`;

/** Each sidecar names the active servers of both regions, so it has the other region's report. */
const NO_PROBLEMS = `${block(`sh run at=${SIDECARS}`, STATUS)}\nIt prints \`east/\` and \`west/\`.\n`;

/** Copies the edited files of east to its sidecars. */
const COPY = block(
  "sh run",
  ["gw-1", "gw-2"]
    .map((host) => `scp -r east/sidecar/* root@${host}.east.example.com:/etc/isthmus/`)
    .join("\n"),
);

/** A server on a Stage sees a changed configuration only when a command runs at its machine. */
const RELOAD = block(`sh run at=${SIDECARS}`, "isthmus reload");

/** Writes the configuration of a nats-server whose resolver accepts `nsc push`. */
const RESOLVER = "nsc generate config --nats-resolver >nats-operator.conf";

/** A stream that collects the orders of both regions. */
const SOURCES = JSON.stringify({
  name: "ORDERS_ALL",
  storage: "file",
  sources: [{ name: "ORDERS" }, { name: "ORDERS", external: { api: "$JS.west.API" } }],
});

/** The text with the regions in each other's place. */
function exchanged(text: string): string {
  return text.replaceAll(/east|west/g, (region) => (region === "east" ? "west" : "east"));
}

/** The parts of the sidecar tutorial. `trial` and `standbys` cover both regions. */
function partsOf(guide: string) {
  const [once, steps] = guide.split(/^## (?:2\. Write the files|Check both directions)$/m);
  const [check, standby] = [sectionOf(guide, "Check both directions"), sectionOf(guide, "Add the standbys")];
  return {
    trial: once! + steps! + exchanged(steps!),
    check,
    request: check.slice(0, check.lastIndexOf("```sh")),
    standbys: standby + exchanged(standby) + sectionOf(guide, "Check the pairs"),
    rules: sectionOf(guide, "Accounts"),
  };
}

/** Follows the guide to gateway boxes, with the servers of their tutorial, and checks each change. */
async function operateBoxes(stage: Stage, tutorial: string): Promise<void> {
  const follow = (title: string) => stage.follow(sectionOf(readPage("docs/how-to/boxes.md"), title));
  const serves = async (service: string, client: string, subject: string): Promise<void> => {
    await stage.follow(block("sh start", `nats -s ${service}.example.com:4222 reply ${subject} served`));
    const request = `nats -s ${client}.example.com:4222 request ${subject} ''`;
    const tls = client.includes("@gw-") ? " --tlsca certificates/ca.crt" : "";
    await stage.follow(`${block("sh run", request + tls)}\nIt prints \`served\`.\n`);
  };
  const editWest = (edit: string) =>
    stage.follow(block("sh run at=nats-1.west,nats-2.west", `sed -i '${edit}' nats-server.conf`));
  const west = ["nats-1.west", "nats-2.west"];

  await editWest("s/^accounts { /&BILLING { users: [{ user: billing, password: billing-secret }] }, /");
  for (const server of west) stage.reload(server);
  await follow("Add an account");
  await serves("billing:billing-secret@nats-1.west", "billing:billing-secret@gw-2.east", "invoices.new");

  await follow("Add an edge server");
  const edge = sectionOf(tutorial, "4. Connect an edge server").split("Check that the")[0]!;
  await stage.follow(edge.replaceAll("edge-1", "edge-2").replace("shop:shop-secret", "edge-2:edge-2-secret"));
  await serves("billing:billing-secret@nats-2.west", "edge-2", "invoices.paid");

  await follow("Add a region");
  const region = sectionOf(tutorial, "2. Connect the other region");
  const entry = /^ *\{ name: west, .*$/m.exec(region)![0].replaceAll("//", "//gateway:gateway-secret@");
  const north = region
    .replaceAll("west", "north")
    .replaceAll("server_name: nats", "server_name: north")
    .replaceAll(/^jetstream .*\n|, jetstream: true/gm, "")
    .replace("gateways: [\n", `$&${entry}\n`);
  await stage.follow(north);
  await editWest(`/gateways: \\[/a ${entry.replaceAll("west", "north")}`);
  for (const server of west) {
    await stage.stop(server);
    await stage.follow(block(`sh run at=${server}`, "systemctl restart nats-server"));
  }
  await serves("shop:shop-secret@nats-2.north", "shop:shop-secret@gw-1.east", "from.east");
  await serves("shop:shop-secret@nats-1.north", "shop:shop-secret@nats-2.west", "from.west");

  await stage.stop("edge-2");
  await follow("Missing servers");
  await stage.follow(block("sh run at=gw-1.east,gw-2.east", STATUS));
}

/** Follows the guide's section on operator mode, and checks at both boxes what crosses at each step. */
async function followOperatorMode(stage: Stage): Promise<void> {
  const withKeyOf = async (account: string, text: string): Promise<string> => {
    const said = await stage.follow(block("sh run", `nsc describe account --name ${account} --field sub`));
    return text.replace(new RegExp(`A\\w{55}(?=.*# ${account}$)`, "m"), /A\w{55}/.exec(said)![0]);
  };
  const nats = (host: string) => `nats -s ${host}.example.com:4222 --creds billing.creds`;
  const requests = (subject: string) =>
    ["gw-1.east", "gw-2.east"]
      .map((box) => `${nats(box)} --tlsca certificates/ca.crt request ${subject} ''`)
      .join("\n");
  const section = sectionOf(readPage("docs/how-to/boxes.md"), "Operator mode");
  const [setup, rule] = section.split(/^(?=```yaml part)/m);

  await stage.follow(await withKeyOf("SYS", setup!));
  await stage.follow(block("sh start", `${nats("nats-2.west")} reply '*.new' served`));
  await stage.follow(block("sh run refused", requests("invoices.new")));
  await stage.follow(await withKeyOf("BILLING", rule!));
  await stage.follow(`${block("sh run", requests("invoices.new"))}\nIt prints \`served\`.\n`);
  await stage.follow(block("sh run refused", requests("orders.new")));
  await stage.follow(`${block("sh run at=gw-1.east,gw-2.east", STATUS)}\nIt prints \`gw-1\` and \`gw-2\`.\n`);
}

/** Follows the guide to load tests, with both boxes of the tutorial and their rules. */
async function testLoad(stage: Stage): Promise<void> {
  const allow = `sed -i 's/^\\( *- \\)greet$/&\\n\\1"isthmus.bench.>"/' appliance.yaml`;
  await stage.follow(block("sh run at=gw-1.east,gw-2.east", `${allow}\nisthmus reload`));
  // This address stands in for the port that the reader forwards with ssh.
  const forwarded = stage.address("gw-1.east.example.com:8222").replace(/.*:/, "127.0.0.1:");
  const said = await stage.follow(
    readPage("docs/how-to/load-test.md").replaceAll("127.0.0.1:8222", forwarded),
  );
  expect(said).toMatch(/^gw-1 \(isthmus [\d.]+\) +\d+%/m);
  await stage.follow(block("sh run", "grep -q '<svg' capacity.html"));
}

const why = whyNoPages();
describeUnless(why, "every command does what the page says:", () => {
  let stage: Stage;
  beforeEach(() => {
    stage = new Stage(ENVIRONMENT);
  });
  afterEach(() => stage.close());

  test("a gateway box with clients, an edge server that uses a stream, a second box, and later changes", async () => {
    const page = readPage("docs/tutorials/gateway-box.md");
    const [rules, secondBox] = [sectionOf(page, "6. Restrict what crosses"), sectionOf(page, "A second box")];
    const run = (command: string, prints: string) =>
      stage.follow(`${block("sh run", command)}\nIt prints \`${prints}\`.\n`);
    const copyingTwice = (text: string) => text.replaceAll(/^```sh run\n[^`]*\bscp [^`]*```\n/gm, "$&$&");
    const atBox = (box: string, user = "shop") =>
      `nats -s ${user}:${user}-secret@${box}.east.example.com:4222 --tlsca certificates/ca.crt`;
    const atEdge = "nats -s edge-1.example.com:4222";
    const atWest = "nats -s shop:shop-secret@nats-2.west.example.com:4222";
    const consume = async (order: string) => {
      await run(`${atEdge} request orders.new '${order}'`, '"stream":"ORDERS"');
      await run(`${atEdge} --js-domain hub consumer next ORDERS packer`, order);
      await run(`${atWest} consumer info ORDERS packer`, "Outstanding Acks: 0");
    };

    await stage.follow(copyingTwice(page.slice(0, page.indexOf(rules))));
    await stage.follow(block("sh start", `${atWest} reply internal 'from nats-2'`));
    await run(`${atBox("gw-1")} request internal ''`, "from nats-2");
    await stage.follow(rules);
    await stage.follow(block("sh run refused", `${atBox("gw-1")} request internal ''`));
    await stage.follow(block("sh run at=gw-1.east", STATUS));
    await consume("a chair");

    // From here on, the same rules must work with the other format of acknowledgements.
    stage.featureFlags = SUBJECT_FLAGS;
    // The stage does not restart a server that is running.
    const [boxes, peers] = secondBox.split("Every peer needs");
    await stage.stop("gw-1.east");
    await stage.follow(copyingTwice(boxes!));
    for (const machine of ["edge-1", "nats-1.west", "nats-2.west"]) await stage.stop(machine);
    await stage.follow(peers!);
    await stage.follow(
      block("sh run at=gw-1.east,gw-2.east", "stat -c %a tls tls/tls.key | xargs | grep -x '750 640'"),
    );
    await stage.follow(block("sh start", `${atBox("gw-1")} reply local 'over the route'`));
    await run(`${atBox("gw-2")} request local ''`, "over the route");
    await stage.follow(sectionOf(readPage("docs/how-to/boxes.md"), "Share a stream with another account"));
    await testLoad(stage);

    // The second box alone serves the edge server, with the same accounts and rules.
    await stage.stop("gw-1.east");
    await run(`${atEdge} request greet ''`, "hello from west");
    await consume("a desk");
    await run(`${atBox("gw-2", "pay")} --js-api-prefix SHOP.API stream get ORDERS 1`, "two lamps");
    await stage.follow(block("sh run refused", `${atBox("gw-2")} request internal ''`));

    await stage.follow(block("sh start at=gw-1.east", "systemctl start isthmus"));
    await operateBoxes(stage, page);
  }, 360_000);

  test.each([
    ["a password", "authorization { user: shop, password: shop-secret }"],
    ["no logins", ""],
  ])("a trial of sidecars beside single servers with %s", async (_, login) => {
    await stage.close();
    stage = new Stage({ SHOP_PASSWORD: "shop-secret" });
    const guide = readPage("docs/tutorials/sidecar.md")
      .replace(/^server_name: [^`]*/m, `listen: 0.0.0.0:4222\n${login}\n`)
      .replaceAll(" nats-2.east.example.com;", ";")
      .replace("-o east", "$& --servers nats-1.east.example.com");
    const { trial, check } = partsOf(guide);
    await stage.follow(trial + check);
  });

  test("fetching the nats-servers' files twice does not nest their directories", async () => {
    const step = sectionOf(readPage("docs/tutorials/sidecar.md"), "2. Write the files");
    const copy = step.slice(0, step.indexOf("Run `isthmus import`"));
    await stage.follow(
      block("sh run at=nats-1.east", "mkdir nats && touch nats/accounts.conf") + copy + copy,
    );
    const files = readdirSync(join(stage.folderOf(""), "east/nats/nats-1.east.example.com"), {
      recursive: true,
    });
    expect(files.sort()).toEqual(["nats", "nats-server.conf", "nats/accounts.conf"]);
  });

  test("replace a nats-server", async () => {
    const said = await stage.follow(sectionOf(readPage("docs/how-to/boxes.md"), "Replace a nats-server"));
    expect(said.match(/ is valid /g)?.length).toBe(2);
    expect(said).toContain("nats.conf was converted completely");
  });

  test("two regions with two sidecars each, a load test, their certificates, and their streams", async () => {
    // ../interop/attacks/streams.test.ts uses the list of jetstream.md without these flags.
    stage.featureFlags = SUBJECT_FLAGS;
    const { trial, check, request, standbys, rules } = partsOf(readPage("docs/tutorials/sidecar.md"));
    let said = await stage.follow(trial);
    await stage.follow(check);
    said += await stage.follow(standbys);
    expect(said.match(/ is valid /g)?.length).toBe(4);
    expect(said).not.toContain("warning");
    const open = "find . -type f -perm /007 -not -path './.here/*'";
    await stage.follow(block(`sh run at=${SIDECARS}`, `test -z "$(${open})"`));
    for (const text of [exchanged(request), rules, exchanged(rules)]) await stage.follow(text);
    for (const text of [COPY, exchanged(COPY), RELOAD]) await stage.follow(text);
    const connected = `curl -s http://127.0.0.1:8221/gatewayz | grep -c '"state": "connected"'`;
    await stage.follow(block(`sh run at=${SIDECARS}`, `test $(${connected}) = 3`));
    await stage.follow(NO_PROBLEMS);
    await stage.follow(readPage("docs/how-to/sidecar-checklist.md"));
    // The standby applies the same rules.
    await stage.follow(block("sh start", "nats -s nats-1.west.example.com:4222 reply internal.west ''"));
    await stage.stop("gw-1.east");
    const ask = "nats -s nats-1.east.example.com:4222 request";
    await stage.follow(block("sh run", `${ask} check.west ''`));
    await stage.follow(block("sh run refused", `${ask} internal.west ''`));
    await stage.follow(block("sh start at=gw-1.east", "systemctl start isthmus"));
    await stage.follow(readPage("docs/how-to/certificates.md"));
    await stage.follow(readPage("docs/how-to/jetstream.md"));
    const atWest = "nats -s nats-1.east.example.com:4222 --js-domain west";
    await stage.follow(block("sh run refused", `${atWest} stream add ALL --subjects 'secret.>' --defaults`));
    // A consumer of another region gets a message once.
    const consumer = (command: string) => `${atWest} consumer ${command}`;
    await stage.follow(block("sh run", consumer("add ORDERS reader --pull --defaults")));
    await stage.follow(block("sh run", consumer("next ORDERS reader --ack")));
    const told = block("sh run", consumer("info ORDERS reader"));
    await stage.follow(`${told}\nIt prints \`Outstanding Acks: 0\`.\n`);
    await stage.follow(block("json file=sources.json", SOURCES));
    await stage.follow(
      block("sh run", "nats -s nats-1.east.example.com:4222 stream add --config sources.json"),
    );
    // "After an outage, mirrors and sources continue where they stopped."
    for (const sidecar of ["gw-1.west", "gw-2.west"]) await stage.stop(sidecar);
    await stage.follow(block("sh run", "nats -s nats-1.west.example.com:4222 request orders.new later"));
    await stage.follow(block("sh start at=gw-1.west,gw-2.west", "systemctl start isthmus"));
    for (const stream of ["ORDERS_WEST", "ORDERS_ALL"])
      await stage.follow(block("sh run", `nats -s nats-1.east.example.com:4222 stream get ${stream} 2`));
    const regions = sectionOf(readPage("docs/how-to/regions.md"), "Regions and their rules");
    await stage.follow(regions.replace("```yaml part", "$& into=appliance.yaml at=gw-1.east,gw-2.east"));
    await stage.follow(RELOAD + told);
  });

  testUnless(whyNo("nsc", findTool("nsc")), "the same with an operator, and a new account", async () => {
    // `nats` would prefer a login in the environment to credentials.
    await stage.close();
    stage = new Stage({});
    const guide = readPage("docs/tutorials/sidecar.md")
      .replace(" with=operator", "")
      .replace(/^jetstream \{[^`]*/m, "include nats-operator.conf\n")
      .replaceAll("--user shop --password $SHOP_PASSWORD", "--creds SHOP.creds");
    const { trial, request, standbys } = partsOf(guide);
    const run = (...commands: string[]) => stage.follow(block("sh run", commands.join("\n")));
    await run("nsc add operator --name acme --sys");
    for (const name of ["SHOP", "BILLING", "NEW"]) {
      const creds = `nsc generate creds -a ${name} -n app -o ${name}.creds`;
      await run(`nsc add account ${name}`, `nsc add user -a ${name} -n app`, creds);
    }
    await run(
      "nsc add export -a SHOP --subject 'orders.>'",
      "nsc add import -a BILLING --src-account SHOP --remote-subject 'orders.>'",
    );
    // The accounts are preloaded into a resolver that accepts `nsc push`.
    const resolver =
      "nsc generate config --mem-resolver | sed 's/MEMORY/{ type: full, dir: jwt }/' >nats-operator.conf";
    await stage.follow(block("sh run at=nats-1.east,nats-2.east,nats-1.west,nats-2.west", resolver));
    await run("nsc edit operator --account-jwt-server-url nats://nats-1.east.example.com:4222");
    const said = await stage.follow(trial + standbys);
    expect(said).not.toContain("warning");
    await stage.follow(request);
    await run("sh east/sidecar/users.sh NEW", "sh west/sidecar/users.sh NEW");
    await stage.follow(COPY + exchanged(COPY) + RELOAD);
    await stage.follow(request.replaceAll("SHOP.creds", "NEW.creds"));
    const asClient = "nats -s nats-1.east.example.com:4222 --creds east/sidecar/creds/SHOP.creds pub a b";
    await run(`${asClient} 2>&1 | grep -i 'authorization violation'`);
    await stage.follow(NO_PROBLEMS);
    // The user for `inspect` may read the imports.
    const explain = "isthmus explain BILLING orders.new --from leaf --admin admin.sock";
    await run(
      `for host in gw-1 gw-2; do ssh root@$host.east.example.com ${explain}; done | grep 'imports the stream'`,
    );
    const passwords = readPage("docs/how-to/certificates.md");
    await stage.follow(sectionOf(passwords, "Credentials files").replace(" with=operator", ""));
    await stage.follow(request);
  });

  testUnless(whyNo("nsc", findTool("nsc")), "two gateway boxes in operator mode, with rules", async () => {
    await stage.close();
    stage = new Stage({});
    const tutorial = readPage("docs/tutorials/gateway-box.md");
    const box = sectionOf(tutorial, "1. Start the box");
    const west = sectionOf(tutorial, "2. Connect the other region")
      .replace(/^accounts .*\njetstream .*/m, "include nats-operator.conf")
      .replace(/^```conf file/m, `${block("sh run at=nats-1.west,nats-2.west", RESOLVER)}$&`);
    await stage.follow(block("sh run", "nsc add operator --name acme --sys"));
    const certificates = sectionOf(tutorial, "Create certificates") + box.slice(0, box.indexOf("```yaml"));
    const bothUrls = /^```conf part[^`]*```$/m.exec(sectionOf(tutorial, "A second box"))![0];
    await stage.follow(
      certificates + certificates.replaceAll("gw-1", "gw-2").replace(/^.* --region west .*\n/m, ""),
    );
    await stage.follow(west.replace(/^```sh run.*\nsystemctl/m, `${bothUrls}\n$&`));
    await followOperatorMode(stage);
  });

  testUnless(whyNo("nsc", findTool("nsc")), "regions with different operators", async () => {
    await stage.close();
    stage = new Stage({});
    const page = readPage("test/packaging/two-operators.md");
    const [steps, check] = [sectionOf(page, "Set up east"), sectionOf(page, "Check it")];
    // "One side is enough."
    await stage.follow(steps + exchanged(steps).replace(/^ *other_operator.*\n/m, ""));
    await stage.follow(check + exchanged(check));
  });

  test("from one pair of sidecars to two, under traffic", async () => {
    const { trial, standbys, rules } = partsOf(readPage("docs/tutorials/sidecar.md"));
    await stage.follow(trial + standbys + rules + exchanged(rules));
    const guide = readPage("docs/how-to/several-pairs.md");
    const follow = (title: string) => stage.follow(sectionOf(guide, title));
    const client = (region: string, user: string) =>
      connect({
        servers: stage.address(`nats-1.${region}.example.com:4222`),
        user,
        pass: `${user}-for-the-test`,
        reconnect: false,
      });
    const [shop, billing] = [
      Flow.steady(await client("east", "shop"), await client("west", "shop"), { everyMillis: 20 }),
      Flow.steady(await client("east", "billing"), await client("west", "billing"), { everyMillis: 20 }),
    ];
    const bothFlow = () => Promise.all([shop, billing].map((flow) => flow.flows(10, 60_000)));
    await bothFlow();
    await follow("1. Divide the accounts");
    await follow("2. Start the new pair");
    const waiting = block("sh run at=gw-1.east", "isthmus status --pair b --all; test $? = 1");
    await stage.follow(`${waiting}\nIt prints \`account in two pairs\` and \`BILLING\`.\n`);
    // A rolling update waits for this before it reaches the active sidecar of pair a.
    await stage.follow(block("sh run at=gw-2.west", "isthmus healthcheck --ready --pair b"));
    await bothFlow();
    await follow("3. Hand the account over");
    await bothFlow();
    await follow("4. Check both pairs");
    await eventually(async () => {
      const leafs = await Promise.all(
        ["nats-1", "nats-2"].map(async (host) => {
          const response = await fetch(`http://${stage.address(`${host}.east.example.com:8222`)}/leafz`);
          return ((await response.json()) as { leafs: { account: string; name: string }[] }).leafs;
        }),
      );
      const serversIn = (wanted: string) =>
        leafs
          .flat()
          .flatMap(({ account, name }) => (account === wanted ? [name] : []))
          .sort();
      expect([serversIn("SHOP"), serversIn("BILLING")]).toEqual([
        ["east/1", "east/2"],
        ["east@b/1", "east@b/2"],
      ]);
    });
    expect(await shop.stop(20_000)).toMatchObject({ lost: 0, duplicated: 0, reordered: 0 });
    expect(await billing.stop(20_000)).toMatchObject({ duplicated: 0, reordered: 0 });
  });

  test("troubleshooting, and the commands for a running server", async () => {
    await stage.follow(block("yaml file=appliance.yaml", SERVER));
    await stage.follow(block("sh start", "isthmus -c appliance.yaml"));
    await stage.follow(readPage("docs/how-to/troubleshooting.md"));
    await stage.follow(sectionOf(readPage("docs/how-to/monitoring.md"), "Alerts"));
    await stage.follow(sectionOf(readPage("docs/reference/endpoints.md"), "Admin socket"));
  });
});
