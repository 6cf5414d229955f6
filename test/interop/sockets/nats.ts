// For tests of the sockets between a nats-server and Isthmus.

import type { JsonObject } from "../../lab/member.ts";
import { whyMissing } from "../../lab/tools/nats-server.ts";

/** Why these tests can't run; undefined if they can. */
export const whyNoNats = (): string | undefined => whyMissing("2.15");

/** A tls block without the keys that only listeners accept. */
export function asRemote(tls: JsonObject, more: JsonObject = {}): JsonObject {
  return { cert_file: tls["cert_file"]!, key_file: tls["key_file"]!, ca_file: tls["ca_file"]!, ...more };
}
