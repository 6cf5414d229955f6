// The subjects that the imports of a cluster keep off the importing account's connection. A nats-server
// applies a stream import where the subscriber is, and a service import where the publisher is. To it a
// sidecar is both, so without this rule both clusters would apply each import. See
// docs/develop/decisions/0029-imports-of-the-cluster.md.

import { SubjectList } from "../../accounts/permissions/subject-list.ts";
import { bytesOf } from "../../lib/bytes.ts";
import { matches } from "../../protocol/subject/match.ts";
import type { ClusterImport } from "./account-details.ts";

/** See passesForOwnConsumers(). */
const CROSSING_SERVICES = /^\$JS\.(?:FC|ACK)\./;

export class ImportRule {
  static readonly NONE = new ImportRule([]);

  /** The hub gets no interest within these subjects, and its messages on them are dropped unless they name
   *  a queue group. They cross in the exporting account. */
  readonly streams: readonly string[];
  /** The hub gets no messages on these subjects, and its interest within them is withheld. Requests cross in
   *  the exporting account. */
  readonly services: readonly string[];
  /** Those of `streams`. */
  readonly exporters: ReadonlySet<string>;
  readonly streamList: SubjectList;
  readonly serviceList: SubjectList;
  /** The hub gets a message on these subjects only for a consumer of this account. For any other consumer
   *  it crosses in the exporting account, where equal names are kept apart. */
  readonly consumerList: SubjectList;

  /** `imports`: the result of keptAtHome(). */
  constructor(readonly imports: readonly ClusterImport[]) {
    const subjectsOf = (type: ClusterImport["type"]): string[] =>
      imports.filter((each) => each.type === type).map(({ subject }) => subject);
    this.streams = subjectsOf("stream");
    this.services = subjectsOf("service").filter((subject) => !CROSSING_SERVICES.test(subject));
    this.exporters = new Set(imports.filter(({ type }) => type === "stream").map(({ exporter }) => exporter));
    this.streamList = new SubjectList(this.streams);
    this.serviceList = new SubjectList(this.services);
    this.consumerList = new SubjectList(
      subjectsOf("service").filter((subject) => CROSSING_SERVICES.test(subject)),
    );
  }

  /** The imports that keep a literal subject from crossing. */
  matching(subject: Uint8Array): ClusterImport[] {
    return this.imports.filter((each) => {
      if (passesForOwnConsumers(each)) return false;
      const pattern = bytesOf(each.subject);
      return matches(pattern, 0, pattern.length, subject, 0, subject.length);
    });
  }
}

/** Flow control and acknowledgements also go to the account's own streams in other regions. */
export function passesForOwnConsumers({ type, subject }: Omit<ClusterImport, "exporter">): boolean {
  return type === "service" && CROSSING_SERVICES.test(subject);
}

/** Selects the imports to which the rule applies. A stream whose exporter does not cross must cross as the
 *  importer's copy. A service never does: it would run once in each region. */
export function keptAtHome(
  imports: readonly ClusterImport[],
  crosses: (exporter: string) => boolean,
): ClusterImport[] {
  return imports.filter(({ type, exporter }) => type === "service" || crosses(exporter));
}
