// Reads a NATS client's login from flags, environment variables and contexts, as the `nats` command does.

import { existsSync, readFileSync } from "node:fs";
import { causeOf, withResolvedPath } from "../lib/system-error.ts";
import type { Flag, Invocation } from "./command.ts";
import type { ClientLogin } from "./load/endpoint.ts";

type Environment = Invocation["environment"];

/** Each flag with its environment variable, and its key in a context. */
export const LOGIN = [
  { key: "user", takes: "name", variable: "NATS_USER", saved: "user", help: "User" },
  { key: "password", takes: "password", variable: "NATS_PASSWORD", saved: "password", help: "Password" },
  { key: "token", takes: "token", variable: "NATS_TOKEN", saved: "token", help: "Token" },
  { key: "creds", takes: "file", variable: "NATS_CREDS", saved: "creds", help: "Credentials file" },
  { key: "nkey", takes: "file", variable: "NATS_NKEY", saved: "nkey", help: "File with an NKey seed" },
  { key: "jwt", takes: "jwt", variable: "NATS_JWT", saved: "user_jwt", help: "User JWT" },
  { key: "seed", takes: "seed", variable: "NATS_SEED", saved: "user_seed", help: "NKey seed" },
  { key: "tlscert", takes: "file", variable: "NATS_CERT", saved: "cert", help: "Client certificate" },
  { key: "tlskey", takes: "file", variable: "NATS_KEY", saved: "key", help: "Client private key" },
  { key: "tlsca", takes: "file", variable: "NATS_CA", saved: "ca", help: "Certificate authority" },
] as const;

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

export interface NatsContext {
  /** One or more URLs, separated by commas. */
  readonly url?: string | undefined;
  readonly login: ClientLogin;
  readonly inboxPrefix?: string | undefined;
}

/** Returns the name of the context that the `nats` command would use; undefined if there is none. */
export function selectedContext(environment: Environment): string | undefined {
  const file = `${folderOf(environment)}/context.txt`;
  return environment["NATS_CONTEXT"] || (existsSync(file) && readFileSync(file, "utf8").trim()) || undefined;
}

/** Reads a `nats` context. Throws an Error if it is missing or invalid, or uses an unsupported feature. */
export function readContext(name: string, environment: Environment): NatsContext {
  const file = `${folderOf(environment)}/context/${name}.json`;
  let saved: Record<string, unknown>;
  try {
    saved = { ...JSON.parse(readFileSync(file, "utf8")) };
  } catch (error) {
    // The message of a syntax error may quote a password.
    const cause =
      error instanceof SyntaxError ? "invalid JSON" : withResolvedPath(causeOf(error as Error), file);
    throw new Error(
      `cannot read the context ${name} in ${file}: ${cause}; run nats context ls to list the contexts`,
    );
  }
  const unsupported = ["nsc", "socks_proxy", "windows_cert_store"].find((key) => saved[key]);
  if (unsupported !== undefined)
    throw new Error(
      `the context ${name} uses ${unsupported}, which is not supported; use --server and --creds`,
    );
  const textOf = (key: string): string | undefined =>
    (typeof saved[key] === "string" && saved[key]) || undefined;
  const expanded = (path?: string): string | undefined =>
    path
      ?.replace(/^~/, "$$HOME")
      .replace(/\$\{?(\w+)\}?/g, (_, variable: string) => environment[variable] ?? "");
  const flags = LOGIN.map(({ key, takes, saved: at }) => [
    key,
    takes === "file" ? expanded(textOf(at)) : textOf(at),
  ]);
  const login = loginOf(
    { ...Object.fromEntries(flags), tlsfirst: saved["tls_first"] === true ? "true" : "" },
    {},
  );
  return { url: textOf("url"), login, inboxPrefix: textOf("inbox_prefix") };
}

function folderOf(environment: Environment): string {
  return `${environment["XDG_CONFIG_HOME"] || `${environment["HOME"]}/.config`}/nats`;
}
