// Follows the pages for operators with real servers, as ../support/page.ts describes.

import { afterEach, beforeEach, describe, expect, setDefaultTimeout, test } from "bun:test";
import { readPage, Stage, whyNoPages } from "../support/page.ts";
import { guardProcesses } from "../support/process.ts";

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

/** The text with the regions in each other's place. */
function exchanged(text: string): string {
  return text.replaceAll(/east|west/g, (region) => (region === "east" ? "west" : "east"));
}

const why = whyNoPages();
if (why !== undefined) console.error(`SKIPPED the pages: ${why}`);
describe.skipIf(why !== undefined)("every command does what the page says:", () => {
  let stage: Stage;
  beforeEach(() => {
    stage = new Stage(ENVIRONMENT);
  });
  afterEach(() => stage.close());

  test("getting started", async () => {
    const said = await stage.follow(readPage("docs/guide/getting-started.md"));
    expect(said.match(/ is valid /g)?.length).toBe(2);
    expect(said).toContain('"name": "edge-1"');
    expect(said).toMatch(/^isthmus_gateway_up\{gateway="west",region="west",configured="true"\} 1$/m);
  });

  test("replace nats-server's gateways", async () => {
    const said = await stage.follow(readPage("docs/guide/migration.md"));
    expect(said.match(/ is valid /g)?.length).toBe(2);
    expect(said).toContain("nats.conf was converted completely");
  });

  test("two regions with two sidecars each, their certificates, and their streams", async () => {
    const page = readPage("docs/guide/sidecar.md");
    const [once, steps, check] = page.split(/^## (?:2\. Write the files|Check both directions)$/m);
    await stage.follow(once!);
    const said = [await stage.follow(steps!), await stage.follow(exchanged(steps!))].join("");
    expect(said.match(/ is valid /g)?.length).toBe(4);
    expect(said).not.toContain("warning");
    const open = "find . -type f -perm /007 -not -path './.here/*'";
    await stage.follow(block(`sh run at=${SIDECARS}`, `test -z "$(${open})"`));
    for (const text of [check!, exchanged(check!)]) await stage.follow(text);
    const connected = `curl -s http://127.0.0.1:8221/gatewayz | grep -c '"state": "connected"'`;
    await stage.follow(block(`sh run at=${SIDECARS}`, `test $(${connected}) = 3`));
    // The standby applies the same rules.
    await stage.follow(block("sh start", "nats -s nats-1.west.example.com:4222 reply internal.west ''"));
    await stage.stop("gw-1.east");
    const ask = "nats -s nats-1.east.example.com:4222 request";
    await stage.follow(block("sh run", `${ask} check.west ''`));
    await stage.follow(block("sh run refused", `${ask} internal.west ''`));
    await stage.follow(block("sh start at=gw-1.east", "systemctl start isthmus"));
    await stage.follow(readPage("docs/operate/certificates-and-passwords.md"));
    const others = "curl -s http://127.0.0.1:8221/serversz";
    await stage.follow(`${block("sh run at=gw-1.east", others)}\nIt prints \`west/1\` and \`west/2\`.\n`);
    await stage.follow(readPage("docs/guide/jetstream.md"));
    // A consumer of another region gets a message once.
    const consumer = (command: string) =>
      `nats -s nats-1.east.example.com:4222 --js-domain west consumer ${command}`;
    await stage.follow(block("sh run", consumer("add ORDERS reader --pull --defaults")));
    await stage.follow(block("sh run", consumer("next ORDERS reader --ack")));
    const told = block("sh run", consumer("info ORDERS reader"));
    await stage.follow(`${told}\nIt prints \`Outstanding Acks: 0\`.\n`);
    // "After an outage, mirrors and sources continue where they stopped."
    for (const sidecar of ["gw-1.west", "gw-2.west"]) await stage.stop(sidecar);
    await stage.follow(block("sh run", "nats -s nats-1.west.example.com:4222 request orders.new later"));
    await stage.follow(block("sh start at=gw-1.west,gw-2.west", "systemctl start isthmus"));
    for (const stream of ["ORDERS_WEST", "ORDERS_ALL"])
      await stage.follow(block("sh run", `nats -s nats-1.east.example.com:4222 stream get ${stream} 2`));
    const regions = readPage("docs/operate/regions.md");
    await stage.follow(regions.replace("```yaml part", "$& into=appliance.yaml at=gw-1.east,gw-2.east"));
    await stage.follow(told);
  });

  test("troubleshooting, and the commands for a running server", async () => {
    await stage.follow(block("yaml file=appliance.yaml", SERVER));
    await stage.follow(block("sh start", "isthmus -c appliance.yaml"));
    for (const page of [
      "operate/troubleshooting",
      "operate/alerts",
      "operate/admin",
      "guide/high-availability",
    ])
      await stage.follow(readPage(`docs/${page}.md`));
  });
});
