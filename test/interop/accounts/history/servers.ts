// One server of a history, with its resolver's directory and a client in the system account.

import { existsSync, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import type { IsthmusServer } from "../../../../src/appliance/appliance.ts";
import { HAS_STAND_IN, type JsonObject, type Kind, type Member } from "../../../lab/member.ts";
import { freePorts, loopback } from "../../../lab/ports.ts";
import type { World } from "../../../lab/topology/world.ts";
import { watchLog } from "../../../lab/unexpected-errors.ts";
import { DEADLINE_MILLIS, until } from "../../../lab/wait.ts";
import { startInProcess } from "../in-process.ts";
import type { Attempt } from "../login-configurations.ts";

export class Server {
  readonly ports = freePorts();
  /** The resolver's directory. */
  readonly dir: string;
  /** It writes the configuration file, and runs the server unless that is Isthmus. */
  readonly member: Member;
  readonly #logFile: string;
  #isthmus: IsthmusServer | undefined;
  #admin: NatsConnection | undefined;
  #requestCount = 0;

  constructor(
    world: World,
    name: string,
    kind: Kind,
    private readonly adminLogin: Pick<Attempt, "connect" | "signer">,
  ) {
    this.member = world.add(name, kind, {}, this.ports);
    this.dir = join(world.dir, name);
    this.#logFile = join(world.dir, `${name}.log`);
    mkdirSync(this.dir);
  }

  get running(): boolean {
    return this.#isthmus !== undefined || this.member.running;
  }

  get log(): string {
    return existsSync(this.#logFile) ? readFileSync(this.#logFile, "utf8") : this.member.log;
  }

  /** Writes the configuration file, and makes a running server reload it. Returns the result. */
  async configure(keys: JsonObject): Promise<string> {
    await this.member.edit(
      ({ server_name, listen, http }) => ({ server_name, listen, http, ...keys }) as JsonObject,
    );
    if (!this.running) return "stopped";
    if (this.#isthmus !== undefined) {
      const error = await this.#isthmus.control.reloadError();
      return error === null ? "reloaded" : `refused - ${error}`;
    }
    const log = this.member.logFromNow();
    this.member.process.signal("SIGHUP");
    const result = /Reloaded server configuration|Failed to reload server configuration: (.*)\n/;
    const [, error] = await until("the reload has ended", () => result.exec(log()) ?? undefined);
    return error === undefined ? "reloaded" : `refused - ${error}`;
  }

  async start(): Promise<void> {
    if (this.member.kind !== "isthmus" || HAS_STAND_IN) await this.member.start();
    else this.#isthmus = await startInProcess(this.member.file, this.#logFile);
  }

  async stop(): Promise<void> {
    await this.#admin?.close();
    await this.member.stop();
    await this.#isthmus?.stop();
    if (this.#isthmus !== undefined) watchLog(this.member.name, this.log);
    this.#isthmus = undefined;
  }

  /** The content of each file in the resolver's directory. */
  files(): Map<string, string> {
    try {
      return new Map(readdirSync(this.dir).map((name) => [name, readFileSync(join(this.dir, name), "utf8")]));
    } catch (error) {
      // The server has removed a file meanwhile.
      if ((error as NodeJS.ErrnoException).code === "ENOENT" && existsSync(this.dir)) return this.files();
      throw error;
    }
  }

  /** Waits until this number of servers answer in the system account, which needs interest in both ways. */
  async reaches(count: number): Promise<void> {
    const admin = await until(`the administrator can log in at ${this.member.name}`, () => this.#login());
    const inbox = `_INBOX.${this.member.name}.${++this.#requestCount}`;
    const servers = new Set<string>();
    const answers = admin.subscribe(inbox, {
      callback: (_, message) => void (message.data.length > 0 && servers.add(message.string())),
    });
    await until(`${count} servers answer at ${this.member.name}`, () => {
      if (servers.size < count) admin.publish("$SYS.REQ.SERVER.PING.IDZ", "", { reply: inbox });
      return servers.size >= count;
    });
    answers.unsubscribe();
  }

  /** Returns all answers to a request. A server answers its requests in order, so those that have not
   *  answered before the next request never will. */
  async ask(subject: string, payload: string, serverCount: number): Promise<string[]> {
    const admin = await this.#login();
    const inbox = `_INBOX.${this.member.name}.${++this.#requestCount}`;
    const texts: string[] = [];
    const answers = admin.subscribe(inbox, {
      callback: (_, message) => void (message.data.length > 0 && texts.push(message.string())),
    });
    // This also carries the interest in the inbox to the other server.
    await this.reaches(serverCount);
    admin.publish(subject, payload, { reply: inbox });
    await this.reaches(serverCount);
    answers.unsubscribe();
    return texts;
  }

  async #login(): Promise<NatsConnection> {
    if (this.#admin?.isClosed() === false) return this.#admin;
    const { connect: fields, signer } = this.adminLogin;
    const sigOf = (nonce = "") =>
      signer && { sig: Buffer.from(signer.sign(Buffer.from(nonce))).toString("base64url") };
    this.#admin = await connect({
      servers: loopback(this.ports.client),
      reconnect: false,
      timeout: DEADLINE_MILLIS,
      authenticator: (nonce) => ({ ...fields, ...sigOf(nonce) }) as { jwt: string },
    });
    return this.#admin;
  }
}
