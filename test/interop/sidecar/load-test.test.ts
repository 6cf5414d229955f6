// `isthmus bench` through two clusters with a sidecar each, and with the logins of a single nats-server.

import { afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createUser } from "@nats-io/nkeys";
import type { LoadReport } from "../../../src/cli/load/report.ts";
import { Authority } from "../../lab/certificates.ts";
import { ISTHMUS_COMMAND, type JsonObject } from "../../lab/member.ts";
import { Operator } from "../../lab/operator.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { usePair } from "../../lab/scenarios/pair/suite.ts";
import { withGateways, withUsers } from "../../lab/topology/sidecars.ts";
import { describeWith, useWorld } from "../../lab/topology/sides.ts";

setDefaultTimeout(60_000);
guardProcesses();

async function bench(...flags: readonly string[]) {
  const child = Bun.spawn([...ISTHMUS_COMMAND, "bench", "--duration", "1s", ...flags], { stderr: "pipe" });
  const [text, error, code] = await Promise.all([child.stdout.text(), child.stderr.text(), child.exited]);
  const report = () => JSON.parse(text) as LoadReport;
  return { text, error, code, report, step: () => report().steps[0]! };
}

describeWith("isthmus bench across two regions", ["isthmus", "2.15"], () => {
  const pair = usePair({ east: ["east/1"], west: ["west/1"], accounts: ["APP", "BILLING"], cabled: true });
  const urlOf = (cluster: string): string => pair().world.member(cluster).clientUrl;
  const across = (...flags: readonly string[]) =>
    bench(
      "--from",
      urlOf("EAST"),
      "--to",
      urlOf("WEST"),
      "--user",
      "APP-user",
      "--password",
      "APP-pass",
      ...flags,
    );
  afterEach(() => pair().world.closeClients());

  test("it counts what an independent subscriber counts, and measures the delay of the link", async () => {
    const subjects: string[] = [];
    const witness = await pair().world.client("WEST", { account: "APP" });
    witness.subscribe("isthmus.bench.>", {
      callback: (_, { data, subject }) => void (data.length === 300 && subjects.push(subject)),
    });
    await witness.flush();
    for (const name of ["east/1", "west/1"]) pair().world.cables(name).gateways[0]!.delay(40);
    const run = await across(
      "--json",
      "--size",
      "300",
      "--rate",
      "200",
      "--subjects",
      "7",
      "--requests",
      "50",
    );
    for (const name of ["east/1", "west/1"]) pair().world.cables(name).gateways[0]!.delay(0);
    await witness.flush();
    const { messages, responses } = run.step();
    expect(messages).toMatchObject({ received: subjects.length, lost: 0, duplicated: 0, reordered: 0 });
    expect(subjects.length).toBeLessThan(202);
    expect(new Set(subjects).size).toBe(7);
    expect(responses).toMatchObject({ received: Math.ceil(messages.sent / 2), lost: 0 });
    expect(messages.delayMillis!.p50).toBeGreaterThan(35);
    expect(responses.delayMillis!.p50).toBeGreaterThan(70);
  });

  test("at maximum throughput it loses nothing, and names the limit", async () => {
    const { code, text } = await across("--rate", "max");
    expect(text).toMatch(/[\d,]+ messages\/s, [\d.]+ MB\/s[\s\S]*round trip[\s\S]*is the limit[\s\S]*OK/);
    expect(code).toBe(0);
  });

  test("a rate that one core cannot generate fails, and the deployment is not blamed", async () => {
    const run = await bench(
      "--from",
      `APP-user:APP-pass@${urlOf("EAST").slice(7)}`,
      "--to",
      `APP-user:APP-pass@${urlOf("EAST").slice(7)}`,
      "--rate",
      "90000000",
      "--size",
      "16",
      "--json",
    );
    // Which of the two it is depends on what else this machine is doing.
    expect(run.step().limitedBy).toBeOneOf(["generator", "machine"]);
    expect(run.report().problems).toEqual(["rate not reached"]);
    expect(run.code).toBe(1);
  });

  test("duplicates fail the run", async () => {
    const repeater = await pair().world.client("WEST", { account: "APP", more: { noEcho: true } });
    let repeated = 0;
    repeater.subscribe("isthmus.bench.>", {
      callback: (_, { subject, data }) =>
        void (data.length > 0 && repeated++ < 5 && repeater.publish(subject, data)),
    });
    await repeater.flush();
    const { code, text } = await across("--rate", "50", "--requests", "0");
    expect(text).toContain("FAILED: 5 messages duplicated");
    expect(code).toBe(1);
  });

  test("another account, a wrong login and a closed port each get their own message", async () => {
    const [account, login, port] = await Promise.all([
      across("--to-user", "BILLING-user", "--to-password", "BILLING-pass"),
      across("--to-password", "secret"),
      across("--from", `nats://user:secret@127.0.0.1:${freePort()}`),
    ]);
    expect(account.error).toContain(`no receiver: nothing from ${urlOf("EAST")} reached ${urlOf("WEST")}`);
    expect(login.error).toContain(`${urlOf("WEST")} refused the login`);
    expect(port.error).toMatch(/cannot connect to nats:\/\/127.0.0.1:\d+ \(connection refused\)/);
    expect(login.error + port.error).not.toContain("secret");
    expect([account.code, login.code, port.code]).toEqual([2, 2, 2]);
  });

  test("a subject that the user may not use is named", async () => {
    const limited = {
      user: "limited",
      password: "APP-pass",
      permissions: { publish: "a.>", subscribe: "_INBOX.>" },
    };
    await pair().world.member("EAST").reload(withUsers("APP", limited));
    const publisher = await across("--user", "limited", "--to-user", "APP-user");
    expect(publisher.error).toMatch(
      /does not allow this user to publish to isthmus\.bench\.\w+\.0; allow it/,
    );
    const subscriber = await across("--to", urlOf("EAST"), "--to-user", "limited");
    expect(subscriber.error).toMatch(/does not allow this user to subscribe to isthmus\.bench\.\w+\.\*/);
  });

  test("messages that a rule stops are lost, and an allow list needs only the prefix", async () => {
    const rules = { name: "*", allow: ["load.>"], deny: ["load.*.3"] };
    await pair()
      .world.member("east/1")
      .reload(withGateways((entries) => [...entries, rules]));
    await pair().settled();
    const run = await across(
      "--json",
      "--subject",
      "load",
      "--subjects",
      "4",
      "--rate",
      "100",
      "--timeout",
      "3",
    );
    const { messages, responses } = run.step();
    expect(messages.lost).toBe(Math.floor(messages.sent / 4));
    expect(responses.received).toBeGreaterThan(0);
    expect(run.code).toBe(1);
  });
});

describeWith("isthmus bench with the logins of the nats command", ["2.15"], () => {
  const world = useWorld("each");
  const { dir } = world;
  let authority: Authority;
  beforeAll(() => {
    authority = new Authority(dir, "bench");
  });

  /** What a run prints last, with both ends at one nats-server of this configuration. */
  async function outcome(config: JsonObject, flags: readonly string[], url?: string): Promise<string> {
    const server = await world.run("server", "2.15", config);
    const at = url ?? server.clientUrl;
    const { text, error, code } = await bench("--from", at, "--to", at, "--rate", "1", ...flags);
    await server.stop();
    return code === 2 ? error : text.trim().split("\n").at(-1)!;
  }

  test.each([false, true])("logs in with a client certificate (handshake first: %p)", async (isFirst) => {
    const tls = authority.tls("server");
    const config = { tls: { ...tls, verify: true, handshake_first: isFirst } };
    const flags = [
      `--tlsfirst=${isFirst}`,
      "--tlscert",
      `${tls["cert_file"]}`,
      "--tlskey",
      `${tls["key_file"]}`,
    ];
    expect(await outcome(config, [...flags, "--tlsca", authority.certificate])).toStartWith("OK");
    expect(await outcome(config, flags)).toMatch(/TLS with .* failed .* check --from-tlsca/);
  });

  test.each(["from", "to"])("the TLS options of --%s do not apply to the other end", async (end) => {
    const listen = `127.0.0.1:${freePort()}`;
    const tls = { ...authority.tls("server"), verify: true, handshake_first: true };
    const secure = await world.run("secure", "2.15", { tls, leafnodes: { listen } });
    const plain = await world.run("plain", "2.15", { leafnodes: { remotes: [{ url: `nats://${listen}` }] } });
    const { cert_file, key_file } = tls as JsonObject;
    const options = { tlsca: authority.certificate, tlscert: cert_file, tlskey: key_file, tlsfirst: true };
    const run = await bench(
      ...["--from", plain.clientUrl, "--to", plain.clientUrl, `--${end}`, secure.clientUrl, "--rate", "1"],
      ...Object.entries(options).map(([name, value]) => `--${end}-${name}=${value}`),
    );
    expect(run.code, run.error).toBe(0);
  });

  test("logs in with a token over WebSocket", async () => {
    const listen = `127.0.0.1:${freePort()}`;
    const config = { authorization: { token: "t0ken" }, websocket: { listen, no_tls: true } };
    expect(await outcome(config, ["--token", "t0ken"], `ws://${listen}`)).toStartWith("OK");
  });

  test("a token for --to replaces the password of --from", async () => {
    const server = await world.run("server", "2.15", { authorization: { token: "t0ken" } });
    const ends = ["--from", `t0ken@${server.clientUrl.slice("nats://".length)}`, "--to", server.clientUrl];
    const run = await bench(...ends, "--rate", "1", "--user", "a", "--password", "b", "--to-token", "t0ken");
    expect(run.code, run.error).toBe(0);
  });

  test.each(["u:1/secret@a", "u:1#secret@a,nats://u:secret@b"])("the URL %s is not printed", async (url) => {
    const { error } = await bench("--from", `nats://${url}`, "--to", "b");
    expect(error).toContain("invalid URL");
    expect(error).not.toContain("secret");
  });

  test("it continues after all messages in flight were lost", async () => {
    // 17 messages of this size fill the window. Only each 19th message arrives.
    const deny = Array.from({ length: 18 }, (_, i) => `isthmus.bench.*.${i + 1}`);
    const users = [{ user: "a", password: "b", permissions: { subscribe: { deny } } }];
    const { clientUrl } = await world.run("server", "2.15", { authorization: { users } });
    const load = [
      "--size",
      "1000000",
      "--subjects",
      "19",
      "--rate",
      "20",
      "--duration",
      "3",
      "--requests",
      "0",
    ];
    const login = ["--from", clientUrl, "--to", clientUrl, "--user", "a", "--password", "b"];
    const run = await bench(...login, ...load, "--timeout", "2", "--json");
    expect(run.step().messages.received).toBeGreaterThan(1);
  });

  test("logs in with an NKey", async () => {
    const keys = createUser();
    writeFileSync(join(dir, "seed"), `${Buffer.from(keys.getSeed())}\n`);
    const config = { authorization: { users: [{ nkey: keys.getPublicKey() }] } };
    expect(await outcome(config, ["--nkey", join(dir, "seed")])).toStartWith("OK");
  });

  test("logs in with a credentials file in operator mode", async () => {
    const operator = await Operator.create(dir);
    const file = await operator.credentialsFile(await operator.account("APP"), "user");
    expect(await outcome(operator.config(), ["--creds", file])).toStartWith("OK");
  });
});
