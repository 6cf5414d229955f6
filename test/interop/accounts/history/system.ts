// The two servers of a history and their clients. It applies the steps, waits until their effects have
// spread, and reports what it observes.

import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { HAS_STAND_IN, type JsonObject, type Kind } from "../../../lab/member.ts";
import { leafsTo } from "../../../lab/monitoring/leafz.ts";
import { loopback } from "../../../lab/ports.ts";
import { World } from "../../../lab/topology/world.ts";
import { until } from "../../../lab/wait.ts";
import type { Attempt } from "../login-configurations.ts";
import { type Answer, login, whoIsIn } from "../logins.ts";
import { type Credentials, hasExpired } from "./credentials.ts";
import { keyOf, withKeys, withNames } from "./keys.ts";
import { type Change, type Contents, type History, PLACES, type Place } from "./plan.ts";
import { Server } from "./servers.ts";

/** What was observed, by what it is about. */
export type Facts = Map<string, string>;

interface Connection {
  readonly at: Place;
  readonly attempt: Attempt;
  /** Its name in the monitoring. */
  readonly name: string;
  readonly answer: Answer;
  /** The errors during this step, and then `closed` if it has ended. */
  readonly heard: string[];
}

interface PushAnswer {
  readonly server: { readonly name: string };
  readonly data?: { readonly account?: string; readonly code: number; readonly message: string };
  readonly error?: { readonly account?: string; readonly code: number; readonly description: string };
}

export const OUTDATED = "open with outdated rights";

/** Each of these lines causes an error unless the client's permissions allow it. */
const PROBE = "SUB in.1 1\r\nSUB in.2 2\r\nPUB out.1 0\r\n\r\nPUB out.2 0\r\n\r\n";

/** What a nats-server logs when an attempt to connect to its hub fails. */
const FAILED_DIAL = /Unable to lookup account|Leafnode Error/g;

/** nats-server admits a user who may not subscribe at all, and then closes the connection with this error.
 *  The error may overtake the answer to the login, and the connection closes a little later. */
const NO_SUBSCRIPTIONS = "maximum subscriptions exceeded";

export const ACCOUNT_FULL = "maximum account active connections exceeded";
const ACCOUNT_EXPIRED = "Account Authentication Expired";

const FIRST_LINK_MILLIS = 3_000;

const isOfA = ({ account }: { readonly account: string }): boolean => account === "A";

interface Marker {
  readonly file: string;
  readonly jwt: string;
}

export class System {
  readonly servers: Readonly<Record<Place, Server>>;
  readonly #world = new World();
  readonly #connections = new Map<string, Connection>();
  #loginCount = 0;
  #markerCount = 0;

  constructor(
    private readonly kind: Kind,
    private readonly history: History,
    private readonly credentials: Credentials,
  ) {
    const admin = credentials.admin();
    this.servers = {
      remote: new Server(this.#world, "remote", "2.15", admin),
      tested: new Server(this.#world, "tested", kind, admin),
    };
  }

  async start(): Promise<void> {
    for (const at of PLACES) {
      await this.#configure(at, this.history.contents[at]);
      await this.#start(at);
    }
    // A spoke's login makes its hub look up A, which would race with the first push. The hub may refuse it.
    const { role, contents } = this.history;
    const hasAccount = "preload" in contents.tested && contents.tested.preload.some(isOfA);
    if (role !== "spoke" || !hasAccount) return;
    const isLinked = async () => (await this.#hubAccounts()).length === 2;
    await until("the spoke has connected its account", isLinked, FIRST_LINK_MILLIS).catch(() => {});
  }

  async close(): Promise<void> {
    for (const { answer } of this.#connections.values()) answer.close();
    await Promise.allSettled(PLACES.map((at) => this.servers[at].stop()));
    await this.#world.close();
  }

  /** Returns the servers' answers. A change that needs a server does nothing while that is stopped. */
  async apply(change: Change): Promise<Facts> {
    const { at } = change;
    const server = this.servers[at];
    if (change.does === "reload") return new Map([["reload", await this.#reload(at, change.contents)]]);
    if (change.does === "start" && !server.running) await this.#start(at);
    if (!server.running) return new Map();
    if (change.does === "stop") await server.stop();
    if (change.does === "disconnect all") this.#forget((connection) => connection.at === at);
    if (change.does === "delete") {
      return new Map(
        await this.#ask(at, "deletion", "$SYS.REQ.CLAIMS.DELETE", this.credentials.deletion(change)),
      );
    }
    if (change.does !== "push") return new Map();
    const answers: [string, string][] = [];
    for (const version of change.jwts) {
      const what = `push of ${version.account} ${version.issued}`;
      answers.push(
        ...(await this.#ask(at, what, withKeys(change.subject), this.credentials.account(version))),
      );
    }
    return new Map(answers);
  }

  /** Waits until the last change has had all its effects. Isthmus need not dial as nats-server does, so its
   *  connections to the hub are instead given time to become the same. */
  async settle(): Promise<void> {
    await this.#linked();
    const { remote, tested } = this.servers;
    if (!remote.running || !tested.running) return;
    // A server without the system account's JWT keeps asking for it.
    const file = `${keyOf("SYS").id}.jwt`;
    const sources = PLACES.filter(
      (at) => this.#resolverAt(at) === "full" && this.servers[at].files().has(file),
    );
    for (const at of PLACES) {
      if (sources.length === 0 || this.#resolverAt(at) === "memory") continue;
      await until(`${at} has the system account's JWT`, () => this.servers[at].files().has(file));
    }
    if (this.history.role !== "spoke" || this.kind === "isthmus") return;
    // The first of two failed attempts may have begun before the change.
    const log = tested.member.logFromNow();
    await until(
      "the spoke has connected its account, or failed to",
      async () => (log().match(FAILED_DIAL)?.length ?? 0) >= 2 || (await this.#hubAccounts()).length === 2,
    );
  }

  /** What changes asynchronously: the open connections, the spoke's connections, and the stored JWTs. */
  async state(): Promise<Facts> {
    await this.#exchange("");
    const facts: Facts = new Map();
    for (const [key, { heard }] of this.#connections) {
      facts.set(`connection of ${key}`, heard.includes("closed") ? "closed" : "open");
    }
    if (this.history.role === "spoke")
      facts.set("accounts of the spoke", (await this.#hubAccounts()).join(", "));
    for (const at of PLACES) {
      for (const [file, text] of this.servers[at].files()) {
        const name = withNames(file);
        if (!name.startsWith("<marker")) facts.set(`file ${name} at ${at}`, this.credentials.labelOf(text));
      }
    }
    return facts;
  }

  /** Returns the errors that each connection has received since the last call, and forgets the closed ones.
   *  The order in which a server withdraws subscriptions is random. */
  takeErrors(isDeletion: boolean): Facts {
    const facts: Facts = new Map();
    for (const [key, { at, heard }] of this.#connections) {
      // nats-server first sets a deleted account's limits to 0. If another server reports its connections at
      // that moment, the limit closes some connections before the expiry does.
      const mayRace = isDeletion && this.#isNats(at);
      const texts = mayRace
        ? new Set(heard.map((text) => (text === ACCOUNT_FULL ? ACCOUNT_EXPIRED : text)))
        : heard;
      const errors = [...texts]
        .filter((text) => text !== "closed")
        .map((text) => `-ERR '${withNames(text)}'`);
      if (heard.length > 0)
        facts.set(
          `end of ${key}`,
          [...errors.sort(), heard.includes("closed") ? "closed" : "open"].join(", "),
        );
    }
    this.#forget(({ heard }) => heard.splice(0).includes("closed"));
    return facts;
  }

  /** Logs in at every running server. An admitted login stays connected, unless the same one already is. */
  async tryLogins(groups: readonly (readonly Attempt[])[], isWanted = (_: string) => true): Promise<Facts> {
    const facts: Facts = new Map();
    const tryOne = async (at: Place, attempt: Attempt): Promise<void> => {
      const key = `${attempt.way} ${attempt.name} at ${at}`;
      if (!isWanted(`login of ${key}`)) return;
      const { name, answer } = await this.#login(at, attempt);
      const heard = answer.says === NO_SUBSCRIPTIONS ? [NO_SUBSCRIPTIONS, "closed"] : [];
      const says = heard.length > 0 ? "in" : answer.says;
      facts.set(`login of ${key}`, says);
      if (says !== "in" || this.#connections.has(key)) answer.close();
      else this.#connections.set(key, { at, attempt, name, answer, heard });
    };
    // The first login of an account goes alone, because others would race with the lookup that it causes.
    const tryGroup = async (at: Place, [first, ...others]: readonly Attempt[]): Promise<void> => {
      await tryOne(at, first!);
      await Promise.all(others.map((attempt) => tryOne(at, attempt)));
      for (const { way, name } of others) if (way === "leaf") this.#dropIfFull(at, name, facts);
    };
    await Promise.all(this.#running().flatMap((at) => groups.map((group) => tryGroup(at, group))));
    return facts;
  }

  /** The account of each open connection, and what its permissions forbid. */
  async rights(): Promise<Facts> {
    await this.#exchange(PROBE);
    const facts: Facts = new Map();
    for (const place of this.#running()) {
      const listed = await whoIsIn(this.servers[place].ports.monitor);
      for (const [key, { at, name, heard }] of this.#connections) {
        if (at !== place) continue;
        const account = heard.includes("closed")
          ? []
          : [listed.get(name)?.replace(/ as .*/, "") ?? "not listed"];
        facts.set(`rights of ${key}`, withNames([...account, ...heard].join(", ")));
      }
    }
    this.#forget(({ heard }) => heard.splice(0).includes("closed"));
    return facts;
  }

  /** Whether this edge server would now be refused, or get another account or other permissions. */
  async isOutdated(key: string): Promise<boolean> {
    const old = this.#connections.get(key.replace("connection of ", ""));
    if (old?.attempt.way !== "leaf") return false;
    const { answer } = await this.#login(old.at, old.attempt);
    answer.close();
    const grantOf = ({ says, info }: Answer) => [
      says,
      info["remote_account"],
      info["import"],
      info["export"],
    ];
    return !Bun.deepEquals(grantOf(answer), grantOf(old.answer));
  }

  disconnect(key: string): void {
    const gone = this.#connections.get(key.replace("connection of ", ""));
    this.#forget((connection) => connection === gone);
  }

  /** A full account admits an edge server. A nats-server closes it again if another server happens to report
   *  its connections, which may be before it has answered the login. The error can then be lost. */
  #dropIfFull(at: Place, user: string, logins: Facts): void {
    if (logins.get(`login of client ${user} at ${at}`) !== ACCOUNT_FULL) return;
    const key = `leaf ${user} at ${at}`;
    const wasClosed = [ACCOUNT_FULL, "closed"].includes(logins.get(`login of ${key}`) ?? "");
    if (wasClosed && this.#isNats(at)) logins.set(`login of ${key}`, "in");
    this.disconnect(key);
  }

  #isNats(at: Place): boolean {
    return at === "remote" || this.kind !== "isthmus" || HAS_STAND_IN;
  }

  async #login(at: Place, attempt: Attempt): Promise<{ name: string; answer: Answer }> {
    const { ports } = this.servers[at];
    const name = `n${++this.#loginCount}`;
    return { name, answer: await login({ ...ports, webSocket: ports.websocket }, attempt, name) };
  }

  #running(): Place[] {
    return PLACES.filter((at) => this.servers[at].running);
  }

  #resolverAt(at: Place): string {
    return this.history.operator?.resolvers[at] ?? "memory";
  }

  async #linked(): Promise<void> {
    const running = this.#running();
    await Promise.all(running.map((at) => this.servers[at].reaches(running.length)));
  }

  /** The hub's accounts to which the spoke is connected, as far as both list the connections. */
  async #hubAccounts(): Promise<string[]> {
    if (this.#running().length < PLACES.length) return [];
    const [hub, spoke] = [this.servers.remote.member, this.servers.tested.member];
    const [accepted, solicited] = await Promise.all([leafsTo(hub, [spoke]), leafsTo(spoke, [hub])]);
    if (accepted.length !== solicited.length) return ["changing"];
    return accepted.map(({ account }) => withNames(account)).sort();
  }

  #forget(isGone: (connection: Connection) => boolean): void {
    for (const [key, connection] of this.#connections) {
      if (!isGone(connection)) continue;
      connection.answer.close();
      this.#connections.delete(key);
    }
  }

  /** Only clients send the lines. */
  async #exchange(lines: string): Promise<void> {
    const exchange = async ({ answer, attempt, heard }: Connection): Promise<void> => {
      if (!heard.includes("closed"))
        heard.push(...(await answer.exchange(attempt.way === "leaf" ? "" : lines)));
      if (heard.includes(NO_SUBSCRIPTIONS)) heard.splice(0, heard.length, NO_SUBSCRIPTIONS, "closed");
    };
    await Promise.all([...this.#connections.values()].map(exchange));
  }

  async #ask(at: Place, what: string, subject: string, payload: string): Promise<[string, string][]> {
    const texts = await this.servers[at].ask(subject, payload, this.#running().length);
    const answers = texts.map((text) => JSON.parse(withNames(text)) as PushAnswer);
    return [...Map.groupBy(answers, ({ server }) => server.name)].map(([name, own]) => {
      const lines = own.map(({ data, error }) => {
        const { code, account = "no account" } = (data ?? error)!;
        return `${code} for ${account}: ${data?.message ?? error!.description}`;
      });
      return [`answer of ${name} to the ${what}`, lines.length === 1 ? lines[0]! : `${lines.length} answers`];
    });
  }

  /**
   * If two full resolvers meet, each first gets a new JWT of a marker account, whose key sorts last. So both
   * ask for all of the other's JWTs and deletions, and have them once they have its marker. Otherwise, a race
   * would decide whether a deletion of an unknown account is passed on.
   */
  async #start(at: Place): Promise<void> {
    const other = at === "remote" ? "tested" : "remote";
    const synchronizes = this.servers[other].running && this.#areBothFull;
    const markers = synchronizes ? [this.#newMarker(at), this.#newMarker(other)] : [];
    if (synchronizes) {
      writeFileSync(join(this.servers[at].dir, markers[0]!.file), markers[0]!.jwt);
      await this.servers[other].ask("$SYS.REQ.CLAIMS.UPDATE", markers[1]!.jwt, 1);
    }
    if (at === "remote") this.#removeExpired(at);
    await this.servers[at].start();
    await this.#linked();
    await this.#haveMarkers(markers);
    if (this.history.role === "box") await this.#useAccountsOfLeafs(other, at);
  }

  /** A newly preloaded JWT reaches the other full resolver only with its next synchronization, which would
   *  race with the logins of this step. A reload reads the directory again, and so finds the marker. */
  async #reload(at: Place, contents: History["contents"][Place]): Promise<string> {
    const synchronizes = this.#running().length === PLACES.length && this.#areBothFull;
    const markers = synchronizes ? [this.#newMarker(at)] : [];
    for (const { file, jwt } of markers) writeFileSync(join(this.servers[at].dir, file), jwt);
    if (at === "remote" && this.servers[at].running) this.#removeExpired(at);
    const answer = await this.#configure(at, contents);
    if (answer === "reloaded") await this.#haveMarkers(markers);
    return answer;
  }

  get #areBothFull(): boolean {
    return PLACES.every((at) => this.#resolverAt(at) === "full");
  }

  #newMarker(at: Place): Marker {
    const account = `marker of ${at}`;
    const issued = ++this.#markerCount;
    const jwt = this.credentials.account({ account, issued, signer: "operator's key", nats: {} });
    return { file: `${keyOf(account).id}.jwt`, jwt };
  }

  async #haveMarkers(markers: readonly Marker[]): Promise<void> {
    await until("the resolvers have synchronized", () =>
      PLACES.every((at) => markers.every(({ file, jwt }) => this.servers[at].files().get(file) === jwt)),
    );
  }

  /** A starting nats-server removes the files of expired JWTs only if its timer's first check happens to
   *  follow the reading of the directory. A reload opens the directory again, and has the same race. */
  #removeExpired(at: Place): void {
    const server = this.servers[at];
    for (const [file, text] of server.files()) {
      if (hasExpired(this.credentials.labelOf(text))) rmSync(join(server.dir, file));
    }
  }

  /** A nats-server looks up the accounts of another region's edge servers, unless that region announces them
   *  before its gateway has connected. A login causes the lookup in either case. */
  async #useAccountsOfLeafs(of: Place, at: Place): Promise<void> {
    if (this.history.operator === null) return;
    const leafs = [...this.#connections.values()].filter(
      (each) => each.at === of && each.attempt.way === "leaf",
    );
    for (const account of new Set(leafs.map(({ attempt }) => attempt.name.split("/")[0]!))) {
      const { answer } = await this.#login(at, this.credentials.attempts(account)[0]!);
      answer.close();
    }
  }

  #configure(at: Place, contents: Contents): Promise<string> {
    const { ports, dir } = this.servers[at];
    const other = this.servers[at === "remote" ? "tested" : "remote"];
    const gateways = [{ name: other.member.name, url: `nats://${loopback(other.ports.gateway)}` }];
    const isSpoke = this.history.role === "spoke" && at === "tested";
    const remotes = isSpoke ? this.credentials.remotes(loopback(other.ports.leaf), this.#world.dir) : [];
    const keys = this.credentials.configuration(at, contents, dir);
    // A login may wait for a lookup, and for a busy machine.
    const longTimeout = { timeout: 30 };
    return this.servers[at].configure({
      ...keys,
      authorization: { ...(keys["authorization"] as JsonObject), ...longTimeout },
      ...(this.history.role === "box" && {
        gateway: { name: at, listen: loopback(ports.gateway), gateways },
      }),
      leafnodes: { listen: loopback(ports.leaf), authorization: longTimeout, reconnect: "100ms", remotes },
      websocket: { listen: loopback(ports.websocket), no_tls: true },
    });
  }
}
