// An operator with signed accounts and users, for nats-servers in operator mode. All keys are created for
// each run.

import { createPrivateKey, sign } from "node:crypto";
import { join } from "node:path";
import { encodeAccount, encodeOperator, encodeUser, fmtCreds } from "@nats-io/jwt";
import { createAccount, createOperator, createUser, type KeyPair } from "@nats-io/nkeys";
import type { JsonObject } from "./member.ts";

export interface AccountKeys {
  readonly name: string;
  /** The account's public key, which is its name in operator mode. */
  readonly id: string;
  readonly keys: KeyPair;
  readonly jwt: string;
}

export interface UserOptions {
  /** Expiry of the user, in seconds since 1970; never if absent. */
  readonly expires?: number;
  /** Start of its validity, in the same unit. */
  readonly notBefore?: number;
  readonly permissions?: { readonly pub?: Rules; readonly sub?: Rules };
  /** Further claims of the user JWT, such as bearer_token. */
  readonly nats?: object;
}

interface Rules {
  readonly allow?: string[];
  readonly deny?: string[];
}

export const NO_LIMITS = {
  subs: -1,
  data: -1,
  payload: -1,
  imports: -1,
  exports: -1,
  wildcards: true,
  conn: -1,
  leaf: -1,
};

/** A key that signs with the runtime's Ed25519, which is a hundred times as fast as the nkeys library. */
export interface SigningKey {
  readonly id: string;
  readonly keys: KeyPair;
  sign(bytes: Uint8Array): Uint8Array;
}

/** In PKCS #8, these bytes precede the seed of an Ed25519 key. */
const PKCS8_PREFIX = Buffer.from("302e020100300506032b657004220420", "hex");

export function signingKeyOf(keys: KeyPair): SigningKey {
  const seed = (keys as KeyPair & { getRawSeed(): Uint8Array }).getRawSeed();
  const key = createPrivateKey({ key: Buffer.concat([PKCS8_PREFIX, seed]), format: "der", type: "pkcs8" });
  return { id: keys.getPublicKey(), keys, sign: (bytes) => sign(null, bytes, key) };
}

/** A JWT with exactly these claims, which need not be valid. */
export function signedJwt(signer: SigningKey, claims: JsonObject): string {
  const part = (value: object): string => Buffer.from(JSON.stringify(value)).toString("base64url");
  const text = `${part({ typ: "JWT", alg: "ed25519-nkey" })}.${part({ iss: signer.id, ...claims })}`;
  return `${text}.${Buffer.from(signer.sign(Buffer.from(text))).toString("base64url")}`;
}

export class Operator {
  readonly #dir: string;
  readonly #keys: KeyPair;
  readonly #accounts: AccountKeys[] = [];
  #jwt = "";
  #system = "";

  private constructor(dir: string) {
    this.#dir = dir;
    this.#keys = createOperator();
  }

  /** Credentials files are written to `dir`, which the caller removes. `expires` is the operator's expiry, in
   *  seconds since 1970. */
  static async create(dir: string, expires?: number): Promise<Operator> {
    const operator = new Operator(dir);
    const system = await operator.account("SYS");
    operator.#system = system.id;
    const period = expires === undefined ? {} : { exp: expires };
    operator.#jwt = await encodeOperator("tests", operator.#keys, { system_account: system.id }, period);
    return operator;
  }

  /** The operator's public key. */
  get id(): string {
    return this.#keys.getPublicKey();
  }

  /** The system account. */
  get system(): AccountKeys {
    return this.#accounts[0]!;
  }

  /** Creates a signed account; `leafsMax` limits its leaf node connections. */
  async account(name: string, leafsMax = -1): Promise<AccountKeys> {
    const keys = createAccount();
    const limits = { ...NO_LIMITS, leaf: leafsMax };
    const jwt = await encodeAccount(name, keys, { limits }, { signer: this.#keys });
    const account = { name, id: keys.getPublicKey(), keys, jwt };
    this.#accounts.push(account);
    return account;
  }

  /** Signs the account with other claims, for example a revoked user. The new JWT replaces the old one. */
  async renew(account: AccountKeys, nats: JsonObject): Promise<AccountKeys> {
    const { limits = {}, ...rest } = nats as { limits?: JsonObject };
    const claims = { limits: { ...NO_LIMITS, ...limits }, ...rest };
    const jwt = await encodeAccount(account.name, account.keys, claims, { signer: this.#keys });
    const renewed = { ...account, jwt };
    this.#accounts.splice(
      this.#accounts.findIndex(({ id }) => id === account.id),
      1,
      renewed,
    );
    return renewed;
  }

  /** Credentials of a new user of an account, as the text of a .creds file. */
  async credentials(account: AccountKeys, name: string, options: UserOptions = {}): Promise<string> {
    const keys = createUser();
    const { expires: exp, notBefore: nbf } = options;
    const when = { ...(exp === undefined ? {} : { exp }), ...(nbf === undefined ? {} : { nbf }) };
    const jwt = await encodeUser(name, keys, account.keys, { ...options.permissions, ...options.nats }, when);
    return new TextDecoder().decode(fmtCreds(jwt, keys));
  }

  /** The same, written to a file; returns its path. */
  async credentialsFile(account: AccountKeys, name: string, options: UserOptions = {}): Promise<string> {
    const file = join(this.#dir, `${account.name}-${name}.creds`);
    await Bun.write(file, await this.credentials(account, name, options));
    return file;
  }

  /** The response of a URL resolver for this public key; null if there is no such account. */
  jwtOf(id: string): string | null {
    return this.#accounts.find((account) => account.id === id)?.jwt ?? null;
  }

  /** A request to delete accounts, signed by the operator. */
  deletion(...accounts: readonly string[]): string {
    const nats = { accounts, type: "generic", version: 2 };
    const claims = { sub: this.id, iat: Math.floor(Date.now() / 1_000), jti: "deletion", nats };
    return signedJwt(signingKeyOf(this.#keys), claims);
  }

  /** The configuration for a resolver that keeps accounts in a directory, preloaded with the system
   *  account. */
  keptIn(dir: string, more: JsonObject = {}): JsonObject {
    const { id, jwt } = this.system;
    const resolver = { type: "full", dir, ...more };
    return { ...this.config(), resolver, resolver_preload: { [id]: jwt } };
  }

  /** The nats-server configuration with this operator and all accounts created so far. */
  config(): JsonObject {
    return {
      operator: this.#jwt,
      system_account: this.#system,
      resolver: "MEMORY",
      resolver_preload: Object.fromEntries(this.#accounts.map(({ id, jwt }) => [id, jwt])),
    };
  }
}
