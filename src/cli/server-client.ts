// An HTTP client for a running server's admin socket or monitoring port.

import { existsSync } from "node:fs";
import { type HttpRequest, parseJson, readText, sendRequest } from "../connection/net/http-client.ts";
import { isListening, SERVICE_SOCKET, tunnelSocket, usualSockets } from "../connection/net/unix-socket.ts";
import { fileInPair, PAIR_NAMES } from "../lib/pair-name.ts";
import { causeOf } from "../lib/system-error.ts";
import { SERVER_HEADER } from "../lib/version.ts";
import { requireNoAbsentTunnel, tunnelSockets } from "./absent-tunnels.ts";
import { CommandError } from "./command.ts";
import type { Out } from "./output.ts";

/** The default monitoring address. */
export const DEFAULT_URL = "http://127.0.0.1:8222";

/** The default socket paths as text, for the help. */
export const DEFAULT_SOCKETS = `${SERVICE_SOCKET} or ~/.isthmus.sock`;

const SOCKET_ACCESS = "Only root and the server's user can open an admin socket.";

const RESPONSE_MILLIS = 10_000;
/** Requests about the super-cluster get more time, because a tunnel waits for the other tunnels, and may
 *  discover more of them from their responses. */
const SUPER_CLUSTER_MILLIS = 20_000;

/** The server could not be reached. */
const EXIT_UNREACHABLE = 2;

export interface ServerResponse {
  readonly status: number;
  readonly body: unknown;
}

/** Identifies a server by its admin socket's path, or by its monitoring URL including any base path. */
interface ServerAddress {
  readonly admin?: string | undefined;
  readonly url?: string | undefined;
  /** The pair of sidecars, whose letter is part of its socket's name. */
  readonly pair?: string | undefined;
}

export class ServerClient {
  readonly address: string;
  readonly #base: string;
  readonly #unix: string | undefined;
  /** True if the user gave no address. The default address may belong to a nats-server on this host. */
  readonly #isGuessed: boolean;
  readonly #isPairChosen: boolean;
  /** The default sockets that were tried before the default address. */
  readonly #triedSockets: readonly string[];

  /**
   * Returns a client for the server that the flags name, or else for the first default socket that answers,
   * or for this host's only tunnel. Only the server's user and root may open those sockets, so other users
   * fall back to the default monitoring port. Throws AbsentTunnelError if the tunnel at the given socket, or
   * any tunnel of this host, is in bypass or not running.
   */
  static async find({ admin, url, pair }: ServerAddress, sockets = usualSockets()): Promise<ServerClient> {
    if (admin !== undefined && url !== undefined) throw new Error("--admin and --url cannot be combined");
    if (pair !== undefined && url !== undefined) throw new Error("--pair and --url cannot be combined");
    if (pair !== undefined) return ServerClient.#findPair(pair, admin === undefined ? sockets : [admin]);
    if (admin !== undefined) await requireNoAbsentTunnel([admin]);
    if ((admin ?? url) !== undefined) return new ServerClient({ admin, url });
    for (const socket of sockets) if (await isListening(socket)) return new ServerClient({ admin: socket });
    await requireNoAbsentTunnel([...sockets, ...tunnelSockets()]);
    const tunnels: string[] = [];
    for (const socket of tunnelSockets()) if (await isListening(socket)) tunnels.push(socket);
    if (tunnels.length > 1)
      throw new Error(`several tunnels are running; use --admin ${tunnels.join(" or ")}`);
    return new ServerClient({ admin: tunnels[0] }, DEFAULT_URL, [...sockets, tunnelSocket("*")]);
  }

  /** Never falls back to another server, because a command such as `yield` must not reach the wrong pair. */
  static async #findPair(pair: string, sockets: readonly string[]): Promise<ServerClient> {
    const paths = sockets.map((socket) => fileInPair(socket, pair));
    for (const admin of paths) if (await isListening(admin)) return new ServerClient({ admin, pair });
    return new ServerClient({ admin: paths[0], pair });
  }

  constructor({ admin, url, pair }: ServerAddress, defaultUrl = DEFAULT_URL, triedSockets = usualSockets()) {
    this.address = admin ?? url ?? defaultUrl;
    this.#isGuessed = (admin ?? url) === undefined;
    this.#triedSockets = triedSockets;
    this.#base = admin === undefined ? this.address.replace(/\/+$/, "") : "http://admin";
    this.#unix = admin;
    this.#isPairChosen = pair !== undefined;
  }

  /** Tells a user who has not chosen a pair that the command does not cover this host's other pairs or boxes.
   *  Those in `configured` are mentioned even if they are not running. */
  async mentionOtherPairs(out: Out, configured: readonly string[] = []): Promise<void> {
    if (this.#unix === undefined || this.#isPairChosen) return;
    const letters: string[] = [];
    for (const pair of PAIR_NAMES.slice(1)) {
      const socket = fileInPair(this.#unix, pair);
      if (configured.includes(pair) || (existsSync(socket) && (await isListening(socket))))
        letters.push(pair);
    }
    if (letters.length === 0) return;
    const what = (await this.#hasRoutes()) ? "box" : "pair";
    const flags = letters.map((letter) => `--${what} ${letter}`).join(" or ");
    out.write("stderr", `isthmus: this applies only to ${what} a; select another ${what} with ${flags}\n`);
  }

  /** False if the server does not answer, which the command itself will report. */
  async #hasRoutes(): Promise<boolean> {
    const varz = await this.get("/varz").catch(() => null);
    return (varz as { cluster?: { cluster_port?: number } } | null)?.cluster?.cluster_port !== undefined;
  }

  get isAdmin(): boolean {
    return this.#unix !== undefined;
  }

  /** Throws unless this client uses the admin socket. */
  requireAdmin(): void {
    if (this.isAdmin) return;
    const cause = this.#isGuessed ? this.#noSocketText() : "this command requires the admin socket";
    throw new Error(`${cause}\nIf Isthmus is running, use --admin SOCKET. ${SOCKET_ACCESS}`);
  }

  /** Throws CommandError if the server cannot be reached. Returns a body that is not JSON as text. */
  async request(path: string, request: Partial<HttpRequest> = {}): Promise<ServerResponse> {
    const response = await this.open(path, { timeoutMillis: RESPONSE_MILLIS, ...request });
    try {
      const text = await readText(response);
      const isJson = response.headers.get("content-type")?.includes("json") === true;
      return { status: response.status, body: isJson ? parseJson(text) : text };
    } catch (error) {
      throw new CommandError(`${this.address}: ${causeOf(error as Error)}`, EXIT_UNREACHABLE);
    }
  }

  /** Returns the response at a path. Throws an Error with the server's message if it rejects the request. */
  async get(path: string): Promise<unknown> {
    return this.#bodyOf(await this.request(path));
  }

  /** Like get(), for a path that only a tunnel has. It falls back to `otherPath` for any other server. */
  async getForSuperCluster(path: string, otherPath: string): Promise<unknown> {
    const response = await this.request(path, { timeoutMillis: SUPER_CLUSTER_MILLIS });
    return response.status === 404 ? this.get(otherPath) : this.#bodyOf(response);
  }

  #bodyOf({ status, body }: ServerResponse): unknown {
    if (status === 200) return body;
    const text = typeof body === "string" ? body.trim() : (body as { error?: string }).error;
    throw new Error(`${this.address}: ${text || `status ${status}`}`);
  }

  /** Returns the response with its body unread. Throws CommandError if the server cannot be reached. */
  async open(path: string, request: HttpRequest): Promise<Response> {
    const options = { ...request, unix: this.#unix };
    const response = await sendRequest(`${this.#base}${path}`, options).catch((error: Error) => {
      const cause = `${this.address} cannot be reached: ${causeOf(error)}`;
      throw new CommandError(this.#isGuessed ? this.#notFoundText(cause) : cause, EXIT_UNREACHABLE);
    });
    // The Server header shows whether this is Isthmus, but a proxy may replace it. So if the user gave the
    // address, check the header only after a 404.
    const isSuspect = this.#isGuessed || response.status === 404;
    if (!isSuspect || response.headers.get("server") === SERVER_HEADER) return response;
    const other = `the program at ${this.address} is not Isthmus`;
    const why = this.#isGuessed
      ? this.#notFoundText(other)
      : `${other}; use Isthmus's monitoring port, not a nats-server's`;
    throw new CommandError(why, EXIT_UNREACHABLE);
  }

  /** Lists every place that was tried. `portProblem` describes what happened at the default address. */
  #notFoundText(portProblem: string): string {
    return [
      "found no running Isthmus:",
      `  ${this.#noSocketText()}`,
      `  ${portProblem}`,
      `If it is running, use --admin SOCKET or --url URL. ${SOCKET_ACCESS}`,
    ].join("\n");
  }

  #noSocketText(): string {
    return `no admin socket responds at ${this.#triedSockets.join(", ")}`;
  }
}
