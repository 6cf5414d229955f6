// Writes the file that lists a nats-server's predecessors in its cluster. If several tunnels fail at the same
// time, each host waits for its predecessors, so that the servers do not all restart into bypass together.

import { readFile } from "../config/load.ts";
import { parseGatewayUrl } from "../connection/gateway/options.ts";
import { type Millis, NEVER } from "../lib/clock.ts";
import { REGION_URL_MAX } from "../lib/limits.ts";
import type { LocalServerInfo } from "../tunnel/base/core.ts";
import { replaceFile } from "./tunnel-host.ts";

const HOST = /^[\w.:][\w.:%-]*$/;

/** A server that has left the cluster stays in the file for at least this long, because it may be restarting
 *  into bypass. */
const RESTART_MILLIS: Millis = 180_000;

export class Predecessors {
  #text: string | null;
  /** The file's lines, each with the time since which its server has been absent, or NEVER. */
  #absentSince: ReadonlyMap<string, Millis>;

  /** The file is not removed when the tunnel exits, because that is when it is needed. */
  constructor(private readonly path: string) {
    const file = readFile(path);
    this.#text = "text" in file ? file.text : null;
    this.#absentSince = new Map(this.#text?.match(/.+\n/g)?.map((line) => [line, NEVER]));
  }

  /** Writes a line `HOST PORT` for each gateway address that sorts before the server's own. The advertised
   *  addresses are compared, so that all hosts arrive at the same order. */
  update({ address, clusterAddresses }: LocalServerInfo, now: Millis): void {
    const before = [...new Set(clusterAddresses)].filter((other) => other < address).sort();
    const urls = before.slice(0, REGION_URL_MAX).flatMap((other) => parseGatewayUrl(other) ?? []);
    const lines = new Map<string, Millis>();
    for (const { host, port } of urls) if (HOST.test(host)) lines.set(`${host} ${port}\n`, NEVER);
    for (const [line, since] of this.#absentSince) {
      const mayBeRestarting = !lines.has(line) && now - since < RESTART_MILLIS;
      if (mayBeRestarting && lines.size < REGION_URL_MAX) lines.set(line, Math.min(since, now));
    }
    this.#absentSince = lines;
    const text = [...lines.keys()].join("");
    if (text === this.#text) return;
    this.#text = text;
    try {
      replaceFile(this.path, text);
    } catch {
      // At worst, this server restarts at the same time as another one.
    }
  }
}
