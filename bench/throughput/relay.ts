// The minimal relay, which shows the least that a tunnel can cost. It has TLS on both sides and optionally
// zstd on the WAN, but it parses nothing, bounds nothing and cannot resume. Arguments: -c FILE.

import { constants, createZstdCompress, createZstdDecompress } from "node:zlib";
import type { Socket, SocketHandler } from "bun";
import type { ZlibCodec } from "../../src/lib/zlib-codec.ts";
import { FAST_LEVEL } from "../../src/wan/compression/compression-level.ts";
import type { Address } from "../../test/lab/network.ts";

/** The contents of the configuration file. */
export interface RelayConfig {
  readonly compresses: boolean;
  readonly tls: { readonly cert_file: string; readonly key_file: string; readonly ca_file: string };
  readonly outbound: Route;
  readonly inbound: Route;
}

interface Route {
  readonly listen: Address;
  readonly dial: Address;
}

/** Takes bytes, which are valid only during the call. */
type Pipe = (bytes: Uint8Array) => void;

/** The parameters of a tunnel on a link that is not congested. */
const PARAMS = { [constants.ZSTD_c_compressionLevel]: FAST_LEVEL, [constants.ZSTD_c_windowLog]: 17 };
const OUT = new Uint8Array(1 << 20);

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
    local.read = config.compresses ? coding(createZstdCompress({ params: PARAMS }), wan.write) : wan.write;
    wan.read = config.compresses ? coding(createZstdDecompress(), local.write) : local.write;
    const options = { hostname: dial.host, port: dial.port, tls, data: dialed, socket: HANDLERS };
    Bun.connect(options).catch(() => socket.end());
  };
  Bun.listen({ hostname: listen.host, port: listen.port, tls, socket: { ...HANDLERS, open } });
}

/** Passes the bytes through a zstd stream, and flushes it after each call. */
function coding(stream: object, next: Pipe): Pipe {
  const { _handle: handle, _writeState: state } = stream as ZlibCodec;
  return (bytes) => {
    for (let left = bytes.length, room = 0; room === 0;) {
      handle.writeSync(constants.ZSTD_e_flush, bytes, bytes.length - left, left, OUT, 0, OUT.length);
      [room, left] = [state[0]!, state[1]!];
      if (room < OUT.length) next(OUT.subarray(0, OUT.length - room));
    }
  };
}

const config = (await Bun.file(process.argv.at(-1)!).json()) as RelayConfig;
serve(config, "outbound");
serve(config, "inbound");
console.log("Server is ready");
