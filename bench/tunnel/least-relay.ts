// The least that a tunnel must do, as the floor of its cost: TLS on both sides, zstd on the WAN, and one
// flush in a window. It parses nothing, bounds nothing and cannot resume. Arguments: -c FILE.

import { constants, createZstdCompress, createZstdDecompress } from "node:zlib";
import type { Socket, SocketHandler } from "bun";
import type { ZlibCodec } from "../../src/lib/zlib-codec.ts";
import { WINDOW_MILLIS_MAX } from "../../src/sending/constants.ts";
import type { Address } from "../../test/lab/network.ts";

/** The contents of the file. */
export interface LeastRelay {
  readonly tls: { readonly cert_file: string; readonly key_file: string; readonly ca_file: string };
  readonly outbound: Route;
  readonly inbound: Route;
}

interface Route {
  readonly listen: Address;
  readonly dial: Address;
}

const { ZSTD_e_continue, ZSTD_e_flush, ZSTD_c_compressionLevel, ZSTD_c_windowLog } = constants;
/** Those of a tunnel on a link that is not full. */
const PARAMS = { [ZSTD_c_compressionLevel]: 1, [ZSTD_c_windowLog]: 17 };
const OUT = new Uint8Array(8 << 20);
const NOTHING = new Uint8Array(0);

/** One socket of a relayed connection. */
class End {
  opposite!: End;
  socket: Socket<End> | null = null;
  readonly #codec: ZlibCodec;
  readonly #unsent: Uint8Array[] = [];
  #flushedAt = 0;
  #isGathering = false;

  constructor(private readonly isWan: boolean) {
    const stream = isWan ? createZstdDecompress() : createZstdCompress({ params: PARAMS });
    this.#codec = stream as unknown as ZlibCodec;
  }

  read(chunk: Uint8Array): void {
    if (this.isWan || this.#isGathering) return this.#pass(ZSTD_e_continue, chunk);
    const millis = this.#flushedAt + WINDOW_MILLIS_MAX - performance.now();
    if (millis <= 0) return this.#flush(chunk);
    this.#isGathering = true;
    setTimeout(() => this.#flush(NOTHING), millis);
    this.#pass(ZSTD_e_continue, chunk);
  }

  #flush(chunk: Uint8Array): void {
    this.#isGathering = false;
    this.#flushedAt = performance.now();
    this.#pass(ZSTD_e_flush, chunk);
  }

  #pass(mode: number, chunk: Uint8Array): void {
    const { _handle: handle, _writeState: state } = this.#codec;
    handle.writeSync(mode, chunk, 0, chunk.length, OUT, 0, OUT.length);
    if (state[0]! < OUT.length) this.opposite.#write(OUT.subarray(0, OUT.length - state[0]!));
  }

  #write(bytes: Uint8Array): void {
    const taken = this.#unsent.length === 0 ? Math.max(0, this.socket?.write(bytes) ?? 0) : 0;
    if (taken < bytes.length) this.#unsent.push(bytes.slice(taken));
  }

  drain(): void {
    for (const bytes of this.#unsent.splice(0)) this.#write(bytes);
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

function serve({ tls: files }: LeastRelay, { listen, dial }: Route, isInbound: boolean): void {
  const [cert, key, ca] = [Bun.file(files.cert_file), Bun.file(files.key_file), Bun.file(files.ca_file)];
  const tls = { cert, key, ca, rejectUnauthorized: false };
  const open = (socket: Socket<End>): void => {
    const [accepted, dialed] = [new End(isInbound), new End(!isInbound)];
    [accepted.opposite, dialed.opposite, socket.data] = [dialed, accepted, accepted];
    const options = { hostname: dial.host, port: dial.port, tls, data: dialed, socket: HANDLERS };
    Bun.connect(options).catch(() => socket.end());
  };
  Bun.listen({ hostname: listen.host, port: listen.port, tls, socket: { ...HANDLERS, open } });
}

const config = (await Bun.file(process.argv.at(-1)!).json()) as LeastRelay;
serve(config, config.outbound, false);
serve(config, config.inbound, true);
console.log("Server is ready");
