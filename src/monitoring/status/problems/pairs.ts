// Finds mistakes in the division of a cluster's accounts among several pairs of sidecars.

import { SubjectList } from "../../../access/permissions/subject-list.ts";
import { bytesOf } from "../../../lib/bytes.ts";
import { regionOf } from "../../../lib/region-name.ts";
import type { Core } from "../../../server/router-core.ts";
import { receivedReports } from "./all-regions.ts";
import type { Found } from "./kinds.ts";

export const PAIR_CHECKS = [accountsInTwoPairs, importsBetweenPairs, pairsDiffer];

function* accountsInTwoPairs({ failover }: Core): Iterable<Found> {
  for (const found of failover.conflicts.withOtherPairs()) yield { kind: "account in two pairs", ...found };
}

/** A service import needs no report, because its requests always cross in the exporting account only. */
function* importsBetweenPairs({ options: { pairs }, inspector }: Core): Iterable<Found> {
  if (pairs === undefined) return;
  for (const { name: account, session } of inspector.accounts) {
    if (session === null) continue;
    for (const { type, exporter, subject } of session.rule.imports) {
      const other = pairs.dividedAccounts.get(exporter);
      if (type !== "stream" || other === undefined || other.pair === pairs.own) continue;
      const bytes = bytesOf(subject);
      if (new SubjectList(session.options.denyImports).covers(bytes, 0, bytes.length)) continue;
      const reason = `it imports the stream "${subject}" from account ${other.account} in pair ${other.pair}, so these messages cross only while that pair is running`;
      yield { kind: "import between pairs", account, about: other.account, reason };
      break;
    }
  }
}

function* pairsDiffer(core: Core): Iterable<Found> {
  const { pairs } = core.options;
  if (pairs === undefined) return;
  for (const { gateway: about, report } of receivedReports(core)) {
    if (report.pairsDigest === pairs.digest || pairs.undividedRegions.includes(regionOf(about))) continue;
    const reason = `${about} divides the accounts differently, and an account crosses only if it is in the same pair at both ends`;
    yield { kind: "pairs differ", about, reason };
  }
}
