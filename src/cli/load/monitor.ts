// Samples a server's CPU usage and memory from /varz, in the same way for nats-server and Isthmus.

import type { Varz } from "../../monitoring/api/shapes/servers.ts";
import type { ServerUsage } from "./report.ts";

/** Both servers report their CPU usage as a mean over about one second, and neither reports a total. */
const SAMPLE_MILLIS = 1000;

/** nats-server refreshes its figure on a timer of its own, so a sample can reach back this far. */
export const REACH_MILLIS = 2 * SAMPLE_MILLIS;

/** nats-server has `metadata` only if it is configured. */
type Sample = Pick<Varz, "server_name" | "cpu" | "mem"> &
  Partial<Pick<Varz, "metadata">> & { version: string };

export class ServerMonitor {
  private constructor(
    private readonly varz: URL,
    private readonly identity: Pick<ServerUsage, "url" | "name" | "version">,
  ) {}

  /** Throws an Error that names the URL, without its credentials, unless a server answers there. */
  static async open(address: string, timeoutMillis: number): Promise<ServerMonitor> {
    const varz = URL.parse(address.includes("://") ? address : `http://${address}`);
    if (
      varz === null ||
      !/^https?:$/.test(varz.protocol) ||
      /@/.test(varz.pathname + varz.search + varz.hash) ||
      /@.*,.*@/.test(address)
    )
      throw new Error("invalid URL for --monitor; use http://host:port");
    const path = varz.pathname.replace(/\/(?:varz)?$/, "");
    const url = varz.origin + path;
    varz.pathname = `${path}/varz`;
    try {
      const { server_name: name, version, metadata } = await sample(varz, AbortSignal.timeout(timeoutMillis));
      const product =
        metadata?.product === "isthmus" ? `isthmus ${metadata.product_version}` : `nats-server ${version}`;
      return new ServerMonitor(varz, { url, name, version: product });
    } catch (error) {
      const cause = (error as NodeJS.ErrnoException).code ?? "";
      throw new Error(
        `cannot read ${url}/varz (${typeof cause === "string" && cause ? cause : (error as Error).message}); ` +
          "check that --monitor names a server's monitoring port",
      );
    }
  }

  /** Samples the server for the length of a load, or until `stop` is aborted. Never rejects. */
  async watch(seconds: number, stop: AbortSignal): Promise<Omit<ServerUsage, "cpuMicrosPerMessage">> {
    const start = performance.now();
    let [cpuSum, cpuCount, memoryBytes, missedSamples] = [0, 0, 0, 0];
    for (let at = 0; at <= 1000 * seconds + SAMPLE_MILLIS / 10; at = performance.now() - start) {
      const signal = AbortSignal.any([stop, AbortSignal.timeout(REACH_MILLIS)]);
      const figures = await sample(this.varz, signal).catch(() => null);
      if (stop.aborted) break;
      if (figures === null) missedSamples++;
      memoryBytes = Math.max(memoryBytes, figures?.mem ?? 0);
      if (figures !== null && at >= REACH_MILLIS) {
        cpuSum += figures.cpu / 100;
        cpuCount++;
      }
      if (performance.now() - start > 1000 * seconds) break;
      await Bun.sleep(SAMPLE_MILLIS);
    }
    const cpu = cpuCount === 0 ? null : cpuSum / cpuCount;
    return { ...this.identity, cpu, memoryBytes: memoryBytes || null, missedSamples };
  }
}

async function sample(varz: URL, signal: AbortSignal): Promise<Sample> {
  const response = await fetch(varz, { signal, proxy: false });
  if (!response.ok) throw new Error(`status ${response.status}`);
  const figures = (await response.json().catch(() => null)) as Sample | null;
  if (typeof figures?.cpu !== "number" || typeof figures.mem !== "number")
    throw new Error("the response has no CPU usage and memory");
  return figures;
}
