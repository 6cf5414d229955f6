// Turns the plan of a history into JWTs, configurations and login attempts. Both systems get the same bytes.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fmtCreds } from "@nats-io/jwt";
import type { JsonObject } from "../../../lab/member.ts";
import { NO_LIMITS, signedJwt } from "../../../lab/operator.ts";
import { type Attempt, HASHES, type Way } from "../login-configurations.ts";
import { keyOf, withKeys } from "./keys.ts";
import {
  type Change,
  type Contents,
  type OperatorPlan,
  PASSWORDS,
  type Place,
  USUAL_KEYS,
  type UserTable,
  type Version,
} from "./plan.ts";

/** JWTs are issued in the past, so that their order does not depend on how fast the steps run. */
const EPOCH_SECONDS = 1_700_000_000;

/** After every revocation of a history. */
const LATE_SECONDS = 1_000;

/** Long enough for a JWT to reach both servers on a busy machine. */
const BRIEF_SECONDS = 3;

const NO_USER_LIMITS = { subs: -1, data: -1, payload: -1 };

export class Credentials {
  /** When the last short-lived JWT expires, in milliseconds since 1970. */
  lastExpiry = 0;
  readonly #jwts = new Map<string, string>();
  readonly #labels = new Map<string, string>();

  constructor(private readonly operator: OperatorPlan | null) {}

  /** Says which JWT a resolver's file contains. */
  labelOf(text: string): string {
    return this.#labels.get(text) ?? text;
  }

  /** A short life begins when the JWT is first used. */
  account({ account, issued, signer, nats, period, damage }: Version): string {
    return this.#once(`${account} ${issued}${period === undefined ? "" : `, which ${period}`}`, () => {
      const limits = { ...NO_LIMITS, ...(nats["limits"] as JsonObject) };
      const jwt = this.#sign(signer, account, issued, {
        ...(period === "ends soon" && { exp: this.#soon() }),
        ...(period === "has ended" && { exp: EPOCH_SECONDS + LATE_SECONDS }),
        ...(period === "has not begun" && { nbf: 2 * EPOCH_SECONDS }),
        nats: { signing_keys: USUAL_KEYS, ...nats, limits, type: "account", version: 2 },
      });
      const unsigned = jwt.slice(0, jwt.lastIndexOf("."));
      const damaged = { signature: `${unsigned}.${"A".repeat(86)}`, truncated: unsigned, empty: "" };
      return damage === undefined ? jwt : damaged[damage];
    });
  }

  deletion({ accounts, issued, signer }: Change & { does: "delete" }): string {
    const nats = { accounts: accounts.map((name) => `<${name}>`), type: "generic", version: 2 };
    const label = `deletion ${issued} of ${accounts.join(" and ")} by ${signer}`;
    return this.#once(label, () => this.#sign(signer, signer, issued, { nats }));
  }

  /** The configuration's keys for accounts and users. `dir` is the resolver's directory. */
  configuration(place: Place, contents: Contents, dir: string): JsonObject {
    if (!("preload" in contents)) return tableOf(contents);
    const { isStrict, resolvers, deletion } = this.operator!;
    const nats = { signing_keys: ["<operator's key>"], strict_signing_key_usage: isStrict };
    const type = resolvers[place];
    // Only a full resolver answers lookups. Without one, there is nothing to wait for.
    const timeout = resolvers[place === "tested" ? "remote" : "tested"] === "full" ? "1s" : "50ms";
    const full = type === "full" ? { interval: "1s", ...deletion } : {};
    return withKeys({
      operator: this.#sign("operator", "operator", 0, { nats: { ...nats, type: "operator", version: 2 } }),
      system_account: "<SYS>",
      resolver: type === "memory" ? "MEMORY" : { type, dir, timeout, ...full },
      resolver_preload: Object.fromEntries(
        contents.preload.map((version) => [`<${version.account}>`, this.account(version)]),
      ),
    });
  }

  /** A spoke's remotes, for the system account and for A. */
  remotes(address: string, dir: string): JsonObject[] {
    if (this.operator === null) {
      const logins = { SYS: "admin:admin", A: `u0:${PASSWORDS[0]}` };
      return Object.entries(logins).map(([account, login]) => ({
        account,
        url: `nats://${login}@${address}`,
      }));
    }
    const jwts = { SYS: this.#adminJwt("spoke"), A: this.#user("A", "spoke", "plain key") };
    return Object.entries(jwts).map(([account, jwt]) => {
      const credentials = join(dir, `${account}.creds`);
      writeFileSync(credentials, fmtCreds(jwt, keyOf("spoke").keys));
      return { account: keyOf(account).id, url: `nats://${address}`, credentials };
    });
  }

  /** A user of the system account. No step of a history locks it out. */
  admin(): Pick<Attempt, "connect" | "signer"> {
    if (this.operator === null) return { connect: { user: "admin", pass: "admin" } };
    return { connect: { jwt: this.#adminJwt("admin") }, signer: keyOf("admin") };
  }

  /** A client and an edge server whose JWT is about to expire. */
  brief(account: string): Attempt[] {
    const jwt = this.#user(account, "brief", "plain key", { exp: this.#soon() });
    return attemptsOf(`${account}/brief`, ["client", "leaf"], { connect: { jwt }, signer: keyOf("brief") });
  }

  /** The logins of an account's users, or without an operator those of one user. */
  attempts(group: string): Attempt[] {
    if (this.operator === null) return configuredAttempts(group);
    const of = (user: string, ways: Way[], signer: string, claims?: JsonObject): Attempt[] =>
      attemptsOf(`${group}/${user}`, ways, {
        connect: { jwt: this.#user(group, user, signer, claims) },
        ...(user !== "bearer" && { signer: keyOf(user) }),
      });
    if (group === "SYS") return [...of("owner", ["client"], group), ...of("plain", ["client"], "plain key")];
    const late = { iat: EPOCH_SECONDS + LATE_SECONDS, nats: { ...NO_USER_LIMITS, pub: { deny: ["out.2"] } } };
    return [
      ...of("owner", ["client", "leaf"], group),
      ...of("plain", ["client", "leaf"], "plain key"),
      // The user of a scoped key must have no limits or permissions of its own.
      ...of("scoped", ["client", "leaf"], "scoped key", { nats: {} }),
      ...of("bearer", ["websocket"], "plain key", { nats: { ...NO_USER_LIMITS, bearer_token: true } }),
      ...of("late", ["client"], "plain key", late),
    ];
  }

  #adminJwt(user: string): string {
    return this.#user("SYS", user, this.operator!.isStrict ? "plain key" : "SYS");
  }

  #user(account: string, user: string, signer: string, claims: JsonObject = {}): string {
    const issuer = signer === account ? {} : { issuer_account: `<${account}>` };
    const nats = {
      ...((claims["nats"] as JsonObject) ?? NO_USER_LIMITS),
      ...issuer,
      type: "user",
      version: 2,
    };
    return this.#sign(signer, user, 0, { ...claims, nats });
  }

  #sign(signer: string, subject: string, issued: number, claims: JsonObject): string {
    const head = {
      jti: `${subject} ${issued}`,
      iat: EPOCH_SECONDS + issued,
      name: subject,
      sub: `<${subject}>`,
    };
    const { revocations, ...nats } = claims["nats"] as { revocations?: Record<string, number> };
    const dated = Object.entries(revocations ?? {}).map(([user, at]) => [user, EPOCH_SECONDS + at]);
    const revoked = revocations && { revocations: Object.fromEntries(dated) };
    return signedJwt(keyOf(signer), withKeys({ ...head, ...claims, nats: { ...nats, ...revoked } }));
  }

  #once(label: string, create: () => string): string {
    const jwt = this.#jwts.get(label) ?? create();
    this.#jwts.set(label, jwt);
    this.#labels.set(jwt, label);
    return jwt;
  }

  #soon(): number {
    const seconds = Math.round(Date.now() / 1_000) + BRIEF_SECONDS;
    this.lastExpiry = seconds * 1_000;
    return seconds;
  }
}

/** Whether the JWT with this label has expired. A step lasts until its short-lived JWTs have. */
export function hasExpired(label = ""): boolean {
  return /ends soon|has ended/.test(label);
}

function attemptsOf(
  name: string,
  ways: readonly Way[],
  login: Pick<Attempt, "connect" | "signer">,
): Attempt[] {
  return ways.map((way) => ({ name, way, ...login }));
}

function configuredAttempts(user: string): Attempt[] {
  const ways: Way[] = ["client", "leaf", "websocket"];
  if (user === "nkey")
    return attemptsOf(user, ways, { connect: { nkey: keyOf(user).id }, signer: keyOf(user) });
  return PASSWORDS.flatMap((pass) => attemptsOf(`${user}:${pass}`, ways, { connect: { user, pass } }));
}

function tableOf({ accounts, users }: UserTable): JsonObject {
  const usersOf = (name: string): JsonObject[] =>
    Object.entries(users)
      .filter(([, { account }]) => account === name)
      .map(([user, { password, isHashed, keys }]) => ({
        ...(user === "nkey"
          ? { nkey: keyOf(user).id }
          : { user, password: isHashed ? HASHES[password]! : password }),
        ...keys,
      }));
  const tenants = Object.entries(accounts).map(([name, keys]) => [name, { ...keys, users: usersOf(name) }]);
  return {
    accounts: { SYS: { users: [{ user: "admin", password: "admin" }] }, ...Object.fromEntries(tenants) },
    system_account: "SYS",
    ...(usersOf("$G").length > 0 && { authorization: { users: usersOf("$G") } }),
  };
}
