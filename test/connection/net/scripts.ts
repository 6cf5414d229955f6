// The shortest handshakes with which a nats-server accepts a fake session as a hub or a spoke. Source:
// leafnode.md §2.

import { Outage } from "../../../src/connection/dialing/outage.ts";
import type { LeafDialTarget, LeafProxy, LeafUrl } from "../../../src/connection/dialing/targets.ts";
import type { TlsOptions } from "../../../src/connection/tls/options.ts";
import type { LeafRemoteOptions } from "../../../src/router/leaf/options.ts";
import { DEFAULT_LEAF_REMOTE } from "../../support/default-options.ts";
import type { FakeSession } from "./fake-core.ts";

const HUB = {
  server_id: "HUBHUBHUB",
  server_name: "HUB",
  version: "2.10.0",
  proto: 1,
  headers: true,
  max_payload: 1_048_576,
  client_id: 7,
  info_on_connect: true,
  leafnode_urls: ["127.0.0.1:7422"],
};

/** Acts as a hub that requires TLS if the transport has none yet. `interest` is the subject that it
 *  subscribes to. */
export function actAsHub(session: FakeSession, more: { tls?: boolean; interest?: string } = {}): void {
  const wantsTls = more.tls === true && session.transport?.secure === false;
  session.says(`INFO ${JSON.stringify({ ...HUB, tls_required: more.tls === true, compression: "off" })}`);
  if (wantsTls) session.requestTls();
  session.onLine = (line) => {
    if (line === "PING") session.says("PONG");
    if (!line.startsWith("CONNECT ")) return;
    session.says(`INFO ${JSON.stringify({ ...HUB, connect_info: true, remote_account: "$G" })}`);
    session.says("LS+ $LDS.hubhubhubhubhubhubhubh");
    if (more.interest !== undefined) session.says(`LS+ ${more.interest}`);
    session.says("PING");
  };
}

/** Acts as a spoke. It starts TLS if INFO requires it. */
export function actAsSpoke(session: FakeSession, interest?: string): void {
  const connect = (): void =>
    session.says(
      'CONNECT {"version":"2.15.2","server_id":"SPOKE","name":"SPOKE","cluster":"SPOKE","headers":true}',
    );
  session.onSecured = connect;
  session.onLine = (line) => {
    if (line === "PING") session.says("PONG");
    if (!line.startsWith("INFO ")) return;
    const info = JSON.parse(line.slice(5)) as { tls_required?: boolean; connect_info?: boolean };
    const { transport } = session;
    if (info.connect_info === true) {
      session.says("LS+ $LDS.spokespokespokespokespo");
      if (interest !== undefined) session.says(`LS+ ${interest}`);
      session.says("PING");
    } else if (info.tls_required === true && !transport?.secure && !transport?.webSocket)
      session.requestTls();
    else connect();
  };
}

const REMOTE: LeafRemoteOptions = {
  ...DEFAULT_LEAF_REMOTE,
  urls: [],
  noRandomize: true,
  dialTimeoutMillis: 10_000,
  compression: { ...DEFAULT_LEAF_REMOTE.compression, mode: "off" },
};

export const proxyAt = (port: number, more: Partial<LeafProxy> = {}): LeafProxy => ({
  url: `http://127.0.0.1:${port}`,
  user: null,
  password: null,
  timeoutMillis: 10_000,
  ...more,
});

/** A dial of `scheme://127.0.0.1:port`. */
export function dialOf(
  scheme: LeafUrl["scheme"],
  port: number,
  options: Partial<LeafRemoteOptions> = {},
  path = "",
): LeafDialTarget {
  const url: LeafUrl = { scheme, host: "127.0.0.1", port, path, user: null, password: null };
  return { remote: { options: { ...REMOTE, ...options }, outage: new Outage() }, url, tlsName: "localhost" };
}

/** The content of the files of a tls block, as the network code expects it. */
export async function tlsOf(block: Readonly<Record<string, unknown>>): Promise<TlsOptions> {
  const text = (key: string): Promise<string> => Bun.file(String(block[key])).text();
  return {
    cert: await text("cert_file"),
    key: await text("key_file"),
    ca: await text("ca_file"),
    verify: false,
    insecure: false,
    pinned: [],
    timeoutMillis: 5_000,
  };
}
