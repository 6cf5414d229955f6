// Streams a connection's protocol events to a client of the admin socket, as JSON lines. Such a *tap* ends
// when the client disconnects.

import { dateOf } from "../lib/clock.ts";
import { jsonOf } from "../lib/json.ts";
import type { AnyCore } from "../server/any-core.ts";
import { Tap, type TapOptions, type TapSink } from "../server/tap.ts";
import type { TapEvent } from "../server/tap-events.ts";

/** Maximum bytes buffered for a slow client; further events are dropped and counted. */
const WAITING_BYTES_MAX = 1 << 20;

/** Maximum payload bytes per event. */
const PAYLOAD_BYTES_MAX = 4_096;

const TICK_MILLIS = 250;

interface TapStreamOptions extends TapOptions {
  /** Includes payloads, encoded as base64. */
  readonly payload: boolean;
}

/** Maximum number of open taps, since each slows its connection down. */
const TAPS_MAX = 4;

export class Taps {
  #open = 0;

  open(
    core: AnyCore | null,
    options: TapStreamOptions,
  ): ReadableStream<Uint8Array> | { readonly why: string } {
    if (this.#open >= TAPS_MAX) return { why: `the limit of ${TAPS_MAX} taps is reached` };
    const stream = core === null ? null : tapStream(core, options, () => this.#open--);
    if (stream === null)
      return { why: `link ${JSON.stringify(options.link)} not found, or it already has a tap` };
    this.#open++;
    return stream;
  }
}

/** Returns null if the link does not exist or already has a tap. `done` is called once, when the tap ends. */
function tapStream(
  core: AnyCore,
  options: TapStreamOptions,
  done: () => void,
): ReadableStream<Uint8Array> | null {
  let controller: ReadableStreamDefaultController<Uint8Array> | null = null;
  let timer: Timer | undefined;
  const put = (document: object): void => controller?.enqueue(Buffer.from(`${jsonOf(document)}\n`));
  const sink: TapSink = {
    event: (link, at, event) => {
      if ((controller?.desiredSize ?? 0) <= 0) return false;
      put({
        at: new Date(dateOf(core.environment.clock, at)).toISOString(),
        link,
        ...eventFields(event, options.payload),
      });
      return true;
    },
    dropped: (dropped) => put({ dropped }),
    ended: (why, count, dropped) => {
      clearInterval(timer);
      put({ ended: why, shown: count, dropped });
      controller?.close();
      controller = null;
      done();
    },
  };
  const tap = Tap.open(core, options, sink);
  if (tap === null) return null;
  return new ReadableStream<Uint8Array>(
    {
      start: (own) => {
        controller = own;
        put({ links: tap.links });
        timer = setInterval(() => tap.tick(core.now()), TICK_MILLIS);
      },
      cancel: () => {
        controller = null;
        tap.end("stopped");
      },
    },
    new ByteLengthQueuingStrategy({ highWaterMark: WAITING_BYTES_MAX }),
  );
}

function eventFields({ payload, ...event }: TapEvent, withPayload: boolean): object {
  if (payload === undefined || !withPayload) return event;
  const head = payload.subarray(0, PAYLOAD_BYTES_MAX);
  const isCut = head.length < payload.length;
  return { ...event, payload: Buffer.from(head).toString("base64"), ...(isCut ? { cut: true } : {}) };
}
