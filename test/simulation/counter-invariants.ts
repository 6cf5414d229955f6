// Compares the counters of each open connection at the end of a run with the messages and bytes that were on
// the wire.

import { Count } from "../../src/lib/counters.ts";
import { ClientSession } from "../../src/router/client/session.ts";
import { GatewayInbound } from "../../src/router/gateway/inbound.ts";
import { GatewayOutbound } from "../../src/router/gateway/outbound.ts";
import type { SimulatedAppliance } from "./appliance.ts";
import type { Line } from "./frames.ts";
import type { Ledger } from "./ledger.ts";
import type { Connection, Side } from "./network.ts";
import { CLIENT_PORT, GATEWAY_PORT } from "./server.ts";

class Tally {
  messages = 0;
  /** Payloads, including headers. */
  bytes = 0;
  /** The same with the protocol lines. */
  wireBytes = 0;

  add({ size, wireBytes }: Line): void {
    this.messages++;
    this.bytes += size;
    this.wireBytes += wireBytes;
  }
}

/** Counts what is on the wire. */
export class ConnectionTally {
  readonly #all = { dialer: new Tally(), acceptor: new Tally() };
  /** By account on gateway connections, and by subscription for messages to clients. */
  readonly #parts = { dialer: new Map<string, Tally>(), acceptor: new Map<string, Tally>() };

  constructor(connection: Connection) {
    const { port } = connection;
    connection.onLine.push((towards, line) => {
      // Events that servers send about themselves are not counted as messages.
      if (line.size < 0 || line.args[0] === "$SYS") return;
      this.#all[towards].add(line);
      if (port === GATEWAY_PORT) this.part(towards, line.args[0]!).add(line);
      if (port === CLIENT_PORT && towards === "dialer") this.part(towards, line.args[1]!).add(line);
    });
  }

  all(towards: Side): Tally {
    return this.#all[towards];
  }

  part(towards: Side, name: string): Tally {
    const parts = this.#parts[towards];
    const part = parts.get(name) ?? new Tally();
    parts.set(name, part);
    return part;
  }
}

/** Reports every wrong counter of an appliance to the ledger. */
export function checkCounters(
  { core, process, options: { region } }: SimulatedAppliance,
  tallies: ReadonlyMap<Connection, ConnectionTally>,
  ledger: Ledger,
): void {
  Array.from(core.forwarder.flushDeliveries());
  for (const socket of process.sockets) {
    const session = socket?.data?.session ?? null;
    if (socket === undefined || session === null) continue;
    const { connection, side } = socket.wire;
    const tally = tallies.get(connection);
    if (tally === undefined || !connection.isIdle) continue;
    const other = side === "dialer" ? "acceptor" : "dialer";
    const same = (what: string, counted: number, wanted: number): void => {
      if (counted !== wanted)
        ledger.fail(`${region} counted ${counted} ${what} of ${session.name} instead of ${wanted}`);
    };
    same("bytes sent", session.egress.wireBytes, connection.bytes[other]);
    if (connection.isCompressed) continue;
    const { counters } = session;
    same("messages received", counters[Count.InMessages]!, tally.all(side).messages);
    same("payload bytes received", counters[Count.InBytes]!, tally.all(side).bytes);
    // Messages that traffic classes dropped were counted when they were written.
    const lost = session.egress.queue?.drops.losses.messages ?? 0;
    same("messages sent", counters[Count.OutMessages]! - lost, tally.all(other).messages);
    if (lost > 0) continue;
    same("payload bytes sent", counters[Count.OutBytes]!, tally.all(other).bytes);
    const sameAccount = (id: number, counted: Tally, towards: Side): void => {
      const account = core.accounts.text(id);
      const wanted = tally.part(towards, account);
      for (const key of ["messages", "bytes", "wireBytes"] as const)
        same(`${key} in ${account}`, counted[key], wanted[key]);
    };
    if (session instanceof GatewayInbound)
      for (const [id, state] of session.accounts) sameAccount(id, state as unknown as Tally, side);
    if (session instanceof GatewayOutbound)
      for (const [id, state] of session.accounts.kept) sameAccount(id, state as unknown as Tally, other);
    if (session instanceof ClientSession) {
      for (const { sidBytes, delivered } of session.subscriptions.values())
        same("deliveries", delivered, tally.part(other, Buffer.from(sidBytes).toString()).messages);
    }
  }
}
