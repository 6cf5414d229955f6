// Messages between the bench and the process that simulates the remote region and its clients.

import type { Tls } from "../lib/tls.ts";
import type { ChurnSample, ChurnSpec } from "./churn.ts";
import type { MovingSample, MovingSpec } from "./moving.ts";
import type { ReceivingSample, ReceivingSpec } from "./receiving.ts";
import type { TestedSystem } from "./remote-region.ts";
import type { SendingSample, SendingSpec, ThresholdSample } from "./sending.ts";

export type Question =
  | { readonly ask: "listen"; readonly old: boolean; readonly tls: Tls }
  | { readonly ask: "receive"; readonly system: TestedSystem; readonly spec: ReceivingSpec }
  | { readonly ask: "send" | "threshold"; readonly system: TestedSystem; readonly spec: SendingSpec }
  | { readonly ask: "move"; readonly system: TestedSystem; readonly spec: MovingSpec }
  | { readonly ask: "churn"; readonly system: TestedSystem; readonly spec: ChurnSpec }
  | { readonly ask: "next"; readonly warmUpMillis: number };

export type Sample = ReceivingSample | SendingSample | ThresholdSample | MovingSample | ChurnSample;

/** The port for "listen". Otherwise it is the case's next step, or its sample if it has finished. */
export type Answer = number | "warm-up" | "round" | Sample;
