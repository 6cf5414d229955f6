// Decides which settings of a nats-server's unit also apply to its tunnel, so that the tunnel is no less
// confined. Source: systemd.exec(5) and systemd.resource-control(5).

import type { NatsUnit } from "./unit.ts";
import { isOff, type UnitSetting } from "./unit-syntax.ts";

function anyOf(...patterns: readonly string[]): RegExp {
  return new RegExp(`^(?:${patterns.join("|")})$`);
}

/** The restrictions that are copied to the tunnel. */
const INHERITED = anyOf(
  "(?:Inaccessible|ReadOnly)(?:Paths|Directories)|ProtectHome|PrivateIPC",
  "IPAddress(?:Allow|Deny)|IP(?:In|E)gressFilterPath|RestrictNetworkInterfaces|BPFProgram|NFTSet",
  "Memory(?:Max|High|Limit|Z?SwapMax)|TasksMax|Limit(?:NPROC|FSIZE|CORE|CPU)|OOMScoreAdjust",
  "CPU(?:Quota|QuotaPeriodSec|Weight|Shares|Affinity)|Allowed(?:CPUs|MemoryNodes)|Nice",
  "IO(?:Weight|DeviceWeight|(?:Read|Write)(?:Bandwidth|IOPS)Max|Scheduling(?:Class|Priority))",
);

/** The restrictions that packaging/isthmus-tunnel@.service always has in their strict form. */
export const BUILT_IN = anyOf(
  "LockPersonality|NoNewPrivileges|Private(?:Devices|Tmp|Mounts)|Device(?:Allow|Policy)|UMask",
  "Protect(?:Clock|ControlGroups|Hostname|Kernel(?:Logs|Modules|Tunables)|Proc|System)",
  "Restrict(?:Namespaces|Realtime|SUIDSGID)|SystemCall(?:Architectures|ErrorNumber)",
);

/** The settings that restrict nothing, or that the tunnel gets from the unit's properties instead. */
const NO_RESTRICTION = anyOf(
  "User|Group|SupplementaryGroups|Slice|\\w*Environment\\w*|\\w+Directory\\w*|ReadWrite\\w+",
  "Type|Exec(?:Start|Stop|Reload|Condition)\\w*|Restart\\w*|Timeout\\w+|\\w*Kill\\w*|SendSIGHUP|PIDFile",
  "RemainAfterExit|SuccessExitStatus|Watchdog\\w+|NotifyAccess|StartLimit\\w+|Runtime\\w+|OOMPolicy",
  "Standard\\w+|Syslog\\w+|Log[A-Z]\\w+|\\w+Accounting|PermissionsStartOnly|GuessMainPID|RemoveIPC",
  "AmbientCapabilities|CapabilityBoundingSet|Limit(?:NOFILE|MEMLOCK)|Memory(?:Min|Low)",
);

/** Returns the unit's `[Service]` settings, except for booleans whose final value is off. */
function activeSettings({ settings }: NatsUnit): UnitSetting[] {
  return settings.filter(({ section, key }) => section === "[Service]" && !isOff(settings, key));
}

/** The restrictions that the tunnel inherits, as `KEY=VALUE` without specifiers. Throws an Error with file
 *  and line for a specifier that cannot be replaced. */
export function inheritedRestrictions(unit: NatsUnit): string[] {
  const own = activeSettings(unit).filter(({ key }) => INHERITED.test(key));
  const slice = unit.properties["Slice"] ?? "";
  return [
    ...(slice === "" ? [] : [`Slice=${slice}`]),
    ...own.map((setting) => `${setting.key}=${withoutSpecifiers(setting, unit.name)}`),
  ];
}

/** Expands a setting's specifiers, which would otherwise refer to the tunnel's unit once they are copied
 *  there.
 *  Source: systemd.unit(5), "Specifiers". */
function withoutSpecifiers({ key, value, file, line }: UnitSetting, name: string): string {
  const [prefix = "", instance = ""] = name.split("@");
  const values: Readonly<Record<string, string>> = {
    ...{ "%": "%", n: `${name}.service`, N: name, p: prefix, i: instance },
    ...{ t: "/run", S: "/var/lib", C: "/var/cache", L: "/var/log", E: "/etc" },
  };
  return value.replace(/%([%a-zA-Z])/g, (specifier, letter: string) => {
    if (values[letter] !== undefined) return values[letter];
    throw new Error(
      `${file}:${line}: ${key}: the tunnel cannot expand ${specifier}; replace it with its value`,
    );
  });
}

/** Returns the tunnel's capabilities. If the nats-server runs as root and can read any user's files, the
 *  tunnel needs to read them too. */
export function capabilitiesOf({ properties }: NatsUnit): string[] {
  const isRoot = /^(?:root|0|)$/.test(properties["User"] ?? "");
  const readsAll = isRoot && /cap_dac_/.test(properties["CapabilityBoundingSet"] ?? "");
  return [`CapabilityBoundingSet=CAP_NET_BIND_SERVICE${readsAll ? " CAP_DAC_READ_SEARCH" : ""}`];
}

/** Returns the names of the unit's restrictions that do not apply to the tunnel. Unknown settings are assumed
 *  to be restrictions. */
export function droppedRestrictions(unit: NatsUnit): string[] {
  const keys = activeSettings(unit)
    .map(({ key }) => key)
    .filter((key) => ![INHERITED, BUILT_IN, NO_RESTRICTION].some((known) => known.test(key)));
  const mayBind = /cap_net_bind_service/.test(unit.properties["CapabilityBoundingSet"] ?? "");
  return [...new Set([...keys, ...(mayBind ? [] : ["CapabilityBoundingSet"])])];
}
