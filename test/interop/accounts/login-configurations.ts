// Random configurations of accounts, users and listeners from a seed, with all kinds of login attempts.

import { createUser, type KeyPair } from "@nats-io/nkeys";
import { below, type Random } from "../../../src/lib/random.ts";
import type { Json, JsonObject } from "../../lab/member.ts";

export type Way = "client" | "leaf" | "websocket" | "leaf over websocket";

/** One login attempt. */
export interface Attempt {
  readonly name: string;
  readonly way: Way;
  readonly connect: JsonObject;
  /** Signs the nonce; if absent, CONNECT has no signature. */
  readonly signer?: Pick<KeyPair, "sign">;
}

export interface Drawn {
  /** Without listeners. */
  readonly configuration: JsonObject;
  readonly leafAuthorization: JsonObject | undefined;
  readonly webSocketNoAuthUser: string | undefined;
  readonly attempts: readonly Attempt[];
  /** Names and public keys of the configured users, and "" for connections without credentials. */
  readonly users: ReadonlySet<string>;
}

interface Known {
  readonly entry: Record<string, Json>;
  readonly password: string;
  readonly keys: KeyPair | null;
}

const CONNECTION_TYPES = ["STANDARD", "LEAFNODE", "WEBSOCKET", "LEAFNODE_WS", "MQTT"];

/** Key pairs, created once, because that takes longer than everything else here. */
const KEYS = Array.from({ length: 6 }, () => createUser());

export function draw(random: Random): Drawn {
  return new Draw(random).all();
}

class Draw {
  readonly #known: Known[] = [];

  constructor(readonly random: Random) {}

  all(): Drawn {
    const accounts = this.#accounts();
    const authorization = this.#authorization();
    const system = accounts !== undefined && "SYS" in accounts ? { system_account: "SYS" } : {};
    // nats-server compares the hash of a no_auth_user with itself and refuses every login, which no
    // configuration intends.
    const plain = this.#known.filter(({ entry }) => !String(entry["password"]).startsWith("$"));
    const names = plain.map(({ entry }) => String(entry["user"] ?? entry["nkey"]));
    const configuration = {
      ...system,
      ...(accounts === undefined ? {} : { accounts }),
      ...(authorization === undefined ? {} : { authorization }),
      ...(names.length > 0 && this.#chance(3) ? { no_auth_user: this.#of(names) } : {}),
      ...(this.#chance(12) ? { max_connections: 2 + below(this.random, 4) } : {}),
    };
    const webSocketNoAuthUser = names.length > 0 && this.#chance(4) ? this.#of(names) : undefined;
    const leafAuthorization = this.#leafAuthorization(Object.keys(accounts ?? {}));
    const attempts = this.#attempts(authorization);
    const users = new Set(["", ...this.#known.map(({ entry }) => String(entry["user"] ?? entry["nkey"]))]);
    return { configuration, leafAuthorization, webSocketNoAuthUser, attempts, users };
  }

  #accounts(): JsonObject | undefined {
    if (this.#chance(3)) return undefined;
    const names = ["$SYS", "SYS", "A", "B"].filter(() => this.#chance(2));
    if (names.includes("SYS") && names.includes("$SYS")) names.shift();
    return Object.fromEntries(names.map((name) => [name, this.#account()]));
  }

  #account(): JsonObject {
    return {
      ...(this.#chance(5) ? {} : { users: this.#users(3) }),
      ...(this.#chance(5) ? { default_permissions: { publish: "open.>" } } : {}),
      ...(this.#chance(5) ? { limits: this.#limits() } : {}),
    };
  }

  #limits(): JsonObject {
    const limits = { max_connections: below(this.random, 4) - 1, max_leafnodes: below(this.random, 3) - 1 };
    return this.#chance(2) ? limits : { max_payload: 1_000, max_subscriptions: 3 };
  }

  #authorization(): JsonObject | undefined {
    const password = this.#password();
    return this.#of<() => JsonObject | undefined>([
      () => undefined,
      () => undefined,
      () => ({ timeout: 1 }),
      () => {
        const entry = { user: "single", password: password.written };
        this.#known.push({ entry, password: password.given, keys: null });
        return entry;
      },
      () => ({ token: password.written }),
      () => ({ users: this.#users(3) }),
      () => ({ users: this.#users(2), default_permissions: { subscribe: { deny: "closed" } } }),
    ])();
  }

  #leafAuthorization(accounts: readonly string[]): JsonObject | undefined {
    const account = accounts.length > 0 && this.#chance(2) ? { account: this.#of(accounts) } : {};
    const key = this.#of(KEYS);
    return this.#of<() => JsonObject | undefined>([
      () => undefined,
      () => undefined,
      () => undefined,
      () => account,
      () => ({ user: "edge", password: "e", ...account }),
      () => ({ nkey: key.getPublicKey(), ...account }),
      () => ({
        users: [
          { user: "edge", password: "e", ...account },
          { user: "other", password: "o" },
        ],
      }),
    ])();
  }

  #users(max: number): JsonObject[] {
    return Array.from({ length: below(this.random, max + 1) }, () => this.#user());
  }

  #user(): JsonObject {
    const at = this.#known.length;
    const keys = this.#chance(4) ? (KEYS[at] ?? null) : null;
    const { written, given } = this.#password();
    const isBare = this.#chance(8);
    const entry: Record<string, Json> = {
      ...(keys === null ? { user: `u${at}` } : { nkey: keys.getPublicKey() }),
      ...(keys !== null || isBare ? {} : { password: written }),
      ...(this.#chance(5) ? { permissions: { publish: ["a"], allow_responses: true } } : {}),
      ...(this.#chance(5)
        ? { allowed_connection_types: CONNECTION_TYPES.filter(() => this.#chance(2)) }
        : {}),
    };
    this.#known.push({ entry, password: isBare ? "" : given, keys });
    return entry;
  }

  #password(): { readonly written: string; readonly given: string } {
    const given = `secret-${below(this.random, 3)}`;
    if (!this.#chance(4)) return { written: given, given };
    return { written: HASHES[given]!, given };
  }

  #attempts(authorization: JsonObject | undefined): Attempt[] {
    const users = this.#known.flatMap(({ entry, password: pass, keys }): Omit<Attempt, "way">[] => {
      if (keys !== null) {
        const nkey = keys.getPublicKey();
        return [
          { name: "signed", connect: { nkey }, signer: keys },
          { name: "unsigned", connect: { nkey } },
          { name: "signed by another", connect: { nkey }, signer: KEYS.find((other) => other !== keys)! },
        ];
      }
      const user = entry["user"]!;
      return [
        { name: `${user} right`, connect: { user, pass } },
        { name: `${user} wrong`, connect: { user, pass: "wrong" } },
        { name: `${user} by name only`, connect: { user } },
        { name: `${user} with the hash`, connect: { user, pass: entry["password"] ?? "" } },
        { name: `${user} and a token`, connect: { user, pass, auth_token: "x" } },
      ];
    });
    const foreign = KEYS.at(-1)!;
    const all: Omit<Attempt, "way">[] = [
      { name: "nobody", connect: {} },
      { name: "an unknown user", connect: { user: "x", pass: "secret-0" } },
      { name: "a password alone", connect: { pass: "secret-0" } },
      { name: "a token", connect: { auth_token: "secret-0" } },
      { name: "another token", connect: { auth_token: "secret-1" } },
      { name: "the token as it is written", connect: { auth_token: authorization?.["token"] ?? "secret-2" } },
      { name: "an nkey that nobody has", connect: { nkey: foreign.getPublicKey() }, signer: foreign },
      { name: "edge", connect: { user: "edge", pass: "e" } },
      { name: "other", connect: { user: "other", pass: "o" } },
      ...KEYS.slice(0, 2).map((keys, at) => ({
        name: `key ${at}`,
        connect: { nkey: keys.getPublicKey() },
        signer: keys,
      })),
      ...users,
    ];
    const ways: Way[] = ["client", "leaf", "client", "leaf", "websocket", "leaf over websocket"];
    return ways
      .slice(0, 2)
      .flatMap((way) => all.map((one) => ({ ...one, way })))
      .concat(all.filter(() => this.#chance(3)).map((one) => ({ ...one, way: this.#of(ways.slice(4)) })));
  }

  /** True one time in `times`. */
  #chance(times: number): boolean {
    return below(this.random, times) === 0;
  }

  #of<T>(all: readonly T[]): T {
    return all[below(this.random, all.length)]!;
  }
}

/** With the minimum cost, because they are compared several hundred times. */
export const HASHES: Readonly<Record<string, string>> = Object.fromEntries(
  ["secret-0", "secret-1", "secret-2"].map((password) => [
    password,
    Bun.password.hashSync(password, { algorithm: "bcrypt", cost: 4 }).replace("$2b$", "$2a$"),
  ]),
);
