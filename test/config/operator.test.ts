// Operator mode in a configuration: parsing, and every kind of error.

import { expect, test } from "bun:test";
import { encodeAccount, encodeOperator, encodeUser } from "@nats-io/jwt";
import { createAccount, createOperator, createUser } from "@nats-io/nkeys";
import { type Loaded, readConfiguration } from "../../src/config/read/read.ts";
import { ConfigurationError, formatDiagnostic } from "../../src/config/schema/diagnostic.ts";

const keys = createOperator();
const [system, red, other] = [createAccount(), createAccount(), createAccount()];
const [SYS, RED] = [system.getPublicKey(), red.getPublicKey()];
const operator = await encodeOperator("tests", keys, { system_account: SYS });
const plainOperator = await encodeOperator("plain", keys);
const served = await encodeOperator("served", keys, { account_server_url: "http://h:9090/jwt/v1" });
const sysJwt = await encodeAccount("SYS", system, {}, { signer: keys });
const redJwt = await encodeAccount("RED", red, {}, { signer: keys });
const strangeJwt = await encodeAccount("RED", red, {}, { signer: createOperator() });

const FILES: Record<string, string> = {
  "op.jwt": `-----BEGIN NATS OPERATOR JWT-----\n${operator}\n------END NATS OPERATOR JWT------\n`,
  "red.jwt": redJwt,
};

/** The configuration without its constant fields, or its diagnostics. */
function read(settings: object): Loaded | string[] {
  const text = JSON.stringify({ host: "127.0.0.1", ...settings });
  const readFile = (file: string) =>
    FILES[file] === undefined ? { problem: "no such file" } : { text: FILES[file]! };
  try {
    return readConfiguration(text, { file: "f", environment: {}, readFile });
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw error;
    const errors = error.diagnostics.filter(({ severity }) => severity === "error");
    return errors.map((diagnostic) => formatDiagnostic(diagnostic).replace(/^f:\d+:\d+ /, ""));
  }
}

const preload = { [SYS]: sysJwt, [RED]: redJwt };
const right = { operator, resolver: "MEMORY", resolver_preload: preload };

function accountsOf(settings: object) {
  const loaded = read(settings);
  if (Array.isArray(loaded)) throw new Error(loaded.join("\n"));
  return loaded.configuration.accounts;
}

test("an operator JWT with a memory resolver may be inline or in a file", () => {
  for (const of of [operator, "op.jwt", [operator], ["op.jwt"]]) {
    const { systemAccount, names, operator: trusted } = accountsOf({ ...right, operator: of });
    expect(systemAccount).toBe(SYS);
    expect(names).toEqual(["$G", SYS]);
    expect(trusted?.trust.operators.map(({ name }) => name)).toEqual(["tests"]);
    expect(trusted?.preload).toEqual([sysJwt, redJwt]);
    expect(trusted?.resolverUrl).toBeNull();
  }
});

test("the other key names of nats-server and MEM for MEMORY are accepted", () => {
  const { operator: _, ...rest } = right;
  for (const name of ["operators", "roots", "root_operator"]) {
    expect(accountsOf({ ...rest, [name]: operator, resolver: "mem" }).operator).not.toBeNull();
  }
});

test("accounts are requested at the URL of the resolver, or at that in the operator JWT", () => {
  const url = (settings: object) => accountsOf(settings).operator?.resolverUrl;
  expect(url({ operator, resolver: "URL(http://h:9090/jwt/v1/accounts/)" })).toBe(
    "http://h:9090/jwt/v1/accounts/",
  );
  expect(url({ operator, resolver: "url('https://h/accounts')" })).toBe("https://h/accounts/");
  expect(url({ operator: served })).toBe("http://h:9090/jwt/v1/accounts/");
});

test("remotes name their account by its public key", () => {
  const remote = { url: "nats://h:7422", account: RED };
  const { names } = accountsOf({ ...right, leafnodes: { remotes: [remote] } });
  expect(names).toEqual(["$G", RED, SYS]);
});

const OTHER = other.getPublicKey();
const NOT_BESIDE = "cannot be combined with operator";

const WRONG: [string, object, string[]][] = [
  ["no file", { ...right, operator: "none.jwt" }, ["operator: none.jwt: no such file"]],
  [
    "a JWT of another type",
    { ...right, operator: "red.jwt" },
    ["operator: not a usable operator JWT: not operator claim"],
  ],
  [
    "no operator",
    { ...right, operator: [] },
    ["operator: the list is empty; write the file with the JWT of an operator"],
  ],
  [
    "no resolver",
    { operator },
    ["operator: operator requires a resolver; write resolver: MEMORY, and resolver_preload"],
  ],
  [
    "an invalid resolver",
    { operator, resolver: "DISK" },
    [
      'resolver: not a resolver, got "DISK"; write MEMORY, URL(https://host/jwt/v1/accounts/) or {type: full, dir: ./jwt}',
    ],
  ],
  [
    "a directory resolver without a path",
    { operator, resolver: { type: "full" } },
    ["resolver: dir is missing; write dir: ./jwt"],
  ],
  [
    "a directory resolver without a type",
    { operator, resolver: { dir: "./jwt" } },
    ["resolver: type is missing; write type: full"],
  ],
  [
    "an unknown type of resolver",
    { operator, resolver: { type: "half", dir: "./jwt" } },
    ['resolver.type: expected full, cache or memory, got the text "half"; use full'],
  ],
  [
    "options of the other resolver type",
    { operator, resolver: { type: "cache", dir: "./jwt", allow_delete: true, interval: "1m" } },
    [
      "resolver.allow_delete: not supported by a resolver of type cache",
      "resolver.interval: not supported by a resolver of type cache",
    ],
  ],
  [
    "hard_delete without allow_delete",
    { operator, resolver: { type: "full", dir: "./jwt", hard_delete: true, ttl: "1h" } },
    [
      "resolver.hard_delete: without effect: it requires allow_delete: true",
      "resolver.ttl: not supported by a resolver of type full",
    ],
  ],
  [
    "accounts and users together with an operator",
    {
      ...right,
      accounts: { A: { users: [{ user: "a", password: "a" }] } },
      authorization: { users: [{ user: "b", password: "b" }] },
      no_auth_user: "a",
    },
    [`accounts: ${NOT_BESIDE}`, `authorization.users: ${NOT_BESIDE}`, `no_auth_user: ${NOT_BESIDE}`],
  ],
  [
    "leaf node users together with an operator",
    { ...right, leafnodes: { port: 7422, host: "127.0.0.1", authorization: { user: "a", password: "b" } } },
    [`leafnodes.authorization.user: ${NOT_BESIDE}`, `leafnodes.authorization.password: ${NOT_BESIDE}`],
  ],
  [
    "a system account other than the operator's",
    { ...right, system_account: RED },
    [`system_account: differs from the system account in the operator JWT, which is ${SYS}`],
  ],
  [
    "a system account by name",
    { ...right, operator: plainOperator, system_account: "SYS" },
    ["system_account: must be the public key of an account (A...) in operator mode"],
  ],
  [
    "no JWT of the system account",
    { ...right, resolver_preload: { [RED]: redJwt } },
    [`resolver_preload: lacks the system account ${SYS}`],
  ],
  [
    "a JWT that the operator has not signed",
    { ...right, resolver_preload: { ...preload, [RED]: strangeJwt } },
    [
      `resolver_preload.${RED}: not the JWT of an account: account ${RED} is not signed by a trusted operator`,
    ],
  ],
  [
    "a JWT under another key",
    { ...right, resolver_preload: { ...preload, [OTHER]: redJwt } },
    [`resolver_preload.${OTHER}: the JWT belongs to ${RED}`],
  ],
  [
    "a preload together with a URL resolver",
    { ...right, resolver: "URL(http://h/)" },
    ["resolver_preload: cannot be combined with a URL resolver"],
  ],
  [
    "a pinned account by name",
    { ...right, resolver_pinned_accounts: ["RED"] },
    [
      'resolver_pinned_accounts[0]: not the public key of an account: 56 letters and digits that begin with A, got "RED"',
    ],
  ],
  [
    "a remote without an account",
    { ...right, leafnodes: { remotes: [{ url: "nats://h:7422" }] } },
    [
      "leafnodes.remotes[0].account: a remote requires the public key of its account in operator mode; write account: A...",
    ],
  ],
];

test.each(WRONG)("%s is reported", (_what, settings, diagnostics) => {
  const told = read(settings);
  expect(Array.isArray(told) ? told : []).toEqual(diagnostics);
});

test("the directory resolver has nats-server's defaults", () => {
  const directory = (resolver: object) => accountsOf({ operator, resolver }).operator?.directory;
  expect(accountsOf(right).operator?.directory).toBeNull();
  expect(directory({ type: "FULL", dir: "./jwt" })).toEqual({
    type: "full",
    dir: "./jwt",
    allowDelete: false,
    hardDelete: false,
    limit: null,
    intervalMillis: 60_000,
    ttlMillis: null,
    timeoutMillis: 1_900,
  });
  const written = { allow_delete: true, hard_delete: true, interval: "2m", limit: 5, timeout: "1s" };
  expect(directory({ type: "full", dir: "/j", ...written })).toEqual({
    type: "full",
    dir: "/j",
    allowDelete: true,
    hardDelete: true,
    limit: 5,
    intervalMillis: 120_000,
    ttlMillis: null,
    timeoutMillis: 1_000,
  });
  expect(directory({ type: "cache", dir: "j", ttl: "1h" })).toMatchObject({
    limit: 1_000,
    ttlMillis: 3_600_000,
  });
});

test("a resolver with a directory needs a system account", () => {
  const settings = { operator: plainOperator, resolver: { type: "full", dir: "/j" } };
  expect(read(settings)).toEqual([expect.stringContaining("resolver: needs a system account")]);
  expect(read({ ...settings, system_account: SYS })).toHaveProperty("configuration");
});

test("an empty list of trusted keys is an error, because it would admit everybody", () => {
  expect(read({ trusted_keys: [], resolver: "MEMORY" })).toEqual([
    "trusted_keys: the list is empty; write the public key of an operator",
  ]);
});

test("trusted_keys replaces the operator JWT and cannot be combined with it", () => {
  const key = keys.getPublicKey();
  const rest = { resolver: "MEMORY", resolver_preload: preload, system_account: SYS };
  for (const name of ["trusted_keys", "trusted"]) {
    expect(accountsOf({ ...rest, [name]: [key] }).operator?.trust).toMatchObject({
      operators: [{ subject: key }],
      systemAccount: SYS,
    });
  }
  expect(read({ ...right, trusted: key })).toEqual(["trusted_keys: cannot be combined with operator"]);
  expect(read({ trusted: SYS, resolver: "MEMORY" })).toEqual([
    `trusted_keys: not the public key of an operator: 56 letters and digits that begin with O, got "${SYS}"`,
  ]);
  expect(read({ trusted: key })).toEqual([
    "trusted_keys: operator requires a resolver; write resolver: MEMORY, and resolver_preload",
  ]);
});

test("an operator JWT must fit this version, name a valid system account, and have a key for accounts", async () => {
  const errorsOf = async (...claims: object[]) => {
    const jwts = await Promise.all(claims.map((nats) => encodeOperator("O", keys, nats)));
    const loaded = read({ operator: jwts, resolver: "URL(http://h/)" });
    return Array.isArray(loaded) ? loaded.join() : "";
  };
  expect(await errorsOf({ assert_server_version: "2.9.100" })).toBe("");
  expect(await errorsOf({ assert_server_version: "2.100.0" })).toContain(
    "is 2.100.0, but Isthmus implements",
  );
  expect(await errorsOf({ assert_server_version: "2.10" })).toContain("is not of the form");
  expect(await errorsOf({ system_account: "SYS" })).toContain("system_account is not an account public key");
  expect(await errorsOf({ system_account: SYS }, { system_account: RED })).toContain(
    "different system accounts",
  );
  const strict = { strict_signing_key_usage: true, signing_keys: [keys.getPublicKey()] };
  expect(await errorsOf(strict)).toContain("no key may sign accounts");
  expect(await errorsOf(strict, {})).toBe("");
});

test("the system account may be named by any of the operators", () => {
  expect(accountsOf({ ...right, operator: [plainOperator, operator] }).systemAccount).toBe(SYS);
});

test("default_sentinel must be the JWT of a user with a bearer token", async () => {
  const bob = createUser();
  const jwt = (nats: object) => encodeUser("bob", bob, red, { subs: -1, data: -1, payload: -1, ...nats });
  const bearer = await jwt({ bearer_token: true });
  expect(accountsOf({ ...right, default_sentinel: bearer }).operator?.sentinel).toBe(bearer);
  expect(accountsOf(right).operator?.sentinel).toBeNull();
  expect(read({ ...right, default_sentinel: await jwt({}) })).toEqual([
    "default_sentinel: the user must have a bearer token, because such clients have no seed",
  ]);
  expect(read({ ...right, default_sentinel: `${bearer.slice(0, -8)}AAAAAAAA` })).toEqual([
    "default_sentinel: the JWT has an invalid signature",
  ]);
  expect(read({ ...right, default_sentinel: redJwt })).toEqual([
    expect.stringContaining("default_sentinel: not the JWT of a user: ") as unknown as string,
  ]);
});

test("a URL resolver may have its own client certificate and certificate authorities", () => {
  const at = { operator, resolver: "URL(https://h/jwt/v1/accounts/)" };
  const files = { cert_file: "c", key_file: "k", ca_file: "ca" };
  expect(accountsOf({ ...at, resolver_tls: files }).operator?.resolverTls).toEqual({
    certFile: "c",
    keyFile: "k",
    caFile: "ca",
    insecure: false,
  });
  expect(read({ ...at, resolver_tls: { cert_file: "c" } })).toEqual([
    "resolver_tls.cert_file: cert_file needs key_file beside it",
  ]);
});

test("resolver keys without an operator give a warning", () => {
  const loaded = read({ resolver: "MEMORY", resolver_preload: preload });
  const told = Array.isArray(loaded) ? loaded : loaded.warnings.map(formatDiagnostic);
  expect(told).toHaveLength(2);
  expect(told.join("\n")).toContain("without effect: there is no operator");
});

/** Each place in which the settings of links name an account. */
const naming = (account: string) => {
  const link = { weights: { [account]: 2 }, traffic_classes: [{ name: "c", accounts: [account] }] };
  return {
    gateway: { name: "A", link, gateways: [{ name: "*", link, accounts: { [account]: { deny: ["x"] } } }] },
  };
};

test("rules, weights and traffic classes name an account by its public key, even before it is known", () => {
  for (const key of [RED, SYS, other.getPublicKey()]) {
    const { configuration } = read({ ...right, ...naming(key) }) as Loaded;
    expect([...configuration.gateway!.rules.others!.accounts!.keys()]).toEqual([key]);
  }
});

const mistyped = `${RED.slice(0, 20)}${RED[20] === "B" ? "C" : "B"}${RED.slice(21)}`;

test.each([
  ["the name in its JWT", "RED"],
  ["a mistyped key", mistyped],
  ["the default name of the system account", "$SYS"],
])("rules, weights and traffic classes cannot name an account by %s", (_, name) => {
  const errors = read({ ...right, ...naming(name) }) as string[];
  expect(errors).toHaveLength(5);
  for (const error of errors) expect(error).toContain("known only by its public key");
});

test("rules may name $SYS if the operator has no system account", () => {
  const loaded = read({ operator: plainOperator, resolver: "MEMORY", ...naming("$SYS") });
  expect(loaded).toHaveProperty("configuration");
});

const UNLISTED = { accounts: { [RED]: {} } };

test.each([
  ["leave out the system account", [UNLISTED], {}, 1],
  ["do so for all regions", [{ ...UNLISTED, name: "*", url: undefined }], {}, 1],
  ["allow only other subjects", [{ allow: ["a"] }], {}, 1],
  ["deny its deletions", [{ accounts: { [SYS]: { import: { deny: ["$SYS.*.*.DELETE"] } } } }], {}, 1],
  ["cut off a cache", [UNLISTED], { resolver: { type: "cache", dir: "/j" } }, 1],
  ["list the system account", [{ accounts: { [RED]: { allow: ["a"] }, [SYS]: {} } }], {}, 0],
  ["deny other subjects", [{ deny: ["a"] }], {}, 0],
  ["leave one region open", [UNLISTED, {}], {}, 0],
  ["concern another operator", [{ ...UNLISTED, other_operator: true }], {}, 0],
  ["apply to a memory resolver", [UNLISTED], right, 0],
  ["apply to a sidecar", [UNLISTED], { leafnodes: { remotes: [{ url: "nats://h", account: RED }] } }, 0],
])("a resolver that no push reaches causes a warning: rules that %s", (_, rules, more, count) => {
  const gateways = rules.map((each, at) => ({ name: `r${at}`, url: `nats://r${at}:7222`, ...each }));
  const gateway = { name: "east", gateways: [{ name: "east", url: "nats://east:7222" }, ...gateways] };
  const loaded = read({ operator, resolver: { type: "full", dir: "/j" }, gateway, ...more });
  expect(loaded).toHaveProperty("warnings");
  expect((loaded as Loaded).warnings.filter(({ danger }) => danger === "resolver-cut-off")).toHaveLength(
    count,
  );
});

test("a remote whose account is not preloaded causes only a warning, so that a reload can remove it", () => {
  const leafnodes = { remotes: [{ url: "nats://h:7422", account: OTHER }] };
  expect(read({ ...right, leafnodes })).toHaveProperty(
    "warnings",
    expect.arrayContaining([
      expect.objectContaining({ message: "there is no such account; write it in resolver_preload" }),
    ]),
  );
});

test("a dedicated route for an account's name causes a warning", () => {
  const cluster = { name: "C", listen: "127.0.0.1:6222", accounts: [RED, "RED"] };
  const { warnings } = read({ ...right, cluster }) as Loaded;
  const told = warnings.filter(({ message }) => message.includes("public key"));
  expect(told.map(({ path }) => path)).toEqual(["cluster.accounts[1]"]);
});
