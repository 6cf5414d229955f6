// Supports password rotation. Two passwords can be valid at the same time, so that the two ends of a
// connection can be updated one after the other.

/** The separator between joined passwords. No password can contain it. */
const LINE_END = "\n";

/** Joins the password and an optional second accepted password into one string. Both may be hashes. */
export function withOther(password: string, other: string | undefined): string {
  return other === undefined ? password : password + LINE_END + other;
}

/** Returns the first of the joined passwords, which this server uses to log in to other servers. */
export function currentOf(passwords: string): string {
  return passwords.split(LINE_END, 1)[0]!;
}

/** Returns all passwords with which a login is accepted. */
export function allOf(passwords: string): string[] {
  return passwords.split(LINE_END);
}

/** A user name and a password. Each is null if it is not given. */
interface Login {
  readonly user: string | null;
  readonly password: string | null;
}

/** Whether a configured password is a bcrypt hash. */
export function isHash(password: string): boolean {
  return /^\$2[abxy]\$/.test(password);
}

/** Returns the user and password to send to a server: the credentials in its URL, or else our own. Our own
 *  password is omitted if it is a hash: no server accepts a hash, and the receiver could use it to guess the
 *  password offline. */
export function loginFor(url: Login, own: Login): readonly [user: string | null, password: string | null] {
  if (url.user !== null) return [url.user, url.password];
  const password = own.password && currentOf(own.password);
  return [own.user, password !== null && isHash(password) ? null : password];
}
