// How `isthmus tunnel enable` reads a unit, and what it writes. test/systemd has the tests with systemd.

import { describe, expect, test } from "bun:test";
import fc from "fast-check";
import {
  natsDropInText,
  noteIn,
  placesOf,
  restartDropInText,
  type TunnelSetup,
  tunnelDropInText,
} from "../../src/systemd/drop-ins.ts";
import { awaitRegions } from "../../src/systemd/gateway-watch.ts";
import { natsFlagsOf } from "../../src/systemd/nats-flags.ts";
import { commandOf, natsUnitOf, refusalsOf } from "../../src/systemd/nats-unit.ts";
import { propertiesOf } from "../../src/systemd/systemctl.ts";
import { quoted, unitSettings, wordsOf } from "../../src/systemd/unit-syntax.ts";
import { readPage } from "../lab/page.ts";
import { unitText } from "../lab/systemd/nats-hosts.ts";

/** What systemd 252 shows of test/lab/systemd/units/template.service. */
const SHOWN = String.raw`Id=nats@north.service
LoadState=loaded
ExecStart={ argv[]=/usr/sbin/nats-server --pid /run/north 1.pid --config=north.conf ; ignore_errors=no }
Environment=GATEWAY_USER=gateway "COMMENT=50% of \"\$5\""
EnvironmentFiles=/etc/nats/north.env (ignore_errors=no)
EnvironmentFiles=/etc/default/nats (ignore_errors=yes)
WorkingDirectory=!/etc/nats
`;

const SETUP: TunnelSetup = { natsConf: "north.conf", monitor: null, lameDuckMillis: 120_000 };

function unitOf(text: string, dropIns: Readonly<Record<string, string>> = {}) {
  const more = Object.entries(dropIns).map(([path, lines]) => ({ path, text: `[Service]\n${lines}` }));
  return natsUnitOf(propertiesOf(SHOWN), [{ path: "/nats@.service", text }, ...more]);
}

const valuesOf = (text: string, wanted: string): string[] =>
  unitSettings([{ path: "", text }]).flatMap(({ key, value }) => (key === wanted ? [value] : []));

describe("a unit", () => {
  test("of NATS, of Debian, or with a template is accepted", () => {
    for (const shape of ["upstream", "hardened", "debian", "template"] as const)
      expect(refusalsOf(unitOf(unitText(shape)))).toEqual([]);
  });

  test.each([
    "DynamicUser=yes",
    "RootDirectory=/srv/nats",
    "RootImage=/srv/nats.raw",
    "BindReadOnlyPaths=/srv/nats:/etc/nats",
    "TemporaryFileSystem=/var",
    "LoadCredential=key:/etc/key",
    "PrivateNetwork=true",
    "NetworkNamespacePath=/run/netns/nats",
    "IPAddressDeny=any",
    "IPAddressAllow=10.0.0.0/8",
    "ExecStartPre=-/usr/bin/confd -onetime",
    "ExecStart=/usr/bin/docker run nats",
    "ExecStart=/usr/local/bin/nats-server-start.sh",
    "ExecStart=+/usr/sbin/nats-server -c nats.conf",
  ])("with %s is refused by file, line and key, unless a later drop-in resets that", (line) => {
    const key = line.split("=")[0];
    const dropIns = { "/a.conf": `# A comment.\n${line}` };
    expect(refusalsOf(unitOf("", dropIns))).toEqual([
      expect.stringMatching(new RegExp(`^/a.conf:3: ${key}: .+; .+`)),
    ]);
    expect(refusalsOf(unitOf("", { ...dropIns, "/b.conf": `${key}=` }))).toEqual([]);
  });

  test("is accepted if a drop-in turns such a setting off", () => {
    expect(refusalsOf(unitOf("[Service]\nDynamicUser=yes", { "/a.conf": "DynamicUser=no" }))).toEqual([]);
  });

  test("is refused if its drop-in would override ours", () => {
    const unit = unitOf("", { "/zzz.conf": "ExecStart=/usr/sbin/nats-server" });
    expect(refusalsOf(unit)).toEqual([expect.stringContaining("give it an earlier name")]);
  });

  test("has a command with the specifiers of systemd and the quotes of its file", () => {
    const unit = unitOf(unitText("template"));
    expect(commandOf(unit)).toEqual([
      "/usr/sbin/nats-server",
      "--pid",
      "/run/north 1.pid",
      "--config=north.conf",
    ]);
  });
});

describe("the flags of a nats-server", () => {
  test("name its file and its monitoring port", () => {
    expect(natsFlagsOf(["-js", "-c", "a.conf", "--pass", "-c", "--config=b.conf", "-DV"])).toEqual({
      natsConf: "b.conf",
      monitor: null,
    });
    expect(natsFlagsOf(["-c", "a", "--https_port=8443"]).monitor).toEqual({ scheme: "https", port: 8443 });
  });

  test("are refused if a further flag would have no effect, without showing a value", () => {
    for (const word of ["secret", "--"])
      expect(() => natsFlagsOf(["-c", "a", "-js", word])).toThrow(/^argument 4 is no flag, [^"]+$/);
    expect(() => natsFlagsOf(["-c", "a", "-m", "-1"])).toThrow("-m needs a fixed port");
  });
});

describe("the drop-in", () => {
  test("of the tunnel has the nats-server's order, directory and variables", () => {
    const text = tunnelDropInText(unitOf(unitText("template")), SETUP);
    expect(text.split("\n").slice(2, 10)).toEqual([
      "After=secrets.service",
      "[Service]",
      "WorkingDirectory=-/etc/nats",
      "EnvironmentFile=/etc/nats/north.env",
      "EnvironmentFile=-/etc/default/nats",
      "Environment=GATEWAY_USER=gateway",
      String.raw`Environment="COMMENT=50%% of \"$5\""`,
      "CapabilityBoundingSet=CAP_DAC_READ_SEARCH",
    ]);
    expect(noteIn<TunnelSetup>(text)).toEqual(SETUP);
  });

  test("of the tunnel gets no line, word, variable or specifier from a path", () => {
    const natsConf = 'a\\\nExecStartPre=+/bin/sh " ; $HOME %h\r';
    const text = tunnelDropInText(unitOf(""), { ...SETUP, natsConf });
    expect(valuesOf(text, "ExecStartPre")).toEqual([]);
    expect(wordsOf(valuesOf(text, "ExecStart")[0]!)[4]).toBe('a\\\nExecStartPre=+/bin/sh " ; $$HOME %%h\r');
  });

  test("of the nats-server repeats its own command, also the second time", () => {
    const text = natsDropInText(unitOf(unitText("upstream")));
    expect(valuesOf(text, "ExecStart")).toEqual([
      "/usr/sbin/nats-server -c /etc/nats-server.conf -c /var/lib/isthmus-tunnel/nats@north/nats.conf",
    ]);
    const { natsDropIn } = placesOf("nats@north");
    expect(natsDropInText(unitOf(unitText("upstream"), { [natsDropIn]: text }))).toBe(text);
  });

  test("for the restart replaces the unit's signal, and keeps its other commands", () => {
    const unit = unitOf(unitText("debian"), { "/a.conf": "ExecStop=/usr/bin/deregister" });
    const text = restartDropInText(unit, 45_000, { outbound: ["west"], inbound: [] });
    const values = ["ExecStop", "KillSignal", "TimeoutStopSec"].map((key) => valuesOf(text, key));
    expect(values).toEqual([["/usr/bin/deregister"], ["SIGUSR2"], ["75"]]);
  });

  test("has the paths of the packaged unit", () => {
    const { natsDropIn, socket, stateFolder } = placesOf("%i");
    const lines = readPage("packaging/isthmus-tunnel@.service").split("\n");
    expect(lines).toContain(`ConditionPathExists=${natsDropIn}`);
    expect(lines).toContain(`ExecReload=/usr/bin/isthmus reload --admin ${socket}`);
    expect(lines).toContain(`StateDirectory=${stateFolder.replace("/var/lib/", "")}`);
  });
});

test("any word is read as it was quoted", () => {
  const word = fc.string({ unit: fc.constantFrom(..."a \\\"'\n\t\r;#é$x0") });
  fc.assert(
    fc.property(fc.array(word), (words) => {
      expect(wordsOf(words.map(quoted).join(" "))).toEqual(words);
    }),
  );
});

test("a gateway that the far side refuses after a moment is not back", async () => {
  let polls = 0;
  const ask = async () => ({ outbound: polls++ % 3 === 0 ? ["west"] : [], inbound: [] });
  expect((await awaitRegions({ outbound: ["west"], inbound: [] }, ask, 500)).missing).toEqual(["to west"]);
});
