// Measures interest lookups: in the cache, and in the store behind it.

import { InterestCache } from "../../src/interest/cache.ts";
import { Generations } from "../../src/interest/generation.ts";
import { InterestStore, MatchList } from "../../src/interest/store.ts";
import { hashBytes, hashStart } from "../../src/lib/hash.ts";
import { SUBJECT_BYTES, writeSubject } from "../interest/store.ts";
import type { Work } from "./measure.ts";

const SEED = 12_345;
const ACCOUNT = 1;
const LOOKUPS = 1_000;
const ENTRIES = 100_000;
const SLOTS = 32_768;
/** Far enough from the entries that none matches. */
const ELSEWHERE = 50_000_000;
const WILDCARDS = ["*.eu.*.>", "ord.>", "ord.*.00000000.0000"] as const;

export function cache(): Work[] {
  return [1, 10_000].map((subjects) => {
    const found = new InterestCache<number>(SLOTS, new Generations());
    const start = hashStart(SEED, ACCOUNT);
    const { bytes } = subjectsFrom(0, subjects);
    const hashes = Int32Array.from({ length: subjects }, (_, at) =>
      hashBytes(start, bytes, at * SUBJECT_BYTES, (at + 1) * SUBJECT_BYTES),
    );
    for (let at = 0; at < subjects; at++) {
      found.put(ACCOUNT, 0, hashes[at]!, bytes, at * SUBJECT_BYTES, (at + 1) * SUBJECT_BYTES, at);
    }
    let next = 0;
    return {
      name: `find in the cache, ${subjects === 1 ? "one subject" : `${subjects.toLocaleString("en-US")} subjects`}`,
      per: LOOKUPS,
      run() {
        let sum = 0;
        for (let n = 0; n < LOOKUPS; n++) {
          next = next + 1 < subjects ? next + 1 : 0;
          const from = next * SUBJECT_BYTES;
          sum += found.find(ACCOUNT, 0, hashes[next]!, bytes, from, from + SUBJECT_BYTES) ?? 0;
        }
        return sum;
      },
    };
  });
}

/** A row of a literal subject. */
const ROW = {
  account: ACCOUNT,
  buf: new Uint8Array(0),
  from: 0,
  to: SUBJECT_BYTES,
  queue: 0,
  holder: 2,
  owner: 7,
  tag: 0,
  weight: 1,
};

export function store(): Work[] {
  const literals = filled([]);
  const wild = filled(WILDCARDS);
  const one = new Uint8Array(SUBJECT_BYTES);
  return [
    matching("match a literal", literals, 0),
    matching("match nothing", literals, ELSEWHERE),
    matching("match a literal beside wildcards of three shapes", wild, 0),
    {
      name: "add and remove an entry",
      per: LOOKUPS,
      run() {
        const rows: number[] = [];
        const row = { ...ROW, buf: one };
        for (let n = 0; n < LOOKUPS; n++) {
          writeSubject(one, ENTRIES + n);
          row.tag = n;
          rows.push(literals.add(row));
        }
        for (const row of rows) literals.remove(row);
        return rows.length;
      },
    },
  ];
}

function filled(wildcards: readonly string[]): InterestStore {
  const all = new InterestStore(SEED);
  const { bytes } = subjectsFrom(0, ENTRIES);
  for (let at = 0; at < ENTRIES; at++) {
    all.add({ ...ROW, buf: bytes, from: at * SUBJECT_BYTES, to: (at + 1) * SUBJECT_BYTES, tag: at });
  }
  for (const text of wildcards) {
    const buf = new TextEncoder().encode(text);
    all.add({ ...ROW, buf, to: buf.length, owner: 8 });
  }
  return all;
}

function matching(name: string, all: InterestStore, from: number): Work {
  const { bytes } = subjectsFrom(from, ENTRIES);
  const list = new MatchList();
  // The stride and the count have no common divisor, so all entries are visited, but never neighbours in a
  // row.
  const stride = 7_919;
  let at = 0;
  return {
    name: `${name}, ${ENTRIES.toLocaleString("en-US")} entries`,
    per: LOOKUPS,
    run() {
      let sum = 0;
      for (let n = 0; n < LOOKUPS; n++) {
        at = (at + stride) % ENTRIES;
        all.match(ACCOUNT, bytes, at * SUBJECT_BYTES, (at + 1) * SUBJECT_BYTES, list);
        sum += list.length;
      }
      return sum;
    },
  };
}

function subjectsFrom(first: number, count: number): { bytes: Uint8Array } {
  const bytes = new Uint8Array(count * SUBJECT_BYTES);
  for (let at = 0; at < count; at++) {
    writeSubject(bytes.subarray(at * SUBJECT_BYTES, (at + 1) * SUBJECT_BYTES), first + at);
  }
  return { bytes };
}
