// The compiled forms of stream imports, service imports and subject mappings, which translate subjects.

import { bytesOf, rangeEquals, textOf } from "../../../lib/bytes.ts";
import type { Millis } from "../../../lib/clock.ts";
import { below, type Random } from "../../../lib/random.ts";
import { SubjectTransform, withPlaceholders, withWildcards } from "../../../protocol/subject/mapping.ts";
import { collides, covers, intersection, matches } from "../../../protocol/subject/match.ts";
import { hasWildcard, isValidSubject } from "../../../protocol/subject/subject.ts";
import type {
  DestinationOptions,
  MappingOptions,
  ResponseType,
  ServiceImportOptions,
  StreamImportOptions,
} from "./options.ts";

const PERCENT = 100;

/** A stream import, with which the importing account receives the exporter's messages under its own
 *  subjects. */
export class StreamImport {
  /** The transforms from the exporter's subject to the local subject, and back. They are null if the import
   *  does not rename, or if its subject has no wildcard. */
  readonly #out: SubjectTransform | null = null;
  readonly #back: SubjectTransform | null = null;
  readonly subject: Uint8Array;
  /** The subject pattern in the importing account. */
  readonly local: Uint8Array;
  /** True once the account no longer has this import. Its shadow rows may remain for some turns. */
  isRemoved = false;

  constructor(
    readonly exporter: number,
    { subject, to }: StreamImportOptions,
  ) {
    this.subject = bytesOf(subject);
    this.local = bytesOf(to);
    if (to === subject || !hasWildcard(this.subject, 0, this.subject.length)) return;
    this.local = bytesOf(withWildcards(to).pattern);
    this.#out = strict(subject, withPlaceholders(to));
    this.#back = this.#out?.reverse() ?? null;
  }

  /** Translates a literal subject of the exporting account into its subject in the importing account.
   *  Returns null if it has none; see SubjectTransform.map(). */
  localOf(buf: Uint8Array, from: number, to: number): Uint8Array | null {
    if (this.#out !== null) return this.#out.map(buf, from, to);
    return this.#isUnchanged ? buf.slice(from, to) : this.local;
  }

  /** Reports whether a pattern of the importing account matches any subject of this import. */
  overlaps(buf: Uint8Array, from: number, to: number): boolean {
    return collides(this.local, 0, this.local.length, buf, from, to);
  }

  /** Translates a pattern of the importing account into the pattern to subscribe to in the exporting account.
   *  Returns null if the pattern does not overlap this import, or cannot be translated. */
  importedPattern(buf: Uint8Array, from: number, to: number): Uint8Array | null {
    const { local } = this;
    if (covers(buf, from, to, local, 0, local.length)) return this.subject;
    if (!this.overlaps(buf, from, to)) return null;
    const common = bytesOf(intersection(textOf(buf, from, to), textOf(local))!);
    if (this.#back !== null) return this.#back.map(common, 0, common.length);
    return this.#isUnchanged ? common : this.subject;
  }

  get #isUnchanged(): boolean {
    return rangeEquals(this.subject, 0, this.subject.length, this.local);
  }
}

/** A service import, with which the exporting account responds to the importer's requests. */
export class ServiceImport {
  readonly response: ResponseType;
  readonly thresholdMillis: Millis;
  readonly share: boolean;
  /** Identifies the export among those of all accounts. */
  readonly exportKey: string;
  /** The subject pattern in the importing account. */
  readonly local: Uint8Array;
  readonly #subject: Uint8Array;
  readonly #isRenamed: boolean;
  readonly #out: SubjectTransform | null = null;

  constructor(
    readonly importer: number,
    readonly exporter: number,
    { subject, exported = subject, to, response, thresholdMillis, share }: ServiceImportOptions,
  ) {
    this.exportKey = `${exporter} ${exported}`;
    this.response = response;
    this.thresholdMillis = thresholdMillis;
    this.share = share;
    this.#subject = bytesOf(subject);
    this.local = bytesOf(to);
    this.#isRenamed = to !== subject;
    if (!this.#isRenamed || !hasWildcard(this.#subject, 0, this.#subject.length)) return;
    this.local = bytesOf(withWildcards(to).pattern);
    this.#out = requestTransform(subject, to);
  }

  /** Translates a request's literal subject into its subject in the exporting account. Returns null if it has
   *  none; see SubjectTransform.map(). */
  subjectOf(buf: Uint8Array, from: number, to: number): Uint8Array | null {
    if (this.#out !== null) return this.#out.map(buf, from, to);
    if (!hasWildcard(this.#subject, 0, this.#subject.length)) return this.#subject;
    // The importer chooses its local subject freely, so that subject must never reach the exporter.
    return this.#isRenamed ? null : buf.slice(from, to);
  }

  /** Reports whether the import covers buf[from, to), which is a subject or pattern of the exporting
   *  account. */
  covers(buf: Uint8Array, from: number, to: number): boolean {
    return isValidSubject(buf, from, to) && covers(this.#subject, 0, this.#subject.length, buf, from, to);
  }
}

/** A subject mapping with weighted destinations. Source: nats-server 2.15, AddWeightedMappings. */
export class Mapping {
  readonly source: Uint8Array;
  readonly isLiteral: boolean;
  readonly #choices: readonly { readonly transform: SubjectTransform; readonly upTo: number }[];

  constructor({ source, destinations }: MappingOptions, cluster: string) {
    this.source = bytesOf(source);
    this.isLiteral = !hasWildcard(this.source, 0, this.source.length);
    const here = destinations.filter((each) => each.cluster === cluster);
    const chosen = here.length > 0 ? here : destinations.filter((each) => each.cluster === null);
    const all = destinations.some(({ destination }) => destination === source)
      ? chosen
      : whole(source, chosen);
    let upTo = 0;
    this.#choices = [...all]
      .sort((a, b) => a.weight - b.weight)
      .flatMap(({ destination, weight }) => {
        const transform = SubjectTransform.compile(source, destination);
        upTo += weight;
        return transform instanceof SubjectTransform ? [{ transform, upTo }] : [];
      });
  }

  /** True if all messages with one subject get the same new subject. */
  get isFixed(): boolean {
    return this.#isWhole && !this.#choices[0]!.transform.isRandom;
  }

  get #isWhole(): boolean {
    return this.#choices.length === 1 && this.#choices[0]!.upTo === PERCENT;
  }

  takes(buf: Uint8Array, from: number, to: number): boolean {
    return matches(this.source, 0, this.source.length, buf, from, to);
  }

  /** Returns all subjects that a message may be mapped to, with their percentages. If these add up to less
   *  than 100, the remaining share of messages is dropped. */
  choices(buf: Uint8Array, from: number, to: number, random: Random): { to: Uint8Array; percent: number }[] {
    return this.#choices.flatMap(({ transform, upTo }, at) => {
      const subject = transform.map(buf, from, to, random);
      return subject === null ? [] : { to: subject, percent: upTo - (this.#choices[at - 1]?.upTo ?? 0) };
    });
  }

  /** Chooses the new subject for a message, or returns null to drop it. If the weights add up to less than
   *  100, the remaining messages keep their subject, unless that subject is itself listed as a destination.
   *  In that case they are dropped. Returns an empty subject if it cannot be built; see
   *  SubjectTransform.map(). */
  pick(buf: Uint8Array, from: number, to: number, random: Random): Uint8Array | null {
    const drawn = this.#isWhole ? 0 : below(random, PERCENT);
    for (const { transform, upTo } of this.#choices) {
      if (drawn < upTo) return transform.map(buf, from, to, random) ?? new Uint8Array(0);
    }
    return null;
  }
}

/** If the weights add up to less than 100, adds the source subject as the destination of the remainder. */
function whole(source: string, chosen: readonly DestinationOptions[]): readonly DestinationOptions[] {
  const sum = chosen.reduce((total, { weight }) => total + weight, 0);
  if (sum === PERCENT) return chosen;
  return [...chosen, { destination: withPlaceholders(source), weight: PERCENT - sum, cluster: null }];
}

/** Reports whether an import can translate between the exporter's `subject` and the importer's `to`. */
export function canRename(kind: "stream" | "service", subject: string, to: string): boolean {
  const bytes = bytesOf(subject);
  if (to === subject || !hasWildcard(bytes, 0, bytes.length)) return true;
  return (kind === "stream" ? strict(subject, withPlaceholders(to)) : requestTransform(subject, to)) !== null;
}

function requestTransform(subject: string, to: string): SubjectTransform | null {
  return strict(subject, withPlaceholders(to))?.reverse() ?? null;
}

function strict(source: string, destination: string): SubjectTransform | null {
  const made = SubjectTransform.compile(source, destination, true);
  return made instanceof SubjectTransform ? made : null;
}
