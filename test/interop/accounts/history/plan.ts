// Draws a history from a seed: two servers, and a series of changes to their accounts and users. Every step
// is complete in itself, so a history remains valid if steps are left out.

import { Draw } from "../../../lab/draw.ts";
import type { JsonObject } from "../../../lab/member.ts";

/** Isthmus or a nats-server is `tested`. `remote` is always a nats-server: the other region, or the hub. */
export type Place = "remote" | "tested";

export const PLACES: readonly Place[] = ["remote", "tested"];

export interface History {
  readonly role: "box" | "spoke";
  readonly operator: OperatorPlan | null;
  readonly contents: Readonly<Record<Place, Contents>>;
  readonly steps: readonly Step[];
}

export interface OperatorPlan {
  readonly isStrict: boolean;
  readonly resolvers: Readonly<Record<Place, "full" | "cache" | "memory">>;
  /** The keys about deletion that both full resolvers have. */
  readonly deletion: JsonObject;
}

/** The part of a server's configuration that a reload changes. */
export type Contents = { readonly preload: readonly Version[] } | UserTable;

export interface UserTable {
  /** The accounts that exist besides SYS, with their keys other than `users`. */
  readonly accounts: Readonly<Record<string, JsonObject>>;
  readonly users: Readonly<Record<string, User>>;
}

interface User {
  readonly account: string;
  readonly password: string;
  readonly isHashed?: boolean;
  readonly keys?: JsonObject;
}

/** One JWT of an account. */
export interface Version {
  readonly account: string;
  /** The time of issue, in seconds after a fixed date. No two JWTs of a history have the same. */
  readonly issued: number;
  readonly signer: string;
  /** The claims that differ from those of an account with `USUAL_KEYS` and without limits. */
  readonly nats: JsonObject;
  readonly period?: "ends soon" | "has ended" | "has not begun";
  readonly damage?: "signature" | "truncated" | "empty";
}

export type Change =
  | { readonly does: "stop" | "start" | "disconnect all"; readonly at: Place }
  | { readonly does: "expire a user"; readonly at: Place; readonly account: string }
  | { readonly does: "reload"; readonly at: Place; readonly contents: Contents }
  | { readonly does: "push"; readonly at: Place; readonly subject: string; readonly jwts: readonly Version[] }
  | {
      readonly does: "delete";
      readonly at: Place;
      readonly accounts: readonly string[];
      readonly issued: number;
      readonly signer: string;
    };

/** `tries` are the accounts, or without an operator the users, that log in afterwards. The others stay away,
 *  because a login changes what a server knows. */
export type Step = Change & { readonly tries: readonly string[] };

const USERS = ["u0", "u1", "u2", "u3", "nkey"];
export const PASSWORDS = ["secret-0", "secret-1"];

const CHANGES_COUNT = 14;

/** Clients subscribe to `in.1` and `in.2`, and publish to `out.1` and `out.2`. */
const RULES = [
  { sub: { allow: ["in.1"] } },
  { sub: { deny: ["in.1"] }, pub: { allow: ["out.1"] } },
  { pub: { deny: ["out.1"] } },
  { sub: { allow: ["in.*"] }, pub: { allow: ["out.*"] } },
] as const;

export function drawHistory(seed: number): History {
  const draw = new Draw(seed);
  const role = draw.of(["box", "spoke"] as const);
  const changes = draw.chance(75) ? new OperatorChanges(draw) : new UserChanges(draw);
  const contents = { remote: changes.contents("remote"), tested: changes.contents("tested") };
  const stopped = new Set<Place>();
  // Everybody tries to log in after the first step, and after the last.
  const steps: Step[] = [{ ...changes.first(), tries: changes.groups }];
  const tries = () => changes.groups.filter(() => draw.chance(70));
  const toggle = (at: Place): Change => {
    if (stopped.delete(at)) return { does: "start", at };
    stopped.add(at);
    return { does: "stop", at };
  };
  for (let count = 0; count < CHANGES_COUNT; count++) {
    const running = PLACES.filter((place) => !stopped.has(place));
    let change: Change;
    // About half of the changes happen while a server is stopped.
    const mayToggle = !["stop", "start"].includes(steps.at(-1)!.does);
    if (running.length === 0 || (mayToggle && draw.chance(40))) {
      const starts = running.length === 0 || (running.length === 1 && draw.chance(85));
      change = toggle(draw.of(starts ? [...stopped] : running));
    } else if (draw.chance(4)) change = { does: "disconnect all", at: draw.of(running) };
    else change = changes.next(draw.of(running), stopped.size > 0);
    steps.push({ ...change, tries: tries() });
  }
  for (const at of draw.shuffled([...stopped])) steps.push({ ...toggle(at), tries: [] });
  steps.push({ ...steps.pop()!, tries: changes.groups });
  return { role, operator: changes.operator, contents, steps };
}

interface Changes {
  readonly operator: OperatorPlan | null;
  readonly groups: readonly string[];
  contents(at: Place): Contents;
  /** What follows the start of both servers. */
  first(): Change;
  next(running: Place, isAlone: boolean): Change;
}

export const USUAL_KEYS = ["<plain key>", scopeOf("<scoped key>", RULES[0])];

/** nats-server refuses each of these. */
const INVALID_CLAIMS: readonly JsonObject[] = [
  { mappings: { "old.*": [{ subject: "new.$2" }] } },
  { mappings: { old: ["a", "b"].map((subject) => ({ subject, weight: 60 })) } },
  { mappings: { old: ["a", "a"].map((subject) => ({ subject, weight: 10 })) } },
  { exports: [{ subject: "a b", type: "stream" }] },
  { exports: ["a.*", "a.b"].map((subject) => ({ subject, type: "stream" })) },
  { exports: [{ subject: "a", type: "stream" }], limits: { exports: 0 } },
  { imports: [{ subject: "a", type: "stream" }] },
  { signing_keys: ["<plain>"] },
  { signing_keys: [], strict_signing_key_usage: true },
  { default_permissions: { pub: { allow: ["a b c"] } } },
  { trace: { dest: "a.*" } },
];

function scopeOf(key: string, rules: JsonObject, role = "worker"): JsonObject {
  return { kind: "user_scope", key, role, template: rules };
}

class OperatorChanges implements Changes {
  readonly operator: OperatorPlan;
  readonly groups = ["A", "B", "SYS"];
  /** The versions that an administrator meant to be valid, oldest first. */
  readonly #versions: Version[] = [];
  readonly #preloads: Record<Place, readonly Version[]>;
  #issued = 0;

  constructor(private readonly draw: Draw) {
    const resolvers = {
      remote: draw.of(["full", "full", "full", "full", "memory", "cache"] as const),
      tested: draw.of(["full", "full", "full", "cache", "cache", "memory"] as const),
    };
    const deletion = draw.chance(85)
      ? { allow_delete: true, ...(draw.chance(15) && { hard_delete: true }) }
      : {};
    const isStrict = draw.chance(25);
    this.operator = { isStrict, resolvers, deletion };
    const [a, b, system] = this.groups.map((name) => this.#issue(name, {}));
    this.#versions.push(a!, b!, system!);
    const preloadAt = (place: Place): Version[] => {
      if (resolvers[place] === "memory") return [system!, a!, ...(draw.chance(70) ? [b!] : [])];
      // Under a strict operator, nobody can log in to the system account until its JWT has arrived.
      const needsSystem = isStrict && (place === "remote" || resolvers.remote !== "full");
      const needsA = resolvers[place] === "cache" && !Object.values(resolvers).includes("full");
      return [
        ...(needsSystem || draw.chance(70) ? [system!] : []),
        ...(needsA || draw.chance(20) ? [a!] : []),
      ];
    };
    this.#preloads = { remote: preloadAt("remote"), tested: preloadAt("tested") };
  }

  contents(at: Place): Contents {
    return { preload: this.#preloads[at] };
  }

  first(): Change {
    // Only Isthmus's memory resolver would learn a new account here, which would end the history at once.
    const isMemory = this.operator.resolvers.tested === "memory";
    const jwts = this.#versions
      .slice(0, this.draw.chance(70) ? 2 : 1)
      .filter((version) => !isMemory || this.#preloads.tested.includes(version));
    return { does: "push", at: this.draw.of(PLACES), subject: "$SYS.REQ.CLAIMS.UPDATE", jwts };
  }

  next(at: Place, isAlone: boolean): Change {
    const { draw } = this;
    const account = draw.of(["A", "A", "B"]);
    const update = () => this.#push(at, this.#update(account));
    const remove = () => this.#delete(at, account);
    const again = () => this.#push(at, draw.of(this.#versionsOf(account)));
    const reload = () => this.#reload(account);
    return draw.of<() => Change>([
      ...[update, update, update, update, update, update, remove, remove, again, again, reload],
      ...(isAlone ? [remove, remove, remove, remove] : []),
      this.operator.resolvers[at] === "memory" ? reload : update,
      () => this.#push(at, this.#invalid(account)),
      () => this.#push(at, this.#invalid(account)),
      () => this.#push(at, this.#issue("SYS", {})),
      () => this.#expire(at, account),
    ])();
  }

  #versionsOf(account: string): Version[] {
    return this.#versions.filter((version) => version.account === account);
  }

  #latest(account: string): JsonObject {
    return this.#versionsOf(account).at(-1)!.nats;
  }

  #signer(): string {
    return this.operator.isStrict || this.draw.chance(50) ? "operator's key" : "operator";
  }

  #issue(account: string, nats: JsonObject): Version {
    return { account, issued: ++this.#issued, signer: this.#signer(), nats };
  }

  #push(at: Place, ...jwts: Version[]): Change {
    const account = this.draw.chance(4) ? "B" : jwts[0]!.account;
    const subjects = [
      `$SYS.REQ.ACCOUNT.<${account}>.CLAIMS.UPDATE`,
      `$SYS.ACCOUNT.<${account}>.CLAIMS.UPDATE`,
    ];
    // A memory resolver listens only on the subjects that name the account.
    const isGeneral = this.draw.chance(Object.values(this.operator.resolvers).includes("memory") ? 15 : 70);
    return { does: "push", at, subject: isGeneral ? "$SYS.REQ.CLAIMS.UPDATE" : this.draw.of(subjects), jwts };
  }

  #update(account: string): Version {
    const { draw } = this;
    const scoped = () => scopeOf("<scoped key>", draw.of(RULES), draw.of(["worker", "worker", "reader"]));
    const revoked = () => draw.of(["<owner>", "<plain>", "<scoped>", "<late>", "<spoke>", "*"]);
    const edit = draw.of<() => JsonObject>([
      () => ({ description: `edit ${this.#issued}` }),
      () => ({ signing_keys: ["<plain key>", scoped()] }),
      () => ({ signing_keys: ["<plain key>", scoped()] }),
      () => ({ signing_keys: draw.of([["<plain key>"], [scoped()], ["<plain key>", "<scoped key>"]]) }),
      () => ({ signing_keys: [scopeOf("<plain key>", draw.of(RULES)), scoped()] }),
      () => ({ strict_signing_key_usage: draw.chance(75) }),
      () => ({ revocations: Object.fromEntries(draw.some(2, () => [revoked(), this.#issued])) }),
      () => ({ revocations: draw.chance(50) ? { [revoked()]: this.#issued } : {} }),
      () => ({ default_permissions: draw.chance(75) ? draw.of(RULES) : {} }),
      // With a higher limit, the order of the logins would decide who is admitted. A limit of leaf nodes
      // closes them in nats-server only when another server happens to report its connections.
      () => ({
        limits: draw.of<JsonObject>([{ disallow_bearer: true }, { conn: 0 }, { disallow_bearer: false }, {}]),
      }),
    ])();
    // Restrictions are lifted now and then, so that they do not keep everybody out for the rest of a history.
    const base = draw.chance(25) ? {} : this.#latest(account);
    const version = this.#issue(account, { ...base, ...edit });
    this.#versions.push(version);
    return version;
  }

  #invalid(account: string): Version {
    const { draw } = this;
    // If a server applied this JWT, it would close the connections of the revoked user.
    const version = this.#issue(account, {
      ...this.#latest(account),
      revocations: { "<plain>": this.#issued },
    });
    if (draw.chance(55)) return { ...version, nats: { ...version.nats, ...draw.of(INVALID_CLAIMS) } };
    return draw.of<Version>([
      { ...version, signer: this.operator.isStrict ? "operator" : "another operator" },
      { ...version, signer: draw.of(["another operator", account]) },
      { ...version, damage: draw.of(["signature", "truncated", "empty"] as const) },
      { ...version, period: "has ended" },
      { ...version, period: "has not begun" },
    ]);
  }

  #expire(at: Place, account: string): Change {
    if (this.draw.chance(25)) return { does: "expire a user", at: "tested", account };
    const ending: Version = { ...this.#issue(account, this.#latest(account)), period: "ends soon" };
    this.#versions.push(ending);
    return this.draw.chance(25) ? this.#push(at, ending, this.#update(account)) : this.#push(at, ending);
  }

  #delete(at: Place, account: string): Change {
    const { draw } = this;
    const accounts = draw.chance(80) ? [account] : [account, draw.of(this.groups)];
    const signer = draw.chance(90) ? this.#signer() : draw.of(["operator", "another operator"]);
    return { does: "delete", at, accounts, issued: draw.chance(90) ? ++this.#issued : 0, signer };
  }

  #reload(account: string): Change {
    const { draw } = this;
    const at = draw.of(["tested", "tested", "remote"] as const);
    const others = this.#preloads[at].filter((version) => version.account !== account);
    this.#preloads[at] = draw.of<() => readonly Version[]>([
      () => this.#preloads[at],
      () => others,
      () => [...others, this.#update(account)],
      () => [...others, this.#update(account)],
      () => [...others, draw.of(this.#versionsOf(account))],
    ])();
    return { does: "reload", at, contents: this.contents(at) };
  }
}

class UserChanges implements Changes {
  readonly operator = null;
  readonly groups = USERS;
  readonly #tables: Record<Place, UserTable>;

  constructor(private readonly draw: Draw) {
    const accounts = { A: {}, B: {} };
    // A spoke logs in to its hub as u0.
    const users: Record<string, User> = { u0: { account: "A", password: PASSWORDS[0]! } };
    for (const name of USERS.slice(1)) if (draw.chance(75)) users[name] = this.#user(accounts);
    this.#tables = { remote: { accounts, users }, tested: { accounts, users } };
  }

  contents(at: Place): Contents {
    return this.#tables[at];
  }

  first(): Change {
    return { does: "reload", at: "tested", contents: this.#tables.tested };
  }

  /** The file of a stopped server may change too. */
  next(): Change {
    const at = this.draw.of(["tested", "tested", "tested", "remote"] as const);
    do this.#tables[at] = this.#edited(this.#tables[at]);
    while (this.draw.chance(30));
    return { does: "reload", at, contents: this.#tables[at] };
  }

  #permissions(): JsonObject {
    const { pub, sub }: { pub?: JsonObject; sub?: JsonObject } = this.draw.of(RULES);
    return { ...(pub && { publish: pub }), ...(sub && { subscribe: sub }) };
  }

  #user(accounts: UserTable["accounts"]): User {
    const { draw } = this;
    const user = { account: draw.of(["$G", ...Object.keys(accounts)]), password: draw.of(PASSWORDS) };
    return draw.chance(30) ? { ...user, keys: { permissions: this.#permissions() } } : user;
  }

  #edited({ accounts, users }: UserTable): UserTable {
    const { draw } = this;
    const name = draw.of(USERS);
    const { [name]: user, ...others } = users;
    if (user === undefined) return { accounts, users: { ...users, [name]: this.#user(accounts) } };
    const edited = (edit: Partial<User>) => ({ accounts, users: { ...users, [name]: { ...user, ...edit } } });
    const allowed = () => draw.some(2, () => draw.of(["STANDARD", "LEAFNODE", "WEBSOCKET"]));
    const defaults = () => (draw.chance(70) ? { default_permissions: this.#permissions() } : {});
    const move = () =>
      edited({ account: draw.of(["$G", "A", "B"].filter((each) => each === "$G" || each in accounts)) });
    return draw.of<() => UserTable>([
      move,
      move,
      () => ({ accounts, users: others }),
      () => edited({ password: PASSWORDS.find((password) => password !== user.password)! }),
      () => edited({ isHashed: !user.isHashed }),
      () => edited({ keys: { permissions: this.#permissions() } }),
      () => edited({ keys: draw.chance(50) ? { permissions: this.#permissions() } : {} }),
      () => edited({ keys: { ...user.keys, allowed_connection_types: allowed() } }),
      () => ({ accounts: { ...accounts, [draw.of(["A", "B"])]: defaults() }, users }),
      () => ({
        accounts: { A: accounts["A"]! },
        users: Object.fromEntries(Object.entries(users).filter(([, { account }]) => account !== "B")),
      }),
    ])();
  }
}
