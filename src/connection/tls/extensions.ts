// Reads the certificate extensions for which Bun has no accessor. Source: RFC 5280 §4, X.690 (DER).

import type { X509Certificate } from "node:crypto";

/** The OIDs of extensions, in DER as hex. */
const OIDS = {
  keyUsage: "551d0f",
  basicConstraints: "551d13",
  nameConstraints: "551d1e",
  tlsFeature: "2b06010505070118",
};

/** The tag of the list of extensions among the signed fields of a certificate. */
const EXTENSIONS_TAG = 0xa3;

export interface DerElement {
  readonly tag: number;
  readonly content: Buffer;
}

/** Returns the value of an extension, or undefined if the certificate does not have it. */
export function extensionOf({ raw }: X509Certificate, name: keyof typeof OIDS): DerElement | undefined {
  const [signed] = childrenOf(elementsIn(raw)[0]);
  const [list] = childrenOf(childrenOf(signed).find(({ tag }) => tag === EXTENSIONS_TAG));
  const fields = childrenOf(list)
    .map(childrenOf)
    .find(([oid]) => oid?.content.toString("hex") === OIDS[name]);
  return childrenOf(fields?.at(-1))[0];
}

export function childrenOf(element: DerElement | undefined): DerElement[] {
  return element === undefined ? [] : elementsIn(element.content);
}

/** Splits bytes into consecutive elements. Throws a RangeError if a length is malformed. */
function elementsIn(bytes: Buffer): DerElement[] {
  const elements: DerElement[] = [];
  for (let at = 0; at < bytes.length;) {
    const first = bytes.readUInt8(at + 1);
    // If the first byte is 128 or more, it says how many further bytes hold the length.
    const lengthBytes = first < 0x80 ? 0 : first - 0x80;
    const from = at + 2 + lengthBytes;
    const to = from + (first < 0x80 ? first : bytes.readUIntBE(at + 2, lengthBytes));
    elements.push({ tag: bytes[at]!, content: bytes.subarray(from, to) });
    at = to;
  }
  return elements;
}
