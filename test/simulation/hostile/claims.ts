// The account JWT that the hostile tenant writes, and that the operator signs without reading it. One error
// invalidates a whole JWT, so most of its parts are valid, however extreme they are.

import { JWT_CHARACTERS_MAX } from "../../../src/access/jwt/limits.ts";
import { ACCOUNT_PINGS } from "../../../src/protocol/subject/reserved.ts";
import type { Draw } from "../../lab/draw.ts";
import {
  ACCOUNTS,
  CLOSED_ACCOUNT,
  OPEN_ACCOUNT,
  type Policy,
  SYSTEM_ACCOUNT,
  TENANT_ACCOUNT,
} from "./accounts.ts";
import { Extremes, SHORT_BYTES } from "./extremes.ts";
import { claimsOf, forgedToken, issuedTokens, keyOf, NO_LIMITS, SIGNING_KEY } from "./operator.ts";

/** The size of the claims that fill a JWT. */
export const CLAIMS_BYTES_MAX = Math.floor(0.74 * JWT_CHARACTERS_MAX);

const SUBJECTS = [
  ...[">", "*", "*.*", "*.>", "*.news", "*.east", "secret.>", "secret.*", "secret.news", "secret.east"],
  ...["public.>", "public.*", "public.news", "public.east", "public.us", "public.calls.>", "public.feed.>"],
  ...["public.events.>", "public.orders.*.*", "public.private.>", "_INBOX.>", "_R_.>", "_GR_.>", "$JS.API.>"],
];
const SYSTEM_SUBJECTS = [
  ...["$SYS.>", "$SYS.REQ.SERVER.PING.>", "$SYS.REQ.CLAIMS.>", "$JS.API.>", ...ACCOUNT_PINGS],
  ...["$SYS.REQ.ACCOUNT.@.CONNZ", "$SYS.REQ.ACCOUNT.@.*", "$SYS.REQ.USER.@.INFO", "$SYS.ACCOUNT.@.>"],
];
const FUNCTIONS = ["wildcard(1)", "partition(7,1)", "split(1,a)", "slicefromleft(1,1)", "random(9)"];
const PLACEHOLDERS = ["name()", "subject()", "account-name()", "tag(a)", "account-tag(a)"];
const LIMIT_NAMES = "subs data payload imports exports conn leaf mem_storage disk_storage streams".split(" ");

type Fields = Record<string, unknown>;
type Counted<T> = (index: number) => T;

export class HostileClaims {
  /** Some of the subjects that the claims name in the tenant's account. */
  readonly subjects: string[] = [];
  /** The fields of the JWT, apart from those that say whose it is and who has signed it. */
  readonly fields: Fields;
  readonly #extremes: Extremes;
  /** About the size of each list. */
  readonly #listBytes: number;

  /** `bytes` is about the size that the claims may have. */
  constructor(
    private readonly draw: Draw,
    policy: Policy,
    bytes: number,
  ) {
    const nats: Fields = { ...claimsOf(TENANT_ACCOUNT, policy) };
    const parts: (() => Fields)[] = [
      ...Array(3).fill(() => ({ imports: this.#list(() => this.#import()) })),
      () => ({ exports: this.#list(() => this.#export()) }),
      ...Array(2).fill(() => ({ mappings: Object.fromEntries(this.#list(() => this.#mapping())) })),
      ...Array(2).fill(() => ({ default_permissions: this.#permissions(() => this.#subject()) })),
      () => ({ signing_keys: this.#signingKeys(), tags: this.#list(() => (i) => `a:${i}`) }),
      () => ({ revocations: this.#revocations() }),
      () => ({ limits: { ...(nats["limits"] as object), [draw.of(LIMIT_NAMES)]: this.#extremes.number() } }),
    ];
    const chosen = draw.some(draw.of([1, 1, 3]), () => draw.of(parts));
    this.#listBytes = Math.floor(bytes / chosen.length);
    this.#extremes = new Extremes(
      draw,
      draw.chance(75) ? Math.min(SHORT_BYTES, bytes) : this.#listBytes >> 2,
    );
    for (const part of chosen) Object.assign(nats, part());
    const head = { name: this.#extremes.text(SHORT_BYTES), exp: this.#extremes.number() };
    this.fields = { ...(draw.chance(10) && head), nats };
    if (draw.chance(15)) this.#damage(nats);
  }

  /** Replaces one value, at any depth, by a value of any type. */
  #damage(fields: Fields): void {
    const name = this.draw.of(Object.keys(fields));
    const value = fields[name];
    const descends = typeof value === "object" && value !== null && this.draw.chance(80);
    if (descends) fields[name] = structuredClone(value);
    if (descends) this.#damage(fields[name] as Fields);
    else fields[name] = this.#extremes.json();
  }

  /** Returns a few different entries, or as many as fit of one that is repeated with a counter. */
  #list<T>(entry: () => Counted<T>, bytes = this.#listBytes): T[] {
    const { draw } = this;
    if (draw.chance(bytes > CLAIMS_BYTES_MAX >> 4 ? 10 : 75)) return draw.some(4, entry).map((one) => one(0));
    const one = entry();
    const most = Math.max(1, Math.floor(bytes / (JSON.stringify(one(bytes >> 4)).length + 1)));
    return Array.from({ length: draw.chance(50) ? most : this.#extremes.length(most) }, (_, i) => one(i));
  }

  /** The counter is a token of its own, in any place. Repetition 0 has none. */
  #subject(known: readonly string[] = SUBJECTS): Counted<string> {
    const { draw } = this;
    const account = draw.of([...ACCOUNTS, TENANT_ACCOUNT, "*", ">"]);
    const tokens = draw.of(known).replace("@", keyOf(account)).split(".");
    const before = (): number => draw.below(tokens.length + (tokens.at(-1) === ">" ? 0 : 1));
    if (draw.chance(15)) tokens.splice(before(), 0, this.#extremes.text());
    const at = draw.chance(50) ? tokens.length - (tokens.at(-1) === ">" ? 1 : 0) : before();
    return (i) => (i === 0 ? tokens : tokens.toSpliced(at, 0, i.toString(36))).join(".");
  }

  #local(subject: Counted<string>): Counted<string> {
    this.subjects.push(...[0, 1].map((i) => subject(i).replace(/\$\d+/g, "*")));
    return subject;
  }

  #import(): Counted<Fields> {
    const { draw } = this;
    const exporter = draw.of([...ACCOUNTS, OPEN_ACCOUNT, CLOSED_ACCOUNT, SYSTEM_ACCOUNT, SYSTEM_ACCOUNT, ""]);
    const type = draw.of(["stream", "service"] as const);
    const counted = this.#subject(exporter === SYSTEM_ACCOUNT ? SYSTEM_SUBJECTS : SUBJECTS);
    const issued = draw.chance(20) ? draw.of(issuedTokens(exporter, type)) : undefined;
    const first = issued !== undefined && draw.chance(75) ? issued.subject : counted(0);
    const subject = draw.chance(50) && issued === undefined ? counted : () => first;
    const token = issued?.token ?? (draw.chance(10) ? forgedToken(draw, exporter, type, first) : undefined);
    const other = this.#subject();
    const renamed = (i: number): string => `r${i}.${subject(i)}`;
    const local = this.#local(draw.of([subject, renamed, renamed, renamed, other]));
    const names = draw.of<Counted<Fields>>([
      ...Array(3).fill((i: number) => ({ subject: subject(i), local_subject: local(i) })),
      (i) =>
        type === "service" ? { subject: local(i), to: subject(i) } : { subject: subject(i), to: `r${i}` },
    ]);
    const share = type === "service" && draw.chance(50) ? true : undefined;
    return (i) => ({ type, account: keyOf(exporter || `unknown ${i}`), ...names(i), token, share });
  }

  #export(): Counted<Fields> {
    const { draw } = this;
    const subject = this.#local(this.#subject());
    const type = draw.of(["stream", "service"]);
    const service = {
      response_type: draw.of(["Stream", "Chunked"]),
      response_threshold: this.#extremes.number(),
    };
    const more = draw.of([
      {},
      type === "service" ? service : {},
      { token_req: true, revocations: { "*": this.#extremes.number() } },
      { account_token_position: 1 + subject(0).split(".").indexOf("*") },
    ]);
    return (i) => ({ type, subject: subject(i), ...more });
  }

  #mapping(): Counted<[string, Fields[]]> {
    const { draw } = this;
    const source = this.#local(this.#subject());
    const tokens = source(0).split(".");
    const destination = (): string => {
      const literal = this.#subject([...SUBJECTS, ...SYSTEM_SUBJECTS])(0).replace(/[*>]/g, "a");
      const call = `.{{${draw.of(FUNCTIONS)}}}`;
      const calls = draw.chance(75) ? [call] : this.#extremes.many(() => call);
      return literal + (tokens.includes("*") ? calls.join("") : "") + (tokens.at(-1) === ">" ? ".>" : "");
    };
    const first = destination();
    const targets = draw.of([
      ...Array(4).fill(() => [{ subject: draw.chance(50) ? first : first.replace(/^[^.]*/, "a") }]),
      () => draw.some(3, () => ({ subject: destination(), weight: 1 + draw.below(33) })),
      () => this.#list(() => (i) => ({ subject: `${i}.${first}`, cluster: `${i}` }), this.#listBytes >> 1),
    ])();
    return (i) => [source(i), targets];
  }

  #permissions(subject: () => Counted<string>): Fields {
    const { draw } = this;
    const chosen = draw.some(2, () => [draw.of(["pub", "sub"]), draw.of(["allow", "deny"])] as const);
    const lists = chosen.map(([operation, rule]) => {
      const queue = operation === "sub" && draw.chance(25) ? " workers" : "";
      const entry = (): Counted<string> => {
        const one = subject();
        return (i) => one(i) + queue;
      };
      return [operation, { [rule]: this.#list(entry, Math.floor(this.#listBytes / chosen.length)) }];
    });
    const resp = { max: this.#extremes.number(), ttl: this.#extremes.number() };
    return { ...Object.fromEntries(lists), ...(draw.chance(20) && { resp }) };
  }

  /** It also claims the keys of other accounts. */
  #signingKeys(): unknown[] {
    const { draw } = this;
    const templated = (): Counted<string> => {
      const placeholder = `{{${draw.of(PLACEHOLDERS)}}}.`;
      const count = draw.chance(75) ? draw.below(3) : this.#extremes.length(SHORT_BYTES);
      const subject = this.#subject();
      return (i) => placeholder.repeat(count) + subject(i);
    };
    const restrictions = draw.of([
      () => this.#permissions(templated),
      () => this.#permissions(templated),
      () => ({ src: this.#list(() => (i) => `10.${(i >> 8) & 255}.${i & 255}.0/24`) }),
      () => ({
        times: this.#list(() => (i) => ({ start: `00:00:${10 + (i % 50)}`, end: "00:00:09" })),
        times_location: draw.of(["", "Asia/Tokyo"]),
      }),
    ])();
    const template = { ...NO_LIMITS, bearer_token: true, ...restrictions };
    return [{ kind: "user_scope", key: SIGNING_KEY, template }, keyOf(draw.of(ACCOUNTS))];
  }

  #revocations(): Fields {
    const time = this.#extremes.number();
    const first = this.draw.of(["*", "a", "__proto__"]);
    return Object.fromEntries(this.#list(() => (i) => [i === 0 ? first : `${i}`, time]));
  }
}
