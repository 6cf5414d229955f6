// Writes the pid file and the ports file, and removes them when the process stops.

import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Configuration } from "../config/blocks/config.ts";
import type { Ports } from "../config/running.ts";
import type { BoundAddress } from "../config/schema/address.ts";
import type { Log } from "../lib/log.ts";
import type { Staged } from "../lib/staged.ts";
import { authority } from "../lib/system-error.ts";
import type { MonitorPorts } from "../monitoring/server.ts";

type Texts = ReadonlyMap<string, string>;

export class RunFiles {
  /** The text of each written file, by path. */
  #written: Texts = new Map();

  constructor(private readonly log: Log) {}

  /**
   * Writes the files of this configuration. The returned `use` removes the files that are no longer
   * configured. If a write fails, restores the previous files and throws the system's error.
   */
  stage(configuration: Configuration, ports: Ports, monitor: MonitorPorts): Staged {
    const before = this.#written;
    const next = textsOf(configuration, ports, monitor);
    const drop = (): void => restore(next, before);
    try {
      for (const [file, text] of next) if (before.get(file) !== text) writeFileSync(file, text);
    } catch (error) {
      drop();
      throw error;
    }
    const use = (): void => {
      for (const file of before.keys()) if (!next.has(file)) this.#remove(file);
      this.#written = next;
    };
    return { use, drop };
  }

  remove(): void {
    for (const file of this.#written.keys()) this.#remove(file);
    this.#written = new Map();
  }

  /** Logs a warning if the file cannot be removed. */
  #remove(file: string): void {
    try {
      rmSync(file, { force: true });
    } catch (error) {
      this.log.warn(`${file} is out of date and cannot be removed: ${(error as Error).message}`);
    }
  }
}

/** Restores the previous files as far as possible. */
function restore(gone: Texts, back: Texts): void {
  for (const [file, text] of gone) {
    const old = back.get(file);
    try {
      if (old === undefined) rmSync(file, { force: true });
      else if (old !== text) writeFileSync(file, old);
    } catch {
      // Ignored: the error that made the reload fail is more important.
    }
  }
}

function textsOf(configuration: Configuration, ports: Ports, monitor: MonitorPorts): Texts {
  const { pidFile, portsFileDir } = configuration;
  const texts = new Map<string, string>();
  // `nats-server --signal` refuses a file that ends with a newline.
  if (pidFile !== null) texts.set(pidFile, `${process.pid}`);
  if (portsFileDir !== null) {
    const document = JSON.stringify(portsFields(configuration, ports, monitor));
    texts.set(join(portsFileDir, `isthmus_${process.pid}.ports`), document);
  }
  return texts;
}

/** Returns the content of the ports file, which has nats-server's keys and two of our own. Source:
 *  nats-server 2.15, Ports in server.go. */
function portsFields(
  { client, cluster, gateway, leaf, webSocket, monitor: monitoring }: Configuration,
  ports: Ports,
  monitor: MonitorPorts,
): object {
  const url = (scheme: string, at: BoundAddress | null | undefined, port: number): string[] => {
    if (at == null || port === 0) return [];
    return [`${scheme}://${authority(at.host, port)}`];
  };
  const lists = {
    nats: url(client.tls === null ? "nats" : "tls", client.listen, ports.client),
    monitoring: [
      ...url("http", monitoring?.listen, monitor.clear),
      ...url("https", monitoring?.secureListen, monitor.secure),
    ],
    cluster: url("nats", cluster?.listen, ports.route),
    websocket: url(webSocket?.tls == null ? "ws" : "wss", webSocket?.listen, ports.webSocket),
    gateway: url(gateway?.tls == null ? "nats" : "tls", gateway?.listen, ports.gateway),
    leafnodes: url(leaf?.listener?.tls == null ? "nats" : "tls", leaf?.listener?.listen, ports.leaf),
  };
  return Object.fromEntries(Object.entries(lists).filter(([, urls]) => urls.length > 0));
}
