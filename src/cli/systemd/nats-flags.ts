// Extracts the configuration file and the monitoring port from a nats-server's command line.
// Source: ConfigureOptions in nats-server's opts.go, and Go's flag package.

/** The flags that take no value. */
const SWITCHES = new Set([
  ...["D", "debug", "V", "VV", "trace", "DV", "DVV", "T", "logtime", "logtime_utc", "s", "syslog"],
  ...["no_advertise", "tls", "tlsverify", "js", "jetstream"],
]);

export interface NatsFlags {
  readonly natsConf: string;
  /** Null unless a flag sets the port. */
  readonly monitor: { readonly scheme: "http" | "https"; readonly port: number } | null;
}

/** Parses the arguments after the program name. Throws an Error if they name no configuration file, or if an
 *  appended `-c` would be ignored. Errors never quote an argument, because it may be a password. */
export function natsFlagsOf(words: readonly string[]): NatsFlags {
  let natsConf = "";
  let monitor: NatsFlags["monitor"] = null;
  for (let at = 0; at < words.length; at++) {
    const [, name, attached] = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(words[at]!) ?? [];
    if (name === undefined)
      throw new Error(
        `argument ${at + 1} is not a flag, so the nats-server ignores all later flags; remove it`,
      );
    const value = SWITCHES.has(name) ? "" : (attached ?? words[++at] ?? "");
    if (name === "c" || name === "config") natsConf = value;
    if (!/^(?:ms?|https?_port)$/.test(name)) continue;
    if (!/^[1-9]\d{0,4}$/.test(value))
      throw new Error(`-${name} needs a fixed port; set one, or remove the flag`);
    monitor = { scheme: name === "ms" || name === "https_port" ? "https" : "http", port: Number(value) };
  }
  if (natsConf === "") throw new Error("there is no -c, so the nats-server has no gateways; add -c FILE");
  return { natsConf, monitor };
}
