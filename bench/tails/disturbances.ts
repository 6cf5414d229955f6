// The work that a server does beside live traffic. Each part is cheap for the load, which must go on sending
// meanwhile. Runs in the load process.

import { X509Certificate } from "node:crypto";
import { copyFileSync, readFileSync } from "node:fs";
import { connect } from "node:tls";
import { CHECK_MILLIS } from "../../src/appliance/watched-files.ts";
import { accountsHeld, type FarRegion, listsOf, loginTo, wantedSubject } from "../lib/far-region.ts";
import type { Tls } from "../lib/raw-end.ts";
import type { TestedSystem } from "../lib/turns.ts";
import { dialWire, type WireEnd } from "../lib/wire-end.ts";

/** Number of accounts that are always connected, and of those that connect in their case. */
export const ACCOUNTS = 100;
/** How often a disturbance happens in a round. */
export const TIMES = 3;
/** After this many, the JIT has little left to compile for them. */
export const WARM_LOGINS = 40;
export const WARM_SCRAPES = 200;
/** Isthmus reads changed files at the second check after the change. */
const RENEWAL_MILLIS = 2 * CHECK_MILLIS + 100;
const ACCOUNT_SUBJECTS = 10;
const LIST_SUBJECTS = 100_000;
/** The account of the first list; none of the system's own. */
const LIST_ACCOUNT = 5_000;
/** nats-server has no /metrics. Its exporter for Prometheus makes them from these endpoints. */
const EXPORTER_PATHS = ["/varz", "/connz", "/subsz", "/routez", "/gatewayz?accs=1", "/leafz", "/accstatz"];

export interface Scene {
  readonly region: FarRegion;
  readonly system: TestedSystem;
  readonly renewal: Renewal;
}

/** A TLS listener of the system, the files that it uses, and those that replace them. */
export interface Renewal {
  readonly port: number;
  readonly used: Tls;
  readonly next: Tls;
  readonly needsReload: boolean;
}

export interface Disturbance {
  /** Instead of TIMES. */
  readonly times?: number;
  /** How often it happens before it is measured, also beside live traffic. */
  readonly warmTimes?: number;
  /** `time` counts from 0. */
  happen(time: number): Promise<void>;
  /** After the round: fails unless the system did the work. */
  verify?(): Promise<void>;
}

/** By the name of the case. What a function does before it returns is not measured. */
export const DISTURBANCES = {
  "quiet, just after the start": nothing,
  "100 accounts connect, the first times": connecting,
  "100 accounts connect": afterWarmUp(connecting, WARM_LOGINS),
  "a list of 100,000 subjects comes in": listing,
  "metrics are scraped, the first times": scraping,
  "metrics are scraped": afterWarmUp(scraping, WARM_SCRAPES),
  quiet: nothing,
  "a certificate is renewed": renewing,
  "the configuration is reloaded": reloading,
} satisfies Record<string, (scene: Scene) => Promise<Disturbance>>;

export type CaseName = keyof typeof DISTURBANCES;

async function nothing(): Promise<Disturbance> {
  return { happen: async () => {} };
}

/** Work that a server repeats for weeks is also measured when its code is compiled. */
function afterWarmUp(prepare: (scene: Scene) => Promise<Disturbance>, times: number): typeof prepare {
  return async (scene) => ({ ...(await prepare(scene)), warmTimes: times });
}

/** One subscribed client for each account from `first`. Dials one in each turn, without waiting for it. */
export async function accountsConnected(port: number, first: number): Promise<WireEnd[]> {
  const subscribed = async (account: number): Promise<WireEnd> => {
    const end = await loginTo(port, account);
    const line = (_: unknown, at: number): string => `SUB ${wantedSubject(account, at)} ${at}\r\n`;
    end.sendText(Array.from({ length: ACCOUNT_SUBJECTS }, line).join(""));
    await end.answered();
    return end;
  };
  const clients: Promise<WireEnd>[] = [];
  for (let account = first; account < first + ACCOUNTS; account++) {
    clients.push(subscribed(account));
    await new Promise((done) => setImmediate(done));
  }
  return Promise.all(clients);
}

/** Their clients connect and subscribe, a new gateway connection gets their interest, and all leave. */
async function connecting({ region, system }: Scene): Promise<Disturbance> {
  const happen = async (): Promise<void> => {
    const clients = await accountsConnected(system.client, ACCOUNTS);
    const gateway = await region.dial(system.gateway, false, () => {});
    await gateway.held("the interest", () => gateway.sink.added >= 2 * ACCOUNTS * ACCOUNT_SUBJECTS);
    for (const end of [gateway, ...clients]) {
      end.end();
      await new Promise((done) => setImmediate(done));
    }
  };
  return { happen };
}

/** On the connection that carries the live traffic. */
async function listing({ region, system }: Scene): Promise<Disturbance> {
  const link = region.accepted!;
  const lists = Array.from({ length: TIMES }, (_, time) => listsOf(LIST_ACCOUNT + time, 1, LIST_SUBJECTS));
  const happen = async (time: number): Promise<void> => {
    for (const part of lists[time]!) {
      link.send(part);
      await new Promise((done) => setImmediate(done));
    }
    await link.answered();
  };
  const verify = async (): Promise<void> => {
    const whole = (await accountsHeld(system.monitor!)).filter((one) => one.num_subs === LIST_SUBJECTS);
    if (whole.length !== TIMES) throw new Error(`${TIMES} lists were sent, the server has ${whole.length}`);
  };
  return { happen, verify };
}

async function scraping({ system }: Scene): Promise<Disturbance> {
  const port = system.monitor!;
  const paths = (await isServed(port, "/metrics")) ? ["/metrics"] : EXPORTER_PATHS;
  const happen = async (): Promise<void> => {
    for (const path of paths) if (!(await isServed(port, path))) throw new Error(`${path} failed`);
  };
  return { happen };
}

/** Reads the whole answer. `fetch` would need a second thread on the core of the load. */
async function isServed(port: number, path: string): Promise<boolean> {
  const end = await dialWire(port);
  let head: string | undefined;
  end.receive = (chunk) => {
    head ??= Buffer.from(chunk.subarray(0, 16)).toString();
  };
  end.sendText(`GET ${path} HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n`);
  await end.held(path, () => end.closed !== null);
  return head?.includes(" 200 ") ?? false;
}

/** Isthmus notices the new files by itself. nats-server needs a reload. */
async function renewing({ system, renewal: { port, used, next, needsReload } }: Scene): Promise<Disturbance> {
  const happen = async (): Promise<void> => {
    copyFileSync(next.cert_file, used.cert_file);
    copyFileSync(next.key_file, used.key_file);
    if (needsReload) process.kill(system.pid, "SIGHUP");
    await Bun.sleep(RENEWAL_MILLIS);
  };
  const verify = async (): Promise<void> => {
    const socket = connect({ host: "127.0.0.1", port, rejectUnauthorized: false });
    await new Promise((done, fail) => socket.once("secureConnect", done).once("error", fail));
    const shown = socket.getPeerCertificate().fingerprint256;
    socket.destroy();
    const wanted = new X509Certificate(readFileSync(used.cert_file)).fingerprint256;
    if (shown !== wanted) throw new Error("the server does not use the new certificate");
  };
  return { happen, verify, times: 1 };
}

async function reloading({ system }: Scene): Promise<Disturbance> {
  return { happen: async () => void process.kill(system.pid, "SIGHUP") };
}
