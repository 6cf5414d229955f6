// A gateway peer controlled by the test, dialing or accepting: sends what a correct server never sends, and
// shows what it receives. The texts follow gateway.md §1.

import { freePort } from "../ports.ts";
import { until } from "../wait.ts";
import { type Frame, isAbout } from "./gateway-frames.ts";
import { RawLink } from "./raw-link.ts";
import { RawListener } from "./raw-listener.ts";

export interface RawIdentity {
  readonly gateway: string;
  readonly serverId?: string;
  readonly serverName?: string;
  readonly version?: string;
  /** Where the server may dial this peer, as `host:port`; absent if it can't. */
  readonly urls?: readonly string[];
  /** Announces interest-only mode for all accounts at once; false simulates a server before 2.9. */
  readonly iom?: boolean;
  readonly headers?: boolean;
  readonly user?: string;
  readonly pass?: string;
}

export function infoLine(who: RawIdentity, more: Record<string, unknown> = {}): string {
  const info = {
    server_id: who.serverId ?? `ID${who.gateway}`,
    server_name: who.serverName ?? `raw-${who.gateway}`,
    version: who.version ?? "2.15.2",
    proto: 0,
    go: "",
    host: "127.0.0.1",
    port: 0,
    headers: who.headers ?? true,
    max_payload: 1_048_576,
    gateway: who.gateway,
    gateway_urls: who.urls ?? [],
    gateway_nrp: true,
    ...(who.iom === false ? {} : { gateway_iom: true }),
    ...more,
  };
  return `INFO ${JSON.stringify(info)}\r\n`;
}

export function connectLine(who: RawIdentity): string {
  const login = who.user === undefined ? {} : { user: who.user, pass: who.pass ?? "" };
  const connect = {
    echo: false,
    verbose: false,
    pedantic: false,
    ...login,
    tls_required: false,
    headers: false,
    name: who.serverId ?? `ID${who.gateway}`,
    cluster: "",
    gateway: who.gateway,
  };
  return `CONNECT ${JSON.stringify(connect)}\r\n`;
}

/** Dials a gateway port, waits for INFO, and sends CONNECT and INFO in one write. The test does the rest. */
export async function dialAsGateway(port: number, who: RawIdentity): Promise<RawLink> {
  const link = await RawLink.dial(port);
  await link.next("INFO");
  link.send(connectLine(who) + infoLine(who));
  return link;
}

/** The start and complete commands of an account, with its subjects between them. */
export function wholeInterest(gateway: string, account: string, subjects: readonly string[]): string {
  const command = (cmd: number) =>
    `INFO ${JSON.stringify({ gateway, gateway_cmd: cmd, gateway_cmd_payload: btoa(account) })}\r\n`;
  return command(2) + subjects.map((subject) => `RS+ ${account} ${subject}\r\n`).join("") + command(3);
}

/** Listens as a gateway and sends INFO on each connection. It keeps every connection for the test. */
export class RawAcceptor extends RawListener {
  constructor(who: Omit<RawIdentity, "urls">) {
    const port = freePort();
    super((link) => link.send(infoLine({ ...who, urls: [`127.0.0.1:${port}`] })), port);
  }

  /** The latest connection on which the dialing server has sent its CONNECT. */
  async dialed(withinMillis = 5_000): Promise<RawLink> {
    const introduced = (link: RawLink) => !link.closed && link.frames.some((frame) => frame.verb === "INFO");
    return until("somebody dials", () => this.links.findLast(introduced), withinMillis);
  }
}

/** Waits until a dialed connection has received interest in the subject. */
export async function receivesInterest(link: RawLink, account: string, subject: string): Promise<Frame> {
  const wanted = (frame: Frame) => frame.verb === "RS+" && isAbout(frame, account, subject);
  return until(`RS+ ${account} ${subject} comes`, () => link.frames.find(wanted), 5_000);
}
