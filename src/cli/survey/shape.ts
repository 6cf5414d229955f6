// The result of a survey, as `isthmus survey --json` prints it. An unknown figure is absent, never 0.

export interface Survey {
  readonly now: string;
  readonly version: string;
  /** The nats-server through which the survey has asked. */
  readonly server_name: string;
  readonly seconds: number;
  /** Of 1,000,000,000 bytes. */
  readonly price_per_gb: number;
  readonly regions: readonly SurveyRegion[];
  /** One for each direction between two regions: the congested ones first, then by their bytes. */
  readonly links: readonly SurveyLink[];
  readonly totals: SurveyTraffic;
  /** By their bytes. Mirrors, sources and consumers are part of their account's bytes. */
  readonly causes: readonly SurveyCause[];
  /** Signs of trouble that belong to no single link, such as elections. */
  readonly signs: readonly string[];
  /** What the survey could not see. */
  readonly unseen: readonly string[];
  /** The survey's own requests and their responses between regions. No other figure includes them. */
  readonly own_bytes: number;
  readonly verdict: SurveyVerdict;
}

export interface SurveyRegion {
  readonly name: string;
  /** Those that have answered, by name. */
  readonly servers: readonly { readonly name: string; readonly version: string }[];
  /** How many more servers have a gateway connection, but have never answered. */
  readonly silent_servers: number;
}

export interface SurveyTraffic {
  readonly messages_per_second: number;
  /** With protocol lines and TLS records, as `isthmus status` counts. */
  readonly bytes_per_second: number;
  /** An estimate of the same with the headers of TCP and IP. */
  readonly packet_bytes_per_second: number;
  /** Of `bytes_per_second`, for 30 days. */
  readonly cost: number;
  /** The part of `bytes_per_second` for which there is a sample. */
  readonly sampled_bytes_per_second: number;
  /** What compression would save of that part. Absent without a sample. */
  readonly saved_bytes_per_second?: number;
  readonly saved_cost?: number;
}

export interface SurveyLink extends SurveyTraffic {
  readonly from: string;
  readonly to: string;
  /** unstable: it has lost connections, though it is not congested and no server has stopped. */
  readonly state: "congested" | "unstable" | "ok";
  readonly signs: readonly string[];
  /** The shortest that a server has measured. */
  readonly rtt_ms?: number;
  /** One entry for each poll after the first; null where no answer came. */
  readonly history: {
    readonly bytes_per_second: readonly (number | null)[];
    readonly pending_bytes: readonly (number | null)[];
  };
}

export interface SurveyCause extends SurveyTraffic {
  /** A consumer is inferred from its rate: nats-server does not say where its client is. */
  readonly kind: "account" | "mirror" | "source" | "consumer";
  readonly account: string;
  /** Of a mirror, "STREAM", or "of ORIGIN" if only its origin has told of it; of a source, "STREAM < ORIGIN";
   *  of a consumer, "STREAM > CONSUMER". */
  readonly name?: string;
  /** Such as "east → west", the busiest first. */
  readonly links: readonly string[];
  /** Messages that wait in the stream. */
  readonly lag?: number;
}

export interface SurveyVerdict {
  readonly kind: "too busy" | "congested" | "expensive" | "unstable" | "not needed" | "unclear";
  readonly title: string;
  /** Whole sentences. */
  readonly reasons: readonly string[];
  /** What a tunnel beside each server would need, all together. */
  readonly tunnels: { readonly count: number; readonly memory_bytes: number; readonly cores: number };
}
