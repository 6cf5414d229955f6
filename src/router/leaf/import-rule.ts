// Lists the subjects that must not cross an account's leaf node connection, because the cluster imports them
// into that account. A nats-server applies a stream import where the subscriber is, and a service import
// where the publisher is. To the nats-server, a sidecar is both subscriber and publisher, so without this
// rule both clusters would apply each import. The rule only prevents duplicates, and is not a security
// boundary. See docs/develop/decisions/0029-imports-of-the-cluster.md.

import { SubjectList } from "../../access/permissions/subject-list.ts";
import { bytesOf } from "../../lib/bytes.ts";
import { matches } from "../../protocol/subject/match.ts";

/** The subjects of JetStream's flow control and acknowledgements; see passesForOwnConsumers(). */
const CROSSING_SERVICES = /^\$JS\.(?:FC|ACK)\./;

export interface ClusterImport {
  readonly type: "stream" | "service";
  /** The exporting account's name in the cluster. In operator mode, this is its public key. */
  readonly exporter: string;
  /** The subject in the importing account. */
  readonly subject: string;
}

export class ImportRule {
  static readonly NONE = new ImportRule([]);

  /** The subjects of stream imports. We advertise no interest within them to the hub, and drop the hub's
   *  messages on them unless a message names a queue group. These messages cross in the exporting account
   *  instead. */
  readonly streams: readonly string[];
  /** The subjects of service imports. We send the hub no messages on them, and withhold the hub's interest
   *  within them. These requests cross in the exporting account instead. */
  readonly services: readonly string[];
  /** The accounts that export the subjects in `streams`. */
  readonly exporters: ReadonlySet<string>;
  readonly streamList: SubjectList;
  readonly serviceList: SubjectList;
  /** The imported subjects of flow control and acknowledgements. We send the hub such a message only if it is
   *  for a consumer of this account. A message for any other consumer crosses in the exporting account, where
   *  consumers with equal names are kept apart. */
  readonly consumerList: SubjectList;

  /** `imports` must be the result of importsToBlock(). */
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

  /** Returns the imports that prevent a literal subject from crossing. */
  matching(subject: Uint8Array): ClusterImport[] {
    return this.imports.filter((each) => {
      if (passesForOwnConsumers(each)) return false;
      const pattern = bytesOf(each.subject);
      return matches(pattern, 0, pattern.length, subject, 0, subject.length);
    });
  }
}

/** Whether an import is of flow control or acknowledgements. Such messages must still cross in the importing
 *  account, because that account's own streams in other regions use the same subjects. */
export function passesForOwnConsumers({ type, subject }: Omit<ClusterImport, "exporter">): boolean {
  return type === "service" && CROSSING_SERVICES.test(subject);
}

/** Selects the imports to which the rule applies. A stream import is left out if the exporting account does
 *  not cross, because its messages must then cross in the importing account. A service import is always
 *  selected: otherwise the service would run once in each region. */
export function importsToBlock(
  imports: readonly ClusterImport[],
  crosses: (exporter: string) => boolean,
): ClusterImport[] {
  return imports.filter(({ type, exporter }) => type === "service" || crosses(exporter));
}
