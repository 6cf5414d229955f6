// How `isthmus tunnel enable` reads a unit, and what it writes. test/systemd has the tests with systemd.

import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { BUILT_IN, droppedRestrictions, inheritedRestrictions } from "../../src/cli/systemd/confinement.ts";
import {
  commandDropInText,
  environmentFileText,
  noteIn,
  placesOf,
  restartDropInText,
  type TunnelSetup,
  tunnelDropInText,
} from "../../src/cli/systemd/drop-ins.ts";
import { awaitRegions } from "../../src/cli/systemd/gateway-watch.ts";
import { natsFlagsOf } from "../../src/cli/systemd/nats-flags.ts";
import { commandOf, natsUnitOf, refusalsOf } from "../../src/cli/systemd/nats-unit.ts";
import { propertiesOf } from "../../src/cli/systemd/systemctl.ts";
import { quoted, unitSettings, wordsOf } from "../../src/cli/systemd/unit-syntax.ts";
import { readPage } from "../lab/page.ts";
import { unitText } from "../lab/systemd/nats-hosts.ts";

/** What systemd 252 shows of test/lab/systemd/units/template.service. */
const SHOWN = String.raw`Id=nats@north.service
LoadState=loaded
ExecStart={ argv[]=/usr/sbin/nats-server --pid /run/north 1.pid --config=north.conf ; ignore_errors=no }
Environment=GATEWAY_USER=gateway "COMMENT=50% of \"\$5\""
EnvironmentFiles=/etc/nats/north.env (ignore_errors=no)
EnvironmentFiles=/etc/default/nats (ignore_errors=yes)
EnvironmentFiles=/run/isthmus-tunnel-start/nats@north/arguments (ignore_errors=yes)
WorkingDirectory=!/etc/nats
Slice=system-nats.slice
CapabilityBoundingSet=cap_dac_override cap_net_bind_service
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
    "SocketBindDeny=any",
    "AppArmorProfile=nats",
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

  test.each(["ExecStart=/usr/sbin/nats-server", "ExecStartPre=", "EnvironmentFile ="])(
    "is refused if a drop-in with %s would override ours",
    (line) => {
      const unit = unitOf("", { "/zzz.conf": line });
      expect(refusalsOf(unit)).toEqual([
        expect.stringMatching(/zzz.conf .*rename it so that it sorts earlier/),
      ]);
      expect(refusalsOf(unitOf("", { "/zzz.conf": "EnvironmentFile=/etc/default/nats" }))).toEqual([]);
    },
  );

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

describe("the restrictions of a unit", () => {
  test("are inherited with the server's specifiers, unless they are turned off", () => {
    const lines = "InaccessiblePaths=%S/%p-%i\nCPUQuota=50%\nCPUAffinity=0\nProtectHome=yes";
    expect(inheritedRestrictions(unitOf("", { "/a.conf": lines, "/b.conf": "ProtectHome=no" }))).toEqual([
      "Slice=system-nats.slice",
      "InaccessiblePaths=/var/lib/nats-north",
      "CPUQuota=50%",
      "CPUAffinity=0",
    ]);
    expect(() => inheritedRestrictions(unitOf("[Service]\nReadOnlyPaths=%d"))).toThrow(":2: ReadOnlyPaths");
  });

  test("are named if the tunnel cannot have them, or does not know them", () => {
    expect(droppedRestrictions(unitOf(unitText("hardened"), { "/a.conf": "ProtectFuture=yes" }))).toEqual([
      ...["MemoryDenyWriteExecute", "PrivateUsers", "ProcSubset", "RestrictAddressFamilies"],
      ...["SystemCallFilter", "ProtectFuture"],
    ]);
    for (const shape of ["upstream", "debian", "template"] as const)
      expect(droppedRestrictions(unitOf(unitText(shape)))).toEqual([]);
  });

  test("count as built in only if the packaged unit has them", () => {
    const packaged = readPage("packaging/isthmus-tunnel@.service");
    const keys = unitOf(unitText("hardened")).settings.map(({ key }) => key);
    expect(keys.filter((key) => BUILT_IN.test(key) && valuesOf(packaged, key).length === 0)).toEqual([]);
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
      expect(() => natsFlagsOf(["-c", "a", "-js", word])).toThrow(/^argument 4 is not a flag, [^"]+$/);
    expect(() => natsFlagsOf(["-c", "a", "-m", "-1"])).toThrow("-m needs a fixed port");
  });
});

describe("the drop-in", () => {
  test("of the tunnel has the nats-server's directory and variables, but not their values", () => {
    const unit = unitOf(unitText("template"));
    const text = tunnelDropInText(unit, SETUP);
    expect(text.split("\n").slice(2, 8)).toEqual([
      "WorkingDirectory=-/etc/nats",
      "EnvironmentFile=/run/isthmus-tunnel-start/nats@north/environment",
      "EnvironmentFile=/etc/nats/north.env",
      "EnvironmentFile=-/etc/default/nats",
      "Slice=system-nats.slice",
      "CapabilityBoundingSet=CAP_NET_BIND_SERVICE CAP_DAC_READ_SEARCH",
    ]);
    expect(environmentFileText(unit)).toBe('GATEWAY_USER="gateway"\nCOMMENT="50% of \\"\\$5\\""\n');
    expect(noteIn<TunnelSetup>(text)).toEqual(SETUP);
  });

  test("of the tunnel gets no line, word, variable or specifier from a path", () => {
    const natsConf = 'a\\\nExecStartPre=+/bin/sh " ; $HOME %h\r';
    const text = tunnelDropInText(unitOf(""), { ...SETUP, natsConf });
    expect(valuesOf(text, "ExecStartPre")).toEqual([]);
    expect(wordsOf(valuesOf(text, "ExecStart")[0]!)[4]).toBe('a\\\nExecStartPre=+/bin/sh " ; $$HOME %%h\r');
  });

  test("for the nats-server's command repeats the unit's command, and stays the same if it is generated again", () => {
    const text = commandDropInText(unitOf(unitText("upstream")));
    expect(valuesOf(text, "ExecStart")).toEqual([
      "/usr/sbin/nats-server -c /etc/nats-server.conf $ISTHMUS_ARGUMENTS",
    ]);
    const { commandDropIn } = placesOf("nats@north");
    expect(commandDropInText(unitOf(unitText("upstream"), { [commandDropIn]: text }))).toBe(text);
  });

  test("for the restart replaces the unit's signal, and keeps its other commands", () => {
    const unit = unitOf(unitText("debian"), { "/a.conf": "ExecStop=/usr/bin/deregister" });
    const text = restartDropInText(unit, 45_000, { outbound: ["west"], inbound: [] });
    const values = ["ExecStop", "KillSignal", "TimeoutStopSec"].map((key) => valuesOf(text, key));
    expect(values).toEqual([["/usr/bin/deregister"], ["SIGUSR2"], ["75"]]);
  });

  test("has the paths of the packaged unit", () => {
    const { bypassFile, socket, stateFolder } = placesOf("%i");
    const lines = readPage("packaging/isthmus-tunnel@.service").split("\n");
    expect(lines).toContain(`ConditionPathExists=!${bypassFile}`);
    expect(lines).toContain(`ExecReload=/usr/bin/isthmus reload --admin ${socket}`);
    expect(lines).toContain(`StateDirectory=${stateFolder.replace("/var/lib/", "")}`);
  });
});

test("any word is read as it was quoted", async () => {
  const word = fc.string({ unit: fc.constantFrom(..."a \\\"'\n\t\r;#é$x0") });
  await fc.assert(
    fc.property(fc.array(word), (words) => {
      expect(wordsOf(words.map(quoted).join(" "))).toEqual(words);
    }),
  );
});

test("a gateway that the remote side refuses after a moment is not back", async () => {
  let polls = 0;
  const ask = async () => ({ outbound: polls++ % 3 === 0 ? ["west"] : [], inbound: [] });
  expect((await awaitRegions({ outbound: ["west"], inbound: [] }, ask, 500)).missing).toEqual(["to west"]);
});
