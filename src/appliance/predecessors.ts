// The file that puts the servers of a cluster in an order. If their tunnels fail at the same time, each host
// waits for those before it, so that the servers do not all restart into bypass together.

import { readFile } from "../config/load.ts";
import { parseGatewayUrl } from "../connection/gateway/options.ts";
import { REGION_URL_MAX } from "../lib/limits.ts";
import type { LocalServerInfo } from "../tunnel/base/host.ts";
import { replaceFile } from "./tunnel-host.ts";

const HOST = /^[\w.:][\w.:%-]*$/;

export class Predecessors {
  #text: string | null;

  /** The file stays when the tunnel exits, because it is needed then. */
  constructor(private readonly path: string) {
    const file = readFile(path);
    this.#text = "text" in file ? file.text : null;
  }

  /** Writes a line `HOST PORT` for each gateway address that sorts before the server's own. They are compared
   *  as they are advertised, so that all hosts find the same order. */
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
