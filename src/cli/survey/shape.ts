// Defines a survey's result, as `isthmus survey --json` prints it. An unknown figure is absent, never 0.

export interface Survey {
  readonly now: string;
  readonly version: string;
  /** The nats-server to which the survey was connected. */
  readonly server_name: string;
  readonly seconds: number;
  /** The price of 1,000,000,000 bytes. */
  readonly price_per_gb: number;
  readonly regions: readonly SurveyRegion[];
  /** One entry for each direction between two regions. Congested links come first, then unstable ones, and
   *  each group is sorted by bytes. */
  readonly links: readonly SurveyLink[];
  readonly totals: SurveyTraffic;
  /** Sorted by bytes. Mirrors, sources and consumers are also included in their account's bytes. */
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
  /** The servers that responded, sorted by name. */
  readonly servers: readonly { readonly name: string; readonly version: string }[];
  /** How many more servers have a gateway connection, but have never answered. */
  readonly silent_servers: number;
}

export interface SurveyTraffic {
  readonly messages_per_second: number;
  /** Includes control lines and TLS records, as `isthmus status` does. */
  readonly bytes_per_second: number;
  /** An estimate that also includes the TCP and IP headers. */
  readonly packet_bytes_per_second: number;
  /** The cost of `bytes_per_second` over 30 days. */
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
  /** A link is "unstable" if it has lost connections although it is not congested and no server has
   *  stopped. */
  readonly state: "congested" | "unstable" | "ok";
  readonly signs: readonly string[];
  /** The shortest round-trip time that any server measured. */
  readonly rtt_ms?: number;
  /** Each list has one entry for each poll after the first. An entry is null if no response came. */
  readonly history: {
    readonly bytes_per_second: readonly (number | null)[];
    readonly pending_bytes: readonly (number | null)[];
  };
}

export interface SurveyCause extends SurveyTraffic {
  /** A consumer is inferred from its rate: nats-server does not say where its client is. */
  readonly kind: "account" | "mirror" | "source" | "consumer";
  readonly account: string;
  /** "STREAM" for a mirror, or "of ORIGIN" if only its origin reported it. "STREAM < ORIGIN" for a source,
   *  and "STREAM > CONSUMER" for a consumer. */
  readonly name?: string;
  /** The links that it uses, such as "east → west", busiest first. */
  readonly links: readonly string[];
  /** Messages that wait in the stream. */
  readonly lag?: number;
}

export interface SurveyVerdict {
  readonly kind: "too busy" | "congested" | "expensive" | "unstable" | "not needed" | "unclear";
  readonly title: string;
  /** The reasons, as complete sentences. */
  readonly reasons: readonly string[];
  /** The total resources needed to run a tunnel next to every server. */
  readonly tunnels: { readonly count: number; readonly memory_bytes: number; readonly cores: number };
}
