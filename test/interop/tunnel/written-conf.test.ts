// The nats.conf that `isthmus tunnel run` writes is valid for nats-server.

import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { commandFor, whyAbsent } from "../../lab/member.ts";
import { describeUnless, whyNoLinux } from "../../lab/skip.ts";
import { commandLine } from "../../support/command-line.ts";

const root = mkdtempSync(join(tmpdir(), "isthmus-tunnel-"));
afterAll(() => rmSync(root, { recursive: true }));

const WEST = 'gateways: [{ name: west, urls: ["nats://w1:7222", "nats://w2:7222"] }]';
const gateway = (more = "") => `gateway {\n name: east\n port: 7222\n ${WEST}\n ${more}\n}\n`;

describeUnless(whyNoLinux() ?? whyAbsent("2.10") ?? whyAbsent("2.15"), "nats-server accepts the file", () => {
  test.each<[string, Record<string, string>]>([
    ["a plain block", { "nats.conf": gateway("connect_retries: 5, reject_unknown: true") }],
    ["no other region", { "nats.conf": 'gateway { name: "prod.eu", listen: "127.0.0.1:7222" }' }],
    ["JSON", { "nats.conf": '{"gateway": {"name": "east", "port": 7222, "advertise": "e1"}}' }],
    ["another spelling", { "nats.conf": gateway().replace("gateway {", "Gateway = {") }],
    [
      "includes and variables",
      {
        "nats.conf": 'include "gateway.conf"\nserver_name: $UNSET_HERE\n',
        "gateway.conf": gateway("USER: gateway\nauthorization { user: $USER, password: $PASSWORD }"),
      },
    ],
  ])("for %s", async (_, files) => {
    const folder = mkdtempSync(join(root, "host-"));
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
    const [conf, written] = [join(folder, "nats.conf"), join(folder, "state", "nats.conf")];
    const flags = ["-t", "--json", "--nats-conf", conf, "--write", written, "--loopback-port=7219"];
    const { exitCode, stderr } = await commandLine(["tunnel", "run", ...flags], { PASSWORD: "top-secret" });
    expect([exitCode, stderr]).toEqual([0, ""]);
    const env = { ...process.env, PASSWORD: "top-secret", UNSET_HERE: "e1" };
    for (const kind of ["2.10", "2.15"] as const) {
      const tested = Bun.spawnSync([...commandFor(kind), "-t", "-c", written], { env });
      expect(`${tested.stderr}`).toContain("is valid");
    }
    expect(readFileSync(written, "utf8")).not.toContain("top-secret");
    expect(readFileSync(conf, "utf8")).toBe(files["nats.conf"]!);
  });
});
