// Reads the fields that all kinds of claims have in common.

import type { ClaimReader } from "./claim-reader.ts";
import type { Jwt } from "./jwt.ts";

/** The fields that every JWT has. Times are in seconds since 1970, or 0 if unset. */
export type ClaimHead = ReturnType<typeof readHead>;

export function readHead(reader: ClaimReader, { version }: Jwt) {
  const expires = reader.integer("exp");
  return {
    version,
    /** The public keys of the signer and of the entity that the JWT describes. */
    issuer: reader.text("iss"),
    subject: reader.text("sub"),
    name: reader.text("name"),
    id: reader.text("jti"),
    issuedAt: reader.integer("iat"),
    notBefore: reader.integer("nbf"),
    // nats-server treats a negative expiry as one in the past, and not as none.
    expires: expires < 0 ? 1 : expires,
    audience: reader.text("aud"),
    tags: (version === 1 ? reader : reader.object("nats")).texts("tags"),
  } as const;
}
