// Instantiates the fast path's WebAssembly module, and owns its memory. That memory also contains the
// *arena*, which holds the receive window and the output buffers. On machines without WebAssembly SIMD there
// is no fast path, and all messages take the slow path.

import { FAST_PATH_CODE } from "./fast-path-code.ts";

/** Sizes and positions in the memory, as exported by fast-path.as. */
export type Layout = Readonly<
  Record<
    | "PREFIX"
    | "PREFIX_BYTES"
    | "KEY"
    | "KEY_BYTES_MAX"
    | "RANDOM_STATE"
    | "OUTPUTS"
    | "OUTPUT_COUNT"
    | "OUTPUT_BYTES"
    | "OUTPUT_LIMIT"
    | "OUTPUT_MESSAGES"
    | "OUTPUT_PAYLOAD_BYTES"
    | "TABLE"
    | "TABLE_SLOTS"
    | "SLOT_ENTRY"
    | "SLOT_BYTES"
    | "GENERATIONS"
    | "GENERATION_COUNT"
    | "SUBJECT_GENERATIONS"
    | "SUBJECT_GENERATION_COUNT"
    | "HEAP"
    | "HEAP_BYTES"
    | "ARENA"
    | "RUN_MESSAGES"
    | "RUN_PAYLOAD_BYTES"
    | "RUN_NEEDS_FLUSH"
    | "HEAP_USED"
    | "TOUCHED"
    | "SEED"
    | "SAMPLES_PER_BYTE"
    | "LINE_SUBJECT"
    | "LINE_SUBJECT_BYTES"
    | "LINE_SIZE"
    | "UNSEEN"
    | "CACHED"
    | "ENTRY_SCOPE"
    | "ENTRY_PLAN"
    | "ENTRY_ACCOUNT_COUNTER"
    | "ENTRY_SUBJECT_COUNTER"
    | "ENTRY_VERSION"
    | "ENTRY_LENGTH"
    | "ENTRY_KEY"
    | "PLAN_TARGETS"
    | "PLAN_FLAGS"
    | "PLAN_MESSAGES"
    | "PLAN_PAYLOAD_BYTES"
    | "PLAN_LINE_BYTES"
    | "PLAN_BYTES"
    | "TARGET_OUTPUT"
    | "TARGET_PREFIX"
    | "TARGET_PREFIX_BYTES"
    | "TARGET_FIRST"
    | "TARGET_SIZE_MAX"
    | "TARGET_PREFIXES_BYTES"
    | "TARGET_MESSAGES"
    | "TARGET_SIZE"
    | "GROUP_TARGETS"
    | "GROUP_BYTES"
    | "REFUSES_REPLY"
    | "REFUSES_SERVER_REPLY"
    | "REFUSES_HEADERS"
    | "CHECKS_REPLY"
    | "IS_METERED"
    | "IS_NEVER_SAMPLED"
    | "HAS_SUBJECT"
    | "HAS_GROUPS",
    number
  >
>;

interface Code {
  /** See fast-path.as. */
  run(
    at: number,
    end: number,
    prefix: number,
    scope: number,
    self: number,
    headers: number,
    sizeMax: number,
    lineMax: number,
  ): number;
  /** See cache-table.as. */
  sight(scope: number, from: number, length: number): number;
}

type Share = (subject: number, subjectBytes: number, key: number, keyBytes: number, slot: number) => number;

type Metered = (plan: number, line: number, reply: number, replyBytes: number, weight: number) => void;

const PAGE_BYTES = 65_536;

/** Compiled once, so that all servers in this process share the code that the JIT has optimized. */
const MODULE = moduleOf(Uint8Array.fromBase64(FAST_PATH_CODE));

export class FastPathMemory {
  readonly layout: Layout;
  readonly code: Code;
  /** Three views of the whole memory. */
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly words: Int32Array<ArrayBuffer>;
  readonly floats: Float64Array;
  /**
   * Makes room for `size` bytes in an output buffer. Returns false when the peer must not receive more now.
   */
  acquire: (output: number, size: number) => boolean = () => false;

  /** Finds the plan that an uncached subject can share with other subjects; see cache-table.as. */
  share: Share = () => 0;

  /** Callbacks that check whether a reply may be forwarded unchanged, and report a message to the traffic
   *  meter; see fast-path.as. */
  keepsReply: (from: number, to: number) => boolean = () => false;
  metered: Metered = () => {};

  private constructor(module: WebAssembly.Module, arenaBytes: number) {
    // The layout is only known from an instance, and an instance needs its memory first. So a throwaway
    // instance with one page of memory is created just to read the layout.
    const host = {
      acquire: (output: number, size: number) => (this.acquire(output, size) ? 1 : 0),
      share: ((subject, length, key, keyBytes, slot) =>
        this.share(subject, length, key, keyBytes, slot)) as Share,
      keepsReply: (from: number, to: number) => (this.keepsReply(from, to) ? 1 : 0),
      metered: ((plan, line, reply, replyBytes, weight) =>
        this.metered(plan, line, reply, replyBytes, weight)) as Metered,
    };
    const layout = layoutOf(new WebAssembly.Instance(module, { env: { memory: memoryOf(1) }, host }));
    const memory = memoryOf(Math.ceil((layout.ARENA + arenaBytes) / PAGE_BYTES));
    const { exports } = new WebAssembly.Instance(module, { env: { memory }, host });
    this.layout = layout;
    this.code = exports as unknown as Code;
    this.bytes = new Uint8Array(memory.buffer as ArrayBuffer);
    this.words = new Int32Array(memory.buffer as ArrayBuffer);
    this.floats = new Float64Array(memory.buffer);
  }

  /** Creates the memory with an arena of `arenaBytes` bytes. Returns null if this machine cannot run the fast
   *  path. */
  static load(arenaBytes: number): FastPathMemory | null {
    if (MODULE === null) return null;
    try {
      return new FastPathMemory(MODULE, arenaBytes);
    } catch {
      return null;
    }
  }

  /** The generation counters of accounts. */
  get generations(): Int32Array<ArrayBuffer> {
    const { GENERATIONS, GENERATION_COUNT } = this.layout;
    return this.words.subarray(GENERATIONS >> 2, (GENERATIONS >> 2) + GENERATION_COUNT);
  }

  /** The generation counters of subjects. */
  get subjectGenerations(): Int32Array<ArrayBuffer> {
    const { SUBJECT_GENERATIONS, SUBJECT_GENERATION_COUNT } = this.layout;
    return this.words.subarray(
      SUBJECT_GENERATIONS >> 2,
      (SUBJECT_GENERATIONS >> 2) + SUBJECT_GENERATION_COUNT,
    );
  }

  /** The state of the random generator that chooses members of queue groups. */
  get randomState(): Int32Array {
    return this.words.subarray(this.layout.RANDOM_STATE >> 2, (this.layout.RANDOM_STATE >> 2) + 1);
  }

  /** Returns the part of the memory for the arena. */
  arena(bytes: number): Uint8Array<ArrayBuffer> {
    return this.bytes.subarray(this.layout.ARENA, this.layout.ARENA + bytes);
  }
}

/** Returns null when the machine cannot run the code. */
function moduleOf(code: Uint8Array<ArrayBuffer>): WebAssembly.Module | null {
  return WebAssembly.validate(code) ? new WebAssembly.Module(code) : null;
}

function memoryOf(pages: number): WebAssembly.Memory {
  return new WebAssembly.Memory({ initial: pages, maximum: pages });
}

/** Exported constants are WebAssembly globals. */
function layoutOf({ exports }: WebAssembly.Instance): Layout {
  const numbers = Object.entries(exports).flatMap(([name, value]) =>
    value instanceof WebAssembly.Global ? [[name, Number(value.value)]] : [],
  );
  return Object.fromEntries(numbers) as Layout;
}
