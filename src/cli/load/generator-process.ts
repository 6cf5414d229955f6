// One process of the load generator. It has its own pair of connections, and takes orders from its parent.

import { type Endpoint, type LoadEnd, openEnd } from "./endpoint.ts";
import { LoadTest, type Measurement, randomText } from "./load-test.ts";
import type { Workload } from "./report.ts";

export type LoadEnds = readonly [from: LoadEnd, to: LoadEnd];

/** Each order gets one answer, except that "stop" only hastens the answer to "run". */
export type GeneratorOrder =
  | { readonly type: "prepare"; readonly ends: LoadEnds; readonly load: Workload }
  | { readonly type: "run" }
  | { readonly type: "stop" };

export type GeneratorAnswer =
  | { readonly type: "ready" }
  | { readonly type: "measured"; readonly measurement: Measurement }
  | { readonly type: "failed"; readonly message: string };

/** Resolves when the parent has gone, however it ended. */
export function serveParent(): Promise<void> {
  let kept: { readonly from: Endpoint; readonly to: Endpoint; readonly text: Buffer } | undefined;
  let test: LoadTest | undefined;
  const obey = async (order: GeneratorOrder): Promise<GeneratorAnswer | null> => {
    switch (order.type) {
      case "prepare":
        kept ??= {
          from: await openEnd(order.ends[0], order.load.timeoutMillis),
          to: await openEnd(order.ends[1], order.load.timeoutMillis),
          text: randomText(order.load.sizeBytes),
        };
        test = new LoadTest(kept.from, kept.to, order.load, kept.text);
        await test.prepare();
        return { type: "ready" };
      case "run":
        return { type: "measured", measurement: await test!.run() };
      case "stop":
        test?.stop();
        return null;
    }
  };
  process.on("message", async (order: GeneratorOrder) => {
    const answer = await obey(order).catch(({ message }: Error) => ({ type: "failed", message }));
    if (answer !== null && process.connected) process.send!(answer);
  });
  // A terminal sends Ctrl-C to every process of the command, but the parent still needs the measurement.
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => {});
  return new Promise((resolve) => (process.connected ? process.once("disconnect", resolve) : resolve()));
}
