// Writes the file that lists a nats-server's predecessors in its cluster. If several tunnels fail at the same
// time, each host waits for its predecessors, so that the servers do not all restart into bypass together.

import { readFile } from "../config/load.ts";
import { parseGatewayUrl } from "../connection/gateway/options.ts";
import { REGION_URL_MAX } from "../lib/limits.ts";
import type { LocalServerInfo } from "../tunnel/base/host.ts";
import { replaceFile } from "./tunnel-host.ts";

const HOST = /^[\w.:][\w.:%-]*$/;

export class Predecessors {
  #text: string | null;

  /** The file is not removed when the tunnel exits, because that is when it is needed. */
  constructor(private readonly path: string) {
    const file = readFile(path);
    this.#text = "text" in file ? file.text : null;
  }

  /** Writes a line `HOST PORT` for each gateway address that sorts before the server's own. The advertised
   *  addresses are compared, so that all hosts arrive at the same order. */
  update({ address, clusterAddresses }: LocalServerInfo): void {
    const before = [...new Set(clusterAddresses)].filter((other) => other < address).sort();
    const urls = before.slice(0, REGION_URL_MAX).flatMap((other) => parseGatewayUrl(other) ?? []);
    const text = urls.map(({ host, port }) => (HOST.test(host) ? `${host} ${port}\n` : "")).join("");
    if (text === this.#text) return;
    this.#text = text;
    try {
      replaceFile(this.path, text);
    } catch {
      // At worst, this server restarts at the same time as another one.
    }
  }
}
