// Reads a NATS client's login from flags and environment variables, as the `nats` command does.

import type { Flag, Invocation } from "./command.ts";

type Environment = Invocation["environment"];

/** Each flag with its environment variable. */
export const LOGIN = [
  { key: "user", takes: "name", variable: "NATS_USER", help: "User" },
  { key: "password", takes: "password", variable: "NATS_PASSWORD", help: "Password" },
  { key: "token", takes: "token", variable: "NATS_TOKEN", help: "Token" },
  { key: "creds", takes: "file", variable: "NATS_CREDS", help: "Credentials file" },
  { key: "nkey", takes: "file", variable: "NATS_NKEY", help: "File with an NKey seed" },
  { key: "jwt", takes: "jwt", variable: "NATS_JWT", help: "User JWT" },
  { key: "seed", takes: "seed", variable: "NATS_SEED", help: "NKey seed" },
  { key: "tlscert", takes: "file", variable: "NATS_CERT", help: "Client certificate" },
  { key: "tlskey", takes: "file", variable: "NATS_KEY", help: "Client private key" },
  { key: "tlsca", takes: "file", variable: "NATS_CA", help: "Certificate authority" },
] as const;

/** The keys are the flags of the `nats` command. `creds`, `nkey` and the TLS keys name files. */
export type ClientLogin = { readonly [Key in (typeof LOGIN)[number]["key"] | "tlsfirst"]?: string };

/** The flags, grouped by authentication method. */
const METHODS: readonly (readonly (keyof ClientLogin)[])[] = [
  ["user", "password"],
  ["token"],
  ["creds"],
  ["nkey", "jwt", "seed"],
];

export const TLS_FIRST: Flag = {
  names: ["--tlsfirst"],
  help: "Perform the TLS handshake before the server sends INFO",
};

export function flagOf({ key, takes, variable, help }: (typeof LOGIN)[number]): Flag {
  return { names: [`--${key}`], takes, help: `${help} (default: $${variable})` };
}

/** Returns the login given by the flags that begin with `prefix`. Environment variables are the defaults. */
export function loginOf(flags: Invocation["flags"], environment: Environment, prefix = ""): ClientLogin {
  const given = LOGIN.map(({ key, variable }) => [key, flags[prefix + key] ?? environment[variable]]);
  return Object.fromEntries(
    [...given, ["tlsfirst", flags[`${prefix}tlsfirst`]]].filter(([, value]) => value),
  );
}

/** Merges `over` into `base`. If `over` has an authentication method, the other methods in `base` are
 *  removed. */
export function overridden(base: ClientLogin, over: ClientLogin): ClientLogin {
  const others = METHODS.filter((keys) => keys.every((key) => over[key] === undefined));
  const hidden: string[] = others.length === METHODS.length ? [] : others.flat();
  return { ...Object.fromEntries(Object.entries(base).filter(([key]) => !hidden.includes(key))), ...over };
}

/** Splits a list of server URLs at its commas. A comma before an @ may belong to a password. */
export function splitUrls(list: string): string[] {
  return list.split(/,\s*(?=\w+:\/\/|[^@]*$)/);
}
