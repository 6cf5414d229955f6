// The report of a load test, as `isthmus bench --json` prints it.

import type { Counts } from "./tally.ts";

export interface LoadReport {
  /** When the test began, in ISO 8601 format. */
  readonly date: string;
  /** The version of `isthmus bench`. */
  readonly version: string;
  /** The machine that generated the load. */
  readonly machine: { readonly cpuModel: string; readonly coreCount: number };
  readonly from: LoadedServer;
  readonly to: LoadedServer;
  /** In a sweep, the load of the first step. */
  readonly load: Workload;
  /** In the order in which they ran. A test at a fixed rate has one step. */
  readonly steps: readonly LoadStep[];
  readonly sweep: SweepResult | null;
  readonly verdict: LoadVerdict;
  /** Whether a signal or the time limit of a sweep cut a step short, or the probes before it. */
  readonly interrupted: boolean;
  /** Why the test failed; empty if it passed. */
  readonly problems: readonly string[];
}

export interface LoadVerdict {
  /**
   * "passed" means that the fixed rate held, or that a sweep reached --max-rate. "deployment" means that
   * there is evidence that the deployment is the limit. "faults" means that messages were lost, duplicated or
   * reordered at the fixed rate, or at the first rate of a sweep.
   */
  readonly result: "passed" | "deployment" | "faults" | "inconclusive";
  /** "unconfirmed" means that only one attempt had evidence, and "unfinished" that the test ended early. */
  readonly reason: StepFinding | "unconfirmed" | "unfinished" | null;
  /** The index of the step that shows the reason. */
  readonly stepIndex: number | null;
}

/** What held a step back. Only "queue" and "loss" are evidence against the deployment. */
export type StepFinding = "queue" | "loss" | "no-queue" | "outage" | NonNullable<LoadStep["limitedBy"]>;

/** The server to which one end of the test connected first. */
export interface LoadedServer {
  /** Without credentials. */
  readonly url: string;
  readonly name: string;
  /** The version that the server announces to clients. Isthmus announces a version of nats-server. */
  readonly version: string;
}

export interface Workload {
  readonly sizeBytes: number;
  /** Messages per second, or null to send as fast as the deployment delivers them. */
  readonly rate: number | null;
  /** For each process of the generator. */
  readonly subjectCount: number;
  readonly requestPercent: number;
  readonly seconds: number;
  /** The limit for the 99th percentile of the one-way latency of all messages; null if there is none. */
  readonly budgetMillis: number | null;
  readonly subjectPrefix: string;
  readonly inboxPrefix: string;
  /** The longest wait for a connection, for a probe to get through before a step, and for each further
   *  message after the last one was sent. */
  readonly timeoutMillis: number;
}

export interface SweepResult {
  readonly budgetMillis: number;
  /** The highest rate that held, in messages per second; null if none did. */
  readonly highestRate: number | null;
  /** How the lowest rate that did not hold failed, or what else ended the search. "generator" stands for any
   *  value of `LoadStep.limitedBy`. "interrupt" is a signal, or an error that is listed in `problems`. */
  readonly endedBy: "latency" | "loss" | "rate" | "generator" | "max-rate" | "max-duration" | "interrupt";
}

export interface LoadStep {
  /** The requested messages per second; null for maximum throughput. */
  readonly rate: number | null;
  /** The time from the first message to the last arrival, but at least the time spent sending. */
  readonly seconds: number;
  readonly messagesPerSecond: number;
  /** Payload throughput in one direction. */
  readonly megabytesPerSecond: number;
  /** The counts of events and requests, with their one-way latency from the time at which they were due. */
  readonly messages: Counts;
  /** The counts of responses, with the round-trip time. `sent` is the number of requests. */
  readonly responses: Counts;
  /** The least time for which a queue delayed the messages, or the responses, of the step's second half. */
  readonly queueMillis: number;
  /** Whether the step ran to its end without a failure. */
  readonly held: boolean;
  /** The gravest failure. "loss" includes duplicated and reordered messages. */
  readonly failure: "loss" | "latency" | "rate" | null;
  /** Whether the step was cut short. Its counts then leave out the messages that were in flight. */
  readonly interrupted: boolean;
  /**
   * The generator's own limit, if that explains why the budget or the rate was missed, or set the maximum
   * throughput. "generator" means that a process saturated its core, "window" that it could not keep enough
   * messages in flight for the path's latency, and "machine" that it was not run on time.
   */
  readonly limitedBy: "generator" | "window" | "machine" | null;
  readonly processCount: number;
  /** The CPU time of the generator's busiest process, as a share of one core. */
  readonly generatorCpu: number;
  /** The longest time for which a process of the generator did not run. Latencies and the gap include it. */
  readonly generatorPauseMillis: number;
  /** The longest time for which one of the generator's processes received no message. */
  readonly messageGap: Gap;
  /** The same for responses. Its length is 0 if there were no requests. */
  readonly responseGap: Gap;
  readonly reconnects: readonly ClientReconnect[];
  /** The messages that arrived in each of the equal intervals of `load.seconds`. */
  readonly timeline: readonly LoadInterval[];
  /** The servers of --monitor. */
  readonly servers: readonly ServerUsage[];
}

export interface Gap {
  readonly millis: number;
  /** When it began, from the start of the step. */
  readonly atSeconds: number;
  /** Whether traffic had not resumed by the end of the step. `millis` is then a lower bound. */
  readonly isUnfinished: boolean;
}

export interface ClientReconnect {
  readonly end: "from" | "to";
  /** The name of the server to which the generator reconnected. */
  readonly server: string;
  /** From the start of the step. */
  readonly atSeconds: number;
}

export interface LoadInterval {
  readonly received: number;
  /** The highest one-way latency; 0 if nothing arrived. */
  readonly delayMillis: number;
}

export interface ServerUsage {
  /** The monitoring URL, without credentials. */
  readonly url: string;
  readonly name: string;
  /** Such as "nats-server 2.15.4" or "isthmus 0.11.0". */
  readonly version: string;
  /** The mean CPU usage, as a share of one core. Null without a sample; the first is taken after 2 s. */
  readonly cpu: number | null;
  /** The server's whole CPU time, divided by the messages that arrived. */
  readonly cpuMicrosPerMessage: number | null;
  /** The highest resident memory of all samples. */
  readonly memoryBytes: number | null;
  /** The number of samples that the server did not answer. */
  readonly missedSamples: number;
}
