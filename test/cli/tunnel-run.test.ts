// `isthmus tunnel run`: what it makes of nats.conf and of its own file, and what it refuses.
// ../interop/tunnel/admission.test.ts has what it refuses in nats.conf.

import { afterAll, describe, expect, test } from "bun:test";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { loadConfiguration } from "../../src/config/load.ts";
import { freePort } from "../lab/ports.ts";
import { describeUnless, whyNoLinux } from "../lab/skip.ts";
import { commandLine } from "../support/command-line.ts";

const root = mkdtempSync(join(tmpdir(), "isthmus-tunnel-"));
afterAll(() => rmSync(root, { recursive: true }));

const WEST = 'gateways: [{ name: west, urls: ["nats://w1:7222", "nats://w2:7222"] }]';
const gateway = (more = "") => `gateway {\n name: east\n port: 7222\n ${WEST}\n ${more}\n}\n`;

/** Writes the files into a new folder. The one named `tunnel.yaml` is passed as `-c`. */
async function check(files: Readonly<Record<string, string | Buffer>>, environment = {}, ...more: string[]) {
  const folder = mkdtempSync(join(root, "host-"));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const [conf, written] = [join(folder, "nats.conf"), join(folder, "state", "nats.conf")];
  const added = "tunnel.yaml" in files ? ["-c", join(folder, "tunnel.yaml")] : [];
  const words = ["tunnel", "run", "-t", "--json", "--nats-conf", conf, "--write", written];
  words.push("--loopback-port=7219", ...added, ...more);
  const { exitCode, stdout, stderr } = await commandLine(words, environment);
  return { exitCode, stdout, stderr: stderr.replaceAll(`${folder}/`, ""), conf, written, words };
}

describeUnless(whyNoLinux(), "tunnel run", () => {
  test("says what enable must know", async () => {
    const top =
      'listen: "10.0.0.1:4222"\nhttp_port: 8222\nhttp_base_path: nats/\nlame_duck_duration: "40s"\n';
    expect(JSON.parse((await check({ "nats.conf": top + gateway() })).stdout)).toEqual({
      region: "east",
      listen: "0.0.0.0:7222",
      regions: ["west"],
      monitor: "http://10.0.0.1:8222/nats",
      lame_duck_millis: 40_000,
      has_rules: false,
    });
  });

  test("reads a comment in Latin-1, and leaves the ping settings to the nats-server", async () => {
    const text = `# Zürich\n${gateway('ping_interval: "5s", ping_max: 3')}`;
    const { written } = await check({ "nats.conf": Buffer.from(text, "latin1") });
    expect(readFileSync(written, "utf8")).toContain('ping_interval: "5s"\n  ping_max: 3\n');
  });

  test("a second start writes the same files, so that the nats-server can still reload", async () => {
    const { written, words } = await check({ "nats.conf": gateway() });
    const read = () => ["", ".crt", ".key", ".server.crt"].map((end) => readFileSync(written + end, "utf8"));
    const first = read();
    expect((await commandLine(words)).exitCode).toBe(0);
    expect(read()).toEqual(first);
  });

  test("by default, no other user of any host can listen at the URLs that the nats-server spreads", async () => {
    const { words, written } = await check({ "nats.conf": gateway().replaceAll("//w", "//192.0.2.") });
    const { stderr } = await commandLine(words.filter((word) => !word.startsWith("--loopback-port")));
    // Without the right to a privileged port, the tunnel refuses.
    if (stderr !== "") return expect(stderr).toContain("CAP_NET_BIND_SERVICE");
    const ports = [...readFileSync(written, "utf8").matchAll(/nats:\/\/[\d.]+:(\d+)/g)];
    expect(ports.map(([, port]) => Number(port) < 1_024)).toEqual([true, true]);
  });

  test("its own file adds rules to a listed region, and to one that gossip will announce", async () => {
    const entries = "[{ name: west, deny: [a] }, { name: south, deny: [b] }]";
    const yaml = `http: 127.0.0.1:8221\ngateway: { link: { max_rate: 1MB }, gateways: ${entries} }`;
    const { conf, words, stdout, stderr } = await check({ "nats.conf": gateway(), "tunnel.yaml": yaml });
    expect(stderr).toContain('lists no region "south"');
    expect(JSON.parse(stdout)).toMatchObject({ regions: ["west"], has_rules: true });
    const tunnel = { natsConf: conf, started: null, loopbackPort: 7219 };
    const loaded = loadConfiguration(words.at(-1)!, { environment: {}, tunnel }).configuration.gateway!;
    expect([...loaded.rules.remotes.keys()]).toEqual(["west", "south"]);
    expect(loaded.remotes.map(({ urls }) => urls.length)).toEqual([2, 0]);
    expect(loaded.links.others.rateMax).toBe(1 << 20);
  });

  test.each([
    ["a map", "accounts { SHOP {}, SYS {} }\nsystem_account: SYS", 4],
    ["a list", "accounts: [SHOP, SYS]", 4],
    ["an unset variable", "accounts: $NOT_SET", 0],
  ])(
    "warns of misspelled accounts in rules, weights and traffic classes, if nats.conf has %s",
    async (_, top, count) => {
      const link =
        '{ weights: { SHOPP: 2, SYS: 2 }, traffic_classes: [{ name: a, accounts: ["$G", SHOPP] }] }';
      const entry = "{ name: west, accounts: { SHOP: {}, SHOPP: {} }, link: { weights: { SHOPP: 3 } } }";
      const yaml = `gateway: { link: ${link}, gateways: [${entry}] }`;
      const { exitCode, stderr } = await check({ "nats.conf": `${top}\n${gateway()}`, "tunnel.yaml": yaml });
      const warning =
        /^tunnel.yaml:1:\d+ gateway\S+: warning: nats.conf has no account SHOPP; did you mean SHOP\?$/;
      expect(stderr.split("\n").slice(0, -1)).toEqual(Array(count).fill(expect.stringMatching(warning)));
      expect(exitCode).toBe(0);
    },
  );

  describe("refuses before it writes", () => {
    test.each([
      ["gateway: { listen: 0.0.0.0:7300 }", "tunnel.yaml:1:12 gateway.listen: does not belong in this file"],
      ["gateway: { gateways: [{ name: west, url: nats://x }] }", "gateway.gateways[0].url: does not belong"],
      ["gateway: { gateways: 5 }", "gateway.gateways: expected a list"],
      ["", "tunnel.yaml:1:1: is empty"],
      ["# The rules of east\n", "tunnel.yaml:1:1: is empty"],
      ["gateway:\n", "tunnel.yaml:1:1 gateway: has no value"],
      ["gateway:\n  gateways:\n", "tunnel.yaml:2:3 gateway.gateways: has no value"],
      ["gateway:\n  gateways:\n    - name: west\n      deny:\n", "tunnel.yaml:4:7 gateway.gateways[0].deny"],
      ["port: 4222", "tunnel.yaml:1:1 port: a tunnel has no clients"],
    ])("in its own file: %j", async (yaml, error) => {
      const { exitCode, stderr, written } = await check({ "nats.conf": gateway(), "tunnel.yaml": yaml });
      expect([exitCode, stderr, existsSync(written)]).toEqual([1, expect.stringContaining(error), false]);
    });

    test.each([4222, 6222, 8222])("a monitoring port that the nats-server needs: %d", async (port) => {
      const conf = `http: "localhost:8222"\ncluster { port: 6222 }\nmqtt { port: $UNSET }\n${gateway()}`;
      const { stderr } = await check({ "nats.conf": conf, "tunnel.yaml": `http: ${port}` });
      expect(stderr).toContain(`tunnel.yaml:1:7 http: port ${port} is in use by the nats-server`);
    });

    test("a loopback port that another program has on all addresses", async () => {
      using other = Bun.listen({ hostname: "0.0.0.0", port: freePort(), socket: { data() {} } });
      const { stderr, written } = await check(
        { "nats.conf": gateway() },
        {},
        `--loopback-port=${other.port}`,
      );
      expect([stderr, existsSync(written)]).toEqual([
        expect.stringContaining("another --loopback-port"),
        false,
      ]);
    });

    test("to overwrite a file of the user", async () => {
      const { conf, words } = await check({ "nats.conf": gateway(), "other.conf": "port: 4222" });
      const run = words.filter((word) => word !== "-t");
      for (const file of [conf, conf.replace("nats.conf", "other.conf")]) {
        const text = readFileSync(file, "utf8");
        for (const command of [words, run])
          expect((await commandLine([...command, "--write", file])).stderr).toContain(
            "a file that Isthmus did not generate",
          );
        expect(readFileSync(file, "utf8")).toBe(text);
      }
    });
  });
});
