// Two passwords that are valid at the same time, so that both ends of a connection can be changed one after
// the other.

/** Separates passwords; none can contain it. */
const LINE_END = "\n";

/** Returns the password together with another one that is accepted too. Both may be hashes. */
export function withOther(password: string, other: string | undefined): string {
  return other === undefined ? password : password + LINE_END + other;
}

/** Returns the password to log in with elsewhere. */
export function currentOf(passwords: string): string {
  return passwords.split(LINE_END, 1)[0]!;
}

/** Returns all passwords with which a login is accepted. */
export function allOf(passwords: string): string[] {
  return passwords.split(LINE_END);
}

/** A user and a password; null: none is given. */
interface Login {
  readonly user: string | null;
  readonly password: string | null;
}

/** Whether a configured password is a bcrypt hash. */
export function isHash(password: string): boolean {
  return /^\$2[abxy]\$/.test(password);
}

/** Returns the user and password to send to a server: those of its URL, or else our own. A hash is left out:
 *  no server accepts it, and its receiver could guess the password offline. */
export function loginFor(url: Login, own: Login): readonly [user: string | null, password: string | null] {
  if (url.user !== null) return [url.user, url.password];
  const password = own.password && currentOf(own.password);
  return [own.user, password !== null && isHash(password) ? null : password];
}
