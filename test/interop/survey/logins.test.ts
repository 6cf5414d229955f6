// How `isthmus survey` logs in, and what it says if it cannot see everything.

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { credsAuthenticator } from "@nats-io/transport-node";
import { Out } from "../../../src/cli/output.ts";
import { runCommandLine } from "../../../src/cli/run.ts";
import type { Survey } from "../../../src/cli/survey/shape.ts";
import { during, freeze } from "../../lab/faults/faults.ts";
import { Operator } from "../../lab/operator.ts";
import { blocksOf, readPage, sectionOf } from "../../lab/page.ts";
import { freePort } from "../../lab/ports.ts";
import { testUnless } from "../../lab/skip.ts";
import { listen, Steady, urlOf } from "../../lab/survey.ts";
import { findNatsCli, whyNoNatsCli } from "../../lab/tools/nats-cli.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { World } from "../../lab/topology/world.ts";
import { until } from "../../lab/wait.ts";

async function run(words: readonly string[], environment: Record<string, string> = {}) {
  const texts = { stdout: "", stderr: "" };
  const out = new Out(async (to, text) => {
    texts[to] += text;
  });
  const code = await runCommandLine(["survey", "--seconds=1", ...words], { environment, exit() {} }, out);
  return { code, out: texts.stdout, words: texts.stdout.replace(/\s+/g, " "), err: texts.stderr };
}

describe.concurrent("isthmus survey", () => {
  let cluster: SuperCluster;
  const east = (account: string): string => urlOf(cluster.servers("east")[0]!, account);
  beforeAll(async () => {
    cluster = await SuperCluster.up({ tunnels: 0 });
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  test("lists the servers for another account than the system account, and says what it needs", async () => {
    const { code, words } = await run(["-s", east("APP")]);
    expect(words).toMatch(/2 regions, 2 servers.* east-1 \(2\.15\.\d+\); west-1/);
    expect(words).toContain("The survey cannot tell. Only a system account user can see gateways");
    expect(code).toBe(2);
  });

  test("names a server that does not answer, a refused login, a missing context and a wrong file", async () => {
    const failures = [
      [["-s", `127.0.0.1:${freePort()}`], "check that this is a NATS server's client port"],
      [["-s", east("SYS").replace("SYS-pass", "secret")], "refused the login"],
      [["-s", east("SYS"), "--sample", east("APP").replace("APP-pass", "secret")], "refused the login"],
      [["--context", "missing"], "cannot read the context missing"],
      [["-s", east("SYS"), "--html", join(cluster.world.dir, "missing/page.html")], "cannot write"],
    ] as const;
    for (const [words, message] of failures) {
      const { code, out, err } = await run(words);
      expect([code, out, err]).toEqual([2, "", expect.stringContaining(message)]);
      expect(err).not.toContain("secret");
    }
  });

  testUnless(whyNoNatsCli(), "takes the contexts of the nats command", async () => {
    const environment = { XDG_CONFIG_HOME: join(cluster.world.dir, "config") };
    const servers = `nats://127.0.0.1:${freePort()},${cluster.servers("west")[0]!.clientUrl}`;
    for (const [name, account, ...more] of [
      ["shop", "APP"],
      ["sys", "SYS", "--select"],
    ]) {
      const login = ["--server", servers, "--user", `${account}-user`, "--password", `${account}-pass`];
      await Bun.spawn([findNatsCli()!, "context", "add", name!, ...login, ...more], {
        env: environment,
        stdout: "ignore",
      }).exited;
    }
    const guide = blocksOf(sectionOf(readPage("docs/how-to/survey.md"), "Run the survey"))[0]!
      .text.trim()
      .split(" ")
      .slice(2);
    const [guided, selected, named, elsewhere] = await Promise.all([
      run(guide.with(-1, join(cluster.world.dir, guide.at(-1)!)), environment),
      run([], environment),
      run(["--context", "shop"], environment),
      run(["-s", cluster.servers("east")[0]!.clientUrl], environment),
    ]);
    expect([guided.code, guided.words]).toEqual([0, expect.stringContaining("at --price 0.09 per GB")]);
    expect([selected.code, selected.words]).toEqual([0, expect.stringContaining("from west-1")]);
    expect(named.words).toContain("Only a system account user");
    expect(elsewhere.err).toContain("refused the login");
  });

  test("says that a single cluster does not need Isthmus, and what a user may not ask", async () => {
    await using world = new World();
    const denied = { user: "limited", password: "p", permissions: { publish: { deny: ["$SYS.>"] } } };
    const users = [{ user: "SYS-user", password: "SYS-pass" }, denied];
    const server = await world.run("alone", "2.15", { accounts: { SYS: { users } }, system_account: "SYS" });
    const { code, words } = await run(["-s", urlOf(server, "SYS")]);
    expect([code, words]).toEqual([
      0,
      expect.stringContaining("You do not need Isthmus. This is a single cluster"),
    ]);
    const limited = await run(["-s", server.clientUrl, "--user=limited", "--password=p"]);
    expect([limited.code, limited.words]).toEqual([
      2,
      expect.stringContaining("to publish to $SYS.REQ.SERVER.PING.GATEWAYZ"),
    ]);
  });

  test("gives no all-clear while a region does not answer", async () => {
    await using own = await SuperCluster.up({ tunnels: 0 });
    const running = run(["-s", urlOf(own.servers("east")[0]!, "SYS")]);
    await during(freeze(own.servers("west")[0]!), running);
    const { words } = await running;
    expect(words).toContain("west → east");
    expect(words).toMatch(/Not seen: no response from west.*The survey cannot tell/);
  });

  test("takes credentials of an operator, and counts the long names of its accounts", async () => {
    await using world = new World();
    const operator = await Operator.create(world.dir);
    const shop = await operator.account("SHOP");
    await using own = await SuperCluster.up({ tunnels: 0, top: () => operator.config() });
    const [system, app] = [
      await operator.credentialsFile(operator.system, "sys"),
      await operator.credentialsFile(shop, "app"),
    ];
    const more = { authenticator: credsAuthenticator(await Bun.file(app).bytes()) };
    const subscription = await listen(await own.world.client("east-1", { more }), "orders");
    using _ = new Steady(await own.world.client("west-1", { more }), "orders", 200, "JSON", 200);
    await until("the orders arrive", () => subscription.getReceived() > 0);
    const url = own.servers("east")[0]!.clientUrl;
    const { out } = await run(["-s", url, "--creds", system, "--sample", app, "--seconds=3", "--json"]);
    const [cause] = (JSON.parse(out) as Survey).causes;
    expect(cause!.account).toBe(shop.id);
    expect(cause!.bytes_per_second / cause!.messages_per_second).toBeCloseTo(
      `RMSG ${shop.id} orders 200\r\n\r\n`.length + 200,
      -1,
    );
  });
});
