// Compares the distinguished names in certificates, regardless of attribute order and escaping.
// Source: RFC 4514; nats-server does the same for verify_and_map (internal/ldap/dn.go, server/auth.go).

import { textOf } from "../../lib/bytes.ts";

/** A relative distinguished name, which has one or more attributes, such as `OU=Ops+CN=bob`. */
type RelativeName = readonly Attribute[];

interface Attribute {
  readonly type: string;
  readonly value: string;
}

/** The attributes that Go's crypto/x509 supports, in the order in which it formats them. */
const GO_ORDER = ["SERIALNUMBER", "CN", "OU", "O", "POSTALCODE", "STREET", "L", "ST", "C"];

/** The attributes for which Go keeps only the last value. */
const SINGLE = ["SERIALNUMBER", "CN"];

/** OpenSSL's names for some of these attributes. */
const SHORT: Readonly<Record<string, string>> = { STREETADDRESS: "STREET", "2.5.4.17": "POSTALCODE" };

/** Returns a comparison key that is equal for all spellings of a name. The case of attribute types and the
 *  order of relative names do not matter. Returns null if the text is not a distinguished name. */
export function nameKey(text: string): string | null {
  // A reload calls this for every user, and few user names are distinguished names, so check cheaply first.
  const names = text.includes("=") ? read(text) : null;
  return names === null ? null : keyOf(names);
}

/** Like nameKey(), but for a certificate's subject. Returns null if the subject has an attribute that
 *  nats-server cannot compare, such as an email address. */
export function subjectKey(subject: string): string | null {
  const names = read(subject);
  const isKnown = names?.flat().every(({ type }) => type === "DC" || GO_ORDER.includes(type));
  return isKnown ? keyOf(names!) : null;
}

/** Returns the spellings of a certificate's subject that nats-server compares literally with a user name.
 *  They list the attributes in GO_ORDER, once with the domain components appended and once without. Source:
 *  checkClientTLSCertSubject. */
export function subjectTexts(subject: string): string[] {
  const attributes = (read(subject) ?? []).reverse().flat();
  const valuesOf = (wanted: string): string[] =>
    attributes.filter(({ type }) => type === wanted).map(({ value }) => value);
  const parts = GO_ORDER.map((type) => {
    const values = SINGLE.includes(type) ? valuesOf(type).slice(-1).filter(Boolean) : valuesOf(type);
    return values.map((value) => `${type}=${value.replace(/[,+"\\<>;]|^[ #]| $/g, "\\$&")}`).join("+");
  });
  const known = parts.filter(Boolean).join(",");
  const domain = valuesOf("DC").map((value) => `,DC=${value}`);
  return [...new Set([known + domain.join(""), known])].filter(Boolean);
}

function keyOf(names: readonly RelativeName[]): string {
  const relative = names.map((name) => JSON.stringify(name.map((one) => [one.type, one.value]).sort()));
  return JSON.stringify(relative.sort());
}

/** Returns null if the text is not a distinguished name. */
function read(text: string): RelativeName[] | null {
  const names: RelativeName[] = [];
  let name: Attribute[] = [];
  let part = new Part();
  let type: string | null = null;
  const finish = (): boolean => {
    if (type === null || type === "") return false;
    const upper = type.toUpperCase();
    name.push({ type: SHORT[upper] ?? upper, value: part.text });
    part = new Part();
    type = null;
    return true;
  };
  const chars = [...text];
  for (let at = 0; at < chars.length; at++) {
    const char = chars[at]!;
    if (char === "\\") {
      const taken = part.escaped(chars, at + 1);
      if (taken === 0) return null;
      at += taken;
    } else if (char === "=" && type === null) {
      type = part.text;
      part = new Part();
      if (chars[at + 1] === "#") return null; // BER in hexadecimal is not supported.
    } else if (char === "," || char === "+") {
      if (!finish()) return null;
      if (char === "+") continue;
      names.push(name);
      name = [];
    } else part.plain(char);
  }
  if (!finish()) return null;
  names.push(name);
  return names;
}

/** Collects the bytes of an attribute's type or value, and trims surrounding spaces unless they are
 *  escaped. */
class Part {
  readonly #bytes: number[] = [];
  /** Length of `#bytes` without its trailing unescaped spaces. */
  #kept = 0;

  plain(char: string): void {
    if (char === " " && this.#bytes.length === 0) return;
    this.#bytes.push(...Buffer.from(char));
    if (char !== " ") this.#kept = this.#bytes.length;
  }

  /** Reads an escape sequence. Returns how many characters after the backslash belong to it, or 0 if it is
   *  invalid. */
  escaped(chars: readonly string[], at: number): number {
    const char = chars[at];
    if (char !== undefined && ' "#+,;<=>\\'.includes(char)) {
      this.#bytes.push(char.charCodeAt(0));
      this.#kept = this.#bytes.length;
      return 1;
    }
    const pair = chars.slice(at, at + 2).join("");
    if (!/^[0-9a-fA-F]{2}$/.test(pair)) return 0;
    this.#bytes.push(Number.parseInt(pair, 16));
    this.#kept = this.#bytes.length;
    return 2;
  }

  get text(): string {
    return textOf(Uint8Array.from(this.#bytes), 0, this.#kept);
  }
}
