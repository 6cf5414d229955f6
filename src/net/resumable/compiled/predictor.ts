// Compresses short chunks, with a model for each direction of a resumable link. All models share one
// WebAssembly memory: creating a memory runs a full garbage collection, and peers choose how many links
// begin.

import { assert } from "../../../lib/assert.ts";
import { PREDICTOR_CODE } from "./predictor-code.ts";
import { CODED, CODED_PAGES, MODEL_PAGES, PLAIN_BYTES } from "./predictor-layout.ts";

/** See predictor.as. `model` is an address. */
interface PredictorCode {
  encode(model: number, size: number): number;
  decode(model: number, size: number): number;
  clear(model: number): void;
}

const PAGE_BYTES = 65_536;
/** The memory grows by this many models at a time, up to 4 GiB. */
const GROWTH_MODELS = 16;

/** The predictors of one server. */
export class Predictors {
  /** Created for the first one. */
  #memory: ModelMemory | null = null;

  /** Returns a predictor that has learned nothing; null if there is no memory for it. */
  open(): Predictor | null {
    this.#memory ??= new ModelMemory();
    const model = this.#memory.acquire();
    return model === null ? null : new Predictor(this.#memory, model);
  }
}

/** Either encodes or decodes all chunks of one direction. */
export class Predictor {
  constructor(
    private readonly memory: ModelMemory,
    private readonly model: number,
  ) {}

  /** Returns the encoded chunk. Valid until the next call of any predictor. */
  encode(chunk: Uint8Array): Uint8Array {
    assert(chunk.length <= PLAIN_BYTES, "a chunk too large for the predictor");
    const { bytes, code } = this.memory;
    bytes.set(chunk, this.model);
    return bytes.subarray(CODED, CODED + code.encode(this.model, chunk.length));
  }

  /** Returns the plain chunk; null if it is empty or larger than any of ours. It is a copy: delivering it may
   *  open another predictor, and a memory that grows empties its views. */
  decode(chunk: Uint8Array): Uint8Array | null {
    const { bytes, code } = this.memory;
    bytes.set(chunk, CODED);
    const length = code.decode(this.model, chunk.length);
    return length === 0 ? null : bytes.slice(this.model, this.model + length);
  }

  /** Leaves the model to the next predictor. Call it once, and nothing after it. */
  close(): void {
    this.memory.release(this.model);
  }
}

class ModelMemory {
  readonly #memory = new WebAssembly.Memory({ initial: CODED_PAGES });
  readonly code: PredictorCode;
  bytes = new Uint8Array(this.#memory.buffer);
  /** Addresses of models that were used before, and of the first one that never was. */
  readonly #released: number[] = [];
  #unused = CODED_PAGES * PAGE_BYTES;

  constructor() {
    const module = new WebAssembly.Module(Uint8Array.fromBase64(PREDICTOR_CODE));
    const { exports } = new WebAssembly.Instance(module, { env: { memory: this.#memory } });
    this.code = exports as unknown as PredictorCode;
  }

  /** Returns the address of a new model; null if the memory cannot grow. */
  acquire(): number | null {
    const released = this.#released.pop();
    if (released !== undefined) {
      this.code.clear(released);
      return released;
    }
    const model = this.#unused;
    if (model === this.bytes.length && !this.#grow()) return null;
    this.#unused += MODEL_PAGES * PAGE_BYTES;
    return model;
  }

  release(model: number): void {
    this.#released.push(model);
  }

  #grow(): boolean {
    try {
      this.#memory.grow(GROWTH_MODELS * MODEL_PAGES);
    } catch {
      return false;
    }
    this.bytes = new Uint8Array(this.#memory.buffer);
    return true;
  }
}
