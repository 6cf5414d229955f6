// Sends monitoring requests as the system account, and counts how much of its own traffic crosses regions.

import { gunzipSync } from "node:zlib";
import { createInbox, headers, type Msg, type NatsConnection } from "@nats-io/transport-node";
import { rawHeaderOf } from "../load/endpoint.ts";
import { type Amount, NOTHING, plus } from "./amount.ts";
import { Field } from "./field.ts";

/** A response that is larger than this after decompression is ignored. */
const RESPONSE_BYTES_MAX = 16 << 20;
/** Maximum bytes on the wire of one remote region's responses to ask(). Beyond it, ask() skips that region.
 *  We need this limit because tenants control the size of the listed data, such as subjects and sources, and
 *  no request option limits it. */
const REGION_BUDGET_BYTES = 2 << 20;
/** The size of the header that requests gzip. */
const HEADER_BYTES = 36;
const GZIP_MAGIC = 0x1f;
const NO_RESPONDERS = "NATS/1.0 503";

export interface ServerIdentity {
  readonly id: string;
  readonly name: string;
  readonly region: string;
  readonly version: string;
}

/** Called for each response, however late it arrives. `bytes` is the response's size on the wire. */
type Reader = (data: Field, server: ServerIdentity, bytes: number) => void;

export class SystemClient {
  /** Whether the first request had no responders, which means that the login is not in the system account. */
  isRefused = false;
  readonly #inbox: string;
  /** Indexed by the last token of the reply subject. */
  readonly #readers: Reader[] = [];
  /** Our own traffic so far: the broadcasts to all regions, and what was sent to and received from each. */
  #broadcast = NOTHING;
  readonly #sent = new Map<string, Amount>();
  readonly #received = new Map<string, Amount>();
  /** The total size of each region's responses to ask(). */
  readonly #spentBytes = new Map<string, number>();

  constructor(
    private readonly connection: NatsConnection,
    inboxPrefix?: string,
  ) {
    this.#inbox = createInbox(inboxPrefix);
    connection.subscribe(`${this.#inbox}.*`, {
      callback: (error, message) => (error ? undefined : this.#read(message)),
    });
  }

  /** The server to which we are connected. */
  get home(): ServerIdentity {
    return serverAt(this.connection);
  }

  /** The other regions that have used up their budget. Our own responses may have congested their links. */
  get regionsOverBudget(): string[] {
    return [...this.#spentBytes]
      .filter(([region, bytes]) => region !== this.home.region && bytes > REGION_BUDGET_BYTES)
      .map(([region]) => region);
  }

  /** Sends a request such as "GATEWAYZ" to every server. */
  askAll(name: string, options: object, reader: Reader, of: "SERVER" | "ACCOUNT" = "SERVER"): void {
    this.#broadcast = plus(this.#broadcast, this.#send(`$SYS.REQ.${of}.PING.${name}`, options, reader));
  }

  /** Asks one server. Returns false if nothing was sent, for example because its region is over budget. */
  ask({ id, region }: ServerIdentity, name: string, options: object, reader: Reader): boolean {
    if (!/^\w+$/.test(id) || this.regionsOverBudget.includes(region)) return false;
    const sent = this.#send(`$SYS.REQ.SERVER.${id}.${name}`, options, (data, server, bytes) => {
      this.#spentBytes.set(region, (this.#spentBytes.get(region) ?? 0) + bytes);
      reader(data, server, bytes);
    });
    this.#sent.set(region, plus(this.#sent.get(region) ?? NOTHING, sent));
    return true;
  }

  /** Like ask(), but returns the response. After a timeout it returns a Field whose `exists` is false. */
  request(server: ServerIdentity, name: string, options: object, timeoutMillis: number): Promise<Field> {
    const response = new Promise<Field>((resolve) => this.ask(server, name, options, resolve));
    return Promise.race([response, Bun.sleep(timeoutMillis).then(() => new Field(null))]);
  }

  /** Takes a snapshot of our own traffic, and returns a function that looks up a link's share of it. */
  ownTraffic(): (from: string, to: string) => Amount {
    const [broadcast, sent, received] = [this.#broadcast, new Map(this.#sent), new Map(this.#received)];
    const home = this.home.region;
    return (from, to) =>
      from === home
        ? plus(broadcast, sent.get(to) ?? NOTHING)
        : (to === home && received.get(from)) || NOTHING;
  }

  #send(subject: string, options: object, reader: Reader): Amount {
    if (this.connection.isClosed()) return NOTHING;
    const [body, header] = [JSON.stringify(options), headers()];
    header.set("Accept-Encoding", "gzip");
    const reply = `${this.#inbox}.${this.#readers.push(reader) - 1}`;
    this.connection.publish(subject, body, { reply, headers: header });
    return { messages: 1, bytes: body.length + HEADER_BYTES };
  }

  #read(message: Msg): void {
    const { subject, data } = message;
    const header = Buffer.from(rawHeaderOf(message));
    const index = Number(subject.slice(this.#inbox.length + 1));
    if (index === 0 && header.toString().startsWith(NO_RESPONDERS)) this.isRefused = true;
    const response = parsed(data);
    const [id, name, region, version] = ["id", "name", "cluster", "ver"].map(
      (key) => response.at("server", key).name,
    ) as [string, string, string, string];
    if (id === "") return;
    const bytes = data.length + header.length;
    this.#received.set(region, plus(this.#received.get(region) ?? NOTHING, { messages: 1, bytes }));
    const body = response.at(response.at("statsz").exists ? "statsz" : "data");
    if (body.exists) this.#readers[index]?.(body, { id, name, region, version }, bytes);
  }
}

/** Identifies the server at the other end of a connection from its INFO. */
export function serverAt({ info }: NatsConnection): ServerIdentity {
  const nameOf = (key: string): string => new Field(info).at(key).name;
  const [id, name] = [nameOf("server_id"), nameOf("server_name")];
  return { id, name, region: nameOf("cluster"), version: nameOf("version") };
}

/** Parses a response, which may be gzipped. Invalid data gives a Field whose `exists` is false. */
export function parsed(data: Uint8Array): Field {
  try {
    const plain = data[0] === GZIP_MAGIC ? gunzipSync(data, { maxOutputLength: RESPONSE_BYTES_MAX }) : data;
    return new Field(JSON.parse(new TextDecoder().decode(plain)));
  } catch {
    return new Field(null);
  }
}
