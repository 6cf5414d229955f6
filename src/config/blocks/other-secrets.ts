// `other_password`: a second password with which a gateway or route may log in while the first is being
// changed at both ends.

import { withOther } from "../../access/accounts/passwords.ts";
import { secret } from "../schema/kinds.ts";
import { key } from "../schema/schema.ts";

export const OTHER_PASSWORD = {
  other_password: key(
    secret("a password in quotes"),
    "Another password or hash with which logins are accepted, to rotate the password without an outage.",
    { needs: "password" },
  ),
};

interface Passwords {
  readonly password?: string | undefined;
  readonly other_password?: string | undefined;
}

/** Returns the passwords with which a login is accepted; undefined for none. */
export function passwordsOf({ password, other_password }: Passwords): string | undefined {
  return password === undefined ? undefined : withOther(password, other_password);
}
