// The minimal relay, which shows the least that a tunnel can cost. It has TLS on both sides and optionally
// zstd on the WAN, but it parses nothing, bounds nothing and cannot resume. The stages of a real tunnel can
// be added to it one at a time, to measure what each of them costs. Arguments: -c FILE.

import type { Socket, SocketHandler } from "bun";
import type { Address } from "../../test/lab/network.ts";
import { type Pipe, type PipeSettings, pipesOf } from "./stages.ts";

/** The contents of the configuration file. */
export interface RelayConfig extends PipeSettings {
  readonly tls: { readonly cert_file: string; readonly key_file: string; readonly ca_file: string };
  readonly outbound: Route;
  readonly inbound: Route;
}

interface Route {
  readonly listen: Address;
  readonly dial: Address;
}

/** One socket of a relayed connection. */
class End {
  opposite!: End;
  socket: Socket<End> | null = null;
  read!: Pipe;
  readonly #unsent: Uint8Array[] = [];

  readonly write = (bytes: Uint8Array): void => {
    const taken = this.#unsent.length === 0 ? this.#offer(bytes) : 0;
    if (taken < bytes.length) this.#unsent.push(new Uint8Array(bytes.subarray(taken)));
  };

  drain(): void {
    for (let bytes = this.#unsent.shift(); bytes !== undefined; bytes = this.#unsent.shift()) {
      const taken = this.#offer(bytes);
      if (taken < bytes.length) return void this.#unsent.unshift(bytes.subarray(taken));
    }
  }

  #offer(bytes: Uint8Array): number {
    return Math.max(0, this.socket?.write(bytes) ?? 0);
  }
}

const HANDLERS: SocketHandler<End> = {
  handshake(socket) {
    socket.data.socket = socket;
    socket.data.drain();
  },
  data: ({ data: end }, chunk) => end.read(chunk),
  drain: ({ data: end }) => end.drain(),
  close: ({ data: end }) => void end.opposite.socket?.end(),
};

function serve(config: RelayConfig, direction: "outbound" | "inbound"): void {
  const { listen, dial } = config[direction];
  const { cert_file, key_file, ca_file } = config.tls;
  const [cert, key, ca] = [Bun.file(cert_file), Bun.file(key_file), Bun.file(ca_file)];
  const tls = { cert, key, ca, rejectUnauthorized: false };
  const open = (socket: Socket<End>): void => {
    const [accepted, dialed] = [new End(), new End()];
    [accepted.opposite, dialed.opposite, socket.data] = [dialed, accepted, accepted];
    const [local, wan] = direction === "outbound" ? [accepted, dialed] : [dialed, accepted];
    ({ fromServer: local.read, fromWan: wan.read } = pipesOf(config, wan.write, local.write));
    const options = { hostname: dial.host, port: dial.port, tls, data: dialed, socket: HANDLERS };
    Bun.connect(options).catch(() => socket.end());
  };
  Bun.listen({ hostname: listen.host, port: listen.port, tls, socket: { ...HANDLERS, open } });
}

const config = (await Bun.file(process.argv.at(-1)!).json()) as RelayConfig;
serve(config, "outbound");
serve(config, "inbound");
console.log("Server is ready");
