// The region at the other end of the system's gateway. Both dial each other with mutual TLS. The region acts
// like a current nats-server or like one before 2.9, and has as much interest as a case needs.

import { until } from "../../test/lab/wait.ts";
import { gatewayCommand, gatewayInfo, LOAD_GATEWAY } from "../lib/load-gateway.ts";
import type { Tls } from "../lib/tls.ts";
import { dialWire, listenWire, type WireEnd } from "../lib/wire-end.ts";

/** The system's process and ports, for the process that simulates its peers. */
export interface TestedSystem {
  readonly pid: number;
  readonly client: number;
  readonly gateway: number;
  readonly monitor: number;
}

/** Number of lines encoded at a time. */
const CHUNK_LINES = 10_000;

export class RemoteRegion {
  /** The connection that the system dialed: it receives our interest and carries the system's messages. */
  accepted: WireEnd | null = null;
  /** The interest that each new connection gets after its handshake. */
  snapshot: readonly Uint8Array[] = [];
  #introduced = false;
  readonly #listener: { port: number; stop(): void };

  /** An old server doesn't announce gateway_iom: it gets all messages until it sends its interest. */
  constructor(
    readonly old: boolean,
    private readonly tls: Tls,
  ) {
    this.#listener = listenWire(tls, (end) => {
      this.accepted = end;
      end.onLine = (line) => {
        if (!line.startsWith("INFO ")) return;
        this.#introduced = true;
        end.onLine = () => {};
        for (const chunk of this.snapshot) end.send(chunk);
      };
      end.sendText(gatewayInfo(this.#listener.port, old));
    });
  }

  get port(): number {
    return this.#listener.port;
  }

  /** The connection that the system dialed, after its handshake. */
  async reached(): Promise<WireEnd> {
    await until("the system dials our gateway", () => this.#introduced);
    await this.accepted!.answered();
    return this.accepted!;
  }

  /** Dials the system's gateway and sends the handshake; later lines go to `onLine`. */
  async dial(port: number, old: boolean, onLine: (line: string) => void): Promise<WireEnd> {
    let greeted = false;
    const onEnd = (end: WireEnd): void => {
      end.onLine = (line) => {
        greeted ||= line.startsWith("INFO ");
      };
    };
    const end = await dialWire(port, { tls: this.tls, onEnd });
    await end.held("INFO to a gateway", () => greeted);
    const connect = { verbose: false, pedantic: false, name: "BENCHLOAD", gateway: LOAD_GATEWAY };
    end.onLine = onLine;
    end.sendText(`CONNECT ${JSON.stringify(connect)}\r\n${gatewayInfo(this.port, old)}`);
    return end;
  }
}

export function accountName(index: number): string {
  return `A${String(index).padStart(4, "0")}`;
}

/** A subject of twenty bytes and four tokens, different for each account and number. */
export function wantedSubject(account: number, number: number): string {
  return `ord.eu.${String(account).padStart(4, "0")}.${String(number).padStart(8, "0")}`;
}

/** The start command, the interest lines and the complete command of each account in turn. `more` subjects
 *  are added at the end of the first account. */
export function listsOf(
  first: number,
  accounts: number,
  subjects: number,
  more: readonly string[] = [],
): Uint8Array[] {
  const chunks: Uint8Array[] = [];
  let lines: string[] = [];
  const put = (line: string): void => {
    lines.push(line);
    if (lines.length >= CHUNK_LINES) flush();
  };
  const flush = (): void => {
    chunks.push(Buffer.from(lines.join(""), "latin1"));
    lines = [];
  };
  for (let account = first; account < first + accounts; account++) {
    const name = accountName(account);
    put(gatewayCommand(2, name));
    for (let number = 0; number < subjects; number++)
      put(`RS+ ${name} ${wantedSubject(account, number)}\r\n`);
    if (account === first) for (const subject of more) put(`RS+ ${name} ${subject}\r\n`);
    put(gatewayCommand(3, name));
  }
  flush();
  return chunks;
}

/** Logs a client in to an account; the user has the account's name. */
export async function loginTo(port: number, account: number): Promise<WireEnd> {
  const end = await dialWire(port);
  let greeted = false;
  end.onLine = (line) => {
    greeted ||= line.startsWith("INFO ");
  };
  await end.held("INFO to a client", () => greeted);
  const login = { user: accountName(account), pass: "bench" };
  end.sendText(`CONNECT ${JSON.stringify({ ...login, verbose: false, pedantic: false, headers: true })}\r\n`);
  await end.answered();
  return end;
}

/** The accounts with interest of the region, as the system lists them. Source: gateway.md §9.1. */
export async function accountsHeld(monitorPort: number): Promise<readonly HeldAccount[]> {
  const answer = await fetch(`http://127.0.0.1:${monitorPort}/gatewayz?accs=1`);
  if (!answer.ok) throw new Error(`/gatewayz answered ${answer.status}`);
  const { outbound_gateways: regions } = (await answer.json()) as {
    outbound_gateways?: Record<string, { accounts?: HeldAccount[] }>;
  };
  return (regions?.[LOAD_GATEWAY]?.accounts ?? []).filter(({ name }) => /^A\d+$/.test(name));
}

interface HeldAccount {
  readonly name: string;
  readonly interest_mode: string;
  readonly num_subs?: number;
}
