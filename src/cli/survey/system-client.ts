// Sends the monitoring requests of the system account, and counts those of its own bytes that cross regions.

import { gunzipSync } from "node:zlib";
import { createInbox, headers, type Msg, type NatsConnection } from "@nats-io/transport-node";
import { rawHeaderOf } from "../load/endpoint.ts";
import { type Amount, NOTHING, plus } from "./amount.ts";
import { Field } from "./field.ts";

/** A larger response is ignored. Unit: bytes, after decompression. */
const RESPONSE_BYTES_MAX = 16 << 20;
/** Once another region has sent this much in response to ask(), it is only polled. Tenants choose the size of
 *  what is listed, such as subjects and sources, and no request can limit it. Unit: bytes on the wire. */
const REGION_BUDGET_BYTES = 2 << 20;
/** The header that asks for gzip. */
const HEADER_BYTES = 36;
const GZIP_MAGIC = 0x1f;
const NO_RESPONDERS = "NATS/1.0 503";

export interface ServerIdentity {
  readonly id: string;
  readonly name: string;
  readonly region: string;
  readonly version: string;
}

/** Gets each response, however late it comes. `bytes` is its size on the wire. */
type Reader = (data: Field, server: ServerIdentity, bytes: number) => void;

export class SystemClient {
  /** Nobody has subscribed to a request, so this login is not of the system account. */
  isRefused = false;
  readonly #inbox: string;
  /** By the last token of the reply. */
  readonly #readers: Reader[] = [];
  /** Our own messages so far: to all other regions, and to and from each one. */
  #broadcast = NOTHING;
  readonly #sent = new Map<string, Amount>();
  readonly #received = new Map<string, Amount>();
  /** By region: the size of its responses to ask(). */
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

  /** Asks every server. `name`: such as "GATEWAYZ". */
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

  /** Like ask(). Without a response in time, the result does not exist. */
  request(server: ServerIdentity, name: string, options: object, timeoutMillis: number): Promise<Field> {
    const response = new Promise<Field>((resolve) => this.ask(server, name, options, resolve));
    return Promise.race([response, Bun.sleep(timeoutMillis).then(() => new Field(null))]);
  }

  /** Returns a function that tells what we have sent and received on a link until now. */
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

/** The server at the other end of a connection, by its INFO. */
export function serverAt({ info }: NatsConnection): ServerIdentity {
  const nameOf = (key: string): string => new Field(info).at(key).name;
  const [id, name] = [nameOf("server_id"), nameOf("server_name")];
  return { id, name, region: nameOf("cluster"), version: nameOf("version") };
}

/** What cannot be read does not exist. */
export function parsed(data: Uint8Array): Field {
  try {
    const plain = data[0] === GZIP_MAGIC ? gunzipSync(data, { maxOutputLength: RESPONSE_BYTES_MAX }) : data;
    return new Field(JSON.parse(new TextDecoder().decode(plain)));
  } catch {
    return new Field(null);
  }
}
