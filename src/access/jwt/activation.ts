// Validates activation tokens, the JWTs with which one account allows another to import a private export.
// Source: client-and-auth.md §4.

import type { AccountClaims, ExportClaim, ImportClaim } from "./account-claims.ts";
import { type ActivationClaims, readClaims, timeRefusal } from "./claims.ts";
import { isSigned, unsigned } from "./jwt.ts";
import { isPublicKey } from "./nkey.ts";
import { isRefusal, type JwtRefusal, quoted, refuse } from "./refusal.ts";
import { covers, subjectFaults } from "./subject-rules.ts";
import type { Trust } from "./trust.ts";

/** An import remembers its verified token, because a JWT can hold a thousand of them, and they are checked
 *  again whenever an exporter changes. The time and the exporter's claims are still checked each time. */
interface RememberingClaim extends ImportClaim {
  verified?: { readonly token: string; readonly claims: ActivationClaims | JwtRefusal };
}

/** Returns the claims of the import's token if its signature matches its stated issuer. It does not check
 *  whether that issuer is trusted. */
function activationOf(claim: RememberingClaim): ActivationClaims | JwtRefusal {
  const { token } = claim;
  if (claim.verified?.token !== token) claim.verified = { token, claims: verify(token) };
  return claim.verified.claims;
}

function verify(token: string): ActivationClaims | JwtRefusal {
  const read = readClaims(token, "activation");
  if (isRefusal(read)) return read;
  const { issuer } = read.claims;
  if (!isPublicKey(issuer, "account") && !isPublicKey(issuer, "operator")) {
    return refuse("untrusted", "activation token is not signed by an account or operator");
  }
  return isSigned(read.jwt) ? read.claims : unsigned(read.jwt);
}

/** Returns the errors in an import's activation token that can be found without the exporting account's
 *  claims. */
export function activationFaults(claim: ImportClaim, importer: string): string[] {
  return faultsOf(activationOf(claim), claim, importer);
}

function faultsOf(activation: ActivationClaims | JwtRefusal, claim: ImportClaim, importer: string): string[] {
  const name = quoted(claim.subject);
  if (isRefusal(activation)) return [`import ${name} contains an invalid activation token`];
  const { issuer, issuerAccount, importSubject, importType } = activation;
  const faults: string[] = [];
  if ((issuerAccount || issuer) !== claim.account) {
    faults.push(`activation token doesn't match account for import ${name}`);
  }
  if (activation.subject !== importer) {
    faults.push(`activation token doesn't match account it is being included in, ${name}`);
  }
  if (importType !== claim.kind) {
    const types = `${importType ?? "unknown"} and type of import ${claim.kind ?? "unknown"}`;
    faults.push(`mismatch between token import type ${types}`);
  }
  if (importType === null) faults.push('invalid import type: "unknown"');
  faults.push(...subjectFaults(importSubject));
  if (issuerAccount !== "" && !isPublicKey(issuerAccount, "account")) {
    faults.push(`account_id ${quoted(issuerAccount)} is not an account ID`);
  }
  // NATS's tools let a `*` cover a final `>`, so such a JWT is valid. activation() refuses its import.
  if (!covers(importSubject, exportedSubject(claim).replace(/(?<=^|\.)>$/, "*"))) {
    faults.push(`activation token import subject ${quoted(importSubject)} doesn't match import ${name}`);
  }
  return faults;
}

/** The subject as the exporting account names it. */
export function exportedSubject({ kind, subject, localSubject, to }: ImportClaim): string {
  return kind === "service" && localSubject === "" && to !== "" ? to : subject;
}

/** Returns the first of the private exports `offered` that the import's token lets the importer use, and when
 *  the token expires, in seconds since 1970 or 0 for never. */
export function activation(
  claim: ImportClaim,
  importer: string,
  exporter: AccountClaims,
  offered: readonly ExportClaim[],
  trust: Pick<Trust, "signsActivations">,
  nowSeconds: number,
): { readonly exported: ExportClaim; readonly until: number } | JwtRefusal {
  if (claim.token === "") return refuse("activation", `no activation token for ${quoted(claim.subject)}`);
  const claims = activationOf(claim);
  const fault = faultsOf(claims, claim, importer)[0];
  if (fault !== undefined) return refuse("activation", fault);
  if (isRefusal(claims)) return claims;
  const { issuer, issuerAccount, issuedAt, expires, importSubject } = claims;
  if (!covers(importSubject, exportedSubject(claim))) {
    return refuse("activation", `activation token is only for ${quoted(importSubject)}`);
  }
  if ((issuerAccount || issuer) !== exporter.subject || !trust.signsActivations(exporter, issuer)) {
    const signer = `${issuer}, which may not sign tokens for account ${exporter.subject}`;
    return refuse("untrusted", `activation token is signed by ${signer}`);
  }
  const untimely = timeRefusal(claims, nowSeconds);
  if (untimely !== null) return untimely;
  if (expires > 0 && expires <= nowSeconds) return refuse("expired", "claim is expired: activation");
  const exported = offered.find(({ revocations }) => !isRevoked(revocations, importer, issuedAt));
  if (exported === undefined) return refuse("revoked", `activation token for ${quoted(importer)} is revoked`);
  return { exported, until: expires };
}

const EVERYBODY = "*";
const NEVER = Number.NEGATIVE_INFINITY;

/** Reports whether the JWT was issued at or before the revocation of its key or of all keys. */
export function isRevoked(revocations: ReadonlyMap<string, number>, key: string, issuedAt: number): boolean {
  const since = Math.max(revocations.get(key) ?? NEVER, revocations.get(EVERYBODY) ?? NEVER);
  return since >= issuedAt;
}
